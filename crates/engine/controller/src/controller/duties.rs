//! Background tasks of the active controller: it fences brokers that miss their heartbeats, moves leadership
//! back to preferred leaders, runs unclean elections for topics that have enabled them, purges deleted
//! topics, and removes expired delegation tokens and obsolete node states.

use std::sync::Arc;
use std::time::Duration;

use metadata::{MetadataImage, MinIsr, MinIsrMode};
use model::{ApiError, BrokerId, ErrorCode, clamp};

use super::{Controller, UNDELETE_STEP_DELAY_MS};
use crate::commands::{
    automatic_min_isr, balance_leaders, change_node_state, fence_brokers, raise_internal_topics,
    undelete_topic,
};

/// Intervals and settings of the background tasks.
#[derive(Clone, Debug)]
pub struct DutyOptions {
    /// `broker.session.timeout.ms`
    pub broker_session_timeout_ms: i64,
    /// `leader.imbalance.check.interval.seconds`. `None` disables leader rebalancing.
    pub leader_imbalance_check_interval: Option<Duration>,
    /// Maximum number of leaderships that return to their preferred replicas in one command.
    pub elections_max: usize,
    /// `delegation.token.expiry.check.interval.ms`
    pub expired_tokens_check_interval: Duration,
    /// Target replication of the internal topics, applied once there are enough brokers.
    pub internal_topics: Vec<raise_internal_topics::InternalTopic>,
    /// Whether this node's file sets `min.insync.replicas`.
    pub is_min_isr_set: bool,
}

/// Upper bound on the check interval, which is otherwise a tenth of the session timeout. An expired session
/// is detected up to one interval late.
const POLL_INTERVAL_MAX: Duration = Duration::from_millis(500);
const POLL_INTERVAL_MIN: Duration = Duration::from_millis(50);
/// Interval of the check for brokers that could host the missing replicas of internal topics.
const INTERNAL_TOPICS_INTERVAL: Duration = Duration::from_secs(2);

impl Controller {
    /// Runs the background tasks whenever this node is the active controller, for as long as the future is
    /// polled.
    pub async fn run_duties(self: Arc<Self>) {
        let session_timeout_ms = clamp::unsigned(self.options.duties.broker_session_timeout_ms);
        let interval =
            Duration::from_millis(session_timeout_ms / 10).clamp(POLL_INTERVAL_MIN, POLL_INTERVAL_MAX);
        // Balancing can wait seconds for a drain, which must not delay the fencing of a broker.
        tokio::join!(self.keep_leaders_balanced(interval), self.run_quick_duties(interval));
    }

    async fn keep_leaders_balanced(&self, interval: Duration) {
        let mut balance =
            Ticker::every(self.options.duties.leader_imbalance_check_interval.unwrap_or(Duration::MAX));
        let mut has_more_elections = false;
        loop {
            tokio::time::sleep(interval).await;
            if self.is_active() && (balance.advance_and_check(interval) || has_more_elections) {
                has_more_elections = self.balance_leaders().await;
            }
        }
    }

    async fn run_quick_duties(&self, interval: Duration) {
        let options = &self.options.duties;
        let mut internal = Ticker::every(INTERNAL_TOPICS_INTERVAL);
        let mut tokens = Ticker::every(options.expired_tokens_check_interval);
        // Spares an idle cluster the search for partitions without a leader.
        let mut all_led_at = None;
        loop {
            tokio::time::sleep(interval).await;
            if !self.is_active() {
                continue;
            }
            self.fence_expired_brokers().await;
            self.purge_deleted_topics().await;
            self.drop_obsolete_node_states().await;
            let image = self.image();
            if all_led_at != Some(image.offset()) {
                let mut partitions = image.topics().flat_map(|topic| &topic.partitions);
                all_led_at = partitions.all(|it| it.leader.is_some()).then_some(image.offset());
                self.elect_uncleanly().await;
            }
            if tokens.advance_and_check(interval) {
                self.remove_expired_delegation_tokens().await;
            }
            if internal.advance_and_check(interval) {
                let (wanted, random) = (&options.internal_topics, self.options.random);
                let dropped = self.urgent_command(|image| {
                    raise_internal_topics::drop_leaving_additions(image, self.rules(), wanted)
                });
                report(
                    "stopped adding replicas of internal topics to brokers that are leaving",
                    dropped.await,
                );
                let raised = self.urgent_command(|image| {
                    raise_internal_topics::decide(image, self.rules(), wanted, random)
                });
                report("adding replicas to partitions of internal topics", raised.await);
                let completed = self.complete_early_topics().await;
                report("adding replicas to topics that were created while brokers were starting", completed);
                self.update_min_isr_mode().await;
            }
        }
    }

    async fn update_min_isr_mode(&self) {
        let image = self.image();
        let own_value = self.rules().topic_rules(&MetadataImage::default(), "").min_insync_replicas;
        let is_one_here = self.options.duties.is_min_isr_set && own_value == MinIsr::Fixed(1);
        // A cluster without brokers has yet to get its first records.
        if image.brokers().next().is_none() || automatic_min_isr::due_mode(&image, is_one_here).is_none() {
            return;
        }
        match self.urgent_command(|image| automatic_min_isr::decide(image, self.rules(), is_one_here)).await {
            Ok(Some(MinIsrMode::Automatic)) => tracing::info!(
                "min.insync.replicas is not set, so partitions with three or more replicas now need two in sync"
            ),
            Ok(Some(_)) => tracing::info!(
                "min.insync.replicas no longer depends on the number of replicas: it is set, or a broker runs release 0.5"
            ),
            Ok(None) => {}
            Err(error) if error.code == ErrorCode::NotController => {}
            Err(error) => tracing::warn!(%error, "failed to change the default of min.insync.replicas"),
        }
    }

    /// Moves leadership back to preferred leaders that are in sync again. Returns whether it stopped at its limit.
    async fn balance_leaders(&self) -> bool {
        let Ok(term) = self.node.term() else { return false };
        let limit = self.options.duties.elections_max;
        let now = (self.options.monotonic_clock)();
        let paused = self.with_sessions(term, &self.image(), |sessions| sessions.handovers.paused(now));
        let balanced =
            self.handover_command(|image| balance_leaders::decide(image, self.rules(), &paused, limit)).await;
        let is_cut_short = balanced == Ok(limit);
        report("moved leadership back to the preferred replicas", balanced);
        is_cut_short
    }

    /// Purges deleted topics whose grace period has expired. They can no longer be undeleted, and brokers
    /// remove their files.
    async fn purge_deleted_topics(&self) {
        let now = self.expiry_time(UNDELETE_STEP_DELAY_MS);
        if self.image().deleted_topics().any(|deleted| deleted.until <= now) {
            let forgotten = self.urgent_command(|image| undelete_topic::forget(image, now)).await;
            if let Err(error) = forgotten.as_ref().map(drop)
                && error.code != ErrorCode::NotController
            {
                tracing::warn!(%error, "failed to purge deleted topics; their files remain on disk");
            }
        }
    }

    async fn drop_obsolete_node_states(&self) {
        let decide = |image: &MetadataImage| change_node_state::drop_obsolete(image, &self.voters());
        let image = self.image();
        if image.node_states().next().is_none() || decide(&image).answer.is_empty() {
            return;
        }
        match self.urgent_command(decide).await {
            Ok(ids) => tracing::info!(nodes = ?ids, "dropped an obsolete maintenance or decommission"),
            Err(error) if error.code == ErrorCode::NotController => {}
            Err(error) => tracing::warn!(%error, "failed to drop an obsolete maintenance or decommission"),
        }
    }

    /// Fences the brokers whose sessions have expired, if this node is the active controller.
    pub async fn fence_expired_brokers(&self) {
        let Ok(term) = self.node.term() else { return };
        let image = self.image();
        let now = (self.options.monotonic_clock)();
        let me = self.options.node_id;
        // The broker in this process lives as long as the controller, so it is exempt. The exception is a
        // registration from an earlier process: after a disk replacement, the new broker cannot register
        // until that session expires.
        let (expired, silent) = self.with_sessions(term, &image, |sessions| {
            let mut expired = sessions.expired(now, &image);
            expired.retain(|(id, _)| *id != me || !sessions.has_heartbeated(*id));
            (expired, sessions.silent_majority(now, &image))
        });
        if let (Some(silent), Some(node)) = (silent, self.node.voter())
            && Box::pin(node.yield_to_witness(&silent)).await
        {
            return;
        }
        if expired.is_empty() {
            return;
        }
        let ids: Vec<BrokerId> = expired.iter().map(|(id, _)| *id).collect();
        match self.urgent_command(|image| fence_brokers::decide(image, self.rules(), &expired)).await {
            Ok(()) => tracing::warn!(brokers = ?ids, "fenced: no heartbeat within broker.session.timeout.ms"),
            // Another controller has taken over, or the quorum has lost its majority.
            Err(error) if error.code == ErrorCode::NotController => {}
            Err(error) => {
                tracing::warn!(brokers = ?ids, %error, "failed to fence brokers whose sessions expired");
            }
        }
    }
}

fn report(what: &str, done: Result<usize, ApiError>) {
    match done {
        Ok(0) => {}
        Ok(partitions) => tracing::info!(partitions, "{what}"),
        Err(error) if error.code == ErrorCode::NotController => {}
        Err(error) => tracing::warn!(%error, task = what, "failed to change partitions"),
    }
}

/// A periodic timer that is advanced by the caller's sleep intervals.
struct Ticker {
    every: Duration,
    passed: Duration,
}

impl Ticker {
    fn every(every: Duration) -> Self {
        Self { every, passed: Duration::ZERO }
    }

    fn advance_and_check(&mut self, step: Duration) -> bool {
        self.passed += step;
        let advance_and_check = self.passed >= self.every;
        if advance_and_check {
            self.passed = Duration::ZERO;
        }
        advance_and_check
    }
}
