//! Record batches: the codecs, the record parser, and validation on the produce path.
//!
//! Input: one batch. The low byte of its leader epoch, which validation ignores, selects the topic's settings.

use bytes::Bytes;
use model::batch::check_crc;
use model::{
    BATCH_HEADER_LEN, BatchHeader, Batches, Compression, EndTxnMarker, Millis, Record, Records,
    TimestampType, compress, decompress,
};
use storage::LogConfig;
use storage::validate::{Allowance, TopicCompression, ValidBatch, ValidationRules, validate_within};

use crate::checksums::fix_batch;

/// A low limit keeps decompression bombs fast.
const DECOMPRESSED_BYTES_MAX: usize = 128 << 10;
const SETTINGS_AT: usize = 15;
const NOW: Millis = Millis(2_000_000_000_000);

pub fn run(input: &[u8]) {
    for (header, batch) in Batches::new(input).map_while(Result::ok) {
        assert_eq!(header.size(), batch.len());
        assert_eq!(header.encode(), batch[..BATCH_HEADER_LEN]);
        if let Ok(Some(_)) = EndTxnMarker::of_batch(&header, batch) {
            assert!(header.attributes.is_control());
        }
    }
    let rules = rules(input.get(SETTINGS_AT).copied().unwrap_or(0));
    if validate(input, &rules).is_some() {
        let (_, batch) = Batches::new(input).next().unwrap().unwrap();
        check_crc(batch).expect("an accepted batch has a correct CRC");
    }
    if input.len() < BATCH_HEADER_LEN {
        return;
    }
    let mut batch = input.to_vec();
    fix_batch(&mut batch);
    let Ok(header) = BatchHeader::parse(&batch) else { return };
    let Some(block) = block_of(&header, &batch) else { return };
    let records = parse_records(&block, header.records_count);
    if let Some(valid) = validate(&batch, &rules) {
        check_stored(&valid, &records.expect("an accepted batch has readable records"), &rules);
    }
}

fn rules(settings: u8) -> ValidationRules {
    let codec = Compression::from_id((settings & 7).wrapping_sub(1));
    ValidationRules {
        compression: codec
            .map_or(TopicCompression::Producer, |codec| TopicCompression::Codec { codec, level: None }),
        timestamp_type: if settings & 8 == 0 {
            TimestampType::CreateTime
        } else {
            TimestampType::LogAppendTime
        },
        is_compacted: settings & 16 != 0,
        max_decompressed_message_bytes: if settings & 32 == 0 { i32::MAX } else { 100 },
        ..ValidationRules::of(&LogConfig::default(), true)
    }
}

fn validate(batch: &[u8], rules: &ValidationRules) -> Option<ValidBatch> {
    let mut allowance = Allowance { decompressed_bytes: DECOMPRESSED_BYTES_MAX, ..Allowance::UNLIMITED };
    validate_within(&Bytes::copy_from_slice(batch), rules, NOW, &mut allowance)?.ok()
}

/// Returns the decompressed records, checking the output limit and a round trip through the codec.
fn block_of(header: &BatchHeader, batch: &[u8]) -> Option<Vec<u8>> {
    let codec = header.attributes.compression().ok()?;
    let mut block = Vec::new();
    let result = decompress(codec, &batch[BATCH_HEADER_LEN..], DECOMPRESSED_BYTES_MAX, &mut block);
    assert!(block.len() <= DECOMPRESSED_BYTES_MAX, "{codec} wrote {} bytes", block.len());
    assert!(
        block.capacity() <= 2 * DECOMPRESSED_BYTES_MAX + 64,
        "{codec} allocated {} bytes",
        block.capacity()
    );
    result.ok()?;
    // The framing of these two codecs is our own code.
    if matches!(codec, Compression::Snappy | Compression::Lz4) && !block.is_empty() {
        let mut again = Vec::new();
        decompress(codec, &compress(codec, None, &block).unwrap(), block.len(), &mut again).unwrap();
        assert_eq!(again, block, "{codec}");
    }
    Some(block)
}

/// Returns the records if all are readable, checking that each survives re-encoding.
fn parse_records(block: &[u8], count: i32) -> Option<Vec<Record<'_>>> {
    let records: Vec<Record<'_>> = Records::new(block, count).collect::<Result<_, _>>().ok()?;
    for record in &records {
        let mut encoded = Vec::new();
        record.encode(&mut encoded);
        assert_eq!(Records::new(&encoded, 1).next().unwrap().unwrap(), *record);
    }
    Some(records)
}

/// Checks that the batch to be stored is consistent and has the records that the client sent.
fn check_stored(valid: &ValidBatch, sent: &[Record<'_>], rules: &ValidationRules) {
    let header = valid.header;
    assert_eq!(BatchHeader::parse(&valid.bytes).unwrap(), header);
    assert_eq!(header.size(), valid.bytes.len());
    check_crc(&valid.bytes).unwrap();
    assert!(!header.attributes.is_control());
    if let TopicCompression::Codec { codec, .. } = rules.compression {
        assert_eq!(header.attributes.compression().unwrap(), codec);
    }
    let block = block_of(&header, &valid.bytes).unwrap();
    let stored = parse_records(&block, header.records_count).unwrap();
    assert_eq!(stored.len(), sent.len());
    assert!(stored.iter().map(|record| record.offset_delta).eq(0..=header.last_offset_delta));
    for (stored, sent) in stored.iter().zip(sent) {
        assert_eq!((stored.key, stored.value), (sent.key, sent.value));
        assert!(stored.headers.eq(sent.headers));
        assert!(stored.key.is_some() || !rules.is_compacted);
    }
    let timestamps = stored.iter().map(|record| header.base_timestamp.wrapping_add(record.timestamp_delta));
    let max_timestamp = match rules.timestamp_type {
        TimestampType::CreateTime => timestamps.fold(-1, i64::max),
        TimestampType::LogAppendTime => NOW.0,
    };
    assert_eq!(header.max_timestamp, max_timestamp);
}
