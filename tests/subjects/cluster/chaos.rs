//! Injects faults into three nodes while clients produce and consume: kills, stops, freezes, one-way and
//! two-way partitions, slow links, full disks and failing syncs. In the end, every replica must hold all
//! acknowledged records exactly once and in order.
//!
//! The fault schedule derives from a seed that is printed on failure. `OTTLA_CHAOS_SEED` replays it, although
//! real processes and links still make each run differ. For an hour-long run, or the same test against Apache
//! Kafka:
//!
//! ```text
//! OTTLA_CHAOS_FULL=1 cargo test --test all -- cluster::chaos --ignored --nocapture
//! OTTLA_CHAOS_ROUNDS=1000 cargo test --test all -- cluster::chaos --ignored --nocapture
//! OTTLA_CHAOS_TLS=1 cargo test --test all -- cluster::chaos --ignored --nocapture       # TLS and SASL
//! SUBJECT=kafka OTTLA_CHAOS_ROUNDS=100 cargo test --test all -- cluster::chaos --ignored --nocapture
//! ```

mod clients;
mod faults;
mod verify_history;

use std::hash::{BuildHasher as _, Hasher as _, RandomState};
use std::time::Duration;

use testkit::requests::topic;
use tests::cluster::Cluster;
use tests::rng::TestRng;
use tests::tool::Tool;
use tests::wait;

use clients::{Ledger, Readers, Transactions};
use faults::{FAULTS, Fault, Victims};
use verify_history::verify_history;

/// The topics that librdkafka and Apache Kafka's Java client write to.
const TOPICS: [&str; 2] = ["first", "second"];
const TRANSACTION_TOPICS: [&str; 3] = ["input", "side", "output"];
const ROUNDS: u64 = FAULTS.len() as u64 + 1;
const SETTINGS: [&str; 7] = [
    "broker.session.timeout.ms=2000",
    "broker.heartbeat.interval.ms=300",
    "controller.quorum.fetch.timeout.ms=1000",
    "replica.lag.time.max.ms=4000",
    "min.insync.replicas=2",
    "default.replication.factor=3",
    "group.initial.rebalance.delay.ms=0",
];
/// Time allowed for recovery, far more than a slow machine needs.
const RECOVERY_TIMEOUT: Duration = Duration::from_secs(300);

fn is_recovered(cluster: &Cluster) -> bool {
    let is_in_sync = |id: i32, topic: &str| {
        let partitions = cluster.partitions(id, topic);
        partitions.iter().any(|partition| partition.leader_id > 0 && partition.isr_nodes.len() == 3)
    };
    cluster.ids().all(|id| TOPICS.iter().all(|topic| is_in_sync(id, topic)))
}

#[test]
#[ignore = "tier 2: needs java, kcat, python"]
fn acknowledged_records_survive_chaos() {
    let number = |name: &str| std::env::var(name).ok().and_then(|value| value.parse().ok());
    let seed = number("OTTLA_CHAOS_SEED").unwrap_or_else(|| RandomState::new().build_hasher().finish() | 1);
    let rounds = number("OTTLA_CHAOS_ROUNDS").unwrap_or(ROUNDS);
    println!("OTTLA_CHAOS_SEED={seed} OTTLA_CHAOS_ROUNDS={rounds}");
    let mut rng = TestRng(seed);
    let dir = tempfile::tempdir().unwrap();
    let mut victims = Victims::start(dir.path());
    TOPICS.iter().chain(&TRANSACTION_TOPICS).for_each(|name| victims.cluster.create_topic(topic(name, 1, 3)));
    let bootstrap = victims.cluster.bootstrap();
    // The newer clients and faults are opt-in until they have proved stable.
    let is_full = std::env::var_os("OTTLA_CHAOS_FULL").is_some();
    let second = if is_full { Tool::java_member("Ledger.java") } else { Tool::python_member("ledger.py") };
    let producers = [Tool::python_member("ledger.py"), second];
    let ledgers =
        producers.into_iter().zip(TOPICS).map(|(tool, topic)| Ledger::open(tool, &bootstrap, topic));
    let ledgers: Vec<Ledger> = ledgers.collect();
    let readers = is_full.then(|| Readers::open(&bootstrap, TOPICS[0]));
    let transactions = is_full.then(|| Transactions::open(&bootstrap, TRANSACTION_TOPICS));
    let mut made = 0;
    for round in 0..rounds {
        // Every kind of fault occurs. The seed determines the order and the victims.
        let is_last = round + 1 == rounds;
        let at = usize::try_from((round + seed % 1_000) % FAULTS.len() as u64).unwrap();
        let fault = if is_last { Fault::KillAll } else { FAULTS[at] };
        if !is_full && matches!(fault, Fault::FullDisk | Fault::FailSyncs) {
            continue;
        }
        let victim = i32::try_from(1 + rng.below(3)).unwrap();
        println!("{round}: {fault:?} {victim}");
        if victims.inject_fault(fault, victim, &mut rng) {
            made += 1;
        } else {
            println!("SKIPPED {fault:?}: not possible on this machine");
        }
        rng.pause(300, 2_000);
        wait::within(RECOVERY_TIMEOUT, "the cluster is whole again", || is_recovered(&victims.cluster));
    }
    let mut written = Vec::new();
    for (topic, ledger) in TOPICS.iter().zip(ledgers) {
        let acknowledged = ledger.close();
        let count = verify_history(&victims.cluster, topic, &acknowledged);
        println!("{topic}: {} records acknowledged, 0 lost, 0 twice; {count} in the log", acknowledged.len());
        assert!(acknowledged.len() > 100);
        written.push(count);
    }
    if let Some(readers) = readers {
        readers.close(&victims.cluster, written[0]);
    }
    if let Some(transactions) = transactions {
        let found = transactions.close();
        println!(
            "transactions: {} committed, {} aborted, {} unknown",
            found.committed, found.aborted, found.unknown
        );
        assert!(found.is_clean(), "{found:#?}");
        assert!(found.committed > 10);
    }
    println!("{made} faults");
}
