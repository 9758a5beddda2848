//! Reads a mirror topic's own batches, and judges them against the source's.

use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use client::copy::{DECOMPRESSED_BYTES_MAX, compare, has_holes};
use model::{BatchHeader, Batches, Compression, Offset};
use network::file_work;
use network::memory::{Account, Kind, Reservation};
use node::clock;
use replication::{FetchIsolation, ReadRequest};
use storage::log::LogConfig;
use tokio::time::sleep;

use crate::running::{Led, Running};

const REMOTE_POLL_INTERVAL: Duration = Duration::from_millis(50);
const REMOTE_POLLS_MAX: usize = 400;

/// Reads whole batches from the one that has `offset`. Returns `None` if they are not on this disk yet. Blocks on disk I/O.
pub(crate) fn try_read(
    led: &Led,
    offset: i64,
    bytes_max: usize,
    isolation: FetchIsolation,
) -> Result<Option<Bytes>, String> {
    let request = ReadRequest {
        isolation,
        current_leader_epoch: led.epoch,
        ..ReadRequest::by_leader(Offset(offset), bytes_max)
    };
    let read = led.partition.read(request, clock::now()).map_err(|error| failed(&error))?;
    let Some(slice) = read.slice else { return Ok((!read.is_remote).then(Bytes::new)) };
    let mut bytes = Vec::new();
    slice.read_to(&mut bytes).map_err(|error| failed(&error))?;
    Ok(Some(bytes.into()))
}

/// Reads committed batches, and waits for remote storage if necessary.
pub(crate) async fn read(led: &Led, offset: i64, bytes_max: usize) -> Result<Bytes, String> {
    for _ in 0..REMOTE_POLLS_MAX {
        let led = led.clone();
        if let Some(bytes) =
            file_work::run(move || try_read(&led, offset, bytes_max, FetchIsolation::HighWatermark)).await?
        {
            return Ok(bytes);
        }
        sleep(REMOTE_POLL_INTERVAL).await;
    }
    Err(failed(&"remote storage does not respond"))
}

/// Returns an empty reservation, and the most memory that it takes to decode `batches` one at a time.
pub(crate) fn decoding_memory(running: &Running, batches: &[&Bytes]) -> (Reservation, usize) {
    let mut all = batches.iter().flat_map(|batches| headers(batches));
    let is_plain = all.all(|it| it.attributes.compression().is_ok_and(|codec| codec == Compression::None));
    let account = Account::new(running.node().connections.budget());
    (account.reservation(Kind::Decompression), if is_plain { 0 } else { DECOMPRESSED_BYTES_MAX })
}

/// Waits until the budget has room to decode `batches`.
pub(crate) async fn reserve_decoding(running: &Running, batches: &[&Bytes]) -> Reservation {
    let (mut memory, bytes) = decoding_memory(running, batches);
    memory.grow(bytes, bytes).await;
    memory
}

pub(crate) fn failed(error: &dyn std::fmt::Display) -> String {
    format!("failed to use the local log: {error}")
}

pub(crate) fn config(node: &node::Node, led: &Led) -> Arc<LogConfig> {
    node.replicas.topic_by_id(led.partition.topic_id()).map_or_default(|topic| topic.config())
}

pub(crate) fn headers(batches: &[u8]) -> impl Iterator<Item = BatchHeader> {
    Batches::new(batches).map_while(Result::ok).map(|(header, _)| header)
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Verdict {
    Same,
    Different,
    /// Compaction or deletion has left no record that both have.
    Unknown,
}

/// Judges whether the source has the same records at `offsets`, and can be copied from their end on.
pub(crate) fn judge(local: &Bytes, source: &Bytes, offsets: &Range<i64>) -> Result<Verdict, String> {
    let straddles = headers(source)
        .any(|it| it.records_count > 0 && it.base_offset.0 < offsets.end && offsets.end < it.next_offset().0);
    let comparison = compare(local, source, offsets)?;
    Ok(match (straddles || comparison.difference.is_some(), comparison.has_common) {
        (true, _) => Verdict::Different,
        (false, true) => Verdict::Same,
        (false, false) => Verdict::Unknown,
    })
}

/// Returns whether the source's compaction may have removed a tombstone or transaction marker from `batches`, which continue a log at
/// `offset`. Those records were all written after `since_ms`, and such a removal takes at least `delete.retention.ms`.
pub(crate) fn may_lack_deletions(
    config: &LogConfig,
    batches: &[u8],
    offset: i64,
    since_ms: i64,
    now_ms: i64,
) -> bool {
    config.cleanup_policy.compact
        && now_ms.saturating_sub(since_ms) > config.delete_retention_ms
        && has_holes(headers(batches), offset)
}

#[cfg(test)]
mod tests {
    use model::BatchBuilder;
    use storage::log::CleanupPolicy;

    use super::*;

    fn batch(offset: i64, values: &[&str]) -> Bytes {
        let mut builder = BatchBuilder::new().with_base_offset(Offset(offset));
        for value in values {
            builder.push(5, None, Some(value.as_bytes()), &[]);
        }
        builder.build()
    }

    #[test]
    fn copy_cannot_continue_inside_a_batch_of_the_source() {
        let verdict = |source| judge(&batch(4, &["a"]), &source, &(4..5)).unwrap();
        assert_eq!(verdict(batch(3, &["z", "a"])), Verdict::Same);
        assert_eq!([batch(4, &["b"]), batch(4, &["a", "b"])].map(verdict), [Verdict::Different; 2]);
        assert_eq!(verdict(batch(5, &["b"])), Verdict::Unknown);
    }

    #[test]
    fn deletions_can_be_missed_only_in_a_hole_after_a_long_absence() {
        let cleanup_policy = CleanupPolicy { compact: true, delete: false };
        let config = LogConfig { cleanup_policy, delete_retention_ms: 100, ..LogConfig::default() };
        let lacks =
            |config, offset, now_ms| may_lack_deletions(config, &batch(5, &["a"]), offset, 1_000, now_ms);
        assert!(lacks(&config, 4, 1_101) && !lacks(&config, 4, 1_100) && !lacks(&config, 5, 9_000));
        assert!(!may_lack_deletions(&LogConfig::default(), &batch(5, &["a"]), 4, 0, i64::MAX));
    }
}
