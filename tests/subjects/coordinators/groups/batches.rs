//! One consumer group write, such as an assignment for 10,000 members, can exceed the maximum batch size.
//! This test uses a small batch size and few members.

use std::net::SocketAddr;

use protocol::messages::consumer_group_heartbeat::{
    ConsumerGroupHeartbeatRequest, ConsumerGroupHeartbeatResponse,
};
use testkit::RawClient;
use tests::broker_process::BrokerProcess;

const MEMBERS: i32 = 6;
const GROUP: &str = "large";

#[test]
fn an_assignment_may_be_larger_than_a_batch() {
    let broker = BrokerProcess::start(&["message.max.bytes=300", "group.consumer.assignment.interval.ms=0"]);
    broker.connect().create_topic("shared", MEMBERS);
    broker.client().await_group_coordinator(GROUP);
    let epochs: Vec<i32> = (0..MEMBERS).map(|number| join(broker.address(), number).member_epoch).collect();
    assert!(epochs.is_sorted() && epochs[0] > 0, "{epochs:?}");
    let broker = broker.kill_and_restart();
    broker.client().await_group_coordinator(GROUP);
    let last = beat(broker.address(), MEMBERS - 1, epochs[epochs.len() - 1]);
    assert_eq!(last.error_code, 0, "the group is as it was: {last:?}");
}

fn join(address: SocketAddr, number: i32) -> ConsumerGroupHeartbeatResponse {
    let request = ConsumerGroupHeartbeatRequest {
        rebalance_timeout_ms: 60_000,
        subscribed_topic_names: Some(vec!["shared".into()]),
        topic_partitions: Some(Vec::new()),
        ..heartbeat(number, 0)
    };
    let joined = RawClient::open(address).answer(&request, 1);
    assert_eq!(joined.error_code, 0, "{joined:?}");
    joined
}

fn beat(address: SocketAddr, number: i32, epoch: i32) -> ConsumerGroupHeartbeatResponse {
    RawClient::open(address).answer(&heartbeat(number, epoch), 1)
}

fn heartbeat(number: i32, member_epoch: i32) -> ConsumerGroupHeartbeatRequest {
    ConsumerGroupHeartbeatRequest {
        group_id: GROUP.into(),
        member_id: format!("member-{number}").into(),
        member_epoch,
        ..ConsumerGroupHeartbeatRequest::default()
    }
}
