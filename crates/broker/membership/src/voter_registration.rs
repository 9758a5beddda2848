//! A controller's requests to its quorum leader: to update its address and, with
//! `controller.quorum.auto.join.enable`, to become a voter.

use std::sync::Arc;
use std::time::Duration;

use config::keys;
use controller::{Voter, VoterRequest, next_voter_request};
use model::{ErrorCode, clamp};
use node::Node;
use protocol::messages::add_raft_voter::{self, AddRaftVoterRequest};
use protocol::messages::remove_raft_voter::RemoveRaftVoterRequest;
use protocol::messages::update_raft_voter::{self, KRaftVersionFeature, UpdateRaftVoterRequest};

const INTERVAL: Duration = Duration::from_secs(1);
const TIMEOUT: Duration = Duration::from_secs(10);
const ADD_VERSION: i16 = 1;

/// Keeps this controller's entry in the voter set current.
#[derive(Debug)]
pub(crate) struct VoterRegistration {
    pub(crate) node: Arc<Node>,
}

impl VoterRegistration {
    /// Checks periodically, because the voters may change at any time.
    pub(crate) async fn maintain_registration(&self) {
        let joins = self.node.config.get_bool(keys::CONTROLLER_QUORUM_AUTO_JOIN_ENABLE);
        loop {
            let image = self.node.image();
            let joins =
                joins && !image.is_decommissioning(self.node.node_id) && !self.node.is_decommissioned(&image);
            let me = self.node.controller.as_voter();
            let voter_request =
                me.and_then(|me| next_voter_request(&me, &self.node.controller.voters(), joins));
            if let Some(voter_request) = voter_request.filter(|_| self.node.controller.leader().is_some()) {
                match self.send_request(&voter_request).await {
                    Ok(ErrorCode::None) => tracing::info!("{}", done(&voter_request)),
                    Ok(code) => tracing::debug!(%code, "not now: {}", done(&voter_request)),
                    Err(error) => tracing::debug!(%error, "not now: {}", done(&voter_request)),
                }
            }
            tokio::time::sleep(INTERVAL).await;
        }
    }

    async fn send_request(&self, voter_request: &VoterRequest) -> Result<ErrorCode, model::ApiError> {
        let cluster_id = Some((&**self.node.image().cluster_id()).into());
        let channel = &self.node.controller_channel;
        let code = match voter_request {
            VoterRequest::Update(voter) => {
                let request = UpdateRaftVoterRequest { cluster_id, ..update(voter) };
                channel.send(TIMEOUT, 0, &request).await?.error_code
            }
            VoterRequest::RemoveOld(voter) => {
                let request = RemoveRaftVoterRequest {
                    cluster_id,
                    voter_id: voter.id.0,
                    voter_directory_id: voter.directory_id,
                    ..RemoveRaftVoterRequest::default()
                };
                channel.send(TIMEOUT, 0, &request).await?.error_code
            }
            VoterRequest::Add(voter) => {
                let request = AddRaftVoterRequest { cluster_id, ..add(voter) };
                channel.send(TIMEOUT, ADD_VERSION, &request).await?.error_code
            }
        };
        Ok(ErrorCode::from_code(code))
    }
}

fn done(voter_request: &VoterRequest) -> String {
    match voter_request {
        VoterRequest::Update(_) => "updated this controller's endpoints in the voter set".to_owned(),
        VoterRequest::RemoveOld(old) => {
            format!(
                "removed the voter with this node's id and its previous directory id {}",
                old.directory_id
            )
        }
        VoterRequest::Add(_) => "added this controller to the voter set".to_owned(),
    }
}

fn update(voter: &Voter) -> UpdateRaftVoterRequest {
    let listener = |listener: &controller::VoterListener| update_raft_voter::Listener {
        name: (&*listener.name).into(),
        host: (&*listener.host).into(),
        port: listener.port,
        ..update_raft_voter::Listener::default()
    };
    UpdateRaftVoterRequest {
        current_leader_epoch: -1,
        voter_id: voter.id.0,
        voter_directory_id: voter.directory_id,
        listeners: voter.listeners.iter().map(listener).collect(),
        k_raft_version_feature: KRaftVersionFeature {
            min_supported_version: 0,
            max_supported_version: 1,
            ..KRaftVersionFeature::default()
        },
        ..UpdateRaftVoterRequest::default()
    }
}

fn add(voter: &Voter) -> AddRaftVoterRequest {
    let listener = |listener: &controller::VoterListener| add_raft_voter::Listener {
        name: (&*listener.name).into(),
        host: (&*listener.host).into(),
        port: listener.port,
        ..add_raft_voter::Listener::default()
    };
    AddRaftVoterRequest {
        timeout_ms: clamp::millis_i32(TIMEOUT),
        voter_id: voter.id.0,
        voter_directory_id: voter.directory_id,
        listeners: voter.listeners.iter().map(listener).collect(),
        ack_when_committed: false,
        ..AddRaftVoterRequest::default()
    }
}
