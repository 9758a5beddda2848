//! Forecasts what other retention limits would delete from a partition. Only its leader knows the segments.

use std::ops::Range;

use model::{LeaderEpoch, Millis, Offset};
use node::{Node, clock};
use protocol::tags::RetentionForecast;
use replication::Partition;
use storage::log::SegmentExtent;

/// Returns `None` if this broker does not lead the partition, or does not know all of its segments. The limits are `retention.ms`
/// and `retention.bytes`.
pub(crate) fn of(node: &Node, partition: &Partition, limits: (i64, i64)) -> Option<RetentionForecast> {
    let offsets = partition.offsets(LeaderEpoch::NONE, clock::now()).ok()?;
    let start = offsets.log_start_offset;
    let mut segments = Vec::new();
    if start < offsets.local_log_start_offset {
        segments = node.reader.remote_tier()?.segments(partition, start..offsets.local_log_start_offset)?;
    }
    // Each step releases the log's lock.
    loop {
        let from = segments.last().map_or(start, |last| last.end_offset);
        let step = partition.with_log(LeaderEpoch::NONE, clock::now(), |log, _| log.segments_after(from));
        let step = step.ok()?;
        segments.extend(&step);
        if step.last().is_none_or(|last| last.end_offset >= offsets.high_watermark) {
            return Some(forecast(
                &segments,
                start..offsets.high_watermark,
                limits,
                node.retention_now().for_ages(),
            ));
        }
    }
}

/// Applies the rule of both the local and the remote log: whole segments go, oldest first, as long as each exceeds a limit.
fn forecast(
    segments: &[SegmentExtent],
    committed: Range<Offset>,
    (ms, bytes): (i64, i64),
    now: Millis,
) -> RetentionForecast {
    let mut log_start_offset = committed.start;
    let mut kept_bytes: u64 = segments.iter().map(|segment| segment.size_bytes).sum();
    let mut kept = segments;
    while let [first, rest @ ..] = kept {
        let is_old = ms >= 0 && now.0.saturating_sub(first.last_written.0) > ms;
        let is_excess = u64::try_from(bytes).is_ok_and(|bytes| kept_bytes - first.size_bytes >= bytes);
        if first.end_offset > committed.end || !(is_old || is_excess) {
            break;
        }
        log_start_offset = first.end_offset;
        kept_bytes -= first.size_bytes;
        kept = rest;
    }
    RetentionForecast {
        log_start_offset,
        kept_bytes,
        first_written: kept.first().map_or(Millis(-1), |segment| segment.last_written),
        last_written: kept.iter().map(|segment| segment.last_written).max().unwrap_or(Millis(-1)),
    }
}
