//! Moves partitions to other brokers, and cancels such moves.

use std::collections::{BTreeMap, BTreeSet};

use client::admin::log_dirs::replica_sizes;
use client::admin::{on_all_brokers, partitions};
use client::text::{plural, size};
use client::{ClientError, Cluster, Metadata, Topics};
use model::ErrorCode;
use protocol::messages::describe_log_dirs::DescribeLogDirsRequest;

use crate::brokers::Brokers;
use crate::timing::{BRIEFLY, briefly};
use crate::{Operation, Permission, Plan, Settings};

pub const PERMISSION: Permission<'static> = Permission::Cluster(Operation::Alter);

/// A partition and its new replicas, the preferred leader first.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Assignment {
    pub topic: String,
    pub index: i32,
    pub replicas: Vec<i32>,
}

/// The replicas of a partition before and after a move.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Move {
    pub from: Vec<i32>,
    pub to: Vec<i32>,
}

/// Moves by topic and partition.
pub type Moves = BTreeMap<(String, i32), Move>;

#[derive(Debug, Default)]
pub struct Reassignment {
    pub plan: Plan,
    /// For each assignment, the bytes that its new replicas copy, if the user may see that.
    pub bytes: Vec<Option<u64>>,
    /// The partitions whose running moves are replaced.
    pub replaced: Vec<(String, i32)>,
}

impl Move {
    fn adding(&self) -> impl Iterator<Item = i32> {
        self.to.iter().copied().filter(|id| !self.from.contains(id))
    }
}

pub async fn in_progress(cluster: &Cluster) -> Result<Moves, ClientError> {
    let mut moves = Moves::new();
    for topic in partitions::reassignments(cluster).await? {
        for found in &topic.partitions {
            let without =
                |ids: &[i32]| found.replicas.iter().copied().filter(|id| !ids.contains(id)).collect();
            let running =
                Move { from: without(&found.adding_replicas), to: without(&found.removing_replicas) };
            moves.insert((topic.name.to_string(), found.partition_index), running);
        }
    }
    Ok(moves)
}

pub async fn plan(cluster: &Cluster, assignments: &[Assignment]) -> Result<Reassignment, ClientError> {
    let mut plan = Plan::new(format!("move {}", plural(assignments.len(), "partition")));
    plan.require(cluster, PERMISSION).await;
    if assignments.is_empty() || plan.refusal.is_some() {
        return Ok(Reassignment { plan, ..Reassignment::default() });
    }
    let running =
        plan.detail("the moves in progress", briefly(in_progress(cluster)).await).unwrap_or_default();
    let names: BTreeSet<&str> = assignments.iter().map(|one| &*one.topic).collect();
    let metadata = cluster.metadata(Topics::Named(&Vec::from_iter(names))).await?;
    let brokers = Brokers::read(cluster, &metadata).await?;
    let sizes = replica_sizes(cluster, &metadata.topics, BRIEFLY).await.bytes;
    let mut reassignment = Reassignment { plan, ..Reassignment::default() };
    let mut moves = Vec::new();
    let mut incoming: BTreeMap<i32, u64> = BTreeMap::new();
    for Assignment { topic, index, replicas } in assignments {
        let key = (topic.clone(), *index);
        let current = metadata
            .topic(topic)
            .and_then(|it| it.partition(*index))
            .map_or_default(|it| it.replicas.clone());
        let mut one = Move { from: current.iter().map(|id| id.0).collect(), to: replicas.clone() };
        check_target(&one, &brokers, &mut reassignment.plan);
        let bytes = current.iter().filter_map(|id| sizes.get(&(topic.as_str().into(), *index, *id))).max();
        one.adding().for_each(|id| *incoming.entry(id).or_default() += bytes.copied().unwrap_or(0));
        reassignment.bytes.push(bytes.map(|bytes| bytes * one.adding().count() as u64));
        if let Some(running) = running.get(&key) {
            one.from.clone_from(&running.from);
            reassignment.replaced.push(key);
        }
        moves.push(one);
    }
    let shrinking = assignments.iter().zip(&moves).find(|(_, one)| one.to.len() < one.from.len());
    let min_isr = match shrinking {
        Some((first, _)) => {
            Settings::of_topic(cluster, &first.topic).await.unwrap_or_default().number("min.insync.replicas")
        }
        None => None,
    };
    check_redundancy(&moves, &brokers, min_isr, &mut reassignment.plan);
    check_space(&incoming, &free_bytes(cluster).await, &mut reassignment.plan);
    Ok(reassignment)
}

/// Plans to cancel the moves of a topic, or of some of its partitions. Also returns those moves.
pub async fn plan_cancellation(
    cluster: &Cluster,
    topic: &str,
    partitions: Option<&BTreeSet<i32>>,
) -> Result<(Plan, Moves), ClientError> {
    let mut plan = Plan::default();
    plan.require(cluster, PERMISSION).await;
    let mut moves = if plan.refusal.is_none() { in_progress(cluster).await? } else { Moves::new() };
    moves.retain(|(name, index), _| name == topic && partitions.is_none_or(|wanted| wanted.contains(index)));
    plan.action = format!("cancel the move of {} of {topic}", plural(moves.len(), "partition"));
    if moves.is_empty() {
        plan.refuse(
            ErrorCode::NoReassignmentInProgress,
            format!("these partitions of {topic} are not moving"),
        );
    }
    if let Some(index) = stranded(&cluster.metadata(Topics::Named(&[topic])).await?, &moves) {
        let message =
            format!("no old replica of {topic}-{index} is in sync, so cancelling could lose records");
        plan.refuse(ErrorCode::InvalidReplicaAssignment, message);
    }
    Ok((plan, moves))
}

/// Returns a partition that has only new replicas in sync. The controller would refuse to cancel its move, or with
/// `unclean.leader.election.enable=true` lose records.
fn stranded(metadata: &Metadata, moves: &Moves) -> Option<i32> {
    moves.iter().find_map(|((topic, index), one)| {
        let isr = &metadata.topic(topic)?.partition(*index)?.isr;
        (!isr.iter().any(|id| one.from.contains(&id.0))).then_some(*index)
    })
}

fn check_target(one: &Move, brokers: &Brokers, plan: &mut Plan) {
    let mut refuse = |message| plan.refuse(ErrorCode::InvalidReplicaAssignment, message);
    let mut distinct = BTreeSet::new();
    if let Some(id) = one.to.iter().find(|id| !distinct.insert(**id)) {
        refuse(format!("broker {id} is named more than once"));
    }
    for id in one.adding() {
        if !brokers.racks.contains_key(&id) {
            refuse(format!("broker {id} is not registered"));
        } else if brokers.cordoned.contains(&id) {
            refuse(format!(
                "broker {id} is cordoned; `ottla broker undrain {id}` lets it take replicas again"
            ));
        }
    }
}

fn check_redundancy(moves: &[Move], brokers: &Brokers, min_isr: Option<i64>, plan: &mut Plan) {
    let sentence = |applies: &dyn Fn(&Move) -> bool, consequence: &str| {
        let count = moves.iter().filter(|one| applies(one)).count();
        (count > 0).then(|| format!("{} will {consequence}.", plural(count, "partition")))
    };
    plan.losses.extend(sentence(&|one| one.to.len() < one.from.len(), "have fewer replicas than now"));
    let loses_rack = |one: &Move| brokers.rack_count(&one.to) < brokers.rack_count(&one.from);
    plan.warnings.extend(sentence(&loses_rack, "be in fewer racks than now"));
    if let Some(min_isr) = min_isr.and_then(|min_isr| usize::try_from(min_isr).ok()) {
        let consequence = format!("have fewer replicas than min.insync.replicas={min_isr}");
        plan.warnings.extend(sentence(&|one| one.to.len() < min_isr, &consequence));
    }
}

/// Returns the usable bytes of each broker that reports them.
async fn free_bytes(cluster: &Cluster) -> BTreeMap<i32, u64> {
    let request = DescribeLogDirsRequest { topics: Some(Vec::new()), ..DescribeLogDirsRequest::default() };
    let mut free = BTreeMap::new();
    for (id, response) in briefly(on_all_brokers(cluster, &request)).await.unwrap_or_default() {
        let usable =
            response.iter().flat_map(|it| &it.results).filter_map(|dir| u64::try_from(dir.usable_bytes).ok());
        free.extend(usable.reduce(u64::saturating_add).map(|bytes| (id.0, bytes)));
    }
    free
}

fn check_space(incoming: &BTreeMap<i32, u64>, free: &BTreeMap<i32, u64>, plan: &mut Plan) {
    for (id, bytes) in incoming {
        if let Some(free) = free.get(id).filter(|free| bytes > free) {
            plan.warn(format!(
                "Broker {id} will receive {}, and has only {} free.",
                size(*bytes),
                size(*free)
            ));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn brokers() -> Brokers {
        let racks = [(1, "a"), (2, "b"), (3, "a"), (4, "b")].map(|(id, rack)| (id, Some(rack.to_owned())));
        Brokers { racks: racks.into(), cordoned: [2, 4].into() }
    }

    #[test]
    fn lost_redundancy_and_full_disks_are_reported() {
        let checked = |to: &[i32]| {
            let mut plan = Plan::default();
            check_redundancy(&[Move { from: vec![1, 2], to: to.to_vec() }], &brokers(), Some(2), &mut plan);
            (plan.losses.len(), plan.warnings.len())
        };
        assert_eq!([checked(&[3]), checked(&[3, 2])], [(1, 2), (0, 0)]);
        let mut plan = Plan::default();
        check_space(&[(2, 100), (3, 101)].into(), &[(2, 100), (3, 100)].into(), &mut plan);
        assert_eq!(plan.warnings, ["Broker 3 will receive 101 B, and has only 100 B free."]);
    }

    #[test]
    fn only_registered_brokers_that_are_not_cordoned_get_replicas() {
        for (to, is_refused) in [([3, 2], false), ([3, 3], true), ([1, 9], true), ([1, 4], true)] {
            let mut plan = Plan::default();
            check_target(&Move { from: vec![1, 2], to: to.to_vec() }, &brokers(), &mut plan);
            assert_eq!(plan.refusal.is_some(), is_refused, "{to:?}");
        }
    }
}
