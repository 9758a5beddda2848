//! Resets a group's offsets. A preview lists the changes. Exactly that list is then applied, and only if the
//! group's offsets have not moved meanwhile.

use axum::http::StatusCode;
use client::admin::{Wait, groups};
use plans::reset::{self, Request};
use plans::{Plan, Refusal};
use serde::{Deserialize, Serialize};
use serde_json::json;

use crate::answer::{Failure, Page};
use crate::ask::BROKER_TIMEOUT;
use crate::missing::Missing;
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
    let partitions = selected(user, form).await?;
    let to = match form.to {
        To::Earliest => reset::To::Start,
        To::Latest => reset::To::BeforeEnd(0),
        To::Offset(offset) => reset::To::Offset(offset),
        To::Time(time) => reset::To::Time(time),
        To::Shift(by) => reset::To::Shift(by),
    };
    let request =
        Request { group: id, partitions: &partitions, to, is_new: true, wait: Wait::AtMost(BROKER_TIMEOUT) };
    let planned = Box::pin(reset::plan(&user.cluster, request)).await?;
    if planned.creates_group {
        return Err(no_such_group(id));
    }
    let mut missing = Missing::default();
    for ((topic, index), error) in planned.unavailable {
        missing.add(format!("{topic}-{index}"), Failure::from(error));
    }
    let step = |reset::Step { topic, partition, from, to, lag }| Step { topic, partition, from, to, lag };
    let steps: Vec<Step> = planned.steps.into_iter().map(step).collect();
    let body = json!({ "group": id, "steps": steps, "obstacle": planned.plan.refusal.as_ref().map(Refusal::sentence) });
    Ok(Page::new(body, command(user, id, form), missing))
}

/// Applies the previewed changes.
pub(crate) async fn apply(user: &User, id: &str, steps: Vec<Step>) -> Result<Page, Failure> {
    let mut plan = Plan::default();
    if !Box::pin(reset::check_group(&user.cluster, id, &mut plan)).await? {
        return Err(no_such_group(id));
    }
    if let Some(refusal) = plan.refusal {
        return Err(Failure::new(StatusCode::CONFLICT, refusal.sentence()));
    }
    let committed = groups::offsets(&user.cluster, id).await?;
    let has_moved = |step: &&Step| {
        groups::find_offset(&committed, &step.topic, step.partition).map(|it| it.offset) != step.from
    };
    if let Some(moved) = steps.iter().find(has_moved) {
        let message = format!(
            "the group's offset in {}-{} has changed since the preview: preview the reset again",
            moved.topic, moved.partition
        );
        return Err(Failure::new(StatusCode::CONFLICT, message));
    }
    let wanted = |Step { topic, partition, from, to, lag }| reset::Step { topic, partition, from, to, lag };
    let wanted: Vec<reset::Step> = steps.iter().cloned().map(wanted).collect();
    let mut failures = Missing::default();
    for (result, step) in reset::apply(&user.cluster, id, &wanted).await?.into_iter().zip(&steps) {
        if let Err(error) = result {
            failures.add(format!("{}-{}", step.topic, step.partition), Failure::from(error));
        }
    }
    Ok(Page::new(json!({ "group": id, "done": failures.is_empty(), "steps": steps }), "", failures))
}

fn no_such_group(id: &str) -> Failure {
    Failure::new(StatusCode::NOT_FOUND, format!("group {id:?}: there is no such group"))
}

/// Returns the partitions that the form names, or none if it names no topic.
async fn selected(user: &User, form: &ResetForm) -> Result<Vec<(String, i32)>, Failure> {
    let Some(topic) = &form.topic else { return Ok(Vec::new()) };
    let known = Topology::of(user, topic).await?.topics.remove(topic).unwrap_or_default().partitions;
    let requested = known.keys().filter(|index| form.partition.is_none_or(|requested| requested == **index));
    let partitions: Vec<_> = requested.map(|index| (topic.clone(), *index)).collect();
    if partitions.is_empty() {
        return Err(Failure::bad(format!(
            "{topic} has only partitions 0 to {}",
            known.len().saturating_sub(1)
        )));
    }
    Ok(partitions)
}

fn command(user: &User, id: &str, form: &ResetForm) -> String {
    let seek = || user.ottla_command("group seek");
    let command = match form.to {
        To::Earliest => seek().with("--to start"),
        To::Latest => seek().with("--to end"),
        To::Shift(by) => seek().with(&format!("--by {by}")),
        To::Time(time) => seek().with(&format!("--to @{}", time.max(0))),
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
}
