//! Leader elections on request, and the unclean elections that the controller starts itself.

use std::time::Duration;

use metadata::MetadataImage;
use model::{ApiError, BrokerEpoch, BrokerId, ErrorCode};
use parking_lot::MutexGuard;
use protocol::unclean_election::{ElectionPreview, LogEnd};
use tokio::time::Instant;

use super::Controller;
use crate::commands::elect_leaders::{self, ElectionType, UncleanElection};
use crate::commands::elect_uncleanly;
use crate::log_survey::LogSurvey;

/// Time that a request waits for the brokers to report their log ends: several heartbeat intervals, but well within the timeout
/// of a forwarded request.
const REPORTS_WAIT_MAX: Duration = Duration::from_secs(15);
const POLL_INTERVAL: Duration = Duration::from_millis(50);

impl Controller {
    /// Elects leaders. The results are in the order of `partitions`.
    pub async fn elect_leaders(
        &self,
        election: ElectionType,
        partitions: &[(String, i32)],
    ) -> Vec<Result<(), ApiError>> {
        if election != ElectionType::Preferred {
            self.wait_while(partitions, |election, name, index| election.is_undecided(name, index)).await;
        }
        self.in_batches(partitions, |image, batch| match election {
            ElectionType::Preferred => elect_leaders::preferred(image, self.rules(), batch),
            ElectionType::Unclean | ElectionType::UncleanAbandoningRemote => {
                self.with_election(image, |unclean| unclean.decide(self.rules(), election, batch))
            }
        })
        .await
    }

    /// Describes the outcome that an unclean election would have in each partition.
    ///
    /// # Errors
    /// NOT_CONTROLLER
    pub async fn preview_unclean_elections(
        &self,
        partitions: &[(String, i32)],
    ) -> Result<Vec<ElectionPreview>, ApiError> {
        self.wait_while(partitions, |election, name, index| election.lacks_reports(name, index)).await;
        if !self.is_active() {
            return Err(ErrorCode::NotController.into());
        }
        Ok(self.with_election(&self.image(), |election| {
            partitions.iter().map(|(name, index)| election.preview(name, *index)).collect()
        }))
    }

    /// Runs the unclean elections that need no operator. Call this periodically on the active controller.
    pub async fn elect_uncleanly(&self) {
        let (rules, now) = (self.rules(), self.options.monotonic_clock);
        if elect_uncleanly::choose(&self.image(), rules, now(), &mut self.log_survey()).is_empty() {
            return;
        }
        let elected =
            self.urgent_command(|image| elect_uncleanly::decide(image, rules, now(), &mut self.log_survey()));
        if let Err(error) = elected.await
            && error.code != ErrorCode::NotController
        {
            tracing::warn!(%error, "failed to elect leaders for leaderless partitions");
        }
    }

    /// Records the log ends in a broker's heartbeat, and returns the logs that it should report next. `None` stands for a broker
    /// of a release that does not report them.
    pub fn exchange_log_ends(
        &self,
        broker: (BrokerId, BrokerEpoch),
        reports: Option<&[LogEnd]>,
    ) -> Vec<LogEnd> {
        self.log_survey().exchange(broker, reports)
    }

    /// Waits, for a limited time, while `is_pending` holds for any of the partitions.
    async fn wait_while(
        &self,
        partitions: &[(String, i32)],
        is_pending: impl Fn(&mut UncleanElection<'_>, &str, i32) -> bool,
    ) {
        let deadline = Instant::now() + REPORTS_WAIT_MAX;
        let mut pending: Vec<&(String, i32)> = partitions.iter().collect();
        while self.is_active() && Instant::now() < deadline {
            self.with_election(&self.image(), |election| {
                pending.retain(|(name, index)| is_pending(election, name, *index));
            });
            if pending.is_empty() {
                return;
            }
            tokio::time::sleep(POLL_INTERVAL).await;
        }
    }

    fn with_election<T>(&self, image: &MetadataImage, run: impl FnOnce(&mut UncleanElection<'_>) -> T) -> T {
        let intact = self.node.term().map_or_else(
            |_| Vec::new(),
            |term| self.with_sessions(term, image, |sessions| sessions.with_all_dirs_online(image)),
        );
        let now = (self.options.monotonic_clock)();
        run(&mut UncleanElection { image, now, survey: &mut self.log_survey(), intact: &intact })
    }

    fn log_survey(&self) -> MutexGuard<'_, LogSurvey> {
        let term = self.node.term().ok();
        let mut survey = self.log_survey.lock();
        survey.enter_term(term);
        survey
    }
}
