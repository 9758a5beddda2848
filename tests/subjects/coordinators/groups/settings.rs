//! Settings of a group that has members.

use protocol::messages::consumer_group_heartbeat::{
    ConsumerGroupHeartbeatRequest, ConsumerGroupHeartbeatResponse,
};
use testkit::RawClient;
use testkit::requests::{self, ConfigResource};
use tests::broker_process::BrokerProcess;
use tests::wait::until;

const KEY: &str = "consumer.heartbeat.interval.ms";
const DEFAULT_MS: i32 = 5_000;
const CHANGED_MS: i32 = 7_000;

/// A minimal group member.
struct Consumer {
    client: RawClient,
    group: &'static str,
    epoch: i32,
}

impl Consumer {
    fn join(broker: &BrokerProcess, group: &'static str) -> Self {
        broker.client().await_group_coordinator(group);
        let mut consumer = Self { client: broker.connect(), group, epoch: 0 };
        let joined = consumer.ask(ConsumerGroupHeartbeatRequest {
            rebalance_timeout_ms: 60_000,
            subscribed_topic_names: Some(vec!["any".into()]),
            topic_partitions: Some(Vec::new()),
            ..ConsumerGroupHeartbeatRequest::default()
        });
        assert_eq!(joined.heartbeat_interval_ms, DEFAULT_MS);
        consumer
    }

    /// Returns the heartbeat interval from a heartbeat response.
    fn interval_ms(&mut self) -> i32 {
        self.ask(ConsumerGroupHeartbeatRequest::default()).heartbeat_interval_ms
    }

    fn ask(&mut self, request: ConsumerGroupHeartbeatRequest) -> ConsumerGroupHeartbeatResponse {
        let (group_id, member_id) = (self.group.into(), "member".into());
        let request =
            ConsumerGroupHeartbeatRequest { group_id, member_id, member_epoch: self.epoch, ..request };
        let answer = self.client.answer(&request, 1);
        assert_eq!(answer.error_code, 0, "{answer:?}");
        self.epoch = answer.member_epoch;
        answer
    }
}

#[test]
fn a_new_heartbeat_interval_reaches_the_members_of_its_group() {
    let broker = BrokerProcess::start(&[]);
    let (mut changed, mut other) = (Consumer::join(&broker, "changed"), Consumer::join(&broker, "other"));
    broker.client().set_configs(ConfigResource::Group, "changed", &[(KEY, &CHANGED_MS.to_string())]);
    until("the member hears of it", || changed.interval_ms() == CHANGED_MS);
    assert_eq!(other.interval_ms(), DEFAULT_MS, "another group keeps what it has");
    let delete = requests::delete_config(ConfigResource::Group, "changed", KEY);
    assert_eq!(broker.connect().answer(&delete, 1).responses[0].error_code, 0);
    until("the member hears that it is as before", || changed.interval_ms() == DEFAULT_MS);
}
