//! Makes the quorum dynamic, and changes its voters.

use std::rc::Rc;

use client::admin::quorum;
use client::{ClientError, Cluster};
use protocol::messages::add_raft_voter::{AddRaftVoterRequest, Listener};
use protocol::messages::remove_raft_voter::RemoveRaftVoterRequest;
use tracing::info;

use super::{Workload, without_final_check};
use crate::clients::check;
use crate::plan::{CONTROLLER_PORT, Quorum, host, join};
use crate::random::{pause, pick};
use crate::world::{World, eventually};

pub(super) async fn prepare(world: Rc<World>) -> Workload {
    let client = world.client();
    client.retry(async |cluster| quorum::update_feature(cluster, "kraft.version", 1, false).await).await;
    let servers = join(world.plan.controllers.iter().map(|id| format!("{}:{CONTROLLER_PORT}", host(*id))));
    for node in &world.nodes {
        let mut settings = node.settings.borrow_mut();
        settings.remove("controller.quorum.voters");
        settings.insert("controller.quorum.bootstrap.servers".to_owned(), servers.clone());
    }
    without_final_check(async move {
        while world.is_active() {
            let cluster = client.cluster();
            let change = async {
                add_observers(&world, &cluster).await?;
                if world.plan.quorum == Quorum::Changing { remove_voter(&cluster).await } else { Ok(()) }
            };
            if let Err(error) = change.await {
                client.recover("a change of voters", &error).await;
            }
            pause(500..=8_000).await;
        }
        // The last fault may have emptied a controller's disk. Until that node is back, its former self still looks like a live voter.
        pause(10_000..=10_000).await;
        let complete = async || match add_observers(&world, &world.client().cluster()).await {
            Ok(0) => Ok(()),
            other => Err(format!("controllers without a vote: {other:?}")),
        };
        eventually("the voters", complete).await;
    })
}

async fn remove_voter(cluster: &Cluster) -> Result<(), ClientError> {
    let voters = quorum::describe(cluster).await?.0.current_voters;
    let voter = pick(&voters);
    info!("voter {} is removed", voter.replica_id);
    let request = RemoveRaftVoterRequest {
        voter_id: voter.replica_id,
        voter_directory_id: voter.replica_directory_id,
        cluster_id: None,
        ..Default::default()
    };
    check(cluster.send_to_controller(&request).await?.error_code)
}

/// Gives each controller that observes the quorum its vote, as `ottla cluster add-controller` does. Returns the number of
/// controllers that lacked it.
async fn add_observers(world: &World, cluster: &Cluster) -> Result<usize, ClientError> {
    let state = quorum::describe(cluster).await?.0;
    // A new leader does not list the observers at once, and has not heard from a voter whose disk is gone.
    let heard = state.current_voters.iter().filter(|voter| voter.log_end_offset >= 0);
    let mut lacking = world.plan.controllers.len() - heard.count();
    for observer in state.observers.iter().filter(|it| world.plan.controllers.contains(&it.replica_id)) {
        let (voter_id, voter_directory_id) = (observer.replica_id, observer.replica_directory_id);
        if let Some(voter) = state.current_voters.iter().find(|voter| voter.replica_id == voter_id) {
            // The node has another disk. An earlier disk stays listed as an observer for a while.
            if observer.last_fetch_timestamp <= voter.last_fetch_timestamp {
                continue;
            }
            let voter_directory_id = voter.replica_directory_id;
            let request = RemoveRaftVoterRequest {
                voter_id,
                voter_directory_id,
                cluster_id: None,
                ..Default::default()
            };
            check(cluster.send_to_controller(&request).await?.error_code)?;
            lacking += 1;
        }
        let listener = Listener {
            name: "CONTROLLER".into(),
            host: host(voter_id).into(),
            port: CONTROLLER_PORT,
            ..Default::default()
        };
        let request = AddRaftVoterRequest {
            timeout_ms: 1_500,
            voter_id,
            voter_directory_id,
            listeners: vec![listener],
            cluster_id: None,
            ..Default::default()
        };
        info!("voter {voter_id} is added");
        check(cluster.send_to_controller(&request).await?.error_code)?;
    }
    Ok(lacking)
}
