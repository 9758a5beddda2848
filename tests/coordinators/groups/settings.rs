//! Settings of a group that has members.

use std::time::Duration;

use protocol::messages::consumer_group_heartbeat::{
    ConsumerGroupHeartbeatRequest, ConsumerGroupHeartbeatResponse,
};
use protocol::messages::find_coordinator::FindCoordinatorRequest;
use testkit::RawClient;
use tests::broker_process::BrokerProcess;
use tests::tool::Tool;
use tests::wait::until;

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
        let mut client = RawClient::connect(broker.address(), "settings", Duration::from_secs(60)).unwrap();
        let find = FindCoordinatorRequest { key: group.into(), ..FindCoordinatorRequest::default() };
        until("there is a coordinator", || client.answer(&find, 3).error_code == 0);
        let mut consumer = Self { client, group, epoch: 0 };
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
#[ignore = "tier 2: needs java"]
fn a_new_heartbeat_interval_reaches_the_members_of_its_group() {
    let broker = BrokerProcess::start(&[]);
    let (mut changed, mut other) = (Consumer::join(&broker, "changed"), Consumer::join(&broker, "other"));
    let alter = |change: [&str; 2]| {
        let group = ["--alter", "--entity-type", "groups", "--entity-name", "changed"];
        let address = broker.address().to_string();
        Tool::kafka("kafka-configs")
            .args(["--bootstrap-server", &address])
            .args(group)
            .args(change)
            .succeeds();
    };
    alter(["--add-config", &format!("consumer.heartbeat.interval.ms={CHANGED_MS}")]);
    until("the member hears of it", || changed.interval_ms() == CHANGED_MS);
    assert_eq!(other.interval_ms(), DEFAULT_MS, "another group keeps what it has");
    alter(["--delete-config", "consumer.heartbeat.interval.ms"]);
    until("the member hears that it is as before", || changed.interval_ms() == DEFAULT_MS);
}
