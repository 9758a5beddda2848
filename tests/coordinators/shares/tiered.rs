//! Share groups and their dead-letter copying read remote-only records like any others.

use protocol::messages::list_offsets::{ListOffsetsPartition, ListOffsetsRequest, ListOffsetsTopic};
use testkit::RawClient;
use tests::broker_process::BrokerProcess;
use tests::wait::until;

use super::member::{ACCEPT, Member, REJECT, produce, topic};
use super::{GROUP, TOPIC, ottla};

const EARLIEST_LOCAL: i64 = -4;

fn earliest_on_disk(broker: &BrokerProcess) -> i64 {
    let partition = ListOffsetsPartition {
        timestamp: EARLIEST_LOCAL,
        current_leader_epoch: -1,
        ..ListOffsetsPartition::default()
    };
    let topic =
        ListOffsetsTopic { name: TOPIC.into(), partitions: vec![partition], ..ListOffsetsTopic::default() };
    let request = ListOffsetsRequest { replica_id: -1, topics: vec![topic], ..ListOffsetsRequest::default() };
    let mut client =
        RawClient::connect(broker.address(), "sharer", std::time::Duration::from_secs(30)).unwrap();
    client.answer(&request, 11).topics[0].partitions[0].offset
}

#[test]
fn records_in_remote_storage_alone_are_shared_and_go_to_the_dead_letter_topic_whole() {
    let store = tempfile::Builder::new().prefix("ottla-test-").tempdir().unwrap();
    let broker = BrokerProcess::start(&[
        &format!("ottla.remote.storage=file://{}", store.path().display()),
        "remote.log.storage.system.enable=true",
        "remote.log.manager.task.interval.ms=100",
        "rlmm.config.remote.log.metadata.topic.num.partitions=1",
        "log.retention.check.interval.ms=100",
        "log.initial.task.delay.ms=100",
        "log.segment.delete.delay.ms=0",
        "errors.deadletterqueue.auto.create.topics.enable=true",
    ]);
    let configs = [
        ("errors.deadletterqueue.topic.name", "dlq.shares"),
        ("errors.deadletterqueue.copy.record.enable", "true"),
    ];
    let id = topic(&broker, TOPIC, GROUP, &configs);
    for config in [
        "retention.ms=-1",
        "internal.segment.bytes=200",
        "local.retention.bytes=1",
        "remote.storage.enable=true",
    ] {
        ottla(&broker, &["config", "set", &format!("topic:{TOPIC}"), config]);
    }
    "abcdefghijklmnopqrst".chars().for_each(|key| produce(&broker, TOPIC, &key.to_string()));
    until("old records are in remote storage alone", || earliest_on_disk(&broker) > 10);

    let mut member = Member::join(&broker, GROUP, "a", (TOPIC, id));
    member.request.max_records = 5;
    let (mut next, mut rejected) = (0, 0);
    while next < 20 {
        let mut acquired = Vec::new();
        until("records come from remote storage", || {
            acquired = member.fetch(&[]);
            !acquired.is_empty()
        });
        let (first, last) = (acquired[0].0, acquired.last().unwrap().1);
        assert_eq!(first, next);
        let kind = if first == 0 { REJECT } else { ACCEPT };
        rejected += if first == 0 { last + 1 } else { 0 };
        assert_eq!(member.acknowledge(&[(first, last, kind)]), Ok(()));
        next = last + 1;
    }
    let letters = || {
        let letters = ottla(&broker, &["consume", "dlq.shares", "-o", "json"]);
        letters.lines().map(|line| line.contains("\"value\":\"")).collect::<Vec<_>>()
    };
    until("the letters", || letters().len() == usize::try_from(rejected).unwrap());
    assert!(
        letters().iter().all(|has_value| *has_value),
        "{}",
        ottla(&broker, &["consume", "dlq.shares", "-o", "json"])
    );
}
