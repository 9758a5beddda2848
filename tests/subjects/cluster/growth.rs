//! Grows three nodes to six and shrinks them back under load from librdkafka, and prints the effect on produce latency.
//!
//! ```text
//! OTTLA_BIN=$PWD/target/release/ottla cargo test --test all -- cluster::growth --ignored --nocapture
//! ```
//!
//! `OTTLA_GROWTH_MIB` is the topic's size at the start, `OTTLA_GROWTH_RATE` the records of 1 kB per second, and
//! `OTTLA_GROWTH_THROTTLE` the throttle in bytes per second.

use std::collections::HashSet;
use std::io::{BufRead, BufReader};
use std::process::Child;
use std::sync::{Arc, Mutex};
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

use testkit::RawBatch;
use testkit::requests::{topic, with_configs};
use tests::cluster::Cluster;
use tests::tool::Tool;
use tests::wait;

const TOPIC: &str = "growing";
const PARTITIONS: i32 = 24;
/// Length of a phase in which the cluster does not change.
const STEADY_SECONDS: usize = 10;

/// The partition, offset and key of a record.
type Record = [u64; 3];

/// A client that runs throughout the test.
struct Load {
    child: Child,
    reader: Option<JoinHandle<()>>,
    output: Arc<Mutex<Output>>,
}

#[derive(Default)]
struct Output {
    records: Vec<Record>,
    /// In the order of `records`.
    latencies_us: Vec<u64>,
    errors: Vec<String>,
}

impl Output {
    fn add(&mut self, line: String) {
        match line.split(' ').map_while(|word| word.parse().ok()).collect::<Vec<u64>>()[..] {
            [partition, offset, key, latency_us] => {
                self.records.push([partition, offset, key]);
                self.latencies_us.push(latency_us);
            }
            _ => self.errors.push(line),
        }
    }
}

impl Load {
    fn start(args: &[&str]) -> Self {
        let mut child = Tool::python_member("timed.py").args(args).spawn_with_input();
        let lines = BufReader::new(child.stdout.take().unwrap()).lines().map_while(Result::ok);
        let output: Arc<Mutex<Output>> = Arc::default();
        let shared = Arc::clone(&output);
        let reader = std::thread::spawn(move || lines.for_each(|line| shared.lock().unwrap().add(line)));
        Self { child, reader: Some(reader), output }
    }

    /// Returns the number of records so far, and asserts that there was no error.
    fn count(&self) -> usize {
        let (count, error) = {
            let output = self.output.lock().unwrap();
            (output.records.len(), output.errors.first().cloned())
        };
        assert_eq!(error, None);
        count
    }

    fn await_more(&self, records: usize) {
        let wanted = self.count() + records;
        wait::until("the client makes progress", || self.count() >= wanted);
    }

    /// Runs a phase, and returns a table row with the latency of the records that were acknowledged meanwhile.
    #[allow(clippy::disallowed_methods)] // The time is only printed.
    fn measure(&self, name: &str, phase: impl FnOnce()) -> String {
        let (first, started) = (self.count(), Instant::now());
        phase();
        let mut latencies = self.output.lock().unwrap().latencies_us[first..].to_vec();
        latencies.sort_unstable();
        let [p50, p99, max] =
            [50, 99, 100].map(|percent| latencies[(latencies.len() - 1) * percent / 100] as f64 / 1e3);
        let (seconds, records) = (started.elapsed().as_secs_f64(), latencies.len());
        format!("| {name} | {seconds:.1} s | {records} | {p50:.1} ms | {p99:.1} ms | {max:.1} ms |")
    }

    fn finish(mut self) -> HashSet<Record> {
        drop(self.child.stdin.take());
        assert!(self.child.wait().unwrap().success());
        self.reader.take().unwrap().join().unwrap();
        let count = self.count();
        let records: HashSet<Record> = self.output.lock().unwrap().records.iter().copied().collect();
        assert_eq!(records.len(), count, "no record is reported twice");
        records
    }
}

impl Drop for Load {
    fn drop(&mut self) {
        drop(self.child.kill());
        drop(self.child.wait());
    }
}

fn setting(name: &str, default: usize) -> usize {
    std::env::var(name).map_or(default, |value| value.parse().expect(name))
}

/// Writes `mib` of records without keys, and returns their number.
fn preload(cluster: &Cluster, mib: usize) -> usize {
    let (mut client, value) = (cluster.client(), "x".repeat(1 << 18));
    for partition in (0..PARTITIONS).cycle().take(mib * 4) {
        client.produce(TOPIC, partition, RawBatch::of(&[&value], 0));
    }
    mib * 4
}

/// Returns the number of the topic's replicas on each of the six nodes.
fn replica_counts(cluster: &Cluster) -> [usize; 6] {
    let partitions = cluster.partitions(1, TOPIC);
    [1, 2, 3, 4, 5, 6].map(|id| partitions.iter().filter(|it| it.replica_nodes.contains(&id)).count())
}

fn grow(cluster: &mut Cluster) {
    for _ in 0..3 {
        let _id = cluster.add_broker();
    }
    wait::within(Duration::from_secs(1800), "the cluster is balanced", || {
        std::thread::sleep(Duration::from_millis(200));
        cluster.is_balanced() && !replica_counts(cluster).contains(&0)
    });
    println!("replicas on six nodes: {:?}", replica_counts(cluster));
}

fn shrink(cluster: &mut Cluster) {
    cluster.ottla(&["broker", "decommission", "4", "5", "6", "--wait", "30m", "--yes"]).succeeds();
    for id in 4..=6 {
        cluster.await_safe_to_stop(id);
        cluster.stop(id);
    }
    assert_eq!(replica_counts(cluster), [24, 24, 24, 0, 0, 0]);
}

/// Asserts that the log has the preloaded and the acknowledged records, and no others.
fn verify_log(bootstrap: &str, preloaded: usize, acknowledged: &HashSet<Record>) {
    let read =
        ["-C", "-q", "-e", "-t", TOPIC, "-o", "beginning", "-f", "%p %o %k 0\\n", "-X", "check.crcs=true"];
    let mut log = Output::default();
    Tool::new("kcat")
        .args(["-b", bootstrap])
        .args(read)
        .stdout()
        .lines()
        .for_each(|line| log.add(line.to_owned()));
    // A line without a key does not parse.
    assert_eq!((log.errors.len(), log.records.len()), (preloaded, acknowledged.len()));
    assert!(log.records.iter().all(|record| acknowledged.contains(record)), "a record is at another offset");
}

#[test]
#[ignore = "takes minutes, and measures"]
fn three_nodes_grow_to_six_and_shrink_back_without_loss_or_client_errors() {
    let (mib, rate) = (setting("OTTLA_GROWTH_MIB", 240), setting("OTTLA_GROWTH_RATE", 2_000));
    let mut cluster = Cluster::start(3, &["min.insync.replicas=2", "log.segment.delete.delay.ms=1000"]);
    cluster.create_topic(with_configs(topic(TOPIC, PARTITIONS, 3), &[("retention.ms", "-1")]));
    let preloaded = preload(&cluster, mib);
    if let Ok(throttle) = std::env::var("OTTLA_GROWTH_THROTTLE") {
        cluster.set_for_brokers(&format!("ottla.balance.throttle.bytes.per.second={throttle}"));
    }
    cluster.set_for_brokers("ottla.balance.enable=true");
    let bootstrap = cluster.bootstrap();
    let producer = Load::start(&["produce", &bootstrap, TOPIC, &rate.to_string()]);
    let consumer = Load::start(&["consume", &bootstrap, TOPIC]);
    wait::until("the consumer has caught up", || consumer.count() + rate > producer.count().max(5 * rate));

    let steady = || producer.await_more(STEADY_SECONDS * rate);
    let rows = [
        producer.measure("three nodes", steady),
        producer.measure("growing", || grow(&mut cluster)),
        producer.measure("six nodes", steady),
        producer.measure("shrinking", || shrink(&mut cluster)),
        producer.measure("three nodes again", steady),
    ];
    println!(
        "{mib} MiB in {PARTITIONS} partitions with three replicas, and {rate} records of 1 kB per second"
    );
    println!(
        "| Phase | Time | Records | p50 | p99 | Maximum |\n|---|--:|--:|--:|--:|--:|\n{}",
        rows.join("\n")
    );

    let acknowledged = producer.finish();
    wait::until("the consumer has read everything", || consumer.count() >= acknowledged.len());
    assert!(consumer.finish() == acknowledged, "the group read other records than were acknowledged");
    verify_log(&bootstrap, preloaded, &acknowledged);
    Tool::ottla(&bootstrap, &["cluster", "health", "--wait", "1m"]).succeeds();
    println!("{} acknowledged records, none lost or duplicated, and no client error", acknowledged.len());
}
