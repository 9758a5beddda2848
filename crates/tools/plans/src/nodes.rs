//! Starts and ends the maintenance or the decommission of nodes. Repeating a change is harmless.

use client::admin::balancing::{self, NodeChange};
use client::admin::quorum;
use client::text::plural;
use client::{ClientError, Cluster, Metadata, Topics};
use model::{BrokerId, ErrorCode};
use protocol::balancing::{BalancingResponse, state};

use crate::brokers::Brokers;
use crate::moves::{self, Moves, PERMISSION};
use crate::words::list;
use crate::{Permission, Plan};

#[derive(Debug)]
pub struct NodePlan {
    pub plan: Plan,
    /// One for each of the requested ids.
    pub nodes: Vec<Node>,
}

#[derive(Clone, Debug, Default)]
pub struct Node {
    pub id: BrokerId,
    /// Whether it is already in the requested mode.
    pub is_unchanged: bool,
    pub replicas: usize,
    pub leads: usize,
    /// The leaderships that no other replica is in sync for.
    pub kept: usize,
    /// The partitions that it does not lead, although it is their preferred leader.
    pub led_elsewhere: usize,
    /// Known only for a decommission.
    pub is_voter: bool,
}

/// Plans `change` for the nodes. `report` is the controller's current one.
pub async fn plan(
    cluster: &Cluster,
    report: &BalancingResponse,
    ids: &[BrokerId],
    change: NodeChange,
) -> Result<NodePlan, ClientError> {
    let metadata = cluster.metadata(Topics::All).await?;
    let mut planned =
        NodePlan { plan: Plan::default(), nodes: ids.iter().map(|id| Node::of(*id, &metadata)).collect() };
    planned.plan.require(cluster, PERMISSION).await;
    if Permission::DESCRIBE_ALL_TOPICS.refusal(cluster).await.is_some() {
        planned.plan.warn("The counts leave out the topics that you may not describe.");
    }
    for node in &mut planned.nodes {
        let is_in_maintenance = mode(report, node.id) == Some(state::MAINTENANCE);
        node.is_unchanged = match change {
            NodeChange::StartMaintenance => is_in_maintenance,
            NodeChange::EndMaintenance => !is_in_maintenance,
            NodeChange::StartDecommission(_) => is_leaving(report, node.id),
            _ => !is_leaving(report, node.id),
        };
    }
    match change {
        NodeChange::StartMaintenance => {
            planned.check_maintenance(report, &Brokers::read(cluster, &metadata).await?);
        }
        NodeChange::StartDecommission(_) => {
            Box::pin(planned.check_decommission(cluster, report, &metadata)).await?;
        }
        _ => {}
    }
    Ok(planned)
}

fn mode(report: &BalancingResponse, id: BrokerId) -> Option<&str> {
    balancing::node(report, id).map(|node| &*node.state)
}

#[must_use]
pub fn is_leaving(report: &BalancingResponse, id: BrokerId) -> bool {
    matches!(mode(report, id), Some(state::DECOMMISSIONING | state::DECOMMISSIONED))
}

impl Node {
    fn of(id: BrokerId, metadata: &Metadata) -> Self {
        let mut node = Self { id, ..Self::default() };
        for partition in metadata.topics.iter().flat_map(|topic| &topic.partitions) {
            let leads = partition.leader == Some(id);
            node.replicas += usize::from(partition.replicas.contains(&id));
            node.leads += usize::from(leads);
            node.kept += usize::from(leads && partition.isr.len() < 2);
            node.led_elsewhere += usize::from(!leads && partition.replicas.first() == Some(&id));
        }
        node
    }
}

impl NodePlan {
    fn check_maintenance(&mut self, report: &BalancingResponse, brokers: &Brokers) {
        for Node { id, kept, .. } in &self.nodes {
            if !brokers.racks.contains_key(&id.0) {
                self.plan.refuse(ErrorCode::BrokerIdNotRegistered, format!("broker {id} is not registered"));
            } else if mode(report, *id) == Some(state::DECOMMISSIONING) {
                self.plan
                    .refuse(ErrorCode::InvalidRequest, format!("broker {id} is already leaving the cluster"));
            } else if *kept > 0 {
                let kept = plural(*kept, "partition");
                self.plan
                    .warn(format!("Broker {id} keeps leading {kept}, because no other replica is in sync."));
            }
        }
    }

    async fn check_decommission(
        &mut self,
        cluster: &Cluster,
        report: &BalancingResponse,
        metadata: &Metadata,
    ) -> Result<(), ClientError> {
        let brokers = Brokers::read(cluster, metadata).await?;
        let (quorum, _) = quorum::describe(cluster).await?;
        let running = moves::in_progress(cluster).await?;
        let voters: Vec<i32> = quorum.current_voters.iter().map(|voter| voter.replica_id).collect();
        let new: Vec<i32> =
            self.nodes.iter().filter(|node| !node.is_unchanged).map(|node| node.id.0).collect();
        // A node that was removed and runs again with an empty disk is a new one.
        let stays =
            |id: &i32| !new.contains(id) && mode(report, BrokerId(*id)) != Some(state::DECOMMISSIONING);
        let remaining: Vec<i32> = brokers.racks.keys().copied().filter(stays).collect();
        let plan = &mut self.plan;
        plan.action = format!("decommission broker {}", list(&new));
        for node in self.nodes.iter_mut().filter(|node| !node.is_unchanged) {
            let id = node.id;
            let is_broker = brokers.racks.contains_key(&id.0);
            node.is_voter = voters.contains(&id.0);
            let mut refuse = |why: &str| {
                plan.refuse(
                    ErrorCode::InvalidRequest,
                    format!("node {id} cannot be decommissioned, because {why}"),
                );
            };
            if is_broker && remaining.is_empty() {
                refuse("no broker would remain; add a broker first");
            } else if node.is_voter && quorum::is_static(&quorum) {
                refuse(
                    "it is a voter of a static quorum; remove it from controller.quorum.voters first, or run \
                     `ottla feature upgrade kraft.version=1`",
                );
            } else if node.is_voter && !voters.iter().any(stays) {
                refuse("no voter would remain; add one with `ottla cluster add-controller` first");
            } else if !is_broker && !node.is_voter && node.replicas == 0 {
                plan.refuse(ErrorCode::BrokerIdNotRegistered, format!("broker {id} is not registered"));
            }
            let vote = if node.is_voter { " and its vote" } else { "" };
            plan.destroys(format!(
                "Broker {id} gives up {}{vote}, and is removed from the cluster.",
                plural(node.replicas, "replica")
            ));
        }
        if let Some(reason) = stranded(metadata, &running, &brokers, &new, &remaining) {
            plan.refuse(
                ErrorCode::InvalidReplicaAssignment,
                format!("broker {} cannot be decommissioned: {reason}", list(&new)),
            );
        }
        Ok(())
    }
}

/// Returns why a replica of the `leaving` brokers could not move even if all `remaining` ones were running.
fn stranded(
    metadata: &Metadata,
    running: &Moves,
    brokers: &Brokers,
    leaving: &[i32],
    remaining: &[i32],
) -> Option<String> {
    metadata.topics.iter().find_map(|topic| {
        topic.partitions.iter().find_map(|partition| {
            let key = (topic.name.to_string(), partition.index);
            let mut replicas: Vec<i32> = partition.replicas.iter().map(|id| id.0).collect();
            // A moving partition lists its old and new replicas together.
            if let Some(moving) = running.get(&key) {
                replicas.clone_from(if moving.to.len() < moving.from.len() {
                    &moving.to
                } else {
                    &moving.from
                });
            }
            replicas.iter().any(|id| leaving.contains(id)).then_some(())?;
            Some(format!("{}-{}: {}", key.0, key.1, shortage(&replicas, brokers, remaining)?))
        })
    })
}

fn shortage(replicas: &[i32], brokers: &Brokers, remaining: &[i32]) -> Option<String> {
    let mut usable = remaining.to_vec();
    usable.retain(|id| replicas.contains(id) || !brokers.cordoned.contains(id));
    if usable.len() < replicas.len() {
        let left = plural(usable.len(), "broker");
        return Some(format!(
            "{left} would remain for its {} replicas; add a broker, or lower the replication factor",
            replicas.len()
        ));
    }
    (brokers.rack_count(&usable) < brokers.rack_count(replicas)).then(|| {
        "it would be in fewer racks; to give up the rack, first run `ottla broker drain ID --wait`".to_owned()
    })
}

#[test]
fn a_decommission_needs_enough_brokers_and_racks() {
    let racks = [(1, "a"), (2, "b"), (3, "a"), (4, "b")].map(|(id, rack)| (id, Some(rack.to_owned())));
    let mut brokers = Brokers { racks: racks.into(), ..Brokers::default() };
    assert_eq!(shortage(&[1, 2], &brokers, &[1, 4]), None);
    assert!(shortage(&[1, 2], &brokers, &[1, 3]).unwrap().contains("fewer racks"));
    brokers.cordoned.insert(4);
    assert!(shortage(&[1, 2], &brokers, &[1, 4]).unwrap().starts_with("1 broker would remain for its 2"));
}
