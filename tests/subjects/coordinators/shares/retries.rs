//! Retries: their order within a key, and their delay when members and brokers go away.

use std::time::{Duration, Instant};

use model::Uuid;
use tests::broker_process::BrokerProcess;
use tests::wait::until;

use super::member::{ACCEPT, Member, RELEASE, produce};
use super::{GROUP, RETRY_DELAY_MS, TOPIC, broker, configure_group, group_metric};

const ONE_HOUR: (&str, &str) = (RETRY_DELAY_MS, "3600000");

/// Disconnects the group's only member, waits until the broker has closed the share partition, and connects a new member.
fn replace(broker: &BrokerProcess, member: Member, topic_id: Uuid) -> Member {
    drop(member);
    until("the group is closed", || group_metric(broker, "ottla_share_group_acquired_records").is_none());
    Member::non_member(broker, GROUP, "next", topic_id)
}

#[test]
fn a_released_record_is_finished_before_the_next_record_of_its_key_is_delivered() {
    let (broker, id) = broker(&[], &[("ottla.share.order", "key")], "xxx");
    let mut member = Member::join(&broker, GROUP, "a", (TOPIC, id));
    assert_eq!(member.fetch(&[]), [(0, 0, 1)]);
    assert_eq!(member.fetch(&[(0, 0, RELEASE)]), [(0, 0, 2)]);
    assert_eq!(member.fetch(&[(0, 0, ACCEPT)]), [(1, 1, 1)]);
    assert_eq!(member.fetch(&[(1, 1, ACCEPT)]), [(2, 2, 1)]);
}

#[test]
fn retry_delay_survives_an_empty_group_and_a_broker_restart() {
    let (broker, id) = broker(&[], &[ONE_HOUR, ("ottla.share.order", "key")], "xyx");
    let mut member = Member::join(&broker, GROUP, "a", (TOPIC, id));
    assert_eq!(member.fetch(&[]), [(0, 1, 1)]);
    // Offset 0 is released, and the member crashes while it holds offset 1.
    assert_eq!(member.acknowledge(&[(0, 0, RELEASE)]), Ok(()));
    let mut member = replace(&broker, member, id);
    produce(&broker, TOPIC, "z");
    assert_eq!(member.fetch(&[]), [(3, 3, 1)]);
    assert_eq!(member.acknowledge(&[(3, 3, ACCEPT)]), Ok(()));

    let broker = broker.kill_and_restart();
    let mut member = Member::non_member(&broker, GROUP, "a", id);
    produce(&broker, TOPIC, "z");
    assert_eq!(member.fetch(&[]), [(4, 4, 1)]);

    configure_group(&broker, RETRY_DELAY_MS, "0");
    assert_eq!(member.fetch(&[]), [(0, 1, 2)]);
}

#[test]
#[allow(clippy::disallowed_methods)]
fn a_delay_is_counted_from_the_failure_and_ends_while_workers_keep_reconnecting() {
    let delay = Duration::from_secs(1);
    let (broker, id) = broker(&[], &[(RETRY_DELAY_MS, "1000")], "x");
    let mut member = Member::join(&broker, GROUP, "a", (TOPIC, id));
    assert_eq!(member.fetch(&[]), [(0, 0, 1)]);
    // Lets the delay that a new leader would apply pass. Load can only lengthen what is measured below.
    std::thread::sleep(delay);
    let before_release = Instant::now();
    assert_eq!(member.acknowledge(&[(0, 0, RELEASE)]), Ok(()));
    let mut member = Some(member);
    until("the retry", || {
        let next = replace(&broker, member.take().unwrap(), id);
        let next = member.insert(next);
        next.request.max_wait_ms = 200;
        !next.fetch(&[]).is_empty()
    });
    assert!(before_release.elapsed() >= delay);
}
