//! `bootstrap.checkpoint`: the initial feature levels of a cluster, as chosen when its controllers'
//! directories were formatted.
//!
//! The file has Kafka's format: record batches with one metadata record per record. The first active
//! controller commits them together with its own first records; after that the file is ignored.

use std::io::{self, IoSlice};
use std::path::Path;

use metadata::{FeatureLevels, MetadataRecord, MetadataVersion, feature, initial_levels};
use model::batch::check_crc;
use model::{BatchBuilder, Batches, LeaderEpoch, Millis, Records};
use protocol::records::metadata::feature_level_record::FeatureLevelRecord;
use protocol::records::metadata::user_scram_credential_record::UserScramCredentialRecord;
use storage::fs::{Fs, Open, read_exact_at};

/// The file's name in the directory of the metadata log.
const BOOTSTRAP_CHECKPOINT: &str = "bootstrap.checkpoint";
/// Size limit of the file, which holds only a few features and the other records from formatting.
const BYTES_MAX: u64 = 1 << 20;

/// Writes the initial feature levels and users of a new cluster. They are durable on return.
///
/// # Errors
/// An I/O error.
pub fn write_first_records(
    fs: &dyn Fs,
    metadata_log_dir: &Path,
    levels: &[(&str, i16)],
    users: &[UserScramCredentialRecord],
    now: Millis,
) -> io::Result<()> {
    let mut batch = BatchBuilder::new().with_leader_epoch(LeaderEpoch(0));
    let levels = levels.iter().map(|(name, level)| level_record(name, *level));
    for record in levels.chain(users.iter().cloned().map(MetadataRecord::from)) {
        let value = MetadataRecord::encode_all(&[record]).map_err(io::Error::other)?;
        batch.push(now.0, None, Some(&value), &[]);
    }
    fs.create_dir_all(metadata_log_dir)?;
    let path = metadata_log_dir.join(BOOTSTRAP_CHECKPOINT);
    match fs.remove_file(&path) {
        Err(error) if error.kind() != io::ErrorKind::NotFound => return Err(error),
        _ => {}
    }
    let file = fs.open(&path, Open::CreateNew)?;
    file.write_at(&[IoSlice::new(&batch.build())], 0)?;
    file.sync_data()?;
    fs.sync_dir(metadata_log_dir)
}

/// Returns the initial records of a new cluster: those from formatting, or else the latest feature levels.
///
/// # Errors
/// The file cannot be read, or is damaged.
pub(crate) fn first_records(
    fs: &dyn Fs,
    metadata_log_dir: &Path,
    levels: FeatureLevels,
) -> io::Result<Vec<MetadataRecord>> {
    let path = metadata_log_dir.join(BOOTSTRAP_CHECKPOINT);
    let formatted = read(fs, &path)
        .map_err(|error| io::Error::new(error.kind(), format!("{}: {error}", path.display())))?;
    Ok(match formatted {
        Some(records) => records.into_iter().filter_map(|record| supported(record, levels)).collect(),
        None => {
            let newest = initial_levels(MetadataVersion::newest());
            newest.into_iter().map(|(name, level)| level_record(name, level)).collect()
        }
    })
}

fn read(fs: &dyn Fs, path: &Path) -> io::Result<Option<Vec<MetadataRecord>>> {
    let file = match fs.open(path, Open::Read) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
        opened => opened?,
    };
    let damaged =
        |reason: &dyn std::fmt::Display| io::Error::new(io::ErrorKind::InvalidData, reason.to_string());
    let length = file.len()?;
    if length > BYTES_MAX {
        return Err(damaged(&"file is too large"));
    }
    let mut bytes = vec![0; usize::try_from(length).map_err(|error| damaged(&error))?];
    read_exact_at(&*file, &mut bytes, 0)?;
    let mut records = Vec::new();
    let mut batches = Batches::new(&bytes);
    for batch in batches.by_ref() {
        let (header, batch) = batch.map_err(|error| damaged(&error))?;
        check_crc(batch).map_err(|error| damaged(&error))?;
        if header.attributes.is_control() {
            continue;
        }
        for record in Records::new(&batch[model::BATCH_HEADER_LEN..], header.records_count) {
            let value = record.map_err(|error| damaged(&error))?.value.unwrap_or_default().to_vec();
            records.extend(MetadataRecord::decode_all(value.into()).map_err(|error| damaged(&error))?);
        }
    }
    if batches.rest().is_empty() { Ok(Some(records)) } else { Err(damaged(&"file is truncated")) }
}

/// Keeps SCRAM credential records, and feature records capped at the level that this version supports.
/// Kafka's format tool names features that Ottla does not have yet, and a newer tool writes higher levels.
fn supported(record: MetadataRecord, levels: FeatureLevels) -> Option<MetadataRecord> {
    let formatted = match &record {
        MetadataRecord::FeatureLevel(formatted) => formatted,
        MetadataRecord::UserScramCredential(_) => return Some(record),
        _ => return None,
    };
    let (name, level) = (formatted.name.as_str(), formatted.feature_level);
    let supported = feature(name).map_or(0, |feature| level.min(feature.max_level(levels)));
    if supported < level {
        tracing::info!(
            "bootstrapping the cluster with {name}={supported}; the formatted level {level} is not supported yet"
        );
    }
    (supported > 0).then(|| level_record(name, supported))
}

fn level_record(name: &str, feature_level: i16) -> MetadataRecord {
    let record = FeatureLevelRecord { name: name.into(), feature_level, ..FeatureLevelRecord::default() };
    record.into()
}

#[cfg(test)]
mod tests {
    use metadata::{GROUP_VERSION, METADATA_VERSION, SHARE_VERSION, STREAMS_VERSION, TRANSACTION_VERSION};
    use storage::sim_fs::SimFs;

    use super::*;

    #[test]
    fn bootstrap_uses_formatted_levels_or_else_the_newest() {
        let (fs, dir) = (SimFs::new(), Path::new("/data"));
        let first = |levels| first_records(&fs, dir, levels).unwrap();
        let newest = [
            level_record(METADATA_VERSION, 33),
            level_record(TRANSACTION_VERSION, 2),
            level_record(GROUP_VERSION, 1),
            level_record(SHARE_VERSION, 2),
            level_record(STREAMS_VERSION, 1),
            level_record(metadata::ELIGIBLE_LEADER_REPLICAS_VERSION, 1),
        ];
        assert_eq!(first(FeatureLevels::Final), newest);
        let formatted = [(METADATA_VERSION, 34), (SHARE_VERSION, 1), (TRANSACTION_VERSION, 1)];
        write_first_records(&fs, dir, &formatted, &[], Millis(7)).unwrap();
        let [newest, ..] = newest;
        let others = [level_record(SHARE_VERSION, 1), level_record(TRANSACTION_VERSION, 1)];
        let with_others = |metadata_version| [&[metadata_version][..], &others].concat();
        assert_eq!(first(FeatureLevels::Final), with_others(newest));
        assert_eq!(first(FeatureLevels::Unstable), with_others(level_record(METADATA_VERSION, 34)));
    }

    #[test]
    fn corrupt_file_error_includes_the_path() {
        let (fs, dir) = (SimFs::new(), Path::new("/data"));
        write_first_records(&fs, dir, &[(METADATA_VERSION, 30)], &[], Millis(7)).unwrap();
        let file = fs.open(&dir.join(BOOTSTRAP_CHECKPOINT), Open::Write).unwrap();
        file.set_len(file.len().unwrap() - 1).unwrap();
        let error = first_records(&fs, dir, FeatureLevels::Final).unwrap_err();
        assert!(error.to_string().starts_with("/data/bootstrap.checkpoint: "), "{error}");
    }
}
