//! Describes the window to operators.

use std::collections::BTreeMap;

use model::Offset;
use tokio::time::Instant;

use super::SharePartition;
use super::run::{Key, State};

/// The numbers of unfinished records in the window.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct WindowStatus {
    /// Records that wait for a member, or for an earlier record with their key.
    pub waiting: u64,
    /// Records that a member holds, or that are being acknowledged or archived.
    pub in_flight: u64,
    pub delayed: u64,
    /// The first offset after the window.
    pub end: Offset,
    /// Whether the last record is too young for its first delivery, and so presumably are those after the window.
    pub ends_delayed: bool,
}

/// The record or key that keeps the window full.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Blockage {
    /// The oldest unfinished record, or the oldest of the key.
    pub offset: Offset,
    /// The number of unfinished records with this record's key, if they are at least half of all.
    pub same_key: Option<i64>,
    pub unfinished: i64,
}

impl SharePartition {
    #[must_use]
    pub fn status(&self, now: Instant) -> WindowStatus {
        let mut status = WindowStatus {
            end: self.end_offset(),
            waiting: self.redrive.waiting(),
            ..WindowStatus::default()
        };
        for (range, run) in self.window.within(self.window.start()..self.window.end()) {
            let is_delayed = matches!(run.state, State::Available { .. }) && !run.is_available(now);
            let count = match run.state {
                State::Done => continue,
                State::Available { .. } if is_delayed => &mut status.delayed,
                State::Available { .. } => &mut status.waiting,
                State::Acquired(_) | State::Settling { .. } | State::Archiving(_) => &mut status.in_flight,
            };
            *count += range.end.abs_diff(range.start);
            status.ends_delayed = is_delayed && run.delivery_count == 0;
        }
        status
    }

    /// Returns `None` unless the window keeps records before `log_end` from their delivery.
    #[must_use]
    pub fn blockage(&self, now: Instant, log_end: Offset) -> Option<Blockage> {
        if self.room() > 0 || log_end <= self.end_offset() || self.status(now).ends_delayed {
            return None;
        }
        let mut keys = BTreeMap::new();
        for (range, run) in self.window.within(self.window.start()..self.window.end()) {
            if let Key::Hash(hash) = run.key {
                keys.entry(hash).or_insert((0, range.start)).0 += range.end - range.start;
            }
        }
        let unfinished = self.window.unfinished();
        let hot_key = keys.into_values().max().filter(|(count, _)| 2 * count >= unfinished);
        Some(Blockage {
            offset: hot_key.map_or(self.start_offset(), |(_, first)| Offset(first)),
            same_key: hot_key.map(|(count, _)| count),
            unfinished,
        })
    }
}
