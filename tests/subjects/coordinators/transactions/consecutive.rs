//! Consecutive transactions of one producer.

use model::Compression;
use testkit::requests::assigned_topic;
use tests::cluster::Cluster;
use tests::subject::KEEPS_OLD_RECORDS;
use tests::wait::until;

use super::producer::{ClientKind, Producer};

/// The backoff outlasts the client's timeout. One of the two leaders is not the coordinator.
#[test]
fn a_transaction_waits_for_its_predecessor_on_another_broker_and_not_for_the_backoff() {
    let cluster = Cluster::start(
        2,
        &[
            KEEPS_OLD_RECORDS,
            "add.partitions.to.txn.retry.backoff.ms=3600000",
            "add.partitions.to.txn.retry.backoff.max.ms=3600000",
            "transaction.state.log.num.partitions=1",
            "transaction.state.log.replication.factor=2",
        ],
    );
    for leader in [1, 2] {
        let topic = format!("led-by-{leader}");
        cluster.create_topic(assigned_topic(&topic, &[&[leader, 3 - leader]]));
        until("both brokers know the topic", || cluster.ids().all(|id| cluster.has_topic(id, &topic)));
        let mut producer = Producer::start(&cluster.address(leader).to_string(), "app", ClientKind::New);
        assert_eq!(producer.write(&topic, 0, &["first"]), Ok(0));
        for round in 1..10 {
            assert_eq!(producer.end(true), 0);
            assert_eq!(producer.try_write((&topic, 1), 0, &["next"], Compression::None), [Ok(2 * round)]);
        }
        assert_eq!(producer.end(true), 0);
    }
}
