//! Keeps producer ids unique after the metadata has gone back in time, by a restore or by the recovery of a quorum.
//!
//! A producer may still use an id from the lost history. If a new producer got the same one, a partition would take the batches of
//! one for retries of the other, and acknowledge them without storing them.

use metadata::MetadataImage;
use protocol::records::metadata::producer_ids_record::ProducerIdsRecord;

/// An upper bound on the ids that the lost history has issued.
const SKIPPED_MIN: i64 = 1_000_000_000;
/// Many skips of this size still leave the ids below 2^53, where JavaScript's numbers are exact.
const SPREAD_MASK: u128 = (1 << 44) - 1;

/// Returns the record that skips the ids which may be in use. A backup can be restored twice, so `entropy` must differ each time.
pub(crate) fn skip_producer_ids(image: &MetadataImage, entropy: u128) -> ProducerIdsRecord {
    let skipped = SKIPPED_MIN + (entropy & SPREAD_MASK) as i64;
    let next_producer_id = image.next_producer_id().saturating_add(skipped);
    ProducerIdsRecord { broker_id: -1, next_producer_id, ..ProducerIdsRecord::default() }
}
