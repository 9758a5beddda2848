//! The group pages: each group's lag in records, in time and as a curve, and one group's members and
//! partitions.

use std::collections::BTreeMap;
use std::sync::Arc;

use bytes::Bytes;
use client::admin::groups::decode_assignment;
use diagnosis::progress::State;
use health::evidence::{add_progress, event_row};
use health::{Finding, Snapshot};
use protocol::Str;
use protocol::messages::consumer_group_describe::{self as consumer, ConsumerGroupDescribeRequest};
use protocol::messages::describe_groups::{DescribeGroupsRequest, DescribedGroupMember};
use protocol::messages::share_group_describe::ShareGroupDescribeRequest;
use protocol::messages::streams_group_describe::{self as streams, StreamsGroupDescribeRequest};
use serde_json::{Value, json};
use tokio::sync::Semaphore;

use super::share_groups;
use crate::answer::{Failure, Page, refused};
use crate::ask::{BROKER_TIMEOUT, each};
use crate::finding::{level, problem_to_json, to_json};
use crate::lag::{Batches, Group, Position, SHARE, groups};
use crate::missing::Missing;
use crate::recorded::{lag_curve, lag_history};
use crate::topology::Topology;
use crate::user::User;

/// The list is built for one request at a time, so that its memory does not grow with the number of open tabs.
static BUILDING_LIST: Semaphore = Semaphore::const_new(1);

pub(crate) async fn page(user: &Arc<User>) -> Result<Page, Failure> {
    let _building = BUILDING_LIST.acquire().await;
    let mut missing = Missing::default();
    let topology = Topology::of_all(user).await?;
    let listed = groups(user, &topology.brokers, &mut missing).await;
    let mut history = lag_history(user, &topology.brokers, None, &missing).await;
    let since_ms = history.since_ms;
    let mut row = |group: &Group| {
        let mut shown = summary(group, user.now());
        let topics: BTreeMap<&str, ()> = group
            .positions
            .iter()
            .map(|position| &*position.topic)
            .chain(group.states.keys().map(|(topic, _)| &**topic))
            .map(|topic| (topic, ()))
            .collect();
        shown["topics"] = topics.into_keys().collect();
        let mut curve = lag_curve(&mut history, group, user.now());
        curve.downsample();
        shown["curve"] = json!(curve);
        shown["findings"] = group
            .findings
            .iter()
            .map(|it| json!({ "check": it.check, "level": level(it.severity) }))
            .collect();
        shown
    };
    let mut rows = Vec::new();
    let mut batches = Batches::new(user, &topology, listed, &missing).await;
    while let Some(groups) = batches.next(&mut missing).await {
        rows.extend(groups.iter().map(&mut row));
    }
    let mut body = json!({ "since": since_ms });
    body["groups"] = rows.into();
    Ok(Page::new(body, user.ottla_command("group lag"), missing))
}

pub(crate) async fn group(user: &Arc<User>, id: &str) -> Result<Page, Failure> {
    let mut missing = Missing::default();
    let (mut group, topology) = find(user, id, &mut missing).await?;
    if group.kind == SHARE {
        group.findings.extend(Box::pin(queue_findings(user, id)).await?);
        group.findings.sort_by_key(|finding| finding.severity);
    }
    let mut history = lag_history(user, &topology.brokers, Some(id), &missing).await;
    let now = user.now();
    let mut body = summary(&group, now);
    body["members"] = members(user, &group, &mut missing).await?;
    body["positions"] = group.positions.iter().map(|position| position_json(&group, position, now)).collect();
    body["curve"] = json!(lag_curve(&mut history, &group, now));
    body["findings"] = group.findings.iter().map(to_json).collect();
    body["problems"] =
        health::by_client(group.findings.clone()).iter().map(|it| problem_to_json(it, &to_json)).collect();
    body["timeline"] =
        json!(group.timeline.as_ref().map(|it| it.events.iter().map(event_row).collect::<Value>()));
    body["timeline_since"] = json!(group.timeline.as_ref().map(|it| it.since_ms));
    body["since"] = history.since_ms.into();
    let verb = if group.kind == SHARE { "share describe" } else { "group describe" };
    Ok(Page::new(body, user.ottla_command(verb).argument(id), missing))
}

/// Returns what the brokers report about a share group's jobs and dead letters, as the overview lists it.
async fn queue_findings(user: &User, id: &str) -> Result<Vec<Finding>, Failure> {
    let snapshot = Snapshot::collect(&user.cluster, &user.controllers, BROKER_TIMEOUT).await?;
    let mut findings = health::evaluate(&snapshot);
    findings.retain(|finding| finding.subject.strip_prefix("group ") == Some(id));
    Ok(findings)
}

/// Finds a group and its offsets. Queries all brokers, because its coordinator may be down.
pub(crate) async fn find(user: &User, id: &str, missing: &mut Missing) -> Result<(Group, Topology), Failure> {
    let topology = Topology::of_all(user).await?;
    let mut listed = groups(user, &topology.brokers, missing).await;
    listed.retain(|group| group.id == id);
    let found =
        Batches::new(user, &topology, listed, missing).await.next(missing).await.and_then(|mut it| it.pop());
    let group = found.ok_or_else(|| {
        let (status, message) = match missing.is_empty() {
            true => (404, "there is no such group with committed offsets".to_owned()),
            false => (
                503,
                "not found, but its coordinator may be one of the brokers that do not respond".to_owned(),
            ),
        };
        let status = axum::http::StatusCode::from_u16(status).unwrap_or_default();
        Failure::new(status, format!("group {id:?}: {message}"))
    })?;
    Ok((group, topology))
}

fn summary(group: &Group, now: i64) -> Value {
    let mut row = json!({
        "id": group.id,
        "kind": group.kind,
        "state": group.state,
        "coordinator": group.coordinator.0,
        "lag": group.lag(),
        "behind_ms": group.behind_ms(now),
    });
    add_progress(&mut row, group.states.values());
    row
}

pub(crate) fn position_json(group: &Group, position: &Position, now: i64) -> Value {
    let state = group.state_of(position);
    let has_no_commit = position.committed < 0 && state.is_some_and(|it| it.state == State::Unassigned);
    let mut row = json!({
        "topic": position.topic,
        "partition": position.partition,
        "committed": (!has_no_commit).then_some(position.committed),
        "next": position.oldest(),
        "end": position.end,
        "lag": position.lag(),
        "behind_ms": position.behind_ms(now),
    });
    add_progress(&mut row, state);
    row
}

async fn members(user: &User, group: &Group, missing: &mut Missing) -> Result<Value, Failure> {
    let (id, coordinator) = (Str::from(&*group.id), group.coordinator);
    match &*group.kind {
        "consumer" => {
            let request = ConsumerGroupDescribeRequest {
                group_ids: vec![id],
                ..ConsumerGroupDescribeRequest::default()
            };
            let Some((_, response)) = each(user, vec![(coordinator, request)], missing).await.pop() else {
                return Ok(Value::Null);
            };
            let described = response.groups.into_iter().next().unwrap_or_default();
            refused(described.error_code, described.error_message.as_deref(), "members")?;
            Ok(described.members.iter().map(consumer_member).collect())
        }
        SHARE => {
            let request =
                ShareGroupDescribeRequest { group_ids: vec![id], ..ShareGroupDescribeRequest::default() };
            let Some((_, response)) = each(user, vec![(coordinator, request)], missing).await.pop() else {
                return Ok(Value::Null);
            };
            let described = response.groups.into_iter().next().unwrap_or_default();
            refused(described.error_code, described.error_message.as_deref(), "members")?;
            Ok(described.members.iter().map(share_groups::member).collect())
        }
        "streams" => {
            let request =
                StreamsGroupDescribeRequest { group_ids: vec![id], ..StreamsGroupDescribeRequest::default() };
            let Some((_, response)) = each(user, vec![(coordinator, request)], missing).await.pop() else {
                return Ok(Value::Null);
            };
            let described = response.groups.into_iter().next().unwrap_or_default();
            refused(described.error_code, described.error_message.as_deref(), "members")?;
            let subtopologies = described.topology.and_then(|it| it.subtopologies).unwrap_or_default();
            let sources = subtopologies.iter().map(|it| (&*it.subtopology_id, source_topics(it))).collect();
            Ok(described.members.iter().map(|known| streams_member(known, &sources)).collect())
        }
        _ => {
            let request = DescribeGroupsRequest { groups: vec![id], ..DescribeGroupsRequest::default() };
            let Some((_, response)) = each(user, vec![(coordinator, request)], missing).await.pop() else {
                return Ok(Value::Null);
            };
            let described = response.groups.into_iter().next().unwrap_or_default();
            refused(described.error_code, described.error_message.as_deref(), "members")?;
            Ok(described.members.iter().map(classic_member).collect())
        }
    }
}

fn member(id: &str, instance: Option<&str>, client: &str, host: &str, assigned: Value) -> Value {
    let host = host.trim_start_matches('/');
    let mut shown = json!({ "id": id, "instance": instance, "client": client, "host": host });
    shown["assigned"] = assigned;
    shown
}

fn classic_member(known: &DescribedGroupMember) -> Value {
    let assigned = assignment(&known.member_assignment).unwrap_or_default();
    member(
        &known.member_id,
        known.group_instance_id.as_deref(),
        &known.client_id,
        &known.client_host,
        assigned,
    )
}

fn consumer_member(known: &consumer::Member) -> Value {
    let topics = known.assignment.topic_partitions.iter();
    let assigned = topics.map(|topic| json!({ "topic": &*topic.topic_name, "partitions": topic.partitions }));
    member(
        &known.member_id,
        known.instance_id.as_deref(),
        &known.client_id,
        &known.client_host,
        assigned.collect(),
    )
}

fn source_topics(subtopology: &streams::Subtopology) -> Vec<&str> {
    let repartitioned = subtopology.repartition_source_topics.iter().map(|topic| &topic.name);
    subtopology.source_topics.iter().chain(repartitioned).map(|name| &**name).collect()
}

/// Formats a streams group member. Subtopologies take the place of topics, and `sources` has the topics that each reads.
fn streams_member(known: &streams::Member, sources: &BTreeMap<&str, Vec<&str>>) -> Value {
    let assigned = known.assignment.active_tasks.iter().map(|task| {
        json!({
            "topic": format!("subtopology {}", task.subtopology_id),
            "source_topics": sources.get(&*task.subtopology_id),
            "partitions": task.partitions,
        })
    });
    member(
        &known.member_id,
        known.instance_id.as_deref(),
        &known.client_id,
        &known.client_host,
        assigned.collect(),
    )
}

/// Decodes a classic consumer's assignment. Returns `None` for the formats that other group protocols use.
fn assignment(bytes: &Bytes) -> Option<Value> {
    let read = decode_assignment(bytes)?;
    let topics = read.assigned_partitions.iter();
    Some(topics.map(|topic| json!({ "topic": &*topic.topic, "partitions": topic.partitions })).collect())
}

#[cfg(test)]
mod tests {
    use protocol::Message as _;
    use protocol::records::data::consumer_protocol_assignment::{ConsumerProtocolAssignment, TopicPartition};

    use super::*;

    #[test]
    fn only_consumer_protocol_assignments_are_decoded() {
        let topic =
            TopicPartition { topic: "orders".into(), partitions: vec![0, 2], ..TopicPartition::default() };
        let value = ConsumerProtocolAssignment {
            assigned_partitions: vec![topic],
            ..ConsumerProtocolAssignment::default()
        };
        let bytes = [&[0, 1][..], &value.to_bytes(1).unwrap()].concat();
        assert_eq!(assignment(&bytes.into()), Some(json!([{ "topic": "orders", "partitions": [0, 2] }])));
        for other in [&b""[..], b"\xff\xff", b"connect: not ours"] {
            assert_eq!(assignment(&Bytes::from_static(other)), None, "{other:?}");
        }
    }
}
