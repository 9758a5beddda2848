//! Reserves response memory for records from remote storage, which stay in memory until the client has read
//! them.

use std::future::pending;
use std::pin::Pin;

use node::response_memory::Room;
use replication::Watch;
use tokio::time::{Instant, timeout_at};

use super::Fetch;
use super::read::Found;

/// The state of a fetch's wait for response memory.
#[derive(Default)]
pub(super) enum Turn {
    /// Memory has been sufficient so far.
    #[default]
    NotNeeded,
    Awaited(Pin<Box<dyn Future<Output = Room> + Send>>),
    /// Memory has been granted, for use by the next check.
    Come(Room),
}

impl Fetch {
    /// Reserves memory for the remote records in `found`. If there is none, drops them from the result and
    /// queues the fetch for memory.
    pub(super) fn hold(&mut self, mut found: Found) -> Found {
        let Found::Read(read) = &mut found else { return found };
        let Some(slice) = read.slice.take_if(|_| read.is_remote) else { return found };
        let mut room = match std::mem::take(&mut self.turn) {
            Turn::Come(room) => Some(room),
            turn => {
                self.turn = turn;
                None
            }
        };
        let memory = &self.context.node.response_memory;
        match memory.hold(&slice, self.round.remote_bytes, &mut room) {
            Ok(held) => {
                self.round.remote_bytes += held.len();
                read.slice = Some(held);
            }
            Err(needed) if matches!(self.turn, Turn::NotNeeded) => {
                self.turn = Turn::Awaited(Box::pin(memory.room(needed)));
            }
            Err(_) => {}
        }
        found
    }

    /// Waits until a partition changes or memory is granted. Returns false if the deadline passes first.
    pub(super) async fn hears_news(&mut self, watch: &Watch, deadline: Instant) -> bool {
        let turn = async {
            match &mut self.turn {
                Turn::Awaited(room) => room.await,
                _ => pending().await,
            }
        };
        tokio::select! {
            news = timeout_at(deadline, watch.notified()) => news.is_ok(),
            room = turn => {
                self.turn = Turn::Come(room);
                true
            }
        }
    }
}
