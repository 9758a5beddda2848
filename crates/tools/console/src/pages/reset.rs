//! Resets a group's offsets. A preview lists the changes. Exactly that list is then applied, and only if the
//! group's offsets have not moved meanwhile.

use std::collections::{BTreeSet, HashMap};

use axum::http::StatusCode;
use model::ErrorCode;
use protocol::messages::offset_commit::{
    OffsetCommitRequest, OffsetCommitRequestPartition, OffsetCommitRequestTopic,
};
use serde::{Deserialize, Serialize};
use serde_json::json;

use super::groups::find as find_group;
use crate::answer::{Failure, Page, describe_error};
use crate::ask::each;
use crate::command::{Command, all_of};
use crate::lag::{Group, SHARE};
use crate::missing::Missing;
use crate::offsets::{EARLIEST, LATEST, PartitionKey, find};
use crate::topology::Topology;
use crate::user::User;

/// The parameters of a reset.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct ResetForm {
    /// If absent, all topics for which the group has offsets.
    topic: Option<String>,
    partition: Option<i32>,
    #[serde(flatten)]
    to: To,
}

#[derive(Clone, Copy, Debug, Deserialize)]
#[serde(tag = "to", content = "value", rename_all = "lowercase")]
enum To {
    Earliest,
    Latest,
    Offset(i64),
    /// The first record at or after this time, in milliseconds since the epoch.
    Time(i64),
    /// Moves forward by this many records, or backward if negative.
    Shift(i64),
}

/// The change to one partition.
#[derive(Clone, Debug, Deserialize, PartialEq, Serialize)]
pub(crate) struct Step {
    topic: String,
    partition: i32,
    /// The current offset, or `None` if the group has not committed one.
    from: Option<i64>,
    to: i64,
    /// The group's lag after the change.
    #[serde(default)]
    lag: i64,
}

/// Computes the changes without applying them.
pub(crate) async fn preview(user: &User, id: &str, form: &ResetForm) -> Result<Page, Failure> {
    let mut missing = Missing::default();
    let (group, topology) = find_group(user, id, &mut missing).await?;
    let partition_keys = partition_keys(&group, &topology, form)?;
    let starts = find(user, &topology, partition_keys.clone(), EARLIEST, &mut missing).await;
    let ends = find(user, &topology, partition_keys.clone(), LATEST, &mut missing).await;
    let timed = match form.to {
        To::Time(time) => find(user, &topology, partition_keys.clone(), time.max(0), &mut missing).await,
        _ => HashMap::new(),
    };
    let steps: Vec<Step> = partition_keys
        .iter()
        .filter_map(|partition_key| step(&group, partition_key, form.to, [&starts, &ends, &timed]))
        .collect();
    let obstacle = obstacle(&group);
    let body = json!({ "group": id, "steps": steps, "obstacle": obstacle });
    Ok(Page::new(body, command(user, id, form, &steps), missing))
}

/// Applies the previewed changes.
pub(crate) async fn apply(user: &User, id: &str, steps: Vec<Step>) -> Result<Page, Failure> {
    let mut missing = Missing::default();
    let (group, topology) = find_group(user, id, &mut missing).await?;
    if let Some(obstacle) = obstacle(&group) {
        return Err(Failure::new(StatusCode::CONFLICT, obstacle));
    }
    if let Some(moved) = steps.iter().find(|step| committed(&group, &step.topic, step.partition) != step.from)
    {
        let message = format!(
            "the group's offset in {}-{} has changed since the preview: preview the reset again",
            moved.topic, moved.partition
        );
        return Err(Failure::new(StatusCode::CONFLICT, message));
    }
    let topics = steps.iter().map(|step| OffsetCommitRequestTopic {
        name: (&*step.topic).into(),
        topic_id: topology.id(&step.topic),
        partitions: vec![OffsetCommitRequestPartition {
            partition_index: step.partition,
            committed_offset: step.to,
            ..OffsetCommitRequestPartition::default()
        }],
        ..OffsetCommitRequestTopic::default()
    });
    let request = OffsetCommitRequest {
        group_id: id.into(),
        // Commit as a non-member.
        generation_id_or_member_epoch: -1,
        topics: topics.collect(),
        ..OffsetCommitRequest::default()
    };
    // From here on, report only failures of this commit, and not of unrelated brokers.
    missing = Missing::default();
    let answered = each(user, vec![(group.coordinator, request)], &mut missing).await.pop();
    let Some((_, response)) = answered else {
        let message = "the group's coordinator did not respond: check whether the offsets have changed";
        return Err(Failure::new(StatusCode::GATEWAY_TIMEOUT, message));
    };
    for topic in &response.topics {
        let name = topology.name(&topic.name, topic.topic_id).unwrap_or_default();
        for partition in &topic.partitions {
            let code = ErrorCode::from_code(partition.error_code);
            if code.is_error() {
                missing.add(format!("{name}-{}", partition.partition_index), describe_error(code));
            }
        }
    }
    Ok(Page::new(json!({ "group": id, "done": missing.is_empty(), "steps": steps }), "", missing))
}

/// Returns the reason why a reset is impossible, if there is one.
fn obstacle(group: &Group) -> Option<String> {
    if group.kind == SHARE {
        return Some("This is a share group: move it with ottla share seek.".to_owned());
    }
    let is_free = matches!(&*group.state.to_lowercase(), "empty" | "dead");
    (!is_free).then(|| {
        format!(
            "The group is in use ({}): stop its members first, or they will overwrite the offsets.",
            group.state
        )
    })
}

fn committed(group: &Group, topic: &str, partition: i32) -> Option<i64> {
    let found =
        group.positions.binary_search_by(|known| (&*known.topic, known.partition).cmp(&(topic, partition)));
    Some(group.positions.get(found.ok()?)?.committed)
}

fn partition_keys(
    group: &Group,
    topology: &Topology,
    form: &ResetForm,
) -> Result<BTreeSet<PartitionKey>, Failure> {
    let Some(topic) = &form.topic else {
        let read = group.positions.iter().filter(|position| topology.topics.contains_key(&position.topic));
        return Ok(read.map(|position| (position.topic.clone(), position.partition)).collect());
    };
    let known = topology
        .topics
        .get(topic)
        .ok_or_else(|| Failure::new(StatusCode::NOT_FOUND, format!("there is no topic {topic:?}")))?;
    let requested = known
        .partitions
        .keys()
        .filter(|partition| form.partition.is_none_or(|requested| requested == **partition));
    let partition_keys: BTreeSet<PartitionKey> =
        requested.map(|partition| (topic.clone(), *partition)).collect();
    if partition_keys.is_empty() {
        return Err(Failure::bad(format!(
            "{topic} has only partitions 0 to {}",
            known.partitions.len().saturating_sub(1)
        )));
    }
    Ok(partition_keys)
}

/// Computes one partition's change, clamped to the log's range. Returns `None` if the partition's offsets are
/// unavailable.
fn step(
    group: &Group,
    partition_key: &PartitionKey,
    to: To,
    [starts, ends, timed]: [&HashMap<PartitionKey, i64>; 3],
) -> Option<Step> {
    let (start, end) = (*starts.get(partition_key)?, *ends.get(partition_key)?);
    let from = committed(group, &partition_key.0, partition_key.1);
    let wanted = match to {
        To::Earliest => start,
        To::Latest => end,
        To::Offset(offset) => offset,
        To::Shift(by) => from.unwrap_or(start).saturating_add(by),
        // Use the end offset if no record is that recent.
        To::Time(_) => timed.get(partition_key).copied().filter(|offset| *offset >= 0).unwrap_or(end),
    };
    let to = wanted.clamp(start, end.max(start));
    Some(Step { topic: partition_key.0.clone(), partition: partition_key.1, from, to, lag: end - to })
}

fn command(user: &User, id: &str, form: &ResetForm, steps: &[Step]) -> String {
    let seek = || user.ottla_command("group seek");
    let command = match form.to {
        To::Earliest => seek().with("--to start"),
        To::Latest => seek().with("--to end"),
        To::Shift(by) => seek().with(&format!("--by {by}")),
        To::Time(time) => seek().with(&format!("--to @{}", time.max(0))),
        // The command refuses an offset beyond the end of a partition, so those partitions are named separately.
        To::Offset(offset) if steps.iter().any(|step| step.to < offset) => {
            let (short, long): (Vec<&Step>, Vec<&Step>) = steps.iter().partition(|step| step.to < offset);
            let parts = [("end".to_owned(), short), (offset.to_string(), long)];
            return all_of(parts.into_iter().filter(|(_, steps)| !steps.is_empty()).map(|(to, steps)| {
                let add = |command: Command, step: &Step| {
                    command.option("--topic", &format!("{}:{}", step.topic, step.partition))
                };
                steps.into_iter().fold(seek().option("--to", &to), add).argument(id)
            }));
        }
        To::Offset(offset) => seek().with(&format!("--to {}", offset.max(0))),
    };
    let command = match (&form.topic, form.partition) {
        (None, _) => command,
        (Some(topic), None) => command.option("--topic", topic),
        (Some(topic), Some(partition)) => command.option("--topic", &format!("{topic}:{partition}")),
    };
    command.argument(id).into()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::lag::Position;

    fn stepped(to: To) -> (Option<i64>, i64, i64) {
        let position = Position { topic: "t".into(), partition: 0, committed: 40, ..Position::default() };
        let group = Group { positions: vec![position], ..Group::default() };
        let partition_key: PartitionKey = ("t".into(), 0);
        let at = |offset| HashMap::from([(partition_key.clone(), offset)]);
        let step = step(
            &group,
            &partition_key,
            to,
            [&at(10), &at(50), &at(if matches!(to, To::Time(9)) { -1 } else { 33 })],
        )
        .unwrap();
        (step.from, step.to, step.lag)
    }

    #[test]
    fn a_reset_stays_within_the_log() {
        for (to, offset, lag) in [
            (To::Earliest, 10, 40),
            (To::Latest, 50, 0),
            (To::Offset(3), 10, 40),
            (To::Offset(99), 50, 0),
            (To::Shift(-5), 35, 15),
            (To::Shift(i64::MAX), 50, 0),
            (To::Time(5), 33, 17),
            (To::Time(9), 50, 0),
        ] {
            assert_eq!(stepped(to), (Some(40), offset, lag), "{to:?}");
        }
    }

    #[test]
    fn reset_requests_are_read_from_json() {
        for form in [
            json!({ "to": "earliest" }),
            json!({ "topic": "t", "partition": 1, "to": "offset", "value": 12 }),
            json!({ "topic": null, "to": "shift", "value": -12 }),
        ] {
            assert!(serde_json::from_value::<ResetForm>(form.clone()).is_ok(), "{form}");
        }
        for form in [json!({}), json!({ "to": "offset" }), json!({ "to": "moon" })] {
            assert!(serde_json::from_value::<ResetForm>(form.clone()).is_err(), "{form}");
        }
    }

    #[test]
    fn active_group_is_not_reset() {
        let group = |state: &str| Group { state: state.to_owned(), ..Group::default() };
        assert_eq!(obstacle(&group("Empty")), None);
        assert!(obstacle(&group("Stable")).is_some());
    }
}
