//! Uses everything again after the faults, without restarting a node. That finds state which outlives its cause, and which the
//! faults' frequent restarts would clear.

use std::path::Path;
use std::rc::Rc;

use client::admin::offsets::{self, OffsetSpec, Wanted};
use client::admin::partitions;
use client::admin::topics::{self, NewTopic};
use client::{ClientError, Cluster, Partition, Topics};
use futures_util::future::join_all;
use model::{BrokerId, ErrorCode};
use protocol::messages::alter_replica_log_dirs::{
    AlterReplicaLogDir, AlterReplicaLogDirTopic, AlterReplicaLogDirsRequest,
};
use storage::fs::Fs as _;
use tracing::info;

use crate::alarms::{self, Cause};
use crate::clients::{PRODUCE_VERSION, fetch, new_batch, produce, produce_request, push};
use crate::convergence;
use crate::ledger::Ledger;
use crate::nodes::Node;
use crate::plan::settings;
use crate::random::{pick, shuffled};
use crate::workloads::new_identity;
use crate::world::{World, eventually};

/// The checked topics that take plain records.
const WRITTEN_TOPICS: [&str; 5] = ["plain", "unsynced", "compacted", "trimmed", "tiered"];
const COMPACTED: &str = "reuse-compacted";
const TIERED: &str = "reuse-tiered";
const ON_FAILED_DIR: &str = "reuse-failed-dir";
/// Each batch of the new topics gets a segment of its own.
const SEGMENT_BYTES: &str = "1000";
const VALUE: [u8; 600] = [7; 600];
/// The age of their records, which is more than any broker's clock is behind.
const AGE_MS: i64 = 3_600_000;

/// A partition, and the replicas that it is to have.
#[derive(Clone, Debug)]
struct Placement {
    topic: String,
    index: i32,
    replicas: Vec<i32>,
}

/// Lets each replica lead, and moves it away and back. Then each broker compacts and uploads.
pub(crate) async fn check(world: &World) {
    info!("everything is used again");
    let processes = || world.nodes.iter().map(Node::process).collect::<Vec<_>>();
    let before = processes();
    let mut placements = placements(world, |_| true).await;
    let rounds = placements.iter().map(|it| it.replicas.len()).max().unwrap_or(1);
    for round in 0..rounds {
        placements.retain(|it| it.replicas.len() > round);
        placements.iter_mut().for_each(|it| it.replicas.rotate_left(1));
        elect_first(world, &placements).await;
        write_to_ledgers(world).await;
        if world.plan.brokers.len() > 1 {
            move_first_away_and_back(world, &placements).await;
        }
    }
    tokio::join!(convergence::logs(world), compact(world), upload(world));
    assert!(before == processes(), "a node has restarted");
}

/// Fails a broker's second log directory for good. Its replicas must be able to leave, and to return to the first one.
pub(crate) async fn after_failed_dir(world: &World) {
    let replicas = shuffled(world.plan.brokers.clone())[..world.plan.replicas()].to_vec();
    let node = world.node(pick(&replicas));
    let broker = BrokerId(node.id);
    let dir = world.plan.log_dirs[1];
    create(world, ON_FAILED_DIR, vec![replicas], &[]).await;
    // An empty log has no directory.
    write(world, ON_FAILED_DIR, 0).await;
    let is_in_dir = async || {
        let topic =
            AlterReplicaLogDirTopic { name: ON_FAILED_DIR.into(), partitions: vec![0], ..Default::default() };
        let dirs = vec![AlterReplicaLogDir { path: dir.into(), topics: vec![topic], ..Default::default() }];
        let request = AlterReplicaLogDirsRequest { dirs, ..Default::default() };
        let response = world.client().cluster().send_to(broker, &request).await;
        let log = Path::new(dir).join(format!("{ON_FAILED_DIR}-0"));
        node.disk.borrow().fs.exists(&log).then_some(()).ok_or_else(|| format!("{response:?}"))
    };
    eventually("a log in the second directory", is_in_dir).await;

    info!("{dir} of node {broker} fails for good");
    node.is_held.set(true);
    alarms::expect(node.machine, Cause::Errors);
    node.disk.borrow().fail_writes(dir);
    let offline = async || {
        write(world, ON_FAILED_DIR, 0).await;
        // The others may have no spare replica.
        let is_offline = |it: &Partition| it.offline.contains(&broker) && it.replicas.len() >= 3;
        Some(placements(world, is_offline).await).filter(|it| !it.is_empty()).ok_or("none".to_owned())
    };
    let mut placements = eventually("offline replicas", offline).await;
    placements.iter_mut().for_each(|it| it.replicas.sort_by_key(|id| *id != node.id));
    move_first_away_and_back(world, &placements).await;
    elect_first(world, &placements).await;
}

/// Returns the selected partitions. Those that the balancer is moving get the replicas that they have now.
async fn placements(world: &World, selects: impl Fn(&Partition) -> bool) -> Vec<Placement> {
    let metadata = world.client().retry(async |cluster| cluster.metadata(Topics::All).await).await;
    let mut placements = Vec::new();
    for topic in &metadata.topics {
        placements.extend(topic.partitions.iter().filter(|it| selects(it)).map(|partition| Placement {
            topic: topic.name.to_string(),
            index: partition.index,
            replicas: partition.replicas.iter().map(|id| id.0).collect(),
        }));
    }
    placements
}

async fn elect_first(world: &World, placements: &[Placement]) {
    reach(world, "elections", placements, true).await;
}

async fn move_first_away_and_back(world: &World, placements: &[Placement]) {
    let away = |placement: &Placement| {
        let mut replicas = placement.replicas[1..].to_vec();
        // A copy costs more than a removal, so only a partition that would be left with one replica or none gets a substitute.
        if replicas.len() < 2 {
            replicas.extend(world.plan.brokers.iter().find(|id| !placement.replicas.contains(id)));
        }
        Placement { replicas, ..placement.clone() }
    };
    reach(world, "moves away", &placements.iter().map(away).collect::<Vec<_>>(), false).await;
    reach(world, "moves back", placements, false).await;
}

/// Reassigns each partition until it has been seen with its replicas in sync and, with `elects`, led by the first. The balancer may move it on.
async fn reach(world: &World, what: &str, placements: &[Placement], elects: bool) {
    let mut pending = placements.to_vec();
    let cluster = world.client().cluster();
    let mut attempt = async || {
        let moves: Vec<_> =
            pending.iter().map(|it| (it.topic.clone(), it.index, Some(it.replicas.clone()))).collect();
        let mut answers = partitions::reassign(&cluster, &moves).await?;
        if elects {
            let names: Vec<_> = pending.iter().map(|it| (it.topic.clone(), it.index)).collect();
            answers.extend(partitions::elect(&cluster, Some(&names), false).await?);
        }
        crate::random::pause(100..=300).await;
        let topics = cluster.metadata(Topics::All).await?.topics;
        let state = |it: &Placement| {
            topics.iter().find(|topic| *topic.name == it.topic)?.partitions.get(it.index as usize)
        };
        let is_reached = |it: &Placement, state: &Partition| {
            state.replicas.iter().map(|id| &id.0).eq(&it.replicas)
                && convergence::is_whole(state)
                && (!elects || state.leader == state.replicas.first().copied())
        };
        // The controller soon gives an internal topic its missing replica back.
        pending.retain(|it| !it.topic.starts_with('_') || it.replicas.len() >= world.plan.replicas());
        pending.retain(|it| !state(it).is_some_and(|state| is_reached(it, state)));
        let Some(first) = pending.first() else { return Ok(()) };
        let refusal = answers.iter().find(|(_, answer)| answer.is_err());
        Err(ClientError::Invalid(format!("{first:?} is {:?}; refused: {refusal:?}", state(first))))
    };
    eventually(what, async || attempt().await.map_err(|error| error.to_string())).await;
}

async fn write_to_ledgers(world: &World) {
    let ledgers: Vec<Rc<Ledger>> =
        WRITTEN_TOPICS.iter().filter_map(|topic| world.ledgers.borrow().get(topic).cloned()).collect();
    let client = world.client();
    let identity = new_identity(&client).await;
    let write = async |(ledger, index): (&Rc<Ledger>, i32)| {
        let id = world.new_id();
        let mut batch = new_batch(identity, 0);
        ledger.send(index, id, push(&mut batch, id, id, false, 0));
        let request = produce_request(ledger.topic, index, batch.build());
        let send = async |it: &Cluster| {
            produce(it, it.leader(ledger.topic, index).await?, PRODUCE_VERSION, &request).await
        };
        ledger.place(index, client.retry(send).await, id);
    };
    join_all(
        ledgers.iter().flat_map(|ledger| (0..ledger.partitions).map(move |index| (ledger, index))).map(write),
    )
    .await;
}

async fn compact(world: &World) {
    let configs = [("cleanup.policy", "compact"), ("min.cleanable.dirty.ratio", "0.01")];
    let is_compacted = async |cluster: &Cluster, index| {
        let fetched = fetch(cluster, cluster.leader(COMPACTED, index).await?, (COMPACTED, index), 0).await?;
        Ok(fetched.records.first().is_some_and(|it| it.offset > 0))
    };
    on_each_broker(world, COMPACTED, &configs, is_compacted).await;
}

async fn upload(world: &World) {
    let is_uploaded = async |cluster: &Cluster, index| {
        let wanted = [Wanted::new(TIERED, index, OffsetSpec::LatestTiered)];
        Ok(offsets::list(cluster, &wanted, false).await?.remove(0).1?.offset >= 0)
    };
    if world.plan.is_tiered {
        on_each_broker(world, TIERED, &[("remote.storage.enable", "true")], is_uploaded).await;
    }
}

/// Creates a topic of which each broker leads a partition with two full segments, and waits until `is_done` holds for each partition.
async fn on_each_broker(
    world: &World,
    topic: &str,
    configs: &[(&str, &str)],
    is_done: impl AsyncFn(&Cluster, i32) -> Result<bool, ClientError>,
) {
    let brokers = &world.plan.brokers;
    let replicas = |first| brokers.iter().cycle().skip(first).take(world.plan.replicas()).copied().collect();
    create(world, topic, (0..brokers.len()).map(replicas).collect(), configs).await;
    let check = async |(index, broker): (i32, &i32)| {
        for _ in 0..3 {
            write(world, topic, index).await;
        }
        let attempt = async || match is_done(&world.client().cluster(), index).await {
            Ok(true) => Ok(()),
            other => Err(format!("{other:?}")),
        };
        eventually(&format!("the work on {topic}-{index} by broker {broker}"), attempt).await;
    };
    join_all((0..).zip(brokers).map(check)).await;
}

async fn create(world: &World, name: &str, assignments: Vec<Vec<i32>>, configs: &[(&str, &str)]) {
    let mut configs = settings(configs);
    configs.extend(settings(&[("internal.segment.bytes", SEGMENT_BYTES), ("retention.ms", "-1")]));
    let configs = configs.into_iter().collect();
    let topic = [NewTopic { name: name.to_owned(), partitions: None, replicas: None, assignments, configs }];
    let attempt = async || match topics::create(&world.client().cluster(), &topic, false)
        .await
        .and_then(|mut it| it.remove(0).1)
    {
        Err(error) if error.code() != Some(ErrorCode::TopicAlreadyExists) => Err(error.to_string()),
        _ => Ok(()),
    };
    eventually(&format!("the creation of {name}"), attempt).await;
}

/// Appends a record to one of the new topics. All have the same key.
async fn write(world: &World, topic: &str, index: i32) {
    let mut batch = new_batch((-1, -1), -1);
    batch.push(
        client::now_ms() - AGE_MS,
        Some(b"key"),
        Some(&VALUE),
        &[("id", Some(&world.new_id().to_be_bytes()))],
    );
    let request = produce_request(topic, index, batch.build());
    let send =
        async |it: &Cluster| produce(it, it.leader(topic, index).await?, PRODUCE_VERSION, &request).await;
    world.client().retry(send).await;
}
