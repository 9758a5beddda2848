//! Checks that writes and metadata changes resume while a fault lasts, that it harms no other node, and that the health checks report a node that is gone.

use std::cell::Cell;
use std::time::Duration;

use client::Topics;
use client::admin::configs::ResourceKind;
use client::admin::{partitions, quorum};
use futures_util::future::{join_all, select_all};
use model::{BatchBuilder, BrokerId};
use protocol::messages::incremental_alter_configs::{
    AlterConfigsResource, AlterableConfig, IncrementalAlterConfigsRequest,
};
use protocol::messages::produce::ProduceRequest;
use tokio::time::{sleep, timeout};
use tracing::info;
use virtual_os::elapsed;

use crate::clients::{PRODUCE_VERSION, connect, produce, produce_request, push};
use crate::faults::DiskFault::Hung;
use crate::faults::NetworkFault::{
    BrokenLink, Firewall, Isolation, OneWayLoss, SilentConnections, SlowLinks,
};
use crate::faults::ProcessFault::{Kill, Pause, PowerCut, Stop};
use crate::faults::{Fault, active_controller};
use crate::nodes::Node;
use crate::plan::Settings;
use crate::random::{one_in, pause, pick, shuffled};
use crate::world::{World, eventually};
use crate::{convergence, history};

const TOPIC: &str = "probes";
const PARTITIONS: i32 = 3;
/// The 15 s of `docs/reliability.md`, and the time that a probe takes.
const OUTAGE_MAX: Duration = Duration::from_secs(17);
const FAULT_TIME: Duration = Duration::from_secs(20);
/// Below the session timeout, for faults that need not wait for it.
const SHORT_OUTAGE_MAX: Duration = Duration::from_secs(6);
const FAULTS: [Fault; 15] = [
    Fault::Disk(Hung),
    // It comes with reassignments.
    Fault::Process(Kill),
    Fault::Process(Kill),
    Fault::Process(Stop),
    Fault::Process(PowerCut),
    Fault::Process(Pause),
    Fault::Network(Isolation),
    Fault::Network(OneWayLoss),
    Fault::Network(BrokenLink),
    // It has six forms.
    Fault::Network(Firewall),
    Fault::Network(Firewall),
    Fault::Network(Firewall),
    Fault::Network(Firewall),
    Fault::Network(SlowLinks),
    Fault::Network(SilentConnections),
];

pub(crate) async fn check(world: &World) {
    world.create_topic(TOPIC, PARTITIONS, Settings::new()).await;
    for fault in shuffled(FAULTS.to_vec()).into_iter().take(5) {
        convergence::cluster(world).await;
        let victim = choose_victim(world).await;
        if matches!(fault, Fault::Process(PowerCut | Pause) | Fault::Network(Isolation | Firewall))
            && one_in(2)
        {
            restart(victim).await;
        }
        let probes = (0..PARTITIONS).map(|partition| Box::pin(probe(world, partition, fault)));
        let strike = fault.inject(world, Some(victim.id), FAULT_TIME);
        let faulty = async { tokio::join!(strike, check_health(world, fault)) };
        tokio::select! {
            _ = faulty => {}
            _ = join_all(world.plan.brokers.iter().map(|broker| watch(world, *broker, fault))) => {}
            _ = select_all(probes) => {}
            () = probe_metadata(world, fault) => {}
            () = move_partitions(world), if fault == Fault::Process(Kill) => {}
        }
        if fault == Fault::Process(Kill) {
            // The last move may still be on its way.
            sleep(Duration::from_secs(2)).await;
            eventually("three replicas", async || restore_replicas(world).await).await;
        }
    }
}

async fn choose_victim(world: &World) -> &Node {
    let active = if one_in(2) { active_controller(world).await } else { None };
    // Nothing fails over without the only controller.
    let nodes: Vec<_> = world.nodes.iter().filter(|node| world.plan.controllers != [node.id]).collect();
    nodes.iter().find(|node| Some(node.id) == active).copied().unwrap_or_else(|| pick(&nodes))
}

/// Kills a node, and returns while it is starting again or catching up.
async fn restart(node: &Node) {
    node.is_held.set(true);
    node.kill();
    pause(2_000..=6_000).await;
    node.start();
    drop(
        timeout(Duration::from_secs(2), history::after_events(node.machine, rand::random_range(1..=30)))
            .await,
    );
    node.is_held.set(false);
}

/// Keeps reassigning the partitions, once the broker that is down has left their ISRs. No choice of replicas may stop the writes.
async fn move_partitions(world: &World) {
    sleep(SHORT_OUTAGE_MAX).await;
    loop {
        let mut replicas = shuffled(world.plan.brokers.clone());
        replicas.truncate(rand::random_range(2..=replicas.len()));
        let change = (TOPIC.to_owned(), rand::random_range(0..PARTITIONS), Some(replicas));
        info!(?change, "a partition moves");
        drop(partitions::reassign(&world.client().cluster(), &[change]).await);
        pause(0..=pick(&[50, 1_000])).await;
    }
}

async fn restore_replicas(world: &World) -> Result<(), String> {
    let (cluster, brokers) = (world.client().cluster(), &world.plan.brokers);
    let replicas_of =
        |index| brokers.iter().cycle().skip(index as usize).take(3).copied().collect::<Vec<_>>();
    let topic = cluster.topic(TOPIC).await.map_err(|error| error.to_string())?;
    let is_restored = |it: &client::Partition| it.replicas.iter().map(|id| id.0).eq(replicas_of(it.index));
    let changes: Vec<_> =
        (0..PARTITIONS).map(|index| (TOPIC.to_owned(), index, Some(replicas_of(index)))).collect();
    partitions::reassign(&cluster, &changes).await.map_err(|error| error.to_string())?;
    if topic.partitions.iter().all(is_restored) { Ok(()) } else { Err(format!("{topic:?}")) }
}

/// Writes to all brokers, like a client that always knows the leader.
async fn probe(world: &World, partition: i32, fault: Fault) {
    let is_short =
        matches!(fault, Fault::Process(Kill | Stop) | Fault::Network(SlowLinks | SilentConnections));
    let outage_max = if is_short { SHORT_OUTAGE_MAX } else { OUTAGE_MAX };
    let written_at = Cell::new(elapsed());
    let write_to = async |broker: &i32| {
        // A commit takes up to three round trips.
        let timeout_ms: u16 = if fault == Fault::Network(SlowLinks) { 3_000 } else { 1_500 };
        let cluster = connect(&[*broker], Duration::from_millis(timeout_ms.into()));
        loop {
            let mut batch = BatchBuilder::new();
            push(&mut batch, 0, 0, false, 0);
            let request = ProduceRequest {
                timeout_ms: timeout_ms.into(),
                ..produce_request(TOPIC, partition, batch.build())
            };
            if produce(&cluster, BrokerId(*broker), PRODUCE_VERSION, &request).await.is_ok() {
                written_at.set(elapsed());
            }
            let outage = elapsed() - written_at.get();
            assert!(
                outage < outage_max,
                "{TOPIC}-{partition} has taken no write for {outage:.1?} of {fault:?}"
            );
            sleep(Duration::from_millis(500)).await;
        }
    };
    join_all(world.plan.brokers.iter().map(write_to)).await;
}

/// Changes the metadata through each broker, like a client that waits long for a response. Only one broker may be unable to.
async fn probe_metadata(world: &World, fault: Fault) {
    let brokers: Vec<_> = world.plan.brokers.iter().map(|broker| (*broker, Cell::new(elapsed()))).collect();
    let change_through = async |(broker, changed_at): &(i32, Cell<Duration>)| {
        let cluster = connect(&[*broker], 2 * FAULT_TIME);
        loop {
            let config = AlterableConfig {
                name: "max.message.bytes".into(),
                value: Some((100_000 + world.new_id()).to_string().into()),
                ..Default::default()
            };
            let resources = vec![AlterConfigsResource {
                resource_type: ResourceKind::Topic as i8,
                resource_name: TOPIC.into(),
                configs: vec![config],
                ..Default::default()
            }];
            let request = IncrementalAlterConfigsRequest { resources, ..Default::default() };
            let response = cluster.send_to(BrokerId(*broker), &request).await;
            if response.is_ok_and(|response| response.responses[0].error_code == 0) {
                changed_at.set(elapsed());
            }
            sleep(Duration::from_secs(1)).await;
        }
    };
    let judge = async {
        loop {
            let stalled: Vec<_> =
                brokers.iter().filter(|(_, at)| elapsed() - at.get() > OUTAGE_MAX).collect();
            assert!(stalled.len() <= 1, "{fault:?} has stopped metadata changes through {stalled:?}");
            sleep(Duration::from_secs(1)).await;
        }
    };
    tokio::join!(join_all(brokers.iter().map(change_through)), judge);
}

/// A fault of one node fences at most one broker. Slow links and silent connections fence none and shrink no ISR, and slow links cause no election.
async fn watch(world: &World, broker: i32, fault: Fault) {
    let fenced_max = usize::from(!matches!(fault, Fault::Network(SlowLinks | SilentConnections)));
    let (cluster, mut first_epoch) = (connect(&[broker], Duration::from_secs(2)), None);
    loop {
        if let Ok(metadata) = cluster.metadata(Topics::All).await {
            let mut partitions =
                metadata.topics.iter().filter(|it| &*it.name == TOPIC).flat_map(|topic| &topic.partitions);
            let shrunk = partitions.find(|it| fenced_max == 0 && it.isr.len() < it.replicas.len());
            assert!(shrunk.is_none(), "{fault:?} has shrunk the ISR of {shrunk:?}");
            let fenced = world.plan.brokers.len() - metadata.brokers.len();
            assert!(fenced <= fenced_max, "{fault:?} has fenced {fenced} brokers");
        }
        if fault == Fault::Network(SlowLinks)
            && let Ok((state, _)) = quorum::describe(&cluster).await
        {
            assert_eq!(
                *first_epoch.get_or_insert(state.leader_epoch),
                state.leader_epoch,
                "the quorum's epoch"
            );
        }
        sleep(Duration::from_secs(1)).await;
    }
}

async fn check_health(world: &World, fault: Fault) {
    if matches!(fault, Fault::Process(Kill | PowerCut)) {
        sleep(OUTAGE_MAX - Duration::from_secs(2)).await;
        let brokers = world.nodes.iter().filter(|node| world.plan.brokers.contains(&node.id));
        let running: Vec<i32> = brokers.filter(|node| node.process().is_some()).map(|node| node.id).collect();
        let problems = convergence::problems(&connect(&running, Duration::from_secs(3))).await;
        assert!(
            running == world.plan.brokers || !problems.unwrap().is_empty(),
            "the health checks miss {fault:?}"
        );
    }
}
