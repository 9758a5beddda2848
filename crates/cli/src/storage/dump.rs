//! `ottla storage dump`: prints the batches and records of segment files, like `kafka-dump-log.sh`.

use std::fs::File;
use std::io::{self, BufReader, BufWriter, Read, Write};
use std::path::{Path, PathBuf};
use std::process::ExitCode;

use clap::Args;
use config::keys;
use logging::output::complain;
use metadata::{ConfigResourceKind, MetadataRecord};
use model::batch::check_crc;
use model::compression::DECOMPRESSED_BYTES_MAX;
use model::{
    BATCH_HEADER_LEN, BatchHeader, Compression, ControlRecordType, Record, Records, TimestampType, decompress,
};
use protocol::{Bytes, Str};

use crate::EXIT_FAILED;

const METADATA_DIR: &str = "__cluster_metadata-0";
/// Offset 0 and the largest length, which precede the zeros of preallocated space.
const END_MARK: [u8; 12] = [0, 0, 0, 0, 0, 0, 0, 0, 0x7f, 0xff, 0xff, 0xff];

#[derive(Args, Debug)]
pub(crate) struct DumpArgs {
    /// Segments (.log, .log.stray) or metadata snapshots (.checkpoint)
    #[arg(required = true, value_name = "FILE")]
    files: Vec<PathBuf>,
    /// Print each record too
    #[arg(long)]
    records: bool,
    /// Print the records as cluster metadata; --records does so for files in __cluster_metadata-0
    #[arg(long)]
    metadata: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Detail {
    Batches,
    Records,
    Metadata,
}

pub(super) fn run(args: &DumpArgs) -> ExitCode {
    let mut code = ExitCode::SUCCESS;
    for path in &args.files {
        let problem = match dump_file(path, args) {
            Ok(true) => continue,
            Ok(false) => "it has damaged or incomplete batches".to_owned(),
            Err(error) if error.kind() == io::ErrorKind::BrokenPipe => break,
            Err(error) => error.to_string(),
        };
        complain(&format!("error: failed to read {path:?}: {problem}"));
        code = ExitCode::from(EXIT_FAILED);
    }
    code
}

fn dump_file(path: &Path, args: &DumpArgs) -> io::Result<bool> {
    let is_metadata = std::path::absolute(path)?.parent().is_some_and(|dir| dir.ends_with(METADATA_DIR));
    let detail = match (args.metadata || args.records && is_metadata, args.records) {
        (true, _) => Detail::Metadata,
        (false, true) => Detail::Records,
        (false, false) => Detail::Batches,
    };
    let (input, mut out) = (BufReader::new(File::open(path)?), BufWriter::new(io::stdout().lock()));
    writeln!(out, "file {path:?}")?;
    let is_intact = dump(input, detail, &mut out)?;
    out.flush().map(|()| is_intact)
}

/// Prints the batches, holding one in memory at a time. Returns whether all are intact.
fn dump(mut input: impl Read, detail: Detail, out: &mut impl Write) -> io::Result<bool> {
    let (mut position, mut is_intact, mut batch) = (0, true, Vec::new());
    loop {
        batch.clear();
        input.by_ref().take(BATCH_HEADER_LEN as u64).read_to_end(&mut batch)?;
        let padding = batch.strip_prefix(&END_MARK).unwrap_or(&batch);
        if padding.iter().all(|byte| *byte == 0) {
            if !is_all_zeros(&mut input)? {
                return writeln!(out, "damaged position={position}: zeros are followed by data")
                    .map(|()| false);
            }
            return Ok(is_intact);
        }
        let header = match BatchHeader::parse(&batch) {
            Ok(header) => header,
            Err(error) => return writeln!(out, "damaged position={position}: {error}").map(|()| false),
        };
        input.by_ref().take(header.size().saturating_sub(BATCH_HEADER_LEN) as u64).read_to_end(&mut batch)?;
        if batch.len() < header.size() {
            let (len, size) = (batch.len(), header.size());
            return writeln!(out, "incomplete position={position}: {len} of {size} bytes").map(|()| false);
        }
        writeln!(out, "{}", batch_line(&header, position))?;
        let printed = match check_crc(&batch) {
            Ok(()) if detail == Detail::Batches => Ok(()),
            Ok(()) => print_records(&header, &batch, detail, out)?,
            Err(error) => Err(error.to_string()),
        };
        if let Err(error) = printed {
            writeln!(out, "damaged position={position}: {error}")?;
            is_intact = false;
        }
        position += batch.len();
    }
}

fn is_all_zeros(input: &mut impl Read) -> io::Result<bool> {
    let mut chunk = [0; 4096];
    loop {
        match input.read(&mut chunk)? {
            0 => return Ok(true),
            len if chunk[..len].iter().any(|byte| *byte != 0) => return Ok(false),
            _ => {}
        }
    }
}

fn batch_line(header: &BatchHeader, position: usize) -> String {
    let codec = header
        .attributes
        .compression()
        .map_or_else(|_| "unknown".to_owned(), |codec| format!("{codec:?}").to_lowercase());
    let mut line = format!(
        "batch offsets={}..={} records={} position={position} bytes={} codec={codec} leader_epoch={} max_timestamp={}",
        header.base_offset.0,
        header.last_offset().0,
        header.records_count,
        header.size(),
        header.partition_leader_epoch.0,
        header.max_timestamp,
    );
    if header.has_producer_id() {
        let (id, epoch, sequence) = (header.producer_id.0, header.producer_epoch.0, header.base_sequence);
        line.push_str(&format!(" producer_id={id} producer_epoch={epoch} sequence={sequence}"));
    }
    let flags = [
        (header.attributes.is_transactional(), " transactional"),
        (header.attributes.is_control(), " control"),
    ];
    line.extend(flags.into_iter().filter_map(|(is_set, name)| is_set.then_some(name)));
    line
}

/// Prints a batch's records. The inner error describes data that cannot be decoded.
fn print_records(
    header: &BatchHeader,
    batch: &[u8],
    detail: Detail,
    out: &mut impl Write,
) -> io::Result<Result<(), String>> {
    let mut plain = Vec::new();
    let block = match uncompressed(header, &batch[BATCH_HEADER_LEN..], &mut plain) {
        Ok(block) => block,
        Err(error) => return Ok(Err(error)),
    };
    for record in Records::new(block, header.records_count) {
        match record
            .map_err(|error| error.to_string())
            .and_then(|record| record_lines(header, record, detail))
        {
            Ok(lines) => out.write_all(lines.as_bytes())?,
            Err(error) => return Ok(Err(error)),
        }
    }
    Ok(Ok(()))
}

fn uncompressed<'a>(
    header: &BatchHeader,
    block: &'a [u8],
    plain: &'a mut Vec<u8>,
) -> Result<&'a [u8], String> {
    let codec = header.attributes.compression().map_err(|error| error.to_string())?;
    if codec == Compression::None {
        return Ok(block);
    }
    decompress(codec, block, DECOMPRESSED_BYTES_MAX, plain).map_err(|error| error.to_string())?;
    Ok(plain)
}

fn record_lines(header: &BatchHeader, record: Record<'_>, detail: Detail) -> Result<String, String> {
    let offset = header.base_offset.0.saturating_add(i64::from(record.offset_delta));
    let timestamp = match header.attributes.timestamp_type() {
        TimestampType::CreateTime => header.base_timestamp.saturating_add(record.timestamp_delta),
        TimestampType::LogAppendTime => header.max_timestamp,
    };
    let start = format!("  offset={offset} timestamp={timestamp}");
    if header.attributes.is_control() {
        let kind = ControlRecordType::of_key(record.key).map_err(|error| error.to_string())?;
        return Ok(format!("{start} control={kind:?}\n"));
    }
    if detail == Detail::Metadata {
        let value = Bytes::copy_from_slice(record.value.unwrap_or_default());
        let records = MetadataRecord::decode_all(value).map_err(|error| error.to_string())?;
        return Ok(records
            .into_iter()
            .map(|record| format!("{start} {}\n", metadata_text(record)))
            .collect());
    }
    let headers: String = record
        .headers
        .map(|(name, value)| format!(" header={}:{}", quoted(Some(name)), quoted(value)))
        .collect();
    Ok(format!("{start} key={} value={}{headers}\n", quoted(record.key), quoted(record.value)))
}

/// Formats a metadata record without its secrets.
fn metadata_text(mut record: MetadataRecord) -> String {
    match &mut record {
        MetadataRecord::UserScramCredential(user) => {
            return format!(
                "UserScramCredential(name: {:?}, mechanism: {}, keys hidden)",
                user.name, user.mechanism
            );
        }
        MetadataRecord::Config(setting) if setting.resource_type == ConfigResourceKind::Broker.id() => {
            // A key with a listener's prefix is unknown here, and is hidden too.
            let is_public = keys::broker_key(&setting.name).is_some_and(|key| !key.is_sensitive());
            let shown =
                |value: &str| if is_public { config::redact_urls(value) } else { "(hidden)".to_owned() };
            setting.value = setting.value.as_deref().map(|value| Str::from(shown(value)));
        }
        _ => {}
    }
    format!("{record:?}")
}

/// Quotes bytes, with escapes for everything that is not printable text.
fn quoted(bytes: Option<&[u8]>) -> String {
    let Some(bytes) = bytes else { return "null".to_owned() };
    std::str::from_utf8(bytes)
        .map_or_else(|_| format!("\"{}\"", bytes.escape_ascii()), |text| format!("{text:?}"))
}

#[cfg(test)]
mod tests {
    use model::BatchBuilder;
    use protocol::records::metadata::config_record::ConfigRecord;
    use protocol::records::metadata::user_scram_credential_record::UserScramCredentialRecord;

    use super::*;

    fn batch(value: &[u8]) -> Vec<u8> {
        let mut builder = BatchBuilder::new().with_compression(Compression::Gzip, None);
        builder.push(5, None, Some(value), &[("h", None)]);
        builder.build().to_vec()
    }

    fn dumped(bytes: &[u8], detail: Detail) -> (bool, String) {
        let mut out = Vec::new();
        (dump(bytes, detail, &mut out).unwrap(), String::from_utf8(out).unwrap())
    }

    #[test]
    fn records_are_escaped_and_preallocated_space_is_no_damage() {
        let bytes = [batch(b"a\x1b"), batch(b"\xff"), END_MARK.to_vec(), vec![0; 5_000]].concat();
        let (is_intact, text) = dumped(&bytes, Detail::Records);
        assert!(is_intact, "{text}");
        assert!(text.contains(r#"offset=0 timestamp=5 key=null value="a\u{1b}" header="h":null"#), "{text}");
        assert!(text.contains(r#"value="\xff""#) && text.contains("codec=gzip"), "{text}");
    }

    #[test]
    fn damage_is_reported_with_its_position() {
        let whole = batch(b"a");
        let mut flipped = whole.clone();
        *flipped.last_mut().unwrap() ^= 1;
        let after_zeros = [vec![0; 100], whole.clone()].concat();
        for tail in [&flipped[..], &whole[..70], &whole[..20], &after_zeros] {
            let (is_intact, text) = dumped(&[&whole[..], tail].concat(), Detail::Batches);
            assert!(!is_intact && text.contains(&format!(" position={}: ", whole.len())), "{text}");
        }
    }

    #[test]
    fn metadata_is_decoded_without_secrets() {
        let setting = |name: &str, value: &str| {
            let (name, value) = (name.into(), Some(value.into()));
            MetadataRecord::from(ConfigRecord { resource_type: 4, name, value, ..ConfigRecord::default() })
        };
        let user = UserScramCredentialRecord {
            name: "alice".into(),
            stored_key: "secret".into(),
            ..UserScramCredentialRecord::default()
        };
        let records = [
            setting("log.retention.ms", "1234"),
            setting("ssl.key.password", "secret"),
            setting("listener.name.x.ssl.key.password", "secret"),
            user.into(),
        ];
        let (is_intact, text) =
            dumped(&batch(&MetadataRecord::encode_all(&records).unwrap()), Detail::Metadata);
        assert!(
            is_intact && text.contains("1234") && text.contains("alice") && !text.contains("secret"),
            "{text}"
        );
    }
}
