//! Requests from brokers: registration, heartbeats, ISR changes and shutdown.

use metadata::MetadataImage;
use model::{ApiError, BrokerEpoch, BrokerId, ErrorCode, LeaderEpoch, Offset, Uuid, clamp};

use super::{Controller, to_api_error};
use crate::commands::alter_partition::{self, IsrChange, IsrChanged};
use crate::commands::register_broker::{self, BrokerRegistration};
use crate::commands::{
    controlled_shutdown, cordon_log_dirs, fence_brokers, full_log_dirs, raise_internal_topics,
    restored_cluster, unfence_broker,
};
use crate::drains::PartitionId;
use crate::fencing::{BrokerHeartbeat, Sessions, Transition};
use crate::limits::check_node_lists;
use crate::rewind::skip_producer_ids;

/// The controller's view of a broker, returned for a heartbeat.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct HeartbeatReply {
    /// Whether the broker has applied the metadata up to its own registration.
    pub is_caught_up: bool,
    pub is_fenced: bool,
    /// Whether the broker may stop now.
    pub should_shut_down: bool,
    /// The partitions whose handover waits until the broker has drained them.
    pub to_drain: Vec<PartitionId>,
}

impl Controller {
    /// Registers a broker. A new incarnation replaces the old one immediately.
    ///
    /// # Errors
    /// DUPLICATE_BROKER_REGISTRATION, INVALID_REGISTRATION, UNSUPPORTED_VERSION; or the records could not be committed.
    pub async fn register_broker(&self, broker: BrokerRegistration) -> Result<BrokerEpoch, ApiError> {
        check_node_lists(&[broker.log_dirs.len(), broker.endpoints.len(), broker.features.len()])?;
        let decide = |image: &MetadataImage| {
            let next_offset = self.node.next_offset().max(Offset(image.offset().0 + 1));
            let mut decision = register_broker::decide(image, self.rules(), &broker, next_offset);
            if !decision.records.is_empty() {
                // Directly after the registration, so that the broker learns of both together.
                let listing =
                    restored_cluster::on_registration(image, &broker, next_offset, self.options.is_copy);
                let skip =
                    listing.is_some().then(|| skip_producer_ids(image, (self.options.random)()).into());
                decision.records.splice(1..1, listing.into_iter().chain(skip));
            }
            decision
        };
        self.urgent_command(decide).await?
    }

    /// Changes the ISRs of partitions at their leader's request. The results are in the order of `changes`.
    ///
    /// # Errors
    /// STALE_BROKER_EPOCH, NOT_CONTROLLER; or the records could not be committed.
    pub async fn alter_partitions(
        &self,
        broker: (BrokerId, BrokerEpoch),
        changes: Vec<IsrChange>,
    ) -> Result<Vec<Result<IsrChanged, ApiError>>, ApiError> {
        let term = self.node.term().map_err(to_api_error)?;
        let now = self.options.monotonic_clock;
        let candidates = self.with_sessions(term, &self.image(), |sessions| sessions.candidates(now()));
        let decide = |image: &MetadataImage| {
            let mut decision = alter_partition::decide(image, self.rules(), broker, &changes, &candidates);
            let internal = &self.options.duties.internal_topics;
            let raised = raise_internal_topics::raise_min_isr(image, internal, &decision.records);
            decision.records.extend(raised);
            decision
        };
        let results = self.urgent_command(decide).await??;
        let is_elected = |result: &Result<IsrChanged, ApiError>| {
            result.as_ref().is_err_and(|error| error.code == ErrorCode::NewLeaderElected)
        };
        let offers = changes.iter().zip(&results).filter(|(change, _)| change.may_hand_over);
        let partitions = offers.filter(|(_, result)| is_elected(result)).count();
        if partitions > 0 {
            let (id, _) = broker;
            tracing::warn!(broker = %id, partitions, "moved leadership away from a broker that its followers cannot reach");
            let interval = self.options.duties.leader_imbalance_check_interval.unwrap_or_default();
            let interval_ms = clamp::millis_i64(interval);
            self.with_sessions(term, &self.image(), |sessions| {
                sessions.handovers.record(id, interval_ms, now());
            });
        }
        Ok(results)
    }

    /// Fences brokers that are known to be gone before their sessions expire. Entries with a different epoch
    /// are skipped.
    ///
    /// # Errors
    /// NOT_CONTROLLER; or the records could not be committed.
    pub async fn fence_brokers(&self, brokers: &[(BrokerId, BrokerEpoch)]) -> Result<(), ApiError> {
        self.urgent_command(|image| fence_brokers::decide(image, self.rules(), brokers)).await
    }

    /// Handles a broker's heartbeat. Any resulting changes are committed on return.
    ///
    /// # Errors
    /// STALE_BROKER_EPOCH, NOT_CONTROLLER; or the records could not be committed.
    pub async fn broker_heartbeat(&self, heartbeat: &BrokerHeartbeat) -> Result<HeartbeatReply, ApiError> {
        let term = self.node.term().map_err(to_api_error)?;
        let image = self.image();
        check_node_lists(&[
            heartbeat.offline_log_dirs.len(),
            heartbeat.cordoned_log_dirs.as_ref().map_or(0, Vec::len),
            heartbeat.full_log_dirs.len(),
        ])?;
        let BrokerHeartbeat { id, epoch, .. } = *heartbeat;
        let Some(broker) = image.broker(id) else {
            let message = format!("No broker registration found for broker id {id}");
            return Err(ApiError::new(ErrorCode::StaleBrokerEpoch, message));
        };
        if broker.epoch != epoch {
            let message = format!("Expected broker epoch {}, but got broker epoch {epoch}", broker.epoch);
            return Err(ApiError::new(ErrorCode::StaleBrokerEpoch, message));
        }
        let transition = self.with_sessions(term, &image, |sessions| {
            sessions.contact((self.options.monotonic_clock)(), heartbeat);
            sessions.transition(&image, broker, heartbeat, || leads_any(&image, id))
        });
        if restored_cluster::is_witness(&image, id) {
            self.urgent_command(|image| restored_cluster::on_heartbeat(image, id)).await?;
        }
        let offline = &heartbeat.offline_log_dirs;
        if broker.log_dirs.iter().any(|dir| offline.contains(dir)) {
            self.directories_failed((id, epoch), offline).await?;
        }
        if let Some(cordoned) = &heartbeat.cordoned_log_dirs
            && broker.cordoned_log_dirs.as_deref().unwrap_or_default() != cordoned.as_slice()
        {
            self.urgent_command(|image| cordon_log_dirs::decide(image, (id, epoch), cordoned)).await?;
        }
        let rules = self.rules();
        let full = &heartbeat.full_log_dirs;
        if !full.is_empty() || !broker.full_log_dirs.is_empty() {
            self.leave_full_dirs((id, epoch), full).await?;
        }
        match transition {
            Transition::Stay => {}
            Transition::Unfence => {
                self.urgent_command(|image| unfence_broker::decide(image, rules, (id, epoch))).await?;
                tracing::info!(broker = %id, "broker is caught up and no longer fenced");
            }
            Transition::Fence | Transition::ShutDown => {
                self.urgent_command(|image| fence_brokers::decide(image, rules, &[(id, epoch)])).await?;
            }
            Transition::StartControlledShutdown => self.maybe_start_shutdown(term, (id, epoch)).await?,
        }
        let image = self.image();
        Ok(HeartbeatReply {
            is_caught_up: heartbeat.metadata_offset.0 >= epoch.0,
            is_fenced: image.broker(id).is_none_or(|broker| broker.fenced),
            should_shut_down: transition == Transition::ShutDown,
            to_drain: self.with_drains(&image, |drains, now| drains.pending(id, now)),
        })
    }

    /// Takes a broker's replicas in `full` out of their ISRs. A partition that it has yet to drain waits for a later heartbeat.
    async fn leave_full_dirs(&self, broker: (BrokerId, BrokerEpoch), full: &[Uuid]) -> Result<(), ApiError> {
        let decide = |image: &MetadataImage| {
            let mut decision = full_log_dirs::decide(image, self.rules(), broker, full);
            let undrained =
                self.with_drains(image, |drains, now| drains.withhold(image, &mut decision.records, now));
            decision.answer -= undrained.len();
            decision
        };
        let partitions = self.urgent_command(decide).await?;
        if partitions > 0 {
            tracing::warn!(broker = %broker.0, partitions, "removed a broker from ISRs because its disk is stalled or refuses writes");
        }
        Ok(())
    }

    /// Hands over a broker's leaderships if it has drained them all. Otherwise its next heartbeat asks again.
    async fn maybe_start_shutdown(
        &self,
        term: LeaderEpoch,
        broker: (BrokerId, BrokerEpoch),
    ) -> Result<(), ApiError> {
        let decide = |image: &MetadataImage| {
            self.unless_undrained(image, controlled_shutdown::decide(image, self.rules(), broker))
        };
        if self.urgent_command(decide).await?.is_ok() {
            let image = self.image();
            self.with_sessions(term, &image, |sessions| sessions.shutdown_started(broker.0, image.offset()));
            tracing::info!(broker = %broker.0, "broker entered controlled shutdown; its leaderships were handed over");
        }
        Ok(())
    }

    /// Runs `ask` on this term's broker sessions. A new term gives every broker a new session.
    pub(super) fn with_sessions<T>(
        &self,
        term: LeaderEpoch,
        image: &MetadataImage,
        ask: impl FnOnce(&mut Sessions) -> T,
    ) -> T {
        let mut kept = self.sessions.lock();
        let sessions = match &mut *kept {
            Some((of, sessions)) if *of == term => sessions,
            slot => {
                let session_timeout_ms = self.options.duties.broker_session_timeout_ms;
                let sessions = Sessions::new(session_timeout_ms, (self.options.monotonic_clock)(), image);
                &mut slot.insert((term, sessions)).1
            }
        };
        ask(sessions)
    }
}

fn leads_any(image: &MetadataImage, id: BrokerId) -> bool {
    image.topics().any(|topic| topic.partitions.iter().any(|partition| partition.leader == Some(id)))
}
