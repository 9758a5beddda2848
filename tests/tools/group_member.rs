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
