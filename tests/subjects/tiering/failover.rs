//! Three brokers share one remote store, and leaders are killed during uploads. Afterwards every acknowledged
//! record must reach a librdkafka `read_committed` consumer and a Java share group that read from the
//! beginning.

use std::collections::{BTreeMap, BTreeSet};
use std::io::{BufRead, BufReader};

use testkit::requests::{ConfigResource, EARLIEST_LOCAL, LATEST_TIERED, with_configs};
use tests::cluster::Cluster;
use tests::reader::Reader;
use tests::subject::unique;
use tests::tiered::{RemoteStore, topic};
use tests::tool::{Tool, signal};
use tests::wait::until;

const TOPIC: &str = "failing-over";
const RECORDS: usize = 6_000;
const KILLS: usize = 3;

/// Settings for fast failover and for uploads that are in progress most of the time.
const SETTINGS: &[&str] = &[
    "broker.session.timeout.ms=2000",
    "broker.heartbeat.interval.ms=300",
    "remote.log.manager.copy.max.bytes.per.second=200000",
    "group.initial.rebalance.delay.ms=0",
];

fn start(folder: &RemoteStore) -> Cluster {
    Cluster::start(3, &folder.settings(SETTINGS))
}

#[test]
#[ignore = "tier 2: needs java, kcat, python"]
fn acknowledged_records_survive_leader_kills_during_uploads() {
    let folder = RemoteStore::new();
    let mut cluster = start(&folder);
    cluster.create_topic(with_configs(topic(TOPIC, 3, 20_000), &[("min.insync.replicas", "2")]));
    let acknowledged = produce_while_leaders_die(&mut cluster);
    assert_eq!(acknowledged.len(), RECORDS, "it retries until it is answered");

    let (client, reader) = (&mut cluster.client(), Reader::new(TOPIC));
    let end = i64::try_from(RECORDS).unwrap();
    until("most of the topic is in remote storage alone", || reader.offset(client, EARLIEST_LOCAL) > end / 2);
    assert!(reader.offset(client, LATEST_TIERED) > end / 2);

    let read = ["-C", "-q", "-e", "-t", TOPIC, "-o", "beginning", "-X", "check.crcs=true"];
    let committed = ["-X", "isolation.level=read_committed", "-f", "%o %s\n"];
    let text = Tool::new("kcat").args(["-b", &cluster.bootstrap()]).args(read).args(committed).stdout();
    let log: BTreeMap<usize, usize> = text.lines().map(offset_and_number).collect();
    assert!(log == acknowledged, "{} records are read, and not as they were acknowledged", log.len());
    share(&cluster, &log.into_keys().collect());
}

/// Returns the acknowledged record numbers by offset.
fn produce_while_leaders_die(cluster: &mut Cluster) -> BTreeMap<usize, usize> {
    let count = RECORDS.to_string();
    let producer = Tool::python("steady.py").args([&cluster.bootstrap(), TOPIC, &count]);
    let mut producer = producer.args(["acks=all", "enable.idempotence=true", "pause.ms=1"]).spawn();
    let lines = BufReader::new(producer.stdout.take().unwrap()).lines().map(Result::unwrap);
    let mut acknowledged = BTreeMap::new();
    let mut dead = None;
    for (line, seen) in lines.zip(1..) {
        let (offset, number) = line.split_once(' ').unwrap();
        let earlier = acknowledged.insert(offset.parse().unwrap(), number.parse().unwrap());
        assert_eq!(earlier, None, "offset {offset} was given to two records");
        // Two of the three brokers are always running.
        if seen % (RECORDS / (KILLS + 1)) == 0 && seen < RECORDS {
            dead.take().into_iter().for_each(|id| cluster.restart(id));
            let by = leader_of(cluster, 1);
            until("all replicas are in sync", || cluster.partitions(by, TOPIC)[0].isr_nodes.len() == 3);
            let leader = leader_of(cluster, by);
            println!("leader {leader} is killed after {seen} acknowledgements");
            cluster.kill(leader);
            dead = Some(leader);
        }
    }
    assert!(producer.wait().unwrap().success());
    dead.into_iter().for_each(|id| cluster.restart(id));
    acknowledged
}

/// Waits for a running leader according to broker `by` and returns its ID.
fn leader_of(cluster: &Cluster, by: i32) -> i32 {
    let mut leader = -1;
    until("there is a leader", || {
        leader = cluster.partitions(by, TOPIC).first().map_or(-1, |partition| partition.leader_id);
        leader > 0 && cluster.is_running(leader)
    });
    leader
}

/// Parses an offset followed by a value of the form `NUMBER:xxx:NUMBER`.
fn offset_and_number(line: &str) -> (usize, usize) {
    let (offset, value) = line.split_once(' ').unwrap();
    let number: usize = value.split(':').next().unwrap().parse().unwrap();
    assert_eq!(value, format!("{number}:{}:{number}", "x".repeat(number % 300)), "torn");
    (offset.parse().unwrap(), number)
}

/// Checks that a share group that starts at the beginning receives all these offsets.
fn share(cluster: &Cluster, offsets: &BTreeSet<usize>) {
    let group = unique("sharers");
    cluster.client().set_configs(ConfigResource::Group, &group, &[("share.auto.offset.reset", "earliest")]);

    let mut member =
        Tool::java_member("ShareMember.java").args([&cluster.bootstrap(), &group, TOPIC]).spawn();
    let lines = BufReader::new(member.stdout.take().unwrap()).lines().map(Result::unwrap);
    let mut left = offsets.clone();
    for line in lines {
        // done PARTITION OFFSET
        if let ["done", "0", offset] = line.split(' ').collect::<Vec<_>>()[..] {
            left.remove(&offset.parse::<usize>().unwrap());
        }
        if left.is_empty() {
            break;
        }
    }
    signal(&member, "KILL");
    drop(member.wait());
    assert!(left.is_empty(), "{} records were not delivered, the first at {:?}", left.len(), left.first());
}

/// Every third transaction is aborted and retried.
#[test]
#[ignore = "tier 2: needs go, kcat"]
fn franz_go_moves_records_between_tiered_topics_in_transactions() {
    let folder = RemoteStore::new();
    let cluster = start(&folder);
    let bootstrap = cluster.bootstrap();
    // A segment holds only a few records.
    ["input", "output"].into_iter().for_each(|name| cluster.create_topic(topic(name, 3, 400)));
    let produce = |name: &str, lines: String| {
        let arguments = ["-b", &bootstrap, "-P", "-q", "-t", name, "-X", "acks=all"];
        Tool::new("kcat").args(arguments).stdin(lines).succeeds();
    };
    let local = |name| Reader::new(name).offset(&mut cluster.client(), EARLIEST_LOCAL);
    let lines = |from: usize, to: usize| -> String { (from..to).map(|n| format!("record {n}\n")).collect() };
    let mut produced = 0;
    until("old input is in remote storage alone", || {
        produce("input", lines(produced, produced + 10));
        produced += 10;
        produced >= 120 && local("input") > 50
    });
    let arguments = [&*cluster.address(1).to_string(), &unique("moving"), "input", "output"];
    let moved = Tool::go_member("franz_transact").args(arguments).stdout();
    let moved: usize = moved.trim().strip_prefix("moved ").unwrap().parse().unwrap();
    until("old output is in remote storage alone", || {
        // Keep producing so that segments roll.
        produce("output", "end\n".to_owned());
        local("output") > 50
    });
    let read = ["-b", &bootstrap, "-C", "-q", "-e", "-t", "output", "-o", "beginning"];
    let committed = Tool::new("kcat").args(read).args(["-X", "isolation.level=read_committed"]).stdout();
    let committed: String = committed.split_inclusive('\n').filter(|line| *line != "end\n").collect();
    assert_eq!(committed, lines(0, moved));
    let all = Tool::new("kcat").args(read).args(["-X", "isolation.level=read_uncommitted"]).stdout();
    assert!(all.lines().filter(|line| *line != "end").count() > moved, "what was aborted is there");
}
