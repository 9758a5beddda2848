//! Applies the results of state writes and dead-letter copies.

use tokio::time::Instant;

use super::run::{Settled, State};
use super::{DeadLetter, Effect, SharePartition, StateWrite};
use crate::share::DeliveryState;

impl SharePartition {
    /// Applies the success or failure of a write to the share coordinator.
    pub fn written(&mut self, write: &StateWrite, is_written: bool) -> Vec<Effect> {
        let (mut dead_letters, mut deadline, mut is_more_available) = (Vec::new(), None, false);
        for batch in &write.batches {
            let range = batch.first_offset.0..batch.last_offset.0 + 1;
            self.window.change(range, |_, run| {
                let State::Settling { write: id, lock, next } = &run.state else { return };
                if *id != write.id {
                    return;
                }
                let due = match next {
                    _ if !is_written => Some(lock.deadline),
                    Settled::Available { due } => {
                        is_more_available = true;
                        *due
                    }
                    _ => None,
                };
                if let Some(due) = due {
                    deadline = Some(deadline.map_or(due, |deadline: Instant| deadline.min(due)));
                }
                let state = if is_written { (*next).into() } else { State::Acquired(lock.clone()) };
                run.become_state(state);
            });
            if batch.state == DeliveryState::Archiving {
                let range = batch.first_offset.0..batch.last_offset.0 + 1;
                // Skip records that have returned to their member or were deleted from the log.
                dead_letters.extend(self.window.within(range).filter_map(|(range, run)| {
                    let State::Archiving(cause) = run.state else { return None };
                    Some(Effect::DeadLetter(DeadLetter {
                        first_offset: range.start.into(),
                        last_offset: (range.end - 1).into(),
                        delivery_count: run.delivery_count,
                        cause,
                    }))
                }));
            }
        }
        if let Some(deadline) = deadline {
            self.due_at(deadline);
        }
        let start = self.window.start();
        self.window.advance();
        // With key ordering, the next record of a key may have become available.
        let is_key_free = is_written && self.config.is_ordered_by_key && !write.batches.is_empty();
        if is_more_available || is_key_free || self.window.start() > start {
            dead_letters.push(Effect::Wake);
        }
        dead_letters
    }

    /// Archives records after their dead-letter copy, whether or not it succeeded.
    pub fn dead_lettered(&mut self, dead_letter: &DeadLetter) -> Vec<Effect> {
        let range = dead_letter.first_offset.0..dead_letter.last_offset.0 + 1;
        self.window.change(range, |_, run| {
            if matches!(run.state, State::Archiving(_)) {
                run.become_state(State::Done);
            }
        });
        let mut effects: Vec<Effect> = self.persist(vec![dead_letter.archived()]).into_iter().collect();
        let start = self.window.start();
        self.window.advance();
        if self.window.start() > start {
            effects.push(Effect::Wake);
        }
        effects
    }
}
