//! A running broker reads its segments through memory maps, and releases them.

use std::collections::BTreeSet;
use std::fs;

use testkit::requests::assigned_topic;
use tests::broker_process::BrokerProcess;
use tests::certificates::Certificates;
use tests::cluster::Cluster;
use tests::tool::Tool;
use tests::wait::until;

const SEGMENT: &str = "orders-0/00000000000000000000.log";

/// Returns the files of the topic `orders` that a process has mapped, starting at the partition's directory.
fn mapped_files(pid: u32) -> BTreeSet<String> {
    let maps = fs::read_to_string(format!("/proc/{pid}/maps")).unwrap();
    maps.lines().filter_map(|line| Some(line[line.find("orders-")?..].to_owned())).collect()
}

fn lines() -> String {
    (0..5_000).map(|number| format!("{number:0>200}\n")).collect()
}

#[test]
#[ignore = "tier 2: needs kcat, openssl"]
fn a_tls_fetch_maps_the_active_segment_until_the_partition_is_idle() {
    let certificates = Certificates::new();
    let keystore = format!("ssl.keystore.location={}", certificates.issue("broker", "/CN=broker"));
    let broker = BrokerProcess::start(&["listeners=SSL://127.0.0.1:0", &keystore]);
    let ca = format!("ssl.ca.location={}", certificates.ca_cert());
    let kcat = || {
        let tls = ["-X", "security.protocol=SSL", "-X", &ca];
        Tool::new("kcat")
            .args(["-b", &broker.address().to_string(), "-q", "-t", "orders", "-p", "0"])
            .args(tls)
    };
    kcat().arg("-P").stdin(lines()).succeeds();
    until("the segment is mapped", || {
        assert!(kcat().args(["-C", "-e", "-X", "check.crcs=true"]).stdout() == lines());
        mapped_files(broker.pid()).contains(SEGMENT)
    });
    until("the idle partition has no map", || mapped_files(broker.pid()).is_empty());
}

#[test]
#[ignore = "tier 2: needs kcat"]
fn each_of_three_nodes_maps_the_segment_that_it_leads() {
    let cluster = Cluster::start(3, &[]);
    let ids: Vec<i32> = cluster.ids().collect();
    let replicas = [0, 1, 2].map(|first| [0, 1, 2].map(|next| ids[(first + next) % 3]));
    cluster.create_topic(assigned_topic("orders", &[&replicas[0], &replicas[1], &replicas[2]]));
    let kcat = || Tool::new("kcat").args(["-b", &cluster.bootstrap(), "-q"]);
    for (partition, id) in ids.iter().enumerate() {
        let target = ["-t", "orders", "-p", &partition.to_string()];
        kcat().arg("-P").args(target).stdin(lines()).succeeds();
        until("the segment is mapped", || {
            // `s@1` starts with a lookup by time.
            assert!(kcat().args(["-C", "-e", "-o", "s@1"]).args(target).stdout() == lines());
            mapped_files(cluster.pid(*id)).contains(&format!("orders-{partition}/00000000000000000000.log"))
        });
    }
}
