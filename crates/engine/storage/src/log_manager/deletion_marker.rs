//! The file in which a deleted log keeps its checkpointed state, for an undelete.
//!
//! ```text
//! TOPIC PARTITION LOG-START RECOVERY-POINT HIGH-WATERMARK NUMBER [SUMMARY...]
//! #crc32c CHECKSUM
//! ```
//!
//! Markers from before format 5 have at most the first six words.

use std::fmt::Write as _;

use model::{Offset, TopicPartition};

use super::log_dir::LogOffsets;
use crate::checkpoint::{Word, with_checksum, without_checksum};
use crate::summary::Summary;

pub(super) const MARKER: &str = "deleted-log";

pub(super) struct Marker {
    pub(super) partition: TopicPartition,
    /// `None` if the log had never been checkpointed, in which case the file has `-` for each offset, or if the file is damaged.
    pub(super) offsets: Option<LogOffsets>,
    /// The sequence number of the deletion on this broker, which shows the newest of several copies. 0 in a marker from before format 4.
    pub(super) number: u64,
}

impl Marker {
    pub(super) fn format(&self) -> String {
        let Self { partition: TopicPartition { topic, partition }, offsets, number } = self;
        let start = Word(offsets.map(|it| it.log_start_offset));
        let flushed = Word(offsets.map(|it| it.recovery_point));
        let committed = Word(offsets.map(|it| it.high_watermark));
        let mut text = format!("{topic} {partition} {start} {flushed} {committed} {number}");
        if let Some(summary) = offsets.and_then(|it| it.summary) {
            // Writing to a String cannot fail.
            let _ = write!(text, " {summary}");
        }
        with_checksum(text + "\n")
    }

    /// Ignores the offsets in a damaged file, because a wrong log start offset would delete records.
    pub(super) fn parse(file: &str) -> Option<Self> {
        let is_of_earlier_release = file.ends_with('\n') && file.split_whitespace().count() <= 6;
        let intact = without_checksum(file).or(is_of_earlier_release.then_some(file));
        let words: Vec<&str> = intact.unwrap_or(file).split_whitespace().collect();
        let [topic, partition, start, flushed, committed, rest @ ..] = words.as_slice() else { return None };
        let offsets = match [*start, *flushed, *committed] {
            ["-", "-", "-"] => None,
            _ if intact.is_none() => None,
            numbers => {
                let [start, flushed, committed] = numbers.map(|number| number.parse().ok().map(Offset));
                Some(LogOffsets {
                    log_start_offset: start?,
                    recovery_point: flushed?,
                    high_watermark: committed?,
                    summary: rest.get(1..).and_then(Summary::parse),
                })
            }
        };
        let number = rest.first().map_or(Some(0), |number| number.parse().ok())?;
        Some(Self { partition: TopicPartition::new(*topic, partition.parse().ok()?), offsets, number })
    }
}
