//! Per-request timing.

use std::time::Duration;

use tokio::time::Instant;

use super::RequestKind;

/// The kind and stage timings of a request, carried along until it is answered.
#[derive(Clone, Copy, Debug)]
pub struct RequestStamp {
    pub kind: RequestKind,
    pub version: i16,
    pub received: Instant,
    /// The reason, if any, why the response was delayed.
    waited_for: Wait,
    first_stage_us: u32,
    waited_us: u32,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Wait {
    Nothing,
    /// Replicas, a disk, records or other group members.
    SecondStage,
    /// The responses to earlier requests.
    Turn,
}

impl RequestStamp {
    #[must_use]
    pub fn new(kind: RequestKind, version: i16, received: Instant) -> Self {
        Self { kind, version, received, waited_for: Wait::Nothing, first_stage_us: 0, waited_us: 0 }
    }

    /// Records that stage 1 produced the response. `is_next` means that no other response must be sent before
    /// it.
    pub(crate) fn answered_at_once(&mut self, now: Instant, is_next: bool) {
        self.first_stage_us = micros(now.saturating_duration_since(self.received));
        self.waited_for = if is_next { Wait::Nothing } else { Wait::Turn };
    }

    /// Records that the response became ready at `now`, after stage 1 ended at `handled`.
    pub(crate) fn answered_later(&mut self, handled: Instant, now: Instant) {
        // A pipelined fetch counts as received when its turn comes.
        let handled = handled.max(self.received);
        self.first_stage_us = micros(handled.saturating_duration_since(self.received));
        self.waited_for = Wait::SecondStage;
        self.waited_us = micros(now.saturating_duration_since(handled));
    }

    /// Records that sending of the response begins.
    pub(crate) fn start_sending(&mut self) {
        if self.waited_for == Wait::Turn {
            self.waited_us = micros(self.received.elapsed()).saturating_sub(self.first_stage_us);
        }
    }

    /// Returns the time spent in stage 1, in stage 2, and waiting for earlier responses.
    pub(super) fn parts(&self) -> [Duration; 3] {
        let waited = |wait| if self.waited_for == wait { self.waited_us } else { 0 };
        [self.first_stage_us, waited(Wait::SecondStage), waited(Wait::Turn)]
            .map(|us| Duration::from_micros(us.into()))
    }
}

/// Converts to microseconds, saturating at a little over an hour.
fn micros(duration: Duration) -> u32 {
    u32::try_from(duration.as_micros()).unwrap_or(u32::MAX)
}

#[cfg(test)]
mod tests {
    use protocol::ApiKey;

    use super::*;

    const MS: Duration = Duration::from_millis(1);

    fn stamp() -> RequestStamp {
        RequestStamp::new(RequestKind::of(ApiKey::Produce), 0, Instant::now())
    }

    #[tokio::test(start_paused = true)]
    async fn wait_times_are_attributed_by_cause() {
        let mut at_once = stamp();
        at_once.answered_at_once(at_once.received + MS, true);
        tokio::time::advance(5 * MS).await;
        at_once.start_sending();
        assert_eq!(at_once.parts(), [MS, Duration::ZERO, Duration::ZERO]);

        let mut behind = stamp();
        behind.answered_at_once(behind.received + MS, false);
        tokio::time::advance(5 * MS).await;
        behind.start_sending();
        assert_eq!(behind.parts(), [MS, Duration::ZERO, 4 * MS]);

        let mut replicated = stamp();
        replicated.answered_later(replicated.received + MS, replicated.received + 3 * MS);
        replicated.start_sending();
        assert_eq!(replicated.parts(), [MS, 2 * MS, Duration::ZERO]);
    }
}
