//! Tracks broker liveness by heartbeats and decides the state transition for each heartbeat.
//!
//! ```text
//!              has caught up with the metadata              wants to stop, and leads nothing that others could
//!   fenced ────────────────────────────────▶ unfenced ──────────────────────────────────────────────▶ may stop
//!      ▲                                      │  │ wants to stop                                          ▲
//!      │ session timeout expires,             │  ▼                                                        │
//!      └──────── or asks for it ──────────────┴─ in controlled shutdown ── leads nothing, and all know ──┘
//! ```
//!
//! Pure: time is an argument. The state is not replicated, so a new active controller gives every broker a
//! new session.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use metadata::{BrokerImage, MetadataImage};
use model::{BrokerEpoch, BrokerId, Offset, Uuid};
use timebase::Monotonic;

use crate::drains::{Drains, PartitionId};
use crate::handovers::{Candidates, Handovers};

/// The contents of a broker's heartbeat.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BrokerHeartbeat {
    pub id: BrokerId,
    pub epoch: BrokerEpoch,
    /// Offset of the latest metadata record that the broker has applied.
    pub metadata_offset: Offset,
    pub wants_fence: bool,
    pub wants_shut_down: bool,
    /// Log directories that have failed.
    pub offline_log_dirs: Vec<Uuid>,
    /// Log directories that should get no new partitions. `None` if not reported.
    pub cordoned_log_dirs: Option<Vec<Uuid>>,
    /// Directories whose disk is full or read-only.
    pub full_log_dirs: Vec<Uuid>,
    /// The partitions that the broker has just drained. `None` if its handovers need no drain.
    pub drained: Option<Vec<PartitionId>>,
}

/// The state change that a heartbeat causes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Transition {
    Stay,
    Fence,
    Unfence,
    /// Move the broker's leaderships to other brokers.
    StartControlledShutdown,
    /// Fence the broker and let it stop.
    ShutDown,
}

/// More than half of the unfenced brokers, whose heartbeats are all overdue. The fault may be the controller's own.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct SilentMajority {
    pub(crate) brokers: BTreeSet<BrokerId>,
    /// Lower bound on the time since any of them sent a heartbeat.
    pub(crate) silence: Duration,
}

/// The brokers' sessions with this controller while it is active.
#[derive(Debug)]
pub(crate) struct Sessions {
    pub(crate) handovers: Handovers,
    pub(crate) drains: Drains,
    session_timeout_ms: i64,
    brokers: BTreeMap<BrokerId, Session>,
    last_checked_at: Monotonic,
}

#[derive(Debug)]
struct Session {
    epoch: BrokerEpoch,
    last_contact: Monotonic,
    metadata_offset: Offset,
    /// Metadata offset at which this broker's leaderships were handed over. All brokers must reach it before
    /// this one stops.
    shutdown_offset: Option<Offset>,
    /// Whether the last heartbeat reported no offline log directory.
    has_all_dirs_online: bool,
}

impl Sessions {
    /// Starts a session for every registered broker. Called when the controller becomes active.
    pub(crate) fn new(session_timeout_ms: i64, now: Monotonic, image: &MetadataImage) -> Self {
        let handovers = Handovers::new(session_timeout_ms);
        let mut sessions = Self {
            handovers,
            drains: Drains::default(),
            session_timeout_ms,
            brokers: BTreeMap::new(),
            last_checked_at: now,
        };
        for broker in image.brokers().filter(|broker| !broker.fenced) {
            sessions.brokers.insert(broker.id, Session::new(broker.epoch, now));
        }
        sessions
    }

    pub(crate) fn contact(&mut self, now: Monotonic, heartbeat: &BrokerHeartbeat) {
        let session = self
            .brokers
            .entry(heartbeat.id)
            .and_modify(|session| {
                if session.epoch != heartbeat.epoch {
                    *session = Session::new(heartbeat.epoch, now);
                }
            })
            .or_insert_with(|| Session::new(heartbeat.epoch, now));
        session.last_contact = session.last_contact.max(now);
        session.metadata_offset = session.metadata_offset.max(heartbeat.metadata_offset);
        session.has_all_dirs_online = heartbeat.offline_log_dirs.is_empty();
        self.drains.report(heartbeat.id, heartbeat.drained.as_deref(), now);
    }

    /// Returns the brokers that report no offline log directory. A directory that such a broker has not registered was replaced or
    /// removed, and has not just failed.
    pub(crate) fn with_all_dirs_online(&self, image: &MetadataImage) -> Vec<BrokerId> {
        let is_intact = |broker: &BrokerImage| {
            let session = self.brokers.get(&broker.id);
            session.is_some_and(|session| session.epoch == broker.epoch && session.has_all_dirs_online)
        };
        image.brokers().filter(|broker| is_intact(broker)).map(|broker| broker.id).collect()
    }

    /// Whether a broker has sent a heartbeat in its session.
    pub(crate) fn has_heartbeated(&self, id: BrokerId) -> bool {
        self.brokers.get(&id).is_some_and(|session| session.metadata_offset != Offset::NONE)
    }

    /// Returns the brokers that may take over from a leader that its followers cannot reach.
    pub(crate) fn candidates(&self, now: Monotonic) -> Candidates {
        let is_recent =
            |session: &Session| now.0.saturating_sub(session.last_contact.0) <= self.session_timeout_ms / 2;
        let alive =
            self.brokers.iter().filter(|(id, session)| self.has_heartbeated(**id) && is_recent(session));
        Candidates { alive: alive.map(|(id, _)| *id).collect(), barred: self.handovers.barred(now) }
    }

    /// `offset` is the metadata offset at which the broker's leaderships were handed over.
    pub(crate) fn shutdown_started(&mut self, id: BrokerId, offset: Offset) {
        if let Some(session) = self.brokers.get_mut(&id) {
            session.shutdown_offset.get_or_insert(offset);
        }
    }

    /// Decides the broker's transition. `leads` returns whether it leads any partition.
    pub(crate) fn transition(
        &self,
        image: &MetadataImage,
        broker: &BrokerImage,
        heartbeat: &BrokerHeartbeat,
        leads: impl FnOnce() -> bool,
    ) -> Transition {
        let is_current = heartbeat.metadata_offset.0 >= broker.epoch.0;
        match (broker.fenced, heartbeat.wants_shut_down) {
            (true, true) => Transition::ShutDown,
            (true, false) if !heartbeat.wants_fence && is_current => Transition::Unfence,
            (true, false) => Transition::Stay,
            (false, true) if heartbeat.wants_fence => Transition::ShutDown,
            (false, false) if heartbeat.wants_fence => Transition::Fence,
            (false, _) if broker.in_controlled_shutdown => {
                if !leads() && self.all_brokers_applied_handover(image, broker.id) {
                    Transition::ShutDown
                } else {
                    Transition::Stay
                }
            }
            (false, true) => Transition::StartControlledShutdown,
            (false, false) => Transition::Stay,
        }
    }

    /// Returns whether every other unfenced broker has applied the metadata that handed over this broker's
    /// leaderships.
    fn all_brokers_applied_handover(&self, image: &MetadataImage, id: BrokerId) -> bool {
        let Some(session) = self.brokers.get(&id) else { return false };
        // A new controller did not see the shutdown begin. The current committed offset is safe because it is
        // later.
        let offset = session.shutdown_offset.unwrap_or_else(|| image.offset());
        let mut others = image.brokers().filter(|other| !other.fenced && other.id != id);
        others.all(|other| self.brokers.get(&other.id).is_some_and(|other| other.metadata_offset >= offset))
    }

    /// Returns the brokers that have been silent for half a session, if they are a majority. Sessions that are cut off together expire
    /// up to a heartbeat interval apart, so the expired ones alone would be fenced one by one.
    pub(crate) fn silent_majority(&self, now: Monotonic, image: &MetadataImage) -> Option<SilentMajority> {
        let silence_ms = self.session_timeout_ms / 2;
        let is_silent = |id: &BrokerId| {
            self.brokers.get(id).is_some_and(|session| now.ms_since(session.last_contact) >= silence_ms)
        };
        let unfenced = || image.brokers().filter(|broker| !broker.fenced).map(|broker| broker.id);
        let brokers: BTreeSet<BrokerId> = unfenced().filter(is_silent).collect();
        let silence = Duration::from_millis(silence_ms.unsigned_abs());
        (brokers.len() > unfenced().count() / 2).then_some(SilentMajority { brokers, silence })
    }

    /// Returns the brokers whose sessions have expired, with their epochs. A long gap since the previous call does not count
    /// against them: the controller itself was stalled.
    pub(crate) fn expired(&mut self, now: Monotonic, image: &MetadataImage) -> Vec<(BrokerId, BrokerEpoch)> {
        let away = now.0.saturating_sub(self.last_checked_at.0);
        self.last_checked_at = now;
        if away > self.session_timeout_ms / 2 || away < 0 {
            for session in self.brokers.values_mut() {
                // A heartbeat that arrived after the stall is already up to date.
                session.last_contact.0 = session.last_contact.0.saturating_add(away).min(now.0);
            }
        }
        self.brokers.retain(|id, _| image.broker(*id).is_some());
        let mut expired = Vec::new();
        for broker in image.brokers().filter(|broker| !broker.fenced) {
            let session = self.brokers.entry(broker.id).or_insert_with(|| Session::new(broker.epoch, now));
            if session.epoch < broker.epoch {
                *session = Session::new(broker.epoch, now);
            }
            if now.0.saturating_sub(session.last_contact.0) >= self.session_timeout_ms {
                expired.push((broker.id, broker.epoch));
            }
        }
        expired
    }
}

impl Session {
    fn new(epoch: BrokerEpoch, now: Monotonic) -> Self {
        Self {
            epoch,
            last_contact: now,
            metadata_offset: Offset::NONE,
            shutdown_offset: None,
            has_all_dirs_online: false,
        }
    }
}

#[cfg(test)]
mod tests;
