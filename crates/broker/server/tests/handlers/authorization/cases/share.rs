//! Share groups and their coordinator.

use protocol::messages::delete_share_group_offsets::{
    DeleteShareGroupOffsetsRequest, DeleteShareGroupOffsetsRequestTopic,
};
use protocol::messages::describe_share_group_offsets::{
    DescribeShareGroupOffsetsRequest, DescribeShareGroupOffsetsRequestGroup,
    DescribeShareGroupOffsetsRequestTopic,
};
use protocol::messages::share_acknowledge::{
    AcknowledgePartition, AcknowledgeTopic, ShareAcknowledgeRequest,
};
use protocol::messages::share_fetch::{FetchPartition, FetchTopic, ShareFetchRequest};
use protocol::messages::share_group_describe::ShareGroupDescribeRequest;
use protocol::messages::{
    delete_share_group_state as delete, initialize_share_group_state as initialize,
    read_share_group_state as read, read_share_group_state_summary as summary,
    write_share_group_state as write,
};
use security::acl::Operation::{ClusterAction, Delete, Describe, Read};
use security::acl::ResourceType::{Cluster, Group, Topic};

use crate::authorization::case::{Answer, Case};
use crate::authorization::fixture::{Fixture, alter_share_offsets, share_heartbeat};
use crate::client::{Client, errors};

pub(super) fn members(fixture: &Fixture) -> Vec<Case<'_>> {
    let topic_id = fixture.data.id;
    let open_session = |topics| {
        let (group_id, member_id) = (Some("share".into()), Some("member".into()));
        new!(ShareFetchRequest { group_id, member_id, max_records: 1, batch_size: 1, topics })
    };
    let acknowledge = move |client: &mut Client, version| {
        let open = open_session(Vec::new());
        client.send(&open);
        let partitions = vec![AcknowledgePartition::default()];
        let request = new!(ShareAcknowledgeRequest {
            group_id: open.group_id,
            member_id: open.member_id,
            share_session_epoch: 1,
            topics: vec![new!(AcknowledgeTopic { topic_id, partitions })],
        });
        Answer { errors: errors(&client.send_in(&request, version)), is_shown: false }
    };
    let (read, describe) = ([(Read, Group), (Read, Topic)], [(Describe, Group), (Describe, Topic)]);
    vec![
        Case::new(&describe, |_| new!(ShareGroupDescribeRequest { group_ids: vec!["share".into()] })),
        Case::new(&[(Read, Group), (Describe, Topic)], |_| share_heartbeat("share-joined")),
        Case::new(&read, move |_| {
            open_session(vec![new!(FetchTopic { topic_id, partitions: vec![FetchPartition::default()] })])
        }),
        Case::custom::<ShareAcknowledgeRequest>(&read, acknowledge),
        Case::new(&describe, |_| {
            let topic = new!(DescribeShareGroupOffsetsRequestTopic {
                topic_name: "data".into(),
                partitions: vec![0]
            });
            let (group_id, topics) = ("share-offsets".into(), Some(vec![topic]));
            let group = new!(DescribeShareGroupOffsetsRequestGroup { group_id, topics });
            new!(DescribeShareGroupOffsetsRequest { groups: vec![group] })
        }),
        Case::new(&read, |_| alter_share_offsets("share-offsets")),
        Case::new(&[(Delete, Group), (Read, Topic)], |_| {
            let topic = new!(DeleteShareGroupOffsetsRequestTopic { topic_name: "data".into() });
            new!(DeleteShareGroupOffsetsRequest { group_id: "share-offsets".into(), topics: vec![topic] })
        }),
    ]
}

pub(super) fn states(fixture: &Fixture) -> Vec<Case<'_>> {
    macro_rules! case {
        ($module:ident: $request:ident, $topic:ident) => {
            Case::new(&[(ClusterAction, Cluster)], |_| {
                let partitions = vec![$module::PartitionData::default()];
                let topic = $module::$topic { topic_id: fixture.data.id, partitions, ..Default::default() };
                $module::$request { group_id: "state".into(), topics: vec![topic], ..Default::default() }
            })
        };
    }
    vec![
        case!(initialize: InitializeShareGroupStateRequest, InitializeStateData),
        case!(read: ReadShareGroupStateRequest, ReadStateData),
        case!(write: WriteShareGroupStateRequest, WriteStateData),
        case!(summary: ReadShareGroupStateSummaryRequest, ReadStateSummaryData),
        case!(delete: DeleteShareGroupStateRequest, DeleteStateData),
    ]
}
