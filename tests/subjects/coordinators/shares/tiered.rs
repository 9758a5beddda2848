//! Share groups and their dead-letter copying read remote-only records like any others.

use testkit::requests::{ConfigResource, EARLIEST_LOCAL};
use tests::broker_process::BrokerProcess;
use tests::reader::Reader;
use tests::tiered::RemoteStore;
use tests::wait::until;

use super::member::{ACCEPT, Member, REJECT, produce, topic};
use super::{GROUP, TOPIC};

#[test]
fn remote_only_records_are_delivered_and_dead_lettered_intact() {
    let store = RemoteStore::new();
    let broker =
        BrokerProcess::start(&store.settings(&["errors.deadletterqueue.auto.create.topics.enable=true"]));
    let mut client = broker.client();
    let configs = [
        ("errors.deadletterqueue.topic.name", "dlq.shares"),
        ("errors.deadletterqueue.copy.record.enable", "true"),
    ];
    let id = topic(&broker, TOPIC, GROUP, &configs);
    let tiered = [
        ("retention.ms", "-1"),
        ("internal.segment.bytes", "200"),
        ("local.retention.bytes", "1"),
        ("remote.storage.enable", "true"),
    ];
    client.set_configs(ConfigResource::Topic, TOPIC, &tiered);
    "abcdefghijklmnopqrst".chars().for_each(|key| produce(&broker, TOPIC, &key.to_string()));
    until("old records are in remote storage alone", || {
        Reader::new(TOPIC).offset(&mut client, EARLIEST_LOCAL) > 10
    });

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
    let mut letters = Vec::new();
    until("the dead letters are written", || {
        letters = Reader::new("dlq.shares").read_all(&mut client);
        letters.len() == usize::try_from(rejected).unwrap()
    });
    assert!(letters.iter().all(|letter| letter.value.is_some()), "{letters:?}");
}
