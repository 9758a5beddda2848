//! DescribeQuorum, versions 0 to 2: describes the leader and voters of the metadata log.
//!
//! - Version 1 (KIP-836): when each replica last fetched and was last caught up. For the leader, both are the
//!   current time.
//! - Version 2 (KIP-853): the voters' addresses, and directory ids (for voters, only from `kraft.version` 1
//!   on).
//!
//! A request for anything but exactly `__cluster_metadata-0` gets UNKNOWN_TOPIC_OR_PARTITION.

use std::ops::RangeInclusive;

use controller::{QuorumDescription, ReplicaProgress, Voter};
use model::{BrokerId, ErrorCode, Uuid};
use node::context::RequestContext;
use protocol::messages::describe_quorum::{
    DescribeQuorumRequest, DescribeQuorumResponse, Listener, Node, ReplicaState, RequestTopicData,
    ResponsePartitionData, ResponseTopicData,
};
use protocol::{UnknownTags, tags};

pub(super) const VERSIONS: RangeInclusive<i16> = 0..=2;
const NOT_HOSTED: &str = "This server does not host this topic-partition.";
const TOPIC: &str = "__cluster_metadata";

pub(super) fn handle(context: &RequestContext, request: DescribeQuorumRequest) -> DescribeQuorumResponse {
    if !is_the_metadata_log(&request.topics) {
        return unknown(request.topics);
    }
    let Some(quorum) = context.node.controller.describe_quorum() else {
        return DescribeQuorumResponse {
            error_code: ErrorCode::NotLeaderOrFollower.code(),
            ..DescribeQuorumResponse::default()
        };
    };
    let nodes = if context.api_version >= 2 { nodes(context, &quorum) } else { Vec::new() };
    let directories = Directories {
        for_voters: context.api_version >= 2 && context.node.controller.kraft_version() > 0,
        for_observers: context.api_version >= 2,
    };
    let partition = partition(&quorum, directories);
    let topic = ResponseTopicData {
        topic_name: TOPIC.into(),
        partitions: vec![partition],
        ..ResponseTopicData::default()
    };
    DescribeQuorumResponse { topics: vec![topic], nodes, ..DescribeQuorumResponse::default() }
}

fn is_the_metadata_log(topics: &[RequestTopicData]) -> bool {
    let [topic] = topics else { return false };
    let [partition] = &*topic.partitions else { return false };
    &*topic.topic_name == TOPIC && partition.partition_index == 0
}

fn unknown(topics: Vec<RequestTopicData>) -> DescribeQuorumResponse {
    let partition = |partition_index| ResponsePartitionData {
        partition_index,
        error_code: ErrorCode::UnknownTopicOrPartition.code(),
        error_message: Some(NOT_HOSTED.into()),
        ..ResponsePartitionData::default()
    };
    let topic = |topic: RequestTopicData| ResponseTopicData {
        topic_name: topic.topic_name,
        partitions: topic.partitions.iter().map(|wanted| partition(wanted.partition_index)).collect(),
        ..ResponseTopicData::default()
    };
    DescribeQuorumResponse {
        topics: topics.into_iter().map(topic).collect(),
        ..DescribeQuorumResponse::default()
    }
}

/// Selects the replicas whose directory ids are reported. With `kraft.version` 0, the voters come from the
/// configuration and have only node ids.
#[derive(Clone, Copy)]
struct Directories {
    for_voters: bool,
    for_observers: bool,
}

fn partition(quorum: &QuorumDescription, directories: Directories) -> ResponsePartitionData {
    let states = |replicas: &[ReplicaProgress], with_directory: bool| {
        let state = |progress: &ReplicaProgress| ReplicaState {
            replica_directory_id: if with_directory { progress.directory_id } else { Uuid::ZERO },
            unknown_tags: connect_failure(quorum, progress.id),
            ..replica(progress)
        };
        replicas.iter().map(state).collect()
    };
    ResponsePartitionData {
        leader_id: quorum.leader_id.0,
        leader_epoch: quorum.leader_epoch.0,
        high_watermark: quorum.high_watermark.0,
        current_voters: states(&quorum.voters, directories.for_voters),
        observers: states(&quorum.observers, directories.for_observers),
        ..ResponsePartitionData::default()
    }
}

fn connect_failure(quorum: &QuorumDescription, id: BrokerId) -> UnknownTags {
    let Some(failure) = quorum.connect_failures.get(&id) else { return UnknownTags::default() };
    UnknownTags::of(tags::CONNECT_FAILURE, &(failure.is_running, failure.reason.clone().into()))
}

fn replica(progress: &ReplicaProgress) -> ReplicaState {
    ReplicaState {
        replica_id: progress.id.0,
        log_end_offset: progress.log_end_offset.0,
        last_fetch_timestamp: progress.last_fetch.0,
        last_caught_up_timestamp: progress.last_caught_up.0,
        ..ReplicaState::default()
    }
}

/// Returns the voters' addresses from the log. With `kraft.version` 0 they come from the configuration, or
/// from the node's own listeners if it is alone.
fn nodes(context: &RequestContext, quorum: &QuorumDescription) -> Vec<Node> {
    let controller = &context.node.controller;
    let own = context.node.config.controller_listeners();
    let node = |voter: &Voter| {
        let reported = voter.listeners.iter().map(|one| listener(&one.name, &one.host, one.port));
        let mut listeners: Vec<Listener> = reported.collect();
        if listeners.is_empty()
            && let Some((host, port)) = controller.address_of(voter.id)
        {
            listeners.extend(own.first().map(|first| listener(&first.name, &host, port)));
        }
        if listeners.is_empty() && voter.id == quorum.leader_id {
            listeners.extend(own.iter().map(|own| listener(&own.name, &own.host, own.port)));
        }
        Node { node_id: voter.id.0, listeners, ..Node::default() }
    };
    controller.voters().iter().map(node).collect()
}

fn listener(name: &str, host: &str, port: u16) -> Listener {
    let host = if host.is_empty() { "localhost" } else { host };
    Listener { name: name.into(), host: host.into(), port, ..Listener::default() }
}
