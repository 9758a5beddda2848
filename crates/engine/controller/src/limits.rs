//! Limits on one controller command.
//!
//! Commands run one at a time, so a large one delays broker registrations, fencing and ISR changes, and its records become a
//! single entry that the quorum must replicate before anything else.

use metadata::MetadataRecord;
use model::{ApiError, ErrorCode};

/// Topics, resources, ACLs, filters, quota entities or users in one command. Apache Kafka allows as many records.
pub const ENTRIES_MAX: usize = 10_000;
/// Configuration keys, quota values and replica assignments in all entries of one command.
const SETTINGS_MAX: usize = 100_000;
/// Encoded size of the records of one command. Apache Kafka has the same limit for a metadata batch.
const RECORD_BYTES_MAX: usize = 8 << 20;
/// Log directories, listeners or features of one node.
const NODE_ITEMS_MAX: usize = 256;

/// The size of a client's command.
#[derive(Clone, Copy, Debug)]
pub(crate) struct CommandSize {
    entries: usize,
    settings: usize,
}

impl CommandSize {
    pub(crate) fn flat<T>(entries: &[T]) -> Self {
        Self { entries: entries.len(), settings: 0 }
    }

    pub(crate) fn nested<T>(entries: &[T], settings: impl Fn(&T) -> usize) -> Self {
        Self { entries: entries.len(), settings: entries.iter().map(settings).sum() }
    }

    pub(crate) fn check(self) -> Result<(), ApiError> {
        if self.entries > ENTRIES_MAX || self.settings > SETTINGS_MAX { Err(too_large()) } else { Ok(()) }
    }
}

pub(crate) fn check_records(records: &[MetadataRecord]) -> Result<(), ApiError> {
    // Records that cannot be encoded are reported when they are appended.
    let is_too_large = MetadataRecord::encode_all(records).is_ok_and(|bytes| bytes.len() > RECORD_BYTES_MAX);
    if is_too_large { Err(too_large()) } else { Ok(()) }
}

/// Checks the lengths of a node's lists, which are searched for each of its partitions.
pub(crate) fn check_node_lists(lengths: &[usize]) -> Result<(), ApiError> {
    if lengths.iter().all(|length| *length <= NODE_ITEMS_MAX) {
        return Ok(());
    }
    let message =
        format!("A node may have at most {NODE_ITEMS_MAX} log directories, listeners and features each.");
    Err(ApiError::new(ErrorCode::InvalidRequest, message))
}

/// Returns Apache Kafka's error for a command with too many records.
pub(crate) fn too_large() -> ApiError {
    ApiError::new(ErrorCode::PolicyViolation, "Unable to perform excessively large batch operation.")
}

#[cfg(test)]
mod tests {
    use protocol::records::metadata::config_record::ConfigRecord;

    use super::*;

    #[test]
    fn a_command_is_limited_in_entries_settings_and_bytes() {
        assert_eq!(CommandSize::nested(&[(); ENTRIES_MAX], |()| 10).check(), Ok(()));
        assert_eq!(CommandSize::flat(&[(); ENTRIES_MAX + 1]).check(), Err(too_large()));
        assert_eq!(CommandSize::nested(&[()], |()| SETTINGS_MAX + 1).check(), Err(too_large()));

        let record = ConfigRecord { value: Some("x".repeat(30_000).into()), ..ConfigRecord::default() };
        let records = vec![MetadataRecord::from(record); 300];
        assert_eq!(check_records(&records[..250]), Ok(()));
        assert_eq!(check_records(&records), Err(too_large()));
    }
}
