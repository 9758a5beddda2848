//! The `client` crate's member of a consumer group.

use std::sync::Arc;
use std::time::Duration;

use client::admin::offsets::OffsetSpec;
use client::{ClientOptions, Cluster, ConsumerGroupMember, GroupOptions, Subscription};
use testkit::RawBatch;
use tests::broker_process::BrokerProcess;

#[test]
fn member_reads_a_topic_that_was_unknown_when_it_joined() {
    let broker = BrokerProcess::start(&[
        "group.consumer.heartbeat.interval.ms=200",
        "group.consumer.min.heartbeat.interval.ms=200",
    ]);
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
    runtime.block_on(async {
        let cluster = Arc::new(Cluster::new(ClientOptions::new("127.0.0.1", broker.address().port())));
        let options = GroupOptions::new("billing", Subscription::Named(vec!["orders".to_owned()]));
        let mut member =
            ConsumerGroupMember::new(cluster, GroupOptions { start: Some(OffsetSpec::Earliest), ..options });
        assert!(member.next().await.unwrap().is_empty());

        let mut producer = broker.client();
        producer.create_topic(testkit::requests::topic("orders", 1, 1));
        producer.produce("orders", 0, RawBatch::of(&["a"], client::now_ms()));
        let first = async { while member.next().await.unwrap().is_empty() {} };
        tokio::time::timeout(Duration::from_secs(120), first).await.unwrap();
    });
}

/// The rebalance timeout outlasts the test, so the second member gets its partition only if the first confirms the revocation.
#[test]
fn member_hands_a_partition_over_to_a_new_member() {
    let broker = BrokerProcess::start(&[
        "group.consumer.heartbeat.interval.ms=200",
        "group.consumer.min.heartbeat.interval.ms=200",
    ]);
    let mut producer = broker.client();
    producer.create_topic(testkit::requests::topic("orders", 2, 1));
    for partition in 0..2 {
        producer.produce("orders", partition, RawBatch::of(&["a"], client::now_ms()));
    }
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
    runtime.block_on(async {
        let [mut first, mut second] = [(); 2].map(|()| {
            let options = GroupOptions {
                start: Some(OffsetSpec::Earliest),
                commit_interval: None,
                rebalance_timeout: Duration::from_secs(3_600),
                ..GroupOptions::new("billing", Subscription::Named(vec!["orders".to_owned()]))
            };
            ConsumerGroupMember::new(
                Arc::new(Cluster::new(ClientOptions::new("127.0.0.1", broker.address().port()))),
                options,
            )
        });
        let handed_over = async {
            while first.next().await.unwrap().is_empty() {}
            while second.next().await.unwrap().is_empty() {
                first.next().await.unwrap();
            }
        };
        tokio::time::timeout(Duration::from_secs(120), handed_over).await.unwrap();
    });
}
