//! ConsumerGroupHeartbeat (KIP-848): invalid requests, members with a wrong identity or epoch, and a rebalance.

use model::ErrorCode;
use protocol::messages::consumer_group_describe::ConsumerGroupDescribeRequest;
use protocol::messages::consumer_group_heartbeat::{ConsumerGroupHeartbeatRequest, RequestTopicPartitions};
use protocol::messages::find_coordinator::FindCoordinatorRequest;
use protocol::messages::join_group::JoinGroupRequest;
use protocol::messages::offset_commit::{
    OffsetCommitRequest, OffsetCommitRequestPartition, OffsetCommitRequestTopic,
};
use protocol::messages::offset_fetch::{OffsetFetchRequest, OffsetFetchRequestGroup};

use super::alter_configs::{SET, describe, incremental};
use super::create_topics::create;
use super::group_members;
use super::pair::Pair;
use super::side::{Number, Side};

const TOPIC: &str = "consumed";
const GROUP: &str = "consumers";
/// The version that most cases use, which is the newest.
const VERSION: i16 = 1;

pub(super) fn cases(pair: &mut Pair) {
    create(pair, TOPIC, 2);
    // The first FindCoordinator request creates the offsets topic.
    let find = FindCoordinatorRequest { key: GROUP.into(), ..FindCoordinatorRequest::default() };
    pair.settle("the coordinator", 3, &find, |answer| answer.error_code == 0);
    pair.settle("its groups", VERSION, &beat("missing", "m", 1), |answer| {
        answer.error_code == ErrorCode::GroupIdNotFound.code()
    });
    invalid_requests(pair);
    unknown_group(pair);
    patterns(pair);
    epochs(pair);
    instances(pair);
    offsets(pair);
    classic_requests(pair);
    a_full_group(pair);
    rebalance(pair);
}

fn join(group: &str, member_id: &str) -> ConsumerGroupHeartbeatRequest {
    ConsumerGroupHeartbeatRequest {
        rebalance_timeout_ms: 60_000,
        subscribed_topic_names: Some(vec![TOPIC.into()]),
        topic_partitions: Some(Vec::new()),
        ..beat(group, member_id, 0)
    }
}

fn beat(group: &str, member_id: &str, member_epoch: i32) -> ConsumerGroupHeartbeatRequest {
    ConsumerGroupHeartbeatRequest {
        group_id: group.into(),
        member_id: member_id.into(),
        member_epoch,
        ..ConsumerGroupHeartbeatRequest::default()
    }
}

fn owned(side: &Side, partitions: &[i32]) -> Option<Vec<RequestTopicPartitions>> {
    let (topic_id, partitions) = (side.topic_id(TOPIC), partitions.to_vec());
    Some(vec![RequestTopicPartitions { topic_id, partitions, ..RequestTopicPartitions::default() }])
}

fn invalid_requests(pair: &mut Pair) {
    pair.ask_all("no group", |_, _| join("", "m"));
    pair.ask("no member id", VERSION, |_| join(GROUP, ""));
    pair.ask_all("a blank member id", |_, _| beat(GROUP, " ", 1));
    for epoch in [-3, i32::MIN] {
        pair.ask_all(&format!("epoch {epoch}"), |_, _| beat(GROUP, "m", epoch));
    }
    pair.ask_all("an empty instance id", |_, _| ConsumerGroupHeartbeatRequest {
        instance_id: Some("".into()),
        ..join(GROUP, "m")
    });
    pair.ask_all("an empty rack", |_, _| ConsumerGroupHeartbeatRequest {
        rack_id: Some("".into()),
        ..join(GROUP, "m")
    });
    pair.ask_all("a join without a rebalance timeout", |_, _| ConsumerGroupHeartbeatRequest {
        rebalance_timeout_ms: -1,
        ..join(GROUP, "m")
    });
    pair.ask_all("a join that owns something", |side, _| ConsumerGroupHeartbeatRequest {
        topic_partitions: owned(side, &[0]),
        ..join(GROUP, "m")
    });
    pair.ask_all("a join that does not say what it owns", |_, _| ConsumerGroupHeartbeatRequest {
        topic_partitions: None,
        ..join(GROUP, "m")
    });
    pair.ask_all("a join without a subscription", |_, _| ConsumerGroupHeartbeatRequest {
        subscribed_topic_names: None,
        ..join(GROUP, "m")
    });
    pair.ask_all("an unknown assignor", |_, _| ConsumerGroupHeartbeatRequest {
        server_assignor: Some("mine".into()),
        ..join(GROUP, "m")
    });
    pair.ask_all("leaves for a while, without an instance id", |_, _| beat(GROUP, "m", -2));
}

/// Requests for a group that does not exist.
fn unknown_group(pair: &mut Pair) {
    for epoch in [1, i32::MAX, -1] {
        pair.ask_all(&format!("epoch {epoch} in a missing group"), |_, _| beat("missing", "m", epoch));
    }
    pair.ask_all("an instance leaves a missing group", |_, _| ConsumerGroupHeartbeatRequest {
        instance_id: Some("i".into()),
        ..beat("missing", "m", -2)
    });
}

fn patterns(pair: &mut Pair) {
    for pattern in
        ["[", "(", ")", "*a", "a**", "a{2,1}", "a{1001}", "\\", "(?=a)", "(a)\\1", "[b-a]", "\\pX", "(?P<n"]
    {
        pair.ask(&format!("the pattern {pattern:?}"), VERSION, |_| ConsumerGroupHeartbeatRequest {
            subscribed_topic_names: None,
            subscribed_topic_regex: Some(pattern.into()),
            ..join("patterns", "m")
        });
    }
}

/// Joins until the member has both partitions, which Apache Kafka assigns after a short delay.
fn member(pair: &mut Pair, what: &str, request: &ConsumerGroupHeartbeatRequest) {
    pair.settle(what, VERSION, request, |answer| {
        let topics = answer.assignment.iter().flat_map(|assignment| &assignment.topic_partitions);
        topics.map(|topic| topic.partitions.len()).sum::<usize>() == 2
    });
}

fn epochs(pair: &mut Pair) {
    member(pair, "the member", &join(GROUP, "m"));
    // Each coordinator counts its own assignments.
    let Some(response) = pair.ask("joins again", VERSION, |_| join(GROUP, "m")) else { return };
    let first = Number::varying(response.member_epoch);
    pair.ask_all("the member", |side, _| beat(GROUP, "m", side.pick(first)));
    pair.ask_all("the member, with what it owns", |side, _| ConsumerGroupHeartbeatRequest {
        topic_partitions: owned(side, &[0, 1]),
        ..beat(GROUP, "m", side.pick(first))
    });
    pair.ask_all("the next epoch, which is not yet", |side, _| beat(GROUP, "m", side.pick(first) + 1));
    pair.ask_all("the last epoch of all", |_, _| beat(GROUP, "m", i32::MAX));
    for (who, epoch) in [("nobody", 1), ("M", 1), ("nobody", -1)] {
        pair.ask_all(&format!("{who} with epoch {epoch}"), |_, _| beat(GROUP, who, epoch));
    }
    next_epoch(pair, response.member_epoch);
    // The previous epoch is accepted from a member that may have missed the response.
    for (what, partitions) in [("its own", &[0, 1][..]), ("a foreign", &[0, 1, 7]), ("no", &[])] {
        pair.ask_all(&format!("the epoch before, with {what} partition"), |side, _| {
            let topic_partitions = owned(side, partitions);
            ConsumerGroupHeartbeatRequest { topic_partitions, ..beat(GROUP, "m", side.pick(first)) }
        });
    }
    pair.ask_all("the epoch before, and not a word of partitions", |side, _| {
        beat(GROUP, "m", side.pick(first))
    });
    pair.ask("the group", 1, |_| ConsumerGroupDescribeRequest {
        group_ids: vec![GROUP.into(), "missing".into()],
        ..ConsumerGroupDescribeRequest::default()
    });
    pair.ask("the member leaves", VERSION, |_| beat(GROUP, "m", -1));
    pair.ask("the member leaves again", VERSION, |_| beat(GROUP, "m", -1));
}

/// A changed subscription bumps the epoch once its assignment has been computed.
fn next_epoch(pair: &mut Pair, first_epoch: i32) {
    let first = Number::varying(first_epoch);
    pair.ask("another subscription", VERSION, |side| ConsumerGroupHeartbeatRequest {
        subscribed_topic_names: Some(vec![TOPIC.into(), "not-there".into()]),
        ..beat(GROUP, "m", side.pick(first))
    });
    let owns = |side: &Side| ConsumerGroupHeartbeatRequest {
        topic_partitions: owned(side, &[0, 1]),
        ..beat(GROUP, "m", side.pick(first))
    };
    pair.ask_until("the next epoch", VERSION, owns, |response| {
        response.error_code != 0 || response.member_epoch > first_epoch
    });
}

fn instances(pair: &mut Pair) {
    let named = |request, instance: &str| ConsumerGroupHeartbeatRequest {
        instance_id: Some(instance.into()),
        ..request
    };
    let group = "instances";
    let joined = pair.ask("an instance joins", VERSION, |_| named(join(group, "old"), "i"));
    let Some(response) = joined else { return };
    let epoch = Number::varying(response.member_epoch);
    for (what, member_id, instance, epoch) in [
        ("joins again though it is there", "old", "i", Number::fixed(0)),
        ("joins under another id", "new", "i", Number::fixed(0)),
        ("a foreign member", "new", "i", epoch),
        ("a foreign instance", "old", "j", epoch),
        ("a foreign member leaves", "new", "i", Number::fixed(-1)),
        ("a foreign instance leaves", "old", "j", Number::fixed(-1)),
        ("a foreign member leaves for a while", "new", "i", Number::fixed(-2)),
        ("a foreign instance leaves for a while", "old", "j", Number::fixed(-2)),
        ("leaves for a while", "old", "i", Number::fixed(-2)),
        ("speaks after it has left", "old", "i", epoch),
        ("comes back under another id", "new", "i", Number::fixed(0)),
        ("its former self", "old", "i", epoch),
    ] {
        pair.ask(what, VERSION, |side| match side.pick(epoch) {
            0 => named(join(group, member_id), instance),
            epoch => named(beat(group, member_id, epoch), instance),
        });
    }
}

const COMMITTERS: &str = "committers";

/// A case name, and a function that derives the epoch to send from the member's own.
type Epoch = (&'static str, fn(i32) -> i32);

/// Committing or fetching offsets requires a member, with an epoch in which it owned the partitions.
fn offsets(pair: &mut Pair) {
    member(pair, "a member that commits", &join(COMMITTERS, "m"));
    let Some(response) = pair.ask("its epoch", VERSION, |_| join(COMMITTERS, "m")) else { return };
    let own = Number::varying(response.member_epoch);
    let epochs: [Epoch; 8] = [
        ("its epoch", |own| own),
        ("the epoch before", |own| own - 1),
        ("the next epoch", |own| own + 1),
        ("epoch 0", |_| 0),
        ("epoch −1", |_| -1),
        ("epoch −2", |_| -2),
        ("the first epoch of all", |_| i32::MIN),
        ("the last epoch of all", |_| i32::MAX),
    ];
    for (epoch_name, epoch) in epochs {
        for (who, instance) in [("m", None), ("nobody", None), ("", None), ("m", Some("i"))] {
            let what = format!("{who:?}, {instance:?}, in {epoch_name}");
            pair.ask_all(&format!("a commit of {what}"), |side, _| OffsetCommitRequest {
                generation_id_or_member_epoch: epoch(side.pick(own)),
                member_id: who.into(),
                group_instance_id: instance.map(Into::into),
                ..commit(side)
            });
            for version in 9..=10 {
                pair.ask(&format!("what is committed, for {what}"), version, |side| {
                    let group = OffsetFetchRequestGroup {
                        group_id: COMMITTERS.into(),
                        member_id: Some(who.into()),
                        member_epoch: epoch(side.pick(own)),
                        ..OffsetFetchRequestGroup::default()
                    };
                    OffsetFetchRequest { groups: vec![group], ..OffsetFetchRequest::default() }
                });
            }
        }
    }
}

fn commit(side: &Side) -> OffsetCommitRequest {
    let partition = OffsetCommitRequestPartition { committed_offset: 1, ..Default::default() };
    let topic = OffsetCommitRequestTopic {
        name: TOPIC.into(),
        topic_id: side.topic_id(TOPIC),
        partitions: vec![partition],
        ..OffsetCommitRequestTopic::default()
    };
    OffsetCommitRequest { group_id: COMMITTERS.into(), topics: vec![topic], ..OffsetCommitRequest::default() }
}

/// Classic protocol requests from consumer-protocol members and from unknown members.
fn classic_requests(pair: &mut Pair) {
    for who in ["m", "nobody", ""] {
        for generation in [-1, 2, i32::MAX] {
            let what = format!("{who:?} in generation {generation}");
            pair.ask_all(&what, |_, _| group_members::heartbeat(COMMITTERS, generation, who));
            pair.ask_all(&what, |_, _| group_members::sync(COMMITTERS, generation, who, &[]));
        }
        pair.ask_all(&format!("{who:?} leaves"), |_, version| {
            group_members::leave(version, COMMITTERS, &[(who, None)])
        });
    }
    pair.ask("a member of another type", group_members::JOIN, |_| JoinGroupRequest {
        protocol_type: "connect".into(),
        ..group_members::join(COMMITTERS, "")
    });
    // That join replaced the empty consumer group. Apache Kafka answers the join before the change is committed, and describes
    // only committed state.
    pair.ask_until_alike("the replaced group", 1, |_| ConsumerGroupDescribeRequest {
        group_ids: vec![COMMITTERS.into()],
        ..ConsumerGroupDescribeRequest::default()
    });
}

/// Both brokers limit groups to three members.
fn a_full_group(pair: &mut Pair) {
    for member_id in ["a", "b", "c"] {
        pair.settle(member_id, VERSION, &join("full", member_id), |answer| answer.error_code == 0);
    }
    pair.ask_all("one too many", |_, _| join("full", "d"));
}

/// Describes a group after each step of a rebalance. A partition keeps its owner until the revocation is confirmed.
fn rebalance(pair: &mut Pair) {
    const GROUP_RESOURCE: i8 = 32;
    let group = "rebalancing";
    let at_once = [
        ("consumer.assignment.interval.ms", SET, Some("0")),
        ("consumer.assignor.offload.enable", SET, Some("false")),
    ];
    pair.ask("assignments without delay", 1, |_| incremental(GROUP_RESOURCE, group, &at_once, false));
    pair.ask_until_alike("assignments without delay", 4, |_| describe(GROUP_RESOURCE, group));
    let steps: [(&str, &str, i32, &[i32]); 8] = [
        ("the first joins", "a", 0, &[]),
        ("the second joins", "b", 0, &[]),
        ("the first must revoke", "a", 2, &[0, 1]),
        ("the second waits", "b", 3, &[]),
        ("the first has revoked", "a", 2, &[0]),
        ("the second takes over", "b", 3, &[]),
        ("the first leaves", "a", -1, &[]),
        ("the second has both", "b", 3, &[1]),
    ];
    for (what, member_id, epoch, partitions) in steps {
        pair.ask(what, VERSION, |side| match epoch {
            0 => ConsumerGroupHeartbeatRequest {
                server_assignor: Some("range".into()),
                ..join(group, member_id)
            },
            _ => ConsumerGroupHeartbeatRequest {
                topic_partitions: owned(side, partitions),
                ..beat(group, member_id, epoch)
            },
        });
        pair.ask_all(what, |_, _| ConsumerGroupDescribeRequest {
            group_ids: vec![group.into()],
            ..ConsumerGroupDescribeRequest::default()
        });
    }
}
