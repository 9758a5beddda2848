//! Consumers that read from a replica of their rack.

use protocol::Records;
use protocol::messages::fetch::{FetchRequest, PartitionData};
use testkit::requests::{self, assigned_topic};
use tests::cluster::Cluster;
use tests::tool::Tool;
use tests::wait;

const TOPIC: &str = "near";
const SELECTOR: &str = "replica.selector.class=org.apache.kafka.common.replica.RackAwareReplicaSelector";

fn fetch(cluster: &Cluster, from: i32, rack: &str, offset: i64) -> PartitionData {
    let request = FetchRequest { rack_id: rack.into(), ..requests::fetch(TOPIC, 0, offset, 1 << 20) };
    cluster.connect(from).fetch(&request)
}

fn has_records(answer: &PartitionData) -> bool {
    matches!(&answer.records, Records::Bytes(bytes) if !bytes.is_empty())
}

#[test]
#[ignore = "tier 2: needs kcat"]
fn a_consumer_reads_from_a_replica_of_its_rack() {
    let cluster = Cluster::start(3, &["broker.rack=rack-{id}", SELECTOR]);
    cluster.create_topic(assigned_topic(TOPIC, &[&[1, 2]]));
    let values: String = (0..100).map(|value| format!("{value}\n")).collect();
    let produce = ["-P", "-t", TOPIC, "-X", "acks=all"];
    Tool::new("kcat").args(["-b", &cluster.bootstrap()]).args(produce).stdin(values.as_str()).succeeds();

    // The leader redirects only consumers that share a rack with a follower.
    wait::until("the leader knows what the follower has", || {
        fetch(&cluster, 1, "rack-2", 0).preferred_read_replica == 2
    });
    let sent = fetch(&cluster, 1, "rack-2", 0);
    assert_eq!((sent.error_code, has_records(&sent)), (0, false));
    for rack in ["rack-1", "rack-3", "elsewhere", ""] {
        let answer = fetch(&cluster, 1, rack, 0);
        assert_eq!((answer.preferred_read_replica, has_records(&answer)), (-1, true), "{rack}");
    }
    assert_eq!(fetch(&cluster, 1, "rack-2", 101).preferred_read_replica, -1, "nobody has that");

    // A consumer that does not know the follower asks again.
    let request = FetchRequest { rack_id: "rack-2".into(), ..requests::fetch(TOPIC, 0, 0, 1 << 20) };
    let mut consumer = cluster.connect(1);
    assert_eq!(consumer.fetch(&request).preferred_read_replica, 2);
    wait::until("the leader serves it", || has_records(&consumer.fetch(&request)));

    // A follower serves any consumer the records that it knows are committed. A broker without a replica
    // serves none.
    wait::until("the follower knows that all is committed", || {
        fetch(&cluster, 2, "rack-2", 99).high_watermark == 100
    });
    assert!(has_records(&fetch(&cluster, 2, "rack-2", 99)) && has_records(&fetch(&cluster, 2, "", 0)));
    assert_eq!(fetch(&cluster, 2, "rack-2", 101).error_code, 1, "OFFSET_OUT_OF_RANGE");
    assert_eq!(fetch(&cluster, 3, "", 0).error_code, 6, "NOT_LEADER_OR_FOLLOWER");
    assert_eq!(fetch(&cluster, 3, "rack-3", 0).preferred_read_replica, 1, "its replica may have moved away");

    let read =
        ["-C", "-q", "-c", "100", "-t", TOPIC, "-o", "beginning", "-X", "client.rack=rack-2", "-d", "fetch"];
    let finished = Tool::new("kcat").args(["-b", &cluster.bootstrap()]).args(read).run();
    assert_eq!(finished.stdout, values);
    assert!(finished.stderr.contains("preferred replica"), "{}", finished.stderr);

    // An unfit follower serves what it has, then sends the consumer back, and the leader keeps it.
    cluster.ottla(&["broker", "maintenance", "2"]).succeeds();
    wait::until("the follower names the leader", || {
        fetch(&cluster, 2, "rack-2", 100).preferred_read_replica == 1
    });
    assert!(has_records(&fetch(&cluster, 2, "rack-2", 0)));
    wait::until("the leader serves", || has_records(&fetch(&cluster, 1, "rack-2", 0)));
}
