//! A rolling restart under load causes no producer errors and loses no records.

use std::io::{BufRead, BufReader};

use testkit::requests::{topic, with_configs};
use tests::certificates::Certificates;
use tests::cluster::Cluster;
use tests::tool::Tool;
use tests::wait;

const TOPIC: &str = "rolling";
const RECORDS: usize = 12_000;
const SETTINGS: [&str; 2] = ["broker.session.timeout.ms=2000", "broker.heartbeat.interval.ms=300"];

/// Returns the partition's leader and ISR according to a running node.
fn partition(cluster: &Cluster) -> (i32, Vec<i32>) {
    let by = cluster.ids().find(|id| cluster.is_running(*id)).unwrap();
    let partition = cluster.partitions(by, TOPIC).remove(0);
    (partition.leader_id, partition.isr_nodes)
}

/// Calls `disturb` three times under load, each time with all replicas in sync, and then checks the log.
fn produce_meanwhile(disturb: impl FnMut(&mut Cluster, i32)) {
    let cluster = Cluster::start(3, &SETTINGS);
    let bootstrap = cluster.bootstrap();
    produce_to(cluster, &bootstrap, &[], disturb);
}

/// The producer connects to `producing_to` with the additional `settings`.
fn produce_to(
    mut cluster: Cluster,
    producing_to: &str,
    settings: &[&str],
    mut disturb: impl FnMut(&mut Cluster, i32),
) {
    cluster.create_topic(with_configs(topic(TOPIC, 1, 3), &[("min.insync.replicas", "2")]));
    let (bootstrap, count) = (cluster.bootstrap(), RECORDS.to_string());
    let mut producer = Tool::python("steady.py")
        .args([producing_to, TOPIC, &count, "enable.idempotence=true"])
        .args(settings)
        .spawn();
    let mut acknowledged = BufReader::new(producer.stdout.take().unwrap()).lines().map(Result::unwrap);
    let mut count = 0;
    for id in 1..=3 {
        count += acknowledged.by_ref().take(RECORDS / 8).count();
        wait::until("all are in sync", || partition(&cluster).1.len() == 3);
        disturb(&mut cluster, id);
    }
    count += acknowledged.count();
    assert!(producer.wait().unwrap().success());
    assert_eq!(count, RECORDS, "every record was acknowledged");
    let read = ["-C", "-q", "-e", "-t", TOPIC, "-p", "0", "-o", "beginning", "-X", "check.crcs=true"];
    let output = Tool::new("kcat").args(["-b", &bootstrap]).args(read).stdout();
    let numbers: Vec<usize> =
        output.lines().map(|line| line.split(':').next().unwrap().parse().unwrap()).collect();
    assert_eq!(numbers, (0..RECORDS).collect::<Vec<_>>(), "no record twice, none missing, none out of order");
}

#[test]
#[ignore = "tier 2: needs kcat, python"]
fn rolling_restart_loses_no_records() {
    produce_meanwhile(|cluster, id| {
        cluster.stop(id);
        cluster.restart(id);
    });
}

/// All nodes and the producer use TLS, and the producer and the brokers authenticate.
#[test]
#[ignore = "tier 2: needs kcat, openssl, python"]
fn rolling_restart_of_a_secured_cluster_loses_no_records() {
    let certificates = Certificates::new();
    let cluster = Cluster::start_secured(3, &SETTINGS, &[], &certificates, |_, _| {});
    let (internal, ca_cert) = (cluster.internal(), format!("ssl.ca.location={}", certificates.ca_cert()));
    let login = ["security.protocol=SASL_SSL", "sasl.mechanism=PLAIN", "sasl.username=client"];
    let settings = [&login[..], &["sasl.password=client-secret", &ca_cert]].concat();
    produce_to(cluster, &internal, &settings, |cluster, id| {
        cluster.stop(id);
        cluster.restart(id);
    });
}

#[test]
#[ignore = "tier 2: needs kcat, python"]
fn killing_three_leaders_in_turn_loses_no_records() {
    produce_meanwhile(|cluster, _| {
        let (leader, _) = partition(cluster);
        cluster.kill(leader);
        wait::until(
            "another one leads",
            || !matches!(partition(cluster).0, next if next == leader || next < 0),
        );
        cluster.restart(leader);
    });
}
