//! The share groups page. Members of a share group take records from a common queue.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::sync::Arc;

use futures_util::future::join_all;
use health::evidence::{Brokers, Jobs};
use model::BrokerId;
use protocol::messages::describe_share_group_offsets::DescribeShareGroupOffsetsResponseGroup;
use protocol::messages::share_group_describe::{DescribedGroup, Member, ShareGroupDescribeRequest};
use redrive::{FailedJobs, Redrive};
use serde_json::{Value, json};

use crate::answer::{Failure, Page};
use crate::ask::{BROKER_TIMEOUT, each};
use crate::lag::{Listed, SHARE, groups, share_offsets};
use crate::missing::{self, Missing};
use crate::topology::Topology;
use crate::user::User;

/// The number of groups whose jobs are requested at a time.
const GROUPS_AT_ONCE: usize = 8;
/// The most ranges of failed jobs on a page.
const RANGES_MAX: usize = 1_000;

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
    let brokers = Brokers { cluster: &user.cluster, ids: &topology.brokers, timeout: BROKER_TIMEOUT };
    let jobs = jobs(brokers, &offsets, &mut missing).await;
    let positions: BTreeMap<&str, _> =
        offsets.iter().zip(&jobs).map(|found| (&*found.0.group_id, found)).collect();
    let described = described.into_iter().flat_map(|(_, response)| response.groups);
    let rows = described.map(|group| to_json(&group, positions.get(&*group.group_id).copied()));
    let body = json!({ "share_groups": rows.collect::<Value>() });
    Ok(Page::new(body, user.ottla_command("share describe"), missing))
}

/// Lists the offsets of a group's failed jobs, the latest failures first.
pub(crate) async fn failed_jobs(user: &User, group: &str) -> Result<Page, Failure> {
    let redrive = Redrive::open(Arc::new(user.dedicated_client()), group).await?;
    let failed = redrive.failed_jobs().await?;
    let partitions = failed.as_ref().map_or_default(|failed| &failed.partitions[..]);
    let mut ranges: Vec<_> =
        partitions.iter().flat_map(|it| it.ranges.iter().map(move |range| (it, range))).collect();
    ranges.sort_by_key(|(_, range)| Reverse(range.failed_at_ms));
    let rows = ranges.iter().take(RANGES_MAX).map(|(partition, range)| {
        let mut row = json!(range);
        row["topic"] = partition.topic.as_str().into();
        row["partition"] = partition.partition.into();
        row["is_deleted"] = (range.last_offset < partition.log_start_offset).into();
        row
    });
    let body = json!({
        "id": group,
        "failed": failed.as_ref().map(FailedJobs::waiting),
        "ranges": rows.collect::<Value>(),
        "omitted_ranges": ranges.len().saturating_sub(RANGES_MAX),
    });
    Ok(Page::new(body, user.ottla_command("share describe").argument(group), Missing::default()))
}

/// Returns the jobs of each group, in order. A broker that has failed is not asked again.
async fn jobs(
    brokers: Brokers<'_>,
    groups: &[DescribeShareGroupOffsetsResponseGroup],
    missing: &mut Missing,
) -> Vec<Jobs> {
    let mut all = Vec::new();
    for chunk in groups.chunks(GROUPS_AT_ONCE) {
        let ids: Vec<_> = brokers.ids.iter().copied().filter(|id| !missing.has_broker(*id)).collect();
        let mut requests = Vec::new();
        for group in chunk {
            requests.push(jobs_of(Brokers { ids: &ids, ..brokers }, group));
        }
        for mut jobs in join_all(requests).await {
            jobs.errors.drain(..).for_each(|(broker, error)| missing.add(missing::name(broker), error));
            all.push(jobs);
        }
    }
    all
}

async fn jobs_of(brokers: Brokers<'_>, group: &DescribeShareGroupOffsetsResponseGroup) -> Jobs {
    let topics: Vec<&str> = group.topics.iter().map(|topic| &*topic.topic_name).collect();
    brokers.jobs(&group.group_id, &topics).await
}

fn to_json(group: &DescribedGroup, found: Option<(&DescribeShareGroupOffsetsResponseGroup, &Jobs)>) -> Value {
    let mut positions = Vec::new();
    if let Some((offsets, jobs)) = found {
        for topic in &offsets.topics {
            for partition in &topic.partitions {
                let lag = (partition.lag >= 0).then_some(partition.lag);
                let mut item = json!({ "topic": &*topic.topic_name, "partition": partition.partition_index, "start": partition.start_offset, "lag": lag });
                jobs.add_to(&mut item, &topic.topic_name, partition.partition_index);
                positions.push(item);
            }
        }
    }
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
