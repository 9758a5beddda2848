//! Runs the commands that can replace a working leader, once that leader has drained its partitions ([`crate::drains`]).

use std::time::Duration;

use metadata::MetadataImage;
use model::{ApiError, ErrorCode};
use timebase::Monotonic;
use tokio::time::{Instant, sleep};

use super::Controller;
use crate::decision::Decision;
use crate::drains::{Drains, PartitionId};

const POLL_INTERVAL: Duration = Duration::from_millis(20);
/// A command fails if the followers do not catch up in this time. It outlasts the removal of a silent follower from the ISR.
const WAIT_MAX: Duration = Duration::from_secs(15);

impl Controller {
    /// Like [`Self::command`], but waits until no election among the records can lose an acknowledged record.
    pub(super) async fn handover_command<T>(
        &self,
        decide: impl Fn(&MetadataImage) -> Decision<T>,
    ) -> Result<T, ApiError> {
        let deadline = Instant::now() + WAIT_MAX;
        loop {
            let mut undrained =
                match self.command(|image| self.unless_undrained(image, decide(image))).await? {
                    Ok(answer) => return Ok(answer),
                    Err(undrained) => undrained,
                };
            let requested = undrained.clone();
            while !undrained.is_empty() {
                if Instant::now() >= deadline {
                    let message = "The followers lack records that were written with acks=0 or acks=1, so the leader cannot change yet. Try again.";
                    return Err(ApiError::new(ErrorCode::RequestTimedOut, message));
                }
                sleep(POLL_INTERVAL).await;
                let image = self.image();
                // All are asked for again, so that the pauses of those that are drained continue.
                undrained = self.with_drains(&image, |drains, now| {
                    requested.iter().copied().filter(|it| !drains.request(&image, *it, now)).collect()
                });
            }
        }
    }

    /// Empties a decision if any of its elections must wait, and answers with those partitions instead.
    pub(super) fn unless_undrained<T>(
        &self,
        image: &MetadataImage,
        Decision { mut records, answer }: Decision<T>,
    ) -> Decision<Result<T, Vec<PartitionId>>> {
        match self.with_drains(image, |drains, now| drains.withhold(image, &mut records, now)) {
            undrained if undrained.is_empty() => Decision { records, answer: Ok(answer) },
            undrained => Decision { records: Vec::new(), answer: Err(undrained) },
        }
    }

    /// Returns the default value if this controller is not active, in which case no command commits.
    pub(super) fn with_drains<T: Default>(
        &self,
        image: &MetadataImage,
        ask: impl FnOnce(&mut Drains, Monotonic) -> T,
    ) -> T {
        let now = (self.options.monotonic_clock)();
        self.node
            .term()
            .map_or_default(|term| self.with_sessions(term, image, |sessions| ask(&mut sessions.drains, now)))
    }
}
