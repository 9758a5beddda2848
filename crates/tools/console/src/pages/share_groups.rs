//! The share groups page. Members of a share group take records from a common queue.

use std::collections::BTreeMap;

use model::BrokerId;
use protocol::messages::describe_share_group_offsets::DescribeShareGroupOffsetsResponseGroup;
use protocol::messages::share_group_describe::{DescribedGroup, Member, ShareGroupDescribeRequest};
use serde_json::{Value, json};

use crate::answer::{Failure, Page};
use crate::ask::each;
use crate::lag::{Listed, SHARE, groups, share_offsets};
use crate::missing::Missing;
use crate::topology::Topology;
use crate::user::User;

pub(crate) async fn page(user: &User) -> Result<Page, Failure> {
    let mut missing = Missing::default();
    let topology = Topology::of_all(user).await?;
    let mut listed = groups(user, &topology.brokers, &mut missing).await;
    listed.retain(|group| group.kind == SHARE);
    let mut coordinators: BTreeMap<BrokerId, Vec<&Listed>> = BTreeMap::new();
    for group in &listed {
        coordinators.entry(group.coordinator).or_default().push(group);
    }
    let ids = |groups: &[&Listed]| groups.iter().map(|group| (&*group.id).into()).collect();
    let describe = |(broker, groups): (&BrokerId, &Vec<&Listed>)| {
        (
            *broker,
            ShareGroupDescribeRequest { group_ids: ids(groups), ..ShareGroupDescribeRequest::default() },
        )
    };
    let described = each(user, coordinators.iter().map(describe).collect(), &mut missing).await;
    let offsets = share_offsets(user, &listed, &mut missing).await;
    let positions: BTreeMap<&str, _> = offsets.iter().map(|group| (&*group.group_id, group)).collect();
    let described = described.into_iter().flat_map(|(_, response)| response.groups);
    let rows = described.map(|group| to_json(&group, positions.get(&*group.group_id).copied()));
    let body = json!({ "share_groups": rows.collect::<Value>() });
    Ok(Page::new(body, user.ottla_command("share describe"), missing))
}

fn to_json(group: &DescribedGroup, offsets: Option<&DescribeShareGroupOffsetsResponseGroup>) -> Value {
    let topics = offsets.map(|offsets| &*offsets.topics).unwrap_or_default();
    let positions: Vec<Value> = topics
        .iter()
        .flat_map(|topic| {
            topic.partitions.iter().map(|partition| {
                let lag = (partition.lag >= 0).then_some(partition.lag);
                json!({ "topic": &*topic.topic_name, "partition": partition.partition_index, "start": partition.start_offset, "lag": lag })
            })
        })
        .collect();
    let lag: i64 = positions.iter().filter_map(|position| position["lag"].as_i64()).sum();
    json!({
        "id": &*group.group_id,
        "state": &*group.group_state,
        "members": group.members.iter().map(member).collect::<Value>(),
        "lag": lag,
        "positions": positions,
    })
}

pub(super) fn member(member: &Member) -> Value {
    let topics = member.assignment.topic_partitions.iter();
    let assigned = topics.map(|topic| json!({ "topic": &*topic.topic_name, "partitions": topic.partitions }));
    json!({
        "id": &*member.member_id,
        "client": &*member.client_id,
        "host": member.client_host.trim_start_matches('/'),
        "assigned": assigned.collect::<Value>(),
    })
}
