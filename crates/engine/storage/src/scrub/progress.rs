//! The `.scrub` file of a log directory. Losing it only makes the scrub start over.
//!
//! ```text
//! completed 1767225600000      when the last pass ended
//! next orders 3 4711           the segment at which the current pass continues
//! damaged orders 0 0           a segment with known damage
//! ```

use std::collections::BTreeSet;

use model::{Millis, Offset, TopicPartition};

use crate::checkpoint::{TextFileError, load_text, store_text};
use crate::log_manager::{LogDir, SCRUB_STATE};

/// A partition, and the base offset of one of its segments.
type SegmentId = (TopicPartition, Offset);

#[derive(Clone, Debug, Default)]
pub(super) struct Progress {
    pub(super) completed_at: Option<Millis>,
    pub(super) next: Option<SegmentId>,
    pub(super) damaged: BTreeSet<SegmentId>,
}

impl Progress {
    /// Ignores what it cannot read.
    pub(super) fn load(dir: &LogDir) -> Self {
        let text = load_text(dir.fs(), &dir.path().join(SCRUB_STATE)).ok().flatten().unwrap_or_default();
        let segment = |topic: &str, partition: &str, offset: &str| {
            Some((TopicPartition::new(topic, partition.parse().ok()?), Offset(offset.parse().ok()?)))
        };
        let mut progress = Self::default();
        for line in text.lines() {
            match line.split(' ').collect::<Vec<_>>()[..] {
                ["completed", at] => progress.completed_at = at.parse().ok().map(Millis),
                ["next", topic, partition, offset] => progress.next = segment(topic, partition, offset),
                ["damaged", topic, partition, offset] => {
                    progress.damaged.extend(segment(topic, partition, offset));
                }
                _ => {}
            }
        }
        progress
    }

    pub(super) fn store(&self, dir: &LogDir) -> Result<(), TextFileError> {
        let line =
            |kind, (id, offset): &SegmentId| format!("{kind} {} {} {offset}\n", id.topic, id.partition);
        let completed = self.completed_at.map(|at| format!("completed {}\n", at.0));
        let segments = self
            .next
            .iter()
            .map(|it| line("next", it))
            .chain(self.damaged.iter().map(|it| line("damaged", it)));
        store_text(
            dir.fs(),
            &dir.path().join(SCRUB_STATE),
            &completed.into_iter().chain(segments).collect::<String>(),
        )
    }
}
