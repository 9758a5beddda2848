//! Script commands for consumer group (KIP-848) members, with their default behaviour:
//!
//! ```text
//! topics t:4 u:2 interval=0          the cluster's topics and the assignment interval
//! A joins topics=t,u pattern= sees=t,u instance= rack= rebalance= assignor= group= id= v=1
//! A beats                            reports its owned partitions if they changed since its last report
//! A beats epoch= owned=t:0:1,u:0 topics= …
//! A keeps                            sends a heartbeat without having revoked anything
//! A leaves epoch=-1
//! consumer-group g                   ConsumerGroupDescribe
//! ```

use protocol::Str;
use protocol::messages::consumer_group_describe::{Assignment as Described, DescribedGroup};
use protocol::messages::consumer_group_heartbeat::{
    ConsumerGroupHeartbeatRequest, ConsumerGroupHeartbeatResponse, RequestTopicPartitions,
};

use super::command::{Command, error};
use super::player;
use crate::group::consumer::Change;
use crate::group::consumer::member::{Current, Subscription};
use crate::group::modern::Owned;
use crate::group::tests::topics::{topic_id, topic_name};
use crate::group::{Cluster, ConsumerGroupConfig, GroupConfigs, GroupRequest, VisibleTopics};
use crate::test_scripts::scripts;

scripts! {
    "consumer", player();
    members_share_and_hand_over,
    heartbeats_are_refused,
    a_static_member_comes_back,
    a_silent_member_is_removed,
    a_member_that_does_not_give_up_is_removed,
    topics_come_and_grow,
    patterns_find_topics,
    patterns_find_what_their_members_may_describe,
    offsets_belong_to_epochs,
    a_new_leader_finds_the_consumer_group_as_it_was,
    a_lost_write_changes_nothing,
    a_group_is_upgraded_and_downgraded,
    a_group_becomes_classic_when_all_have_caught_up,
    migration_may_be_forbidden,
    two_members_expire_at_once,
    a_sync_crosses_an_upgrade,
    a_sync_crosses_a_downgrade,
    an_upgrade_keeps_one_owner_per_partition,
    classic_members_learn_of_new_partitions,
    a_stale_join_keeps_an_empty_group,
    a_static_member_changes_its_rack,
    a_member_keeps_its_instance_id,
    members_vote_for_an_assignor,
    a_load_misses_a_tombstone,
}

/// A member's state from its latest responses.
#[derive(Clone, Debug, Default)]
pub(super) struct MemberView {
    pub(super) epoch: i32,
    assigned: Vec<RequestTopicPartitions>,
    has_changed: bool,
}

impl MemberView {
    pub(super) fn hear(&mut self, response: &ConsumerGroupHeartbeatResponse) {
        if response.error_code != 0 {
            return;
        }
        self.epoch = response.member_epoch;
        if let Some(assignment) = &response.assignment {
            let topics = assignment.topic_partitions.iter().map(|topic| RequestTopicPartitions {
                topic_id: topic.topic_id,
                partitions: topic.partitions.clone(),
                ..Default::default()
            });
            self.assigned = topics.collect();
            self.has_changed = true;
        }
    }
}

impl Command<'_> {
    pub(super) fn cluster(&self) -> Cluster {
        let topics = self.words().iter().map(|word| {
            let (name, partitions) = word.split_once(':').unwrap();
            (name, partitions.parse().unwrap())
        });
        let assignment_interval_ms = self.number("interval", 0);
        let config = ConsumerGroupConfig { assignment_interval_ms, ..ConsumerGroupConfig::default() };
        let streams = GroupConfigs { default: self.streams_config(), ..GroupConfigs::default() };
        let cluster = crate::group::tests::topics::cluster(&topics.collect::<Vec<_>>(), config);
        Cluster { streams: streams.into(), ..cluster }
    }

    pub(super) fn consumer_heartbeat(&self, view: &mut MemberView) -> GroupRequest {
        let is_joining = self.verb == "joins";
        let default_epoch = match self.verb {
            "joins" => 0,
            "leaves" => -1,
            _ => view.epoch,
        };
        let reports = std::mem::take(&mut view.has_changed) && self.verb == "beats";
        let owned = match self.option("owned") {
            Some(text) => Some(partitions(text)),
            None if is_joining => Some(Vec::new()),
            None if reports => Some(view.assigned.clone()),
            None => None,
        };
        if self.verb == "keeps" {
            view.has_changed = true;
        }
        let topics = self.option("topics").map(|topics| {
            topics.split(',').filter(|topic| !topic.is_empty()).map(Str::from).collect::<Vec<_>>()
        });
        let pattern = self.option("pattern").map(Str::from);
        let request = ConsumerGroupHeartbeatRequest {
            group_id: self.group_id(),
            member_id: self.option("id").unwrap_or(&self.who.to_lowercase()).into(),
            member_epoch: self.number("epoch", default_epoch),
            instance_id: self.instance_id(),
            rack_id: self.option("rack").map(Str::from),
            rebalance_timeout_ms: self.number("rebalance", if is_joining { 60_000 } else { -1 }),
            subscribed_topic_names: topics
                .or_else(|| (is_joining && pattern.is_none()).then(|| vec!["t".into()])),
            subscribed_topic_regex: pattern,
            server_assignor: self.option("assignor").map(Str::from),
            topic_partitions: owned,
            ..Default::default()
        };
        let requires_member_id = self.number("v", 1) >= 1;
        let visible_topics = self.option("sees").map_or_else(VisibleTopics::default, |topics| {
            let topics: Vec<String> = topics.split(',').map(str::to_owned).collect();
            VisibleTopics::only(move |topic| topics.iter().any(|seen| seen == topic))
        });
        let client = self.context();
        GroupRequest::ConsumerGroupHeartbeat { client, request, requires_member_id, visible_topics }
    }
}

/// `t:0:1,u:0`
fn partitions(text: &str) -> Vec<RequestTopicPartitions> {
    let topics = text.split(',').filter(|topic| !topic.is_empty()).map(|topic| {
        let mut parts = topic.split(':');
        RequestTopicPartitions {
            topic_id: topic_id(parts.next().unwrap()),
            partitions: parts.map(|partition| partition.parse().unwrap()).collect(),
            ..Default::default()
        }
    });
    topics.collect()
}

pub(super) fn heartbeat(response: &ConsumerGroupHeartbeatResponse) -> String {
    if response.error_code != 0 {
        let message = response.error_message.as_deref().unwrap_or_default();
        return format!("{} {message}", error(response.error_code)).trim_end().to_owned();
    }
    let assignment = response.assignment.as_ref().map(|assignment| {
        let topics = assignment.topic_partitions.iter();
        let topics = topics.map(|topic| format!("{}:{:?}", topic_name(topic.topic_id), topic.partitions));
        format!(" owns {}", topics.collect::<Vec<_>>().join(" "))
    });
    format!("epoch {}{}", response.member_epoch, assignment.unwrap_or_default().trim_end())
}

pub(super) fn describe(group: &DescribedGroup) -> Vec<String> {
    let message = group.error_message.as_deref().unwrap_or_default();
    let first = format!(
        "{} {} epoch {} assignment {} {} {message}",
        error(group.error_code),
        group.group_state,
        group.group_epoch,
        group.assignment_epoch,
        group.assignor_name
    );
    let partitions = |assignment: &Described| {
        let topics = assignment.topic_partitions.iter();
        topics
            .map(|topic| format!("{}:{:?}", topic.topic_name, topic.partitions))
            .collect::<Vec<_>>()
            .join(" ")
    };
    let members = group.members.iter().map(|member| {
        let kind = if member.member_type == 1 { "" } else { " classic" };
        format!(
            "{}{kind} epoch {} has [{}] gets [{}]",
            super::command::short(&member.member_id),
            member.member_epoch,
            partitions(&member.assignment),
            partitions(&member.target_assignment)
        )
    });
    [first.trim_end().to_owned()].into_iter().chain(members).collect()
}

pub(super) fn change(change: &Change) -> String {
    let owned = |owned: &Owned| {
        let topics = owned.topics().map(|(topic_id, partitions)| {
            let partitions = partitions.iter().map(|(partition, epoch)| format!("{partition}@{epoch}"));
            format!("{}:{}", topic_name(topic_id), partitions.collect::<Vec<_>>().join(","))
        });
        topics.collect::<Vec<_>>().join(" ")
    };
    let of = |member_id: &str, what: String| format!("{} {what}", super::command::short(member_id));
    match change {
        Change::Epoch(Some(group)) => format!("group epoch {}", group.epoch),
        Change::Epoch(None) => "no group".to_owned(),
        Change::TargetEpoch(Some((epoch, _))) => format!("assignment epoch {epoch}"),
        Change::TargetEpoch(None) => "no assignment".to_owned(),
        Change::Member(member_id, Some(info)) => {
            let Subscription { topics, pattern } = &*info.subscription;
            let pattern = pattern.as_ref().map_or_default(|pattern| format!(" pattern {pattern}"));
            let classic = if info.classic.is_some() { " classic" } else { "" };
            of(member_id, format!("wants {topics:?}{pattern}{classic}"))
        }
        Change::Member(member_id, None) => of(member_id, "is gone".to_owned()),
        Change::Target(member_id, Some(partitions)) => {
            let topics = partitions.iter();
            let topics = topics.map(|(topic_id, of_topic)| format!("{}:{of_topic:?}", topic_name(*topic_id)));
            of(member_id, format!("gets {}", topics.collect::<Vec<_>>().join(" ")).trim_end().to_owned())
        }
        Change::Target(member_id, None) => of(member_id, "gets nothing any more".to_owned()),
        Change::Current(member_id, Some(current)) => {
            let Current { epoch, state, assigned, revoking, .. } = current;
            let revoking =
                if revoking.is_empty() { String::new() } else { format!(" gives up [{}]", owned(revoking)) };
            of(member_id, format!("epoch {epoch} {state:?} has [{}]{revoking}", owned(assigned)))
        }
        Change::Current(member_id, None) => of(member_id, "has nothing any more".to_owned()),
        Change::Pattern(pattern, Some(matched)) => format!("pattern {pattern} finds {:?}", matched.topics),
        Change::Pattern(pattern, None) => format!("no pattern {pattern}"),
    }
}
