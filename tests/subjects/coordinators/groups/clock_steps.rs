//! Steps of the broker's wall clock change no timeout and expire no stored data early.

use model::ErrorCode;
use protocol::messages::describe_producers::{DescribeProducersRequest, TopicRequest};
use protocol::messages::describe_transactions::DescribeTransactionsRequest;
use tests::fake_clock::FakeClocks;
use tests::wait::until;

use super::TOPIC;
use super::every_type::{TYPES, join_classic, join_modern, lines, start, wait_for_line};
use super::member::Member;
use crate::subjects::coordinators::transactions::producer::{ClientKind, Producer};

const YEAR_S: i64 = 365 * 24 * 3600;

#[test]
#[ignore = "tier 2: needs faketime"]
fn backward_clock_step_does_not_keep_dead_members() {
    let clocks = FakeClocks::new(1);
    let cluster = start(2_000, &[], clocks.environment());
    join_classic(cluster.address(1), "classic", 2_000);
    join_modern(cluster.address(1), "dies");
    clocks.set_offset(1, -3600);
    for kind in TYPES {
        wait_for_line(&cluster, &["group member evicted", &format!("group=\"{kind}\"")]);
    }
    wait_for_line(&cluster, &["WARN", "system clock stepped", "step_ms=-3"]);
}

#[test]
#[ignore = "tier 2: needs faketime"]
fn forward_clock_step_evicts_no_members_and_expires_nothing() {
    let clocks = FakeClocks::new(1);
    let frequent_checks = [
        "offsets.retention.check.interval.ms=100",
        "transaction.abort.timed.out.transaction.cleanup.interval.ms=100",
        "transaction.remove.expired.transaction.cleanup.interval.ms=100",
        "producer.id.expiration.check.interval.ms=100",
        "transaction.state.log.num.partitions=1",
    ];
    let cluster = start(600_000, &frequent_checks, clocks.environment());
    let (address, mut client) = (cluster.address(1), cluster.connect(1));
    let heartbeat = join_classic(address, "classic", 600_000);
    join_modern(address, "lives");
    let mut committer = Member::non_member(address, "offsets-only");
    assert_eq!(committer.commit(TOPIC, 42), ErrorCode::None);
    let mut open = Producer::start(&cluster.bootstrap(), "open", ClientKind::New);
    open.add(TOPIC, 1);
    let mut idle = Producer::start(&cluster.bootstrap(), "idle", ClientKind::New);
    idle.write(TOPIC, 0, &["committed"]).unwrap();
    assert_eq!(idle.end(true), 0);
    until("the transaction is complete", || idle.is_complete());

    clocks.set_offset(1, YEAR_S);
    wait_for_line(&cluster, &["WARN", "system clock stepped"]);
    // Every periodic check runs at least once during this session.
    join_classic(address, "canary", 2_000);
    wait_for_line(&cluster, &["group member evicted", "group=\"canary\""]);

    assert_eq!(lines(&cluster, &["group member evicted"]).len(), 1, "{}", cluster.log(1));
    assert_eq!(client.answer(&heartbeat, 4).error_code, 0);
    assert_eq!(committer.committed(TOPIC), 42);
    let ids = vec!["open".into(), "idle".into()];
    let described =
        client.answer(&DescribeTransactionsRequest { transactional_ids: ids, ..Default::default() }, 0);
    let states: Vec<&str> = described.transaction_states.iter().map(|it| &*it.transaction_state).collect();
    assert_eq!(states, ["Ongoing", "CompleteCommit"]);
    let topic = TopicRequest { name: TOPIC.into(), partition_indexes: vec![0], ..Default::default() };
    let described = client.answer(&DescribeProducersRequest { topics: vec![topic], ..Default::default() }, 0);
    let producers = &described.topics[0].partitions[0].active_producers;
    assert!(producers.iter().any(|producer| producer.producer_id == idle.id), "{producers:?}");
}
