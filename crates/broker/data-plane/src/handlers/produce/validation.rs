//! Validates the batches of a produce request without stalling other connections or exceeding the memory budget.
//!
//! Small batches are decompressed where the request is handled. When the request has used up its allowance, or a batch is large, the future
//! yields, and the caller continues it in the compute pool. A batch does not declare its decompressed size, so memory is reserved in growing
//! steps, and a batch that outgrows one step is decompressed again.

use bytes::Bytes;
use model::batch::BatchHeader;
use model::compression::Compression;
use network::compute::end_turn;
use network::memory::Kind;
use node::clock;
use node::context::RequestContext;
use protocol::Records;
use protocol::messages::produce::ProduceRequest;
use storage::validate::{
    Allowance, InvalidBatch, RecordObserver, ValidBatch, ValidationRules, validate_observed,
};

/// Work per turn: a few milliseconds with the slowest codec.
pub(super) const TURN: Allowance = Allowance { decompressed_bytes: 1 << 20, recompressed_bytes: 64 << 10 };
const FIRST_STEP_BYTES_MIN: usize = 4 << 20;
const STEP_FACTOR: usize = 8;
/// Memory per decompressed byte: the output, and zstd's window or the recompressed copy.
const MEMORY_FACTOR: usize = 2;
/// Uncompressed batches of this size take about half a millisecond to check and append.
const LONG_WORK_BYTES: usize = 256 << 10;
/// A compressed byte takes about this many times as long.
const COMPRESSED_WEIGHT: usize = 8;

/// Returns whether other connections would notice the time that the request's batches take.
pub(super) fn is_long_work(request: &ProduceRequest) -> bool {
    let weight =
        |bytes: &Bytes| match BatchHeader::parse(bytes).and_then(|header| header.attributes.compression()) {
            Ok(Compression::None) => 1,
            _ => COMPRESSED_WEIGHT,
        };
    let partitions = request.topic_data.iter().flat_map(|topic| &topic.partition_data);
    let batches =
        partitions.filter_map(|it| if let Records::Bytes(bytes) = &it.records { Some(bytes) } else { None });
    batches.clone().map(Bytes::len).sum::<usize>() >= LONG_WORK_BYTES / COMPRESSED_WEIGHT
        && batches.map(|bytes| bytes.len() * weight(bytes)).sum::<usize>() >= LONG_WORK_BYTES
}

pub(super) async fn validate(
    context: &RequestContext,
    records: &Bytes,
    rules: &ValidationRules,
    allowance: &mut Allowance,
    observer: &mut impl RecordObserver,
) -> Result<ValidBatch, InvalidBatch> {
    if let Some(validated) = validate_observed(records, rules, clock::now(), allowance, observer) {
        return validated;
    }
    *allowance = TURN;
    // Boxed, so that the future of every produce request is not as large as this one.
    Box::pin(validate_in_steps(context, records, rules, observer)).await
}

async fn validate_in_steps(
    context: &RequestContext,
    records: &Bytes,
    rules: &ValidationRules,
    observer: &mut impl RecordObserver,
) -> Result<ValidBatch, InvalidBatch> {
    let mut step_bytes = records.len().saturating_mul(STEP_FACTOR).max(FIRST_STEP_BYTES_MIN);
    loop {
        let decompressed_bytes = step_bytes.min(rules.decompressed_bytes_max());
        let (mut memory, bytes) =
            (context.resources.reservation(Kind::Decompression), decompressed_bytes * MEMORY_FACTOR);
        memory.grow(bytes, bytes).await;
        end_turn().await;
        let mut allowance = Allowance { decompressed_bytes, ..Allowance::UNLIMITED };
        if let Some(validated) = validate_observed(records, rules, clock::now(), &mut allowance, observer) {
            return validated;
        }
        step_bytes = step_bytes.saturating_mul(STEP_FACTOR);
    }
}

#[test]
fn compressed_batches_are_long_work_sooner() {
    use protocol::messages::produce::{PartitionProduceData, TopicProduceData};

    let is_long = |codec: u8, partitions: usize| {
        let mut builder = model::BatchBuilder::new();
        builder.push(0, None, Some(&[0; 16 << 10]), &[] as &[(&str, Option<&[u8]>)]);
        let mut batch = builder.build().to_vec();
        // The low byte of the attributes.
        batch[model::batch::CRC_FROM + 1] = codec;
        let partition = PartitionProduceData { records: Records::Bytes(batch.into()), ..Default::default() };
        let topic = TopicProduceData { partition_data: vec![partition; partitions], ..Default::default() };
        is_long_work(&ProduceRequest { topic_data: vec![topic], ..Default::default() })
    };
    assert_eq!([1, 2, 16].map(|partitions| is_long(0, partitions)), [false, false, true]);
    assert_eq!([1, 2].map(|partitions| is_long(1, partitions)), [false, true]);
}
