//! Transactions that end while their topic is deleted, and the topic is restored afterwards.

use tests::cluster::Cluster;
use tests::subject::KEEPS_OLD_RECORDS;
use tests::wait::until;

use super::producer::{ClientKind, Producer};

#[test]
fn a_restored_topic_has_the_outcomes_of_transactions_that_ended_while_it_was_deleted() {
    let mut cluster = Cluster::start(
        1,
        &[KEEPS_OLD_RECORDS, "transaction.state.log.num.partitions=2", "log.segment.delete.delay.ms=600000"],
    );
    let run = |cluster: &Cluster, args: &[&str]| cluster.ottla(args).stdout();
    let write = |producer: &mut Producer, kind, value: &str| {
        if kind == ClientKind::Old {
            producer.add("orders", 1);
        }
        producer.write("orders", producer.next_sequence("orders"), &[value]).unwrap();
    };
    cluster.create_topic(testkit::requests::topic("orders", 1, 1));
    let mut producers = Vec::new();
    for (kind, is_commit) in
        [(ClientKind::Old, false), (ClientKind::New, false), (ClientKind::Old, true), (ClientKind::New, true)]
    {
        let name = format!("{kind:?}-{is_commit}");
        let mut producer = Producer::start(&cluster.bootstrap(), &name, kind);
        write(&mut producer, kind, &name);
        producers.push((producer, kind, is_commit));
    }
    run(&cluster, &["topic", "delete", "orders", "--yes"]);
    let deleted: serde_json::Value =
        serde_json::from_str(&run(&cluster, &["topic", "undelete", "--list", "-o", "json"])).unwrap();
    for (position, (producer, _, is_commit)) in producers.iter_mut().enumerate() {
        if position == 1 {
            // The remaining transactions end in a new topic of the same name, as after its automatic creation.
            cluster.create_topic(testkit::requests::topic("orders", 1, 1));
        }
        assert_eq!(producer.end(*is_commit), 0);
        until("the deleted topic does not block the producer", || producer.is_complete());
    }
    run(&cluster, &["topic", "delete", "orders", "--yes"]);
    cluster.stop(1);
    cluster.restart(1);
    run(&cluster, &["topic", "undelete", deleted["items"][0]["id"].as_str().unwrap()]);

    for (producer, kind, is_commit) in &mut producers {
        producer.connect_again(&cluster.bootstrap());
        write(producer, *kind, "later");
        assert_eq!(producer.end(!*is_commit), 0);
        until("the markers are written", || producer.is_complete());
    }
    let read = run(&cluster, &["consume", "orders", "--committed"]);
    assert_eq!(read, "Old-true\nNew-true\nlater\nlater\n");
}
