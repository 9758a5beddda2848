//! What must hold once the faults have ended.

use std::time::Duration;

use client::admin::offsets::{self, OffsetSpec, Wanted};
use client::admin::partitions;
use client::{ClientError, Cluster, Metadata, Partition, Topics};
use futures_util::future::join_all;
use health::{Finding, Severity, Snapshot, checks};
use model::BrokerId;

use crate::clients::{check_epoch, connect, fetch, metrics};
use crate::history;
use crate::ledger::{Fetched, Ledger, Policy};
use crate::world::{DEAD_LETTERS, World, eventually};

/// Far more than the connections between five nodes, with those that faults have left half open.
const SOCKETS_MAX: usize = 300;

/// Waits until every broker reports all brokers alive and all replicas in sync, and the health checks are silent.
pub(crate) async fn cluster(world: &World) {
    let converged = async || {
        for broker in &world.plan.brokers {
            let cluster = connect(&[*broker], Duration::from_secs(5));
            let metadata = cluster.metadata(Topics::All).await.map_err(|error| error.to_string())?;
            if metadata.brokers.len() < world.plan.brokers.len() {
                return Err(format!("broker {broker} lists only {:?}", metadata.brokers));
            }
            for topic in &metadata.topics {
                if let Some(partition) = topic.partitions.iter().find(|partition| !is_whole(partition)) {
                    return Err(format!("{} has {partition:?}", topic.name));
                }
            }
        }
        let problems = problems(&world.client().cluster()).await.map_err(|error| error.to_string())?;
        problems.first().map_or(Ok(()), |problem| Err(format!("{}: {}", problem.check, problem.message)))
    };
    eventually("a healthy cluster", converged).await;
}

/// Like [`cluster`], and also waits until each topic that a workload deletes has been seen undeleted and in sync.
pub(crate) async fn cluster_and_deleted_topics(world: &World) {
    cluster(world).await;
    let names = world.deleted_topics.borrow().clone();
    for name in names {
        let is_restored = async || match world.client().cluster().topic(name).await {
            Ok(topic) if topic.partitions.iter().all(is_whole) => Ok(()),
            other => Err(format!("{other:?}")),
        };
        eventually("a restored topic", is_restored).await;
    }
}

/// Once every broker serves, makes unclean elections. Succeeds if none was needed.
pub(crate) async fn elect_missing_leaders(world: &World) -> Result<(), String> {
    let mut is_needed = false;
    for broker in &world.plan.brokers {
        let metadata = connect(&[*broker], Duration::from_secs(2)).metadata(Topics::All).await;
        let Metadata { brokers, topics, .. } = metadata.map_err(|error| error.to_string())?;
        if brokers.len() < world.plan.brokers.len() {
            return Err(format!("broker {broker} lists only {brokers:?}"));
        }
        is_needed |= topics.iter().flat_map(|topic| &topic.partitions).any(|it| it.leader.is_none());
    }
    if !is_needed {
        return Ok(());
    }
    Err(format!("{:?}", partitions::elect_abandoning_remote(&world.client().cluster(), None).await))
}

pub(crate) fn is_whole(partition: &Partition) -> bool {
    partition.leader.is_some() && partition.isr.len() == partition.replicas.len()
}

/// Returns what the health checks report as failed, except for expected drops of dead letters.
pub(crate) async fn problems(cluster: &Cluster) -> Result<Vec<Finding>, ClientError> {
    let snapshot = Box::pin(Snapshot::collect(cluster, cluster, Duration::from_secs(3))).await?;
    Ok(health::evaluate(&snapshot)
        .into_iter()
        .filter(|finding| finding.severity < Severity::Warning && !is_expected_drop(finding))
        .collect())
}

/// Returns whether the finding reports letters that were dropped because their topic had to wait for an operator's election.
/// That finding lasts ten minutes, and the queue workload accounts for each drop.
fn is_expected_drop(finding: &Finding) -> bool {
    finding.check == checks::DEAD_LETTERS_DROPPED.name && history::has_unclean_election(DEAD_LETTERS)
}

/// Reads every replica of every checked topic in full.
pub(crate) async fn logs(world: &World) {
    let ledgers: Vec<_> = world.ledgers.borrow().values().cloned().collect();
    let partitions =
        ledgers.iter().flat_map(|ledger| (0..ledger.partitions).map(move |index| (ledger, index)));
    let read_replicas = async |(ledger, index): (&std::rc::Rc<Ledger>, i32)| {
        let read = async || {
            let cluster = world.client().cluster();
            let topic = cluster.topic(ledger.topic).await.map_err(|error| error.to_string())?;
            // A broker rebuilds a removed index when a read needs it, so every attempt reads all replicas.
            let mut result = Ok(());
            for replica in &topic.partitions[index as usize].replicas {
                match read_whole(&cluster, *replica, ledger, index).await {
                    Ok(whole) => ledger.check_whole(index, &whole),
                    Err(error) => result = result.and(Err(format!("broker {replica}: {error}"))),
                }
            }
            result
        };
        eventually(&format!("the replicas of {}-{index}", ledger.topic), read).await;
    };
    join_all(partitions.map(read_replicas)).await;
}

/// Fails while the replica lags behind its leader, has an open transaction, or has leader epochs that contradict its batches.
pub(crate) async fn read_whole(
    cluster: &Cluster,
    replica: BrokerId,
    ledger: &Ledger,
    index: i32,
) -> Result<Fetched, ClientError> {
    let wanted =
        [OffsetSpec::Earliest, OffsetSpec::Latest].map(|spec| Wanted::new(ledger.topic, index, spec));
    let mut bounds = Vec::new();
    for wanted in wanted {
        bounds.push(offsets::list(cluster, &[wanted], false).await?.remove(0).1?.offset);
    }
    let (mut start, end) = (bounds[0], bounds[1]);
    // Each replica applies retention itself, and a former leader keeps a deletion that it had not replicated.
    if ledger.may_shrink(index) {
        start = start.max(fetch(cluster, replica, (ledger.topic, index), end).await?.log_start_offset);
    }
    let mut whole = fetch(cluster, replica, (ledger.topic, index), start).await?;
    while whole.offsets.end < end {
        let part = fetch(cluster, replica, (ledger.topic, index), whole.offsets.end).await?;
        if part.offsets.is_empty() && ledger.policy != Policy::Compaction {
            return Err(ClientError::Invalid(format!("it returns nothing at {}", whole.offsets.end)));
        } else if part.offsets.is_empty() {
            break;
        }
        whole.offsets.end = part.offsets.end;
        whole.records.extend(part.records);
        whole.epoch_ends.extend(part.epoch_ends);
    }
    let Fetched { log_start_offset, last_stable_offset, high_watermark, .. } = whole;
    if (log_start_offset, last_stable_offset, high_watermark) != (start, end, end) {
        return Err(ClientError::Invalid(format!(
            "it has {log_start_offset}..{high_watermark}, stable up to {last_stable_offset}; the leader has {start}..{end}"
        )));
    }
    for (epoch, end) in &whole.epoch_ends {
        check_epoch(cluster, replica, (ledger.topic, index), (*epoch, *end)).await?;
    }
    Ok(whole)
}

/// With the clients gone, every broker must have released their memory and sockets.
pub(crate) async fn resources(world: &World) {
    for broker in &world.plan.brokers {
        let is_released = async || {
            let metrics =
                metrics(&world.client().cluster(), *broker).await.map_err(|error| error.to_string())?;
            let lines = metrics.lines();
            let used: Vec<_> = lines.filter(|line| line.starts_with("ottla_memory_used_bytes{")).collect();
            assert!(!used.is_empty(), "the metrics lack the memory budget");
            // The followers keep their fetch sessions.
            let is_idle = used.iter().all(|line| {
                line.ends_with(" 0") || ["fetch_sessions", "diagnosis"].iter().any(|kind| line.contains(kind))
            });
            if is_idle { Ok(()) } else { Err(format!("{used:?}")) }
        };
        eventually(&format!("the memory of broker {broker}"), is_released).await;
    }
    for node in &world.nodes {
        let sockets = node.process().map_or(0, virtual_os::Process::open_sockets);
        assert!(sockets <= SOCKETS_MAX, "node {} has {sockets} open sockets", node.id);
    }
}
