//! The state that one pass over `_schemas-0` has built so far.

use std::sync::Arc;

use model::{LeaderEpoch, Offset};
use network::file_work;
use node::log_tail::{Chunk, Entry, Position};
use node::topics::SCHEMAS;
use schema_store::State;
use tokio::time::Instant;

/// The progress of one replay.
pub(super) struct Replay {
    pub(super) position: Position,
    pub(super) state: Arc<State>,
    /// Whether the replay has reached the end once. Until then, nothing is published.
    pub(super) is_loaded: bool,
    pub(super) leader_epoch: Option<LeaderEpoch>,
    /// When the leader last responded.
    pub(super) read_at: Instant,
}

impl Replay {
    pub(super) fn at(start: Offset) -> Self {
        let (position, state) = (Position::at(start), Arc::default());
        Self { position, state, is_loaded: false, leader_epoch: None, read_at: Instant::now() }
    }

    /// Applies a chunk on the blocking pool. If that panics, the replay is unchanged.
    pub(super) async fn apply(&mut self, chunk: Chunk) -> Result<(), String> {
        if chunk.is_empty() {
            return Ok(());
        }
        let (mut state, from) = (State::clone(&self.state), self.position.next);
        let applied = file_work::begin(move || {
            let known = state.malformed().len();
            let position = chunk.replay(from, &mut |entry| match entry {
                Entry::Record { offset, timestamp_ms, key, value } => {
                    state.apply(offset.0, timestamp_ms, key, value);
                }
                // Without a key, it counts as malformed.
                Entry::Unreadable { base_offset } => state.apply(base_offset.0, -1, None, None),
            });
            for record in state.malformed().iter().skip(known) {
                tracing::warn!(
                    topic = SCHEMAS,
                    offset = record.offset,
                    error = record.reason,
                    "skipped a malformed schema record"
                );
            }
            (state, position)
        });
        let (state, position) =
            applied.await.map_err(|error| format!("internal error after offset {from}: {error}"))?;
        if let Some(position) = position {
            (self.state, self.position) = (Arc::new(state), position);
        }
        Ok(())
    }
}
