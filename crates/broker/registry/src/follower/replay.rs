//! The state that one pass over `_schemas-0` has built so far.

use std::sync::Arc;
use std::time::Duration;

use model::{LeaderEpoch, Offset};
use network::file_work;
use node::log_tail::{Chunk, Entry, Position};
use node::topics::SCHEMAS;
use schema_store::State;
use supervisor::Task;
use tokio::time::Instant;

/// The progress of one replay.
pub(super) struct Replay {
    pub(super) position: Position,
    pub(super) state: Arc<State>,
    /// Whether the replay has reached the end once. Until then, nothing is published.
    pub(super) is_loaded: bool,
    pub(super) leader_epoch: Option<LeaderEpoch>,
    /// When the leader last responded, if it has.
    pub(super) read_at: Option<Instant>,
    /// The result of [`State::needs_repair`], which is too slow for a serving thread.
    pub(super) needs_repair: bool,
}

impl Replay {
    pub(super) fn new(empty: &State) -> Self {
        Self::at(Offset::ZERO, empty.emptied())
    }

    /// Returns a new pass over the same topic. It keeps the highest ids, because clients may have cached ids that the log has lost.
    pub(super) fn again(&self, start: Offset) -> Self {
        Self::at(start, self.state.emptied())
    }

    fn at(start: Offset, state: State) -> Self {
        let (position, state) = (Position::at(start), Arc::new(state));
        Self { position, state, is_loaded: false, leader_epoch: None, read_at: None, needs_repair: false }
    }

    /// Returns whether compaction may have removed tombstones since the applied records were current. The age of those that came
    /// from this broker's replica alone is unknown.
    pub(super) fn may_have_missed_tombstones(&self, retention: Duration) -> bool {
        self.position.last_epoch != LeaderEpoch::NONE
            && self.read_at.is_none_or(|time| time.elapsed() > retention)
    }

    /// Applies a chunk on the blocking pool. If that panics, the replay is unchanged.
    pub(super) async fn apply(&mut self, chunk: Chunk) -> Result<(), String> {
        if chunk.is_empty() {
            return Ok(());
        }
        let (mut state, from) = (State::clone(&self.state), self.position.next);
        let applied = file_work::begin(Task::restarted("registry-follower"), move || {
            let position = chunk.replay(from, &mut |entry| match entry {
                Entry::Record { offset, timestamp_ms, key, value } => {
                    state.apply(offset.0, timestamp_ms, key, value);
                }
                // Without a key, it counts as malformed.
                Entry::Unreadable { base_offset } => state.apply(base_offset.0, -1, None, None),
            });
            for record in state.malformed().iter().filter(|record| record.offset >= from.0) {
                tracing::warn!(
                    topic = SCHEMAS,
                    offset = record.offset,
                    error = record.reason,
                    "skipped a malformed schema record"
                );
            }
            let needs_repair = state.needs_repair();
            (state, position, needs_repair)
        });
        let (state, position, needs_repair) =
            applied.await.map_err(|error| format!("internal error after offset {from}: {error}"))?;
        if let Some(position) = position {
            (self.state, self.position, self.needs_repair) = (Arc::new(state), position, needs_repair);
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn records_of_unknown_age_are_replayed_again() {
        let (mut replay, day) =
            (Replay::new(&State::default()).again(Offset(5)), Duration::from_secs(86_400));
        assert!(!replay.may_have_missed_tombstones(day), "nothing is applied yet");
        replay.position = Position { next: Offset(9), last_epoch: LeaderEpoch(0) };
        assert!(replay.may_have_missed_tombstones(day));
        replay.read_at = Some(Instant::now());
        assert!(!replay.may_have_missed_tombstones(day));
    }
}
