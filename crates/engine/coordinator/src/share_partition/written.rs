//! Applies the results of state writes and dead-letter copies.

use model::Offset;
use tokio::time::Instant;

use super::changes::Changes;
use super::run::{Settled, State};
use super::{DeadLetter, Effect, Fate, Outcome, SharePartition, StateWrite};
use crate::share::DeliveryState;

impl SharePartition {
    /// Applies the success or failure of a write to the share coordinator.
    pub fn written(&mut self, write: &StateWrite, is_written: bool) -> Vec<Effect> {
        let (mut dead_letters, mut deadline, mut is_more_available) = (Vec::new(), None, false);
        if is_written {
            self.recent_claims.add(&write.receipts);
        }
        for batch in write.batches.iter().chain(&write.redriven) {
            let range = batch.first_offset.0..batch.last_offset.0 + 1;
            self.window.change(range, |offsets, run| {
                let State::Settling { write: id, lock, next } = &run.state else { return };
                if *id != write.id {
                    return;
                }
                let due = match next {
                    _ if !is_written => lock.as_ref().map(|lock| lock.deadline),
                    Settled::Available { due } => {
                        is_more_available = true;
                        *due
                    }
                    _ => None,
                };
                if let Some(due) = due {
                    deadline = Some(deadline.map_or(due, |deadline: Instant| deadline.min(due)));
                }
                let state = if is_written {
                    self.outcomes.extend(Fate::of(*next).map(|fate| Outcome { offsets, fate }));
                    (*next).into()
                } else {
                    lock.clone().map_or(State::AVAILABLE, State::Acquired)
                };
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
        self.advance();
        // The window may have room, or the next record of a key may have become available.
        let may_have_freed = is_written && self.is_sparse() && !write.is_progress();
        if is_more_available || may_have_freed || self.window.start() > start {
            dead_letters.push(Effect::Wake);
        }
        dead_letters
    }

    /// Archives records after their dead-letter copy. The letters from `written_end` on were dropped.
    pub fn dead_lettered(&mut self, dead_letter: &DeadLetter, written_end: Offset) -> Vec<Effect> {
        let written = (dead_letter.first_offset.0..written_end.0, Fate::DeadLettered(dead_letter.cause));
        let dropped = (written_end.0..dead_letter.last_offset.0 + 1, Fate::LetterDropped(dead_letter.cause));
        for (range, fate) in [written, dropped] {
            self.window.change(range, |offsets, run| {
                if matches!(run.state, State::Archiving(_)) {
                    run.become_state(State::Done);
                    self.outcomes.push(Outcome { offsets, fate: fate.clone() });
                }
            });
        }
        let archived = Changes { batches: vec![dead_letter.archived()], ..Changes::default() };
        let mut effects: Vec<Effect> = self.persist(archived).into_iter().collect();
        let start = self.window.start();
        self.advance();
        if self.is_sparse() || self.window.start() > start {
            effects.push(Effect::Wake);
        }
        effects
    }
}
