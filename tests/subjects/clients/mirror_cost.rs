//! Measures what mirrors cost. The figures are printed, and decide nothing.
//!
//! `OTTLA_BIN=$PWD/target/release/ottla cargo test --test all mirror_cost -- --ignored --nocapture --test-threads 1`
#![expect(clippy::disallowed_methods, reason = "a benchmark")]

use std::process::Child;
use std::time::{Duration, Instant};

use serde_json::Value;
use testkit::requests;
use tests::broker_process::BrokerProcess;
use tests::oracle::Oracle;
use tests::ports::free_ports;
use tests::proxy::{Link, Proxy, UNIDENTIFIED};
use tests::tool::{Tool, end};
use tests::wait::within;

const PATIENCE: Duration = Duration::from_secs(300);
const PARTITIONS: [i32; 6] = [0, 1, 2, 3, 4, 5];
const RECORDS: i64 = 1_000_000;

fn ottla(broker: &BrokerProcess, line: &str) -> Tool {
    broker.ottla(&[]).args(line.split(' '))
}

/// Ends a program when the test does.
struct Running(Option<Child>);

impl Drop for Running {
    fn drop(&mut self) {
        self.0.take().into_iter().for_each(end);
    }
}

fn report(broker: &BrokerProcess) -> Value {
    serde_json::from_str::<Value>(&ottla(broker, "mirror describe m -o json").stdout()).unwrap()["items"][0]
        .take()
}

fn cpu_seconds(pid: u32) -> f64 {
    let stat = std::fs::read_to_string(format!("/proc/{pid}/stat")).unwrap();
    let ticks = stat.rsplit(')').next().unwrap().split(' ').skip(12).take(2);
    ticks.map(|ticks| ticks.parse::<f64>().unwrap()).sum::<f64>() / 100.0
}

/// Returns the seconds from the first copied record to the last, and the CPU seconds of these processes in that time.
fn time_copy(target: &BrokerProcess, topic: &str, pids: &[u32]) -> (f64, f64) {
    let (mut client, request) = (target.connect(), requests::list_offsets(topic, &PARTITIONS, -1));
    let mut copied =
        || client.answer(&request, 7).topics[0].partitions.iter().map(|it| it.offset.max(0)).sum::<i64>();
    let cpu = || pids.iter().copied().map(cpu_seconds).sum::<f64>();
    within(PATIENCE, "the copy begins", || copied() > 0);
    let (started, before) = (Instant::now(), cpu());
    within(PATIENCE, "the copy ends", || copied() >= RECORDS);
    (started.elapsed().as_secs_f64(), cpu() - before)
}

#[test]
#[ignore = "a benchmark"]
fn a_backlog_beside_mirror_maker() {
    let kafka = Oracle::start(&[]);
    let source = kafka.address().to_string();
    Tool::ottla(&source, &["topic", "create", "t", "-n", "6"]).succeeds();
    let load = format!(
        "--topic t --num-records {RECORDS} --record-size 1000 --throughput -1 --bootstrap-server {source}"
    );
    Tool::kafka("kafka-producer-perf-test").args(load.split(' ')).succeeds();

    let target = BrokerProcess::start(&[]);
    let file = tempfile::NamedTempFile::new().unwrap();
    let topics = [
        "",
        "config.storage.",
        "offset.storage.",
        "status.storage.",
        "checkpoints.topic.",
        "heartbeats.topic.",
        "offset-syncs.topic.",
    ];
    let settings = format!(
        "clusters=a,b\na.bootstrap.servers={source}\nb.bootstrap.servers={}\na->b.enabled=true\na->b.topics=t\ntasks.max=2\n\
         dedicated.mode.enable.internal.rest=false\nemit.heartbeats.enabled=false\nb.producer.batch.size=500000\nb.producer.linger.ms=5\n{}",
        target.address(),
        topics.map(|topic| format!("{topic}replication.factor=1\n")).concat()
    );
    std::fs::write(&file, settings).unwrap();
    let program =
        Tool::kafka_member("connect-mirror-maker").arg(file.path()).env("KAFKA_HEAP_OPTS", "-Xmx1g");
    let mirror_maker = program.spawn_logging(tempfile::tempfile().unwrap());
    let (pid, mirror_maker) = (mirror_maker.id(), Running(Some(mirror_maker)));
    let theirs = time_copy(&target, "a.t", &[target.pid(), pid]);
    drop((mirror_maker, target));

    let target = BrokerProcess::start(&[]);
    let mut creation = ottla(&target, &format!("mirror create m --from {source} topics=t")).spawn();
    let ours = time_copy(&target, "t", &[target.pid()]);
    assert!(creation.wait().unwrap().success());
    ottla(&target, "mirror verify m").succeeds();
    println!("seconds and CPU seconds: MirrorMaker 2 {theirs:.1?}, mirror {ours:.1?}");
    println!("{:.2} × its throughput, {:.2} × its CPU", theirs.0 / ours.0, ours.1 / theirs.1);
}

#[test]
#[ignore = "a benchmark"]
fn recovery_point_and_failover_of_a_distant_source() {
    let listener = format!("127.0.0.1:{}", free_ports(1));
    let proxy = Proxy::start(listener.parse().unwrap());
    proxy.set(UNIDENTIFIED, Link { delay_ms: 50, ..Link::default() });
    let own = format!("127.0.0.1:{}", free_ports(1));
    let mut source = BrokerProcess::start(&[
        &format!("listeners=PLAINTEXT://{own},DISTANT://{listener}"),
        &format!("advertised.listeners=PLAINTEXT://{own},DISTANT://{}", proxy.address()),
        "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,DISTANT:PLAINTEXT,CONTROLLER:PLAINTEXT",
    ]);
    let target = BrokerProcess::start(&[]);
    Tool::ottla(&own, &["topic", "create", "t", "-n", "1000"]).succeeds();
    let load = Tool::ottla(&own, &["bench", "produce", "t", "--rate", "2000", "--time", "10m"]).spawn();
    let group = Tool::ottla(&own, &["consume", "t", "--group", "g", "--follow"])
        .spawn_logging(tempfile::tempfile().unwrap());
    let clients = [load, group].map(|child| Running(Some(child)));
    ottla(&target, &format!("mirror create m --from {}", proxy.address())).succeeds();
    within(PATIENCE, "the first copy ends", || report(&target)["topics"][0]["is_in_recovery_point"] == true);
    let age = |_| {
        std::thread::sleep(Duration::from_millis(250));
        report(&target)["recovery_point_age_ms"].as_u64().expect("a recovery point")
    };
    let oldest = (0..120).map(age).max().unwrap();
    drop(clients);
    source.kill();
    let started = Instant::now();
    ottla(&target, "mirror failover m --yes").succeeds();
    println!(
        "the oldest recovery point: {oldest} ms; the failover of 1,000 partitions: {:.1?}",
        started.elapsed()
    );
}
