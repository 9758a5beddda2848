//! Expiry of acquisition locks and retry delays.

use tokio::time::Instant;

use super::changes::Changes;
use super::run::{Settled, State};
use super::{Effect, Fate, Outcome, SharePartition};

impl SharePartition {
    /// Expires the locks and retry delays that end by `now`. This takes effect at once; the write only informs the next leader.
    pub fn expire(&mut self, now: Instant) -> Vec<Effect> {
        if self.deadline.is_none_or(|deadline| now < deadline) {
            return Vec::new();
        }
        let (mut ended, mut due_again) = (Vec::new(), Vec::new());
        let mut next_deadline: Option<Instant> = None;
        for (range, run) in self.window.within(self.window.start()..self.window.end()) {
            let due = match &run.state {
                State::Acquired(lock) if lock.deadline <= now => {
                    let next = self.after_failure(now, run);
                    ended.push((range.clone(), next));
                    let fates = [Some(Fate::TimedOut(lock.member_id.clone())), Fate::of(next)];
                    self.outcomes.extend(
                        fates.into_iter().flatten().map(|fate| Outcome { offsets: range.clone(), fate }),
                    );
                    let Settled::Available { due: Some(due) } = next else { continue };
                    due
                }
                State::Acquired(lock) => lock.deadline,
                State::Available { due: Some(due) } => *due,
                State::Available { due: None }
                | State::Settling { .. }
                | State::Archiving(_)
                | State::Done => continue,
            };
            if due > now {
                next_deadline = Some(next_deadline.map_or(due, |next| next.min(due)));
            } else {
                due_again.push(range);
            }
        }
        self.deadline = next_deadline;
        let mut is_more_available = !due_again.is_empty();
        for range in due_again {
            self.window.change(range, |_, run| run.state = State::AVAILABLE);
        }
        is_more_available |= self.is_sparse() && !ended.is_empty();
        let mut changes = Changes::default();
        for (range, next) in ended {
            is_more_available |= next == Settled::Available { due: None };
            self.window.change(range, |range, run| {
                changes.add(&range, run, next);
                run.become_state(next.into());
            });
        }
        let mut effects: Vec<Effect> = self.persist(changes).into_iter().collect();
        let start = self.window.start();
        self.advance();
        if is_more_available || self.window.start() > start {
            effects.push(Effect::Wake);
        }
        effects
    }
}
