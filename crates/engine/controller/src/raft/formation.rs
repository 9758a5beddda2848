//! How controllers discover each other, at the first start and whenever one of them has no leader.
//!
//! ```text
//! no leader ── sends its id and address to all it knows ──┬─ none of controller.quorum.voters knows of a quorum ─▶ they
//!                                                         │                 form one, each with the same voters
//!                                                         └─ one of them has a leader ─▶ the leader is contacted too, and
//!                                                                            adds this node as a learner
//! ```
//!
//! A controller is identified by its id and its directory. One that returns with an empty directory is a
//! different controller, and cannot form a quorum because the others already have one. A lost disk therefore
//! never creates a second cluster with the same id, or a second vote: the new controller follows, and votes
//! only once it is added.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::time::Duration;

use model::BrokerId;
use protocol::quorum::HelloAnswer;

use super::RaftNode;
use super::followers::IdleTimes;
use super::members::voter;
use super::messages::listeners_from_wire;
use super::types::{ReplicaKey, VoterInfo};
use crate::quorum::QuorumOrigin;

const ROUND_INTERVAL: Duration = Duration::from_millis(100);
/// Interval at which a controller logs what it is waiting for.
const NOTICE_AFTER: Duration = Duration::from_secs(5);
/// Number of times per `controller.quorum.fetch.timeout.ms` that a controller checks that it still has its
/// leader.
const POLLS_PER_FETCH_TIMEOUT: u32 = 2;

/// The outcome of contacting all known controllers.
enum Round {
    /// Some controllers did not respond, for these reasons.
    Missing(Vec<String>),
    /// A quorum exists, but has no leader.
    Exists,
    /// This leader knows of this node.
    LedBy(BrokerId),
    /// A controller rejected this one, for the given reason.
    Refused(String),
    /// All of `controller.quorum.voters` responded, and none of them knows of a quorum.
    Complete(BTreeMap<ReplicaKey, VoterInfo>),
}

impl RaftNode {
    /// Runs for the node's lifetime. Contacts the other controllers whenever there is no leader and, on the
    /// leader, checks the learners.
    pub(super) async fn run_discovery(self) {
        let follow_up = self.network.options.fetch_timeout / POLLS_PER_FETCH_TIMEOUT;
        let (mut heard, mut unled) = (0, Duration::ZERO);
        let (mut has_leader, mut silences) = (false, IdleTimes::new());
        loop {
            let interval = if has_leader { follow_up.max(ROUND_INTERVAL) } else { ROUND_INTERVAL };
            tokio::select! {
                () = tokio::time::sleep(interval) => {}
                () = self.stopping.notified() => return,
            }
            let Ok(is_initialized) = self.is_initialized().await else { return };
            if self.raft.is_leader() {
                self.remove_inactive_followers(&mut silences, interval).await;
            }
            let had_leader = std::mem::replace(&mut has_leader, self.has_leader(&mut heard));
            if has_leader || had_leader {
                unled = Duration::ZERO;
                continue;
            }
            let is_notice = unled >= NOTICE_AFTER;
            unled = if is_notice { Duration::ZERO } else { unled + interval };
            match self.discovery_round(is_initialized).await {
                Round::Complete(voters) => self.found(voters).await,
                Round::Refused(reason) if is_notice => {
                    tracing::warn!("rejected by another controller: {reason}");
                }
                Round::Missing(missing) if is_notice => {
                    self.log_missing_controllers(is_initialized, &missing);
                }
                Round::Exists if is_notice => {
                    tracing::warn!(
                        "no leader of the metadata quorum, although all known controllers respond; check that they can connect to each other"
                    );
                }
                Round::LedBy(leader) if is_notice => self.log_unreached_by(leader),
                Round::Exists | Round::LedBy(_) | Round::Refused(_) | Round::Missing(_) => {}
            }
        }
    }

    /// Returns whether this node leads, or has heard from its leader since the last call.
    fn has_leader(&self, heard: &mut u64) -> bool {
        let now = self.heard.load(std::sync::atomic::Ordering::Relaxed);
        let is_followed = std::mem::replace(heard, now) != now;
        (is_followed || self.raft.is_leader()) && !self.is_isolated()
    }

    async fn found(&self, voters: BTreeMap<ReplicaKey, VoterInfo>) {
        let named: Vec<String> = voters.keys().map(ToString::to_string).collect();
        tracing::info!(voters = named.join(","), "bootstrapping the metadata quorum");
        if let Err(error) = self.raft.initialize(voters).await {
            // Another voter was faster, and its first entries have already arrived.
            tracing::debug!(%error, "this node did not bootstrap the metadata quorum");
        }
    }

    fn log_unreached_by(&self, leader: BrokerId) {
        let address = self.network.address(self.key()).map(|(host, port)| format!("{host}:{port}"));
        tracing::warn!(
            %leader, address,
            "the metadata quorum is healthy, but its leader does not connect to this controller; check that this address \
             resolves on the leader, and that no firewall blocks it"
        );
    }

    fn log_missing_controllers(&self, is_initialized: bool, missing: &[String]) {
        let missing = if missing.is_empty() { "none".to_owned() } else { missing.join("; ") };
        match &self.network.options.origin {
            QuorumOrigin::Voters(_) if !is_initialized => tracing::warn!(
                "waiting for all of controller.quorum.voters to bootstrap the metadata quorum; missing: {missing}"
            ),
            QuorumOrigin::Elsewhere if !is_initialized => tracing::warn!(
                "found no metadata quorum to join; unreachable controllers: {missing}. Format the first controller \
                 of a new cluster with `ottla storage format --standalone`"
            ),
            _ => tracing::warn!(
                "no leader of the metadata quorum; unreachable controllers: {missing}. If they run, check DNS and the network. \
                 Otherwise start a majority of the voters on their own disks; only if those are lost, see `ottla storage recover-quorum --help`"
            ),
        }
    }

    /// Sends this controller's address to all known controllers.
    async fn discovery_round(&self, is_initialized: bool) -> Round {
        let me = self.key();
        let options = &self.network.options;
        let members: BTreeSet<ReplicaKey> =
            self.raft.voter_ids().chain(self.raft.learner_ids()).filter(|key| *key != me).collect();
        let configured = options.static_voters().iter().filter(|(id, ..)| *id != me.id);
        let by_address = configured.map(|(_, host, port)| (host.clone(), *port));
        let by_address = by_address.chain(options.bootstrap_servers.iter().cloned());
        let mut host_ports: BTreeSet<(String, u16)> = by_address.collect();
        for (host, port) in &options.bootstrap_servers {
            host_ports.extend(options.transport.alternatives(host, *port).await);
        }
        host_ports.extend(members.iter().filter_map(|key| self.network.address(*key)));
        let asked = host_ports.into_iter().map(async |host_port| self.send_hello(host_port).await);
        let mut leader = None;
        let mut found = BTreeMap::from([(me, VoterInfo::default())]);
        let (mut missing, mut refused, mut exists) =
            (Vec::new(), None, is_initialized || self.has_started_over);
        for answer in futures_util::future::join_all(asked).await {
            match answer {
                Ok(answer) => {
                    exists |= answer.is_initialized;
                    leader =
                        leader.or(Some(BrokerId(answer.leader_id)).filter(|id| id.0 >= 0 && *id != me.id));
                    let key = ReplicaKey { id: BrokerId(answer.id), directory_id: answer.directory_id };
                    found.insert(key, VoterInfo::default());
                }
                Err(error) if error.kind() == io::ErrorKind::PermissionDenied => {
                    refused = Some(error.to_string());
                }
                Err(error) => missing.push(error.to_string()),
            }
        }
        let voters = options.static_voters();
        found.retain(|key, _| voters.iter().any(|(id, ..)| *id == key.id));
        let elsewhere = voters.iter().filter(|(id, ..)| !found.keys().any(|key| key.id == *id));
        if !exists && missing.is_empty() {
            missing.extend(elsewhere.map(|(id, host, port)| format!("controller {id} at {host}:{port}")));
        }
        match refused {
            Some(reason) => Round::Refused(reason),
            None if let Some(leader) = leader => Round::LedBy(leader),
            None if !missing.is_empty() || (!exists && voters.is_empty()) => Round::Missing(missing),
            None if exists => Round::Exists,
            None => Round::Complete(found),
        }
    }

    /// Sends a hello to `host_port`, and then to the leader that the response names.
    async fn send_hello(&self, host_port: (String, u16)) -> io::Result<HelloAnswer> {
        let answer = self.network.peer_at(host_port.clone()).hello().await?;
        let id = BrokerId(answer.id);
        let info = VoterInfo::at(listeners_from_wire(&answer.listeners));
        self.network
            .addresses
            .record_self_reported(&voter(ReplicaKey { id, directory_id: answer.directory_id }, Some(&info)));
        let leader = ReplicaKey { id: BrokerId(answer.leader_id), directory_id: answer.leader_directory };
        if leader.id.0 >= 0 && leader.id != id && leader != self.key() {
            let listeners = listeners_from_wire(&answer.leader_listeners);
            let leader = voter(leader, Some(&VoterInfo::at(listeners)));
            if let Some((host, port)) = leader.address(&self.network.options.listener_name) {
                self.network.peer_at((host.to_owned(), port)).hello().await?;
            }
        }
        Ok(answer)
    }
}
