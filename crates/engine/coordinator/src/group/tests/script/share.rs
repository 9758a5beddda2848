//! Script commands for share group members, and for the server, which gets their partition states
//! initialised:
//!
//! ```text
//! topics t:4 u:2 interval=0          the cluster's topics and the assignment interval
//! A share-joins topics=t,u rack= group= id=
//! A share-beats epoch= topics=
//! A share-leaves
//! states made|refused|lost           the outcome of all pending state initialisations
//! share-group g                      ShareGroupDescribe
//! share-offsets g                    lists the partitions that have a state
//! alter-share-offsets g t-0=5        AlterShareGroupOffsets
//! delete-share-offsets g t           DeleteShareGroupOffsets; then the states are gone: share-states-gone g t
//! ```

use std::collections::{BTreeMap, BTreeSet};

use model::{Offset, Uuid};
use protocol::Str;
use protocol::messages::share_group_describe::DescribedGroup;
use protocol::messages::share_group_heartbeat::ShareGroupHeartbeatRequest;

use super::command::{Command, error, short};
use super::player;
use crate::group::assignor::Partitions;
use crate::group::request::{InitializeStates, ShareHeartbeat};
use crate::group::share::Change;
use crate::group::tests::topics::{topic_id, topic_name};
use crate::group::{GroupRequest, GroupResponse, ShareStatesRequest, ShareStatesResponse};
use crate::test_scripts::scripts;

scripts! {
    "share_group", player();
    members_share_a_partition,
    states_come_before_members_read,
    heartbeats_are_refused,
    a_silent_member_is_removed,
    topics_come_grow_and_go,
    a_new_leader_finds_the_share_group_as_it_was,
    a_lost_write_changes_nothing,
    offsets_are_altered_and_deleted,
    the_group_is_deleted_after_its_states,
}

/// States that the server was asked to initialise, by group.
pub(super) type RequestedStates = BTreeMap<String, Partitions>;

impl Command<'_> {
    pub(super) fn share_heartbeat(&self, epoch: i32) -> GroupRequest {
        let default_epoch = match self.verb {
            "share-joins" => 0,
            "share-leaves" => -1,
            _ => epoch,
        };
        let topics = self.option("topics").or((self.verb == "share-joins").then_some("t"));
        let request = ShareGroupHeartbeatRequest {
            group_id: self.group_id(),
            member_id: self.option("id").unwrap_or(&self.who.to_lowercase()).into(),
            member_epoch: self.number("epoch", default_epoch),
            rack_id: self.option("rack").map(Str::from),
            subscribed_topic_names: topics
                .map(|topics| topics.split(',').filter(|topic| !topic.is_empty()).map(Str::from).collect()),
            ..Default::default()
        };
        GroupRequest::ShareGroupHeartbeat { client: self.context(), request }
    }

    pub(super) fn share_states(&self) -> (&'static str, GroupRequest) {
        let topic_ids = || self.words()[1..].iter().map(|topic| topic_id(topic)).collect();
        let (what, request) = match self.verb {
            "share-offsets" => ("states", ShareStatesRequest::List),
            "alter-share-offsets" => {
                let mut offsets: BTreeMap<Uuid, BTreeMap<i32, Offset>> = BTreeMap::new();
                for (topic, partition, offset) in self.partitions() {
                    let of_topic = offsets.entry(topic_id(&topic)).or_default();
                    of_topic.insert(partition, Offset(offset.parse().unwrap()));
                }
                ("AlterShareGroupOffsets", ShareStatesRequest::Alter(offsets))
            }
            "delete-share-offsets" => ("DeleteShareGroupOffsets", ShareStatesRequest::Delete(topic_ids())),
            "share-states-gone" => ("states", ShareStatesRequest::Deleted(topic_ids())),
            other => panic!("what is {other}?"),
        };
        (what, GroupRequest::ShareStates { group_id: self.word(0).into(), request })
    }
}

/// Returns the states that a response asks the server to initialise.
pub(super) fn asked_for(response: &GroupResponse) -> Option<&InitializeStates> {
    match response {
        GroupResponse::ShareGroupHeartbeat(ShareHeartbeat { initialize, .. }) => initialize.as_deref(),
        GroupResponse::ShareStates(ShareStatesResponse::Initialize(Ok(initialize))) => Some(initialize),
        _ => None,
    }
}

pub(super) fn remember(asked: &mut RequestedStates, states: &InitializeStates) {
    let of_group = asked.entry(states.group_id.to_string()).or_default();
    for state in &states.partitions {
        of_group.entry(state.topic_id).or_default().insert(state.partition);
    }
}

/// Builds the requests with which the server reports the outcome to the groups.
pub(super) fn outcome_requests(asked: &mut RequestedStates, what: &str) -> Vec<GroupRequest> {
    let requests =
        std::mem::take(asked).into_iter().filter(|_| what != "lost").map(|(group_id, partitions)| {
            let (initialized, failed) = match what {
                "made" => (partitions, Partitions::new()),
                _ => (Partitions::new(), partitions),
            };
            let request = ShareStatesRequest::Initialized { initialized, failed };
            GroupRequest::ShareStates { group_id: group_id.into(), request }
        });
    requests.collect()
}

pub(super) fn heartbeat(heartbeat: &ShareHeartbeat) -> Vec<String> {
    let response = &heartbeat.response;
    if response.error_code != 0 {
        let message = response.error_message.as_deref().unwrap_or_default();
        return vec![format!("{} {message}", error(response.error_code)).trim_end().to_owned()];
    }
    let assignment = response.assignment.as_ref().map(|assignment| {
        let topics = assignment.topic_partitions.iter();
        let topics = topics.map(|topic| format!("{}:{:?}", topic_name(topic.topic_id), topic.partitions));
        format!(" reads {}", topics.collect::<Vec<_>>().join(" "))
    });
    let first = format!("epoch {}{}", response.member_epoch, assignment.unwrap_or_default().trim_end());
    [first].into_iter().chain(heartbeat.initialize.as_deref().map(asks)).collect()
}

fn asks(states: &InitializeStates) -> String {
    let states_asked = states.partitions.iter().map(|state| {
        let at = state.start_offset.map_or_default(|offset| format!("@{offset}"));
        format!("{}-{}{at}", topic_name(state.topic_id), state.partition)
    });
    format!("asks for states {} of epoch {}", states_asked.collect::<Vec<_>>().join(" "), states.state_epoch)
}

pub(super) fn states(response: &ShareStatesResponse) -> Vec<String> {
    let refused = |error: &model::ApiError| {
        vec![format!("{} {}", error.code.name(), error.message.as_deref().unwrap_or_default())]
    };
    match response {
        ShareStatesResponse::Done => Vec::new(),
        ShareStatesResponse::Initialize(Ok(states)) => vec![asks(states)],
        ShareStatesResponse::Initialize(Err(error)) | ShareStatesResponse::Delete(Err(error)) => {
            refused(error)
        }
        ShareStatesResponse::Delete(Ok(states)) => {
            let unknown: Vec<String> = states.unknown.iter().map(|topic_id| topic_name(*topic_id)).collect();
            vec![format!("{} are to go, unknown {unknown:?}", shown(&states.partitions))]
        }
        ShareStatesResponse::Partitions(partitions) => vec![format!("[{}]", shown(partitions))],
    }
}

pub(super) fn shown(partitions: &Partitions) -> String {
    let topics = partitions.iter();
    let topics = topics.map(|(topic_id, partitions)| format!("{}:{partitions:?}", topic_name(*topic_id)));
    topics.collect::<Vec<_>>().join(" ")
}

pub(super) fn describe(group: &DescribedGroup) -> Vec<String> {
    let first = format!(
        "{} {} epoch {} assignment {} {} {}",
        error(group.error_code),
        group.group_state,
        group.group_epoch,
        group.assignment_epoch,
        group.assignor_name,
        group.error_message.as_deref().unwrap_or_default()
    );
    let members = group.members.iter().map(|member| {
        let topics = member.assignment.topic_partitions.iter();
        let topics = topics.map(|topic| format!("{}:{:?}", topic.topic_name, topic.partitions));
        format!(
            "{} epoch {} wants {:?} reads [{}]",
            short(&member.member_id),
            member.member_epoch,
            member.subscribed_topic_names,
            topics.collect::<Vec<_>>().join(" ")
        )
    });
    [first.trim_end().to_owned()].into_iter().chain(members).collect()
}

pub(super) fn change(change: &Change) -> String {
    match change {
        Change::Epoch(Some(group)) => format!("group epoch {}", group.epoch),
        Change::Epoch(None) => "no group".to_owned(),
        Change::TargetEpoch(Some((epoch, _))) => format!("assignment epoch {epoch}"),
        Change::TargetEpoch(None) => "no assignment".to_owned(),
        Change::Member(member_id, Some(info)) => format!("{member_id} wants {:?}", info.topics),
        Change::Member(member_id, None) => format!("{member_id} is gone"),
        Change::Target(member_id, Some(partitions)) => {
            format!("{member_id} gets {}", shown(partitions)).trim_end().to_owned()
        }
        Change::Target(member_id, None) => format!("{member_id} gets nothing any more"),
        Change::Current(member_id, Some(current)) => {
            format!("{member_id} epoch {} reads [{}]", current.epoch, shown(&current.assigned))
        }
        Change::Current(member_id, None) => format!("{member_id} reads nothing any more"),
        Change::States(None) => "no states".to_owned(),
        Change::States(Some(states)) => {
            let of = |topics: &crate::group::share::Topics| {
                let topics = topics.values().map(|of| format!("{}:{:?}", of.name, of.partitions));
                topics.collect::<Vec<_>>().join(" ")
            };
            let deleting: BTreeSet<_> = states.deleting.values().collect();
            format!(
                "states initializing [{}] initialized [{}] deleting {deleting:?}",
                of(&states.initializing),
                of(&states.initialized)
            )
        }
    }
}
