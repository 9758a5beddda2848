//! Sends a share group's dead letters back. Only the letters that the preview has seen are sent; later ones stay.

use std::collections::BTreeMap;
use std::sync::Arc;

use ::redrive::{Redrive, Summary, other_readers};
use query::Filter;
use serde::Deserialize;
use serde_json::json;

use super::preview::{Preview, applied, outdated};
use crate::answer::{Failure, Page};
use crate::missing::Missing;
use crate::user::User;

/// More offsets of the dead-letter topic take too long for a request.
const OFFSETS_MAX: i64 = 20_000;

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Form {
    filter: Option<String>,
}

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Plan {
    filter: Option<String>,
    dead_letter_topic: String,
    /// By partition of the dead-letter topic.
    ends: BTreeMap<i32, i64>,
}

pub(super) async fn preview(user: &User, group: &str, form: Form) -> Result<Page, Failure> {
    let filter = parse(form.filter.as_deref())?;
    let redrive = Redrive::open(Arc::new(user.dedicated_client()), group).await?;
    let mut preview = Preview::default();
    let mut summary = Summary::default();
    match too_many(&redrive) {
        None => summary = redrive.preview(filter.as_ref()).await?,
        obstacle => preview.block(obstacle),
    }
    let reasons: String = summary.warnings().iter().flat_map(|warning| [" ", warning]).collect();
    preview.block(summary.sent.is_empty().then(|| format!("No dead letter is left to send back.{reasons}")));
    preview.warnings = summary.warnings();
    preview.warnings.extend(filter.as_ref().and_then(Filter::omitted));
    preview.block(filter.as_ref().and_then(Filter::unknown_field));
    let readers = other_readers(&user.cluster, group, &summary).await?;
    if !readers.is_empty() {
        preview.warnings.push(format!("These groups would get the jobs again: {}.", readers.join(", ")));
        preview.confirm = Some(group.to_owned());
    }
    let ends: BTreeMap<i32, i64> =
        redrive.ranges.iter().map(|(partition, range)| (*partition, range.end)).collect();
    let plan = json!({ "filter": form.filter, "dead_letter_topic": redrive.dead_letter_topic, "ends": ends });
    let body = json!({ "group": group, "jobs": summary.sent, "unmatched": summary.unmatched, "other_groups": readers });
    let mut command = user.ottla_command("share redrive");
    if let Some(filter) = &form.filter {
        command = command.with(&model::shell::option("--filter", filter));
    }
    Ok(preview.into_page(body, plan, command.argument(group)))
}

pub(super) async fn apply(user: &User, group: &str, plan: Plan) -> Result<Page, Failure> {
    let filter = parse(plan.filter.as_deref())?;
    let mut redrive = Redrive::open(Arc::new(user.dedicated_client()), group).await?;
    if redrive.dead_letter_topic != plan.dead_letter_topic {
        return Err(outdated("the group has another dead-letter topic than in the preview"));
    }
    for (partition, range) in &mut redrive.ranges {
        range.end = range.end.min(plan.ends.get(partition).copied().unwrap_or(0));
    }
    if let Some(reason) = too_many(&redrive) {
        return Err(Failure::bad(reason));
    }
    let (mut summary, mut failures) = (Summary::default(), Missing::default());
    match redrive.send(filter.as_ref(), &mut summary).await {
        Err(error) if summary.sent.is_empty() => {
            return Err(Failure::about("failed to send the letters back", error));
        }
        Err(error) => failures.add("the other letters", error),
        Ok(()) => {}
    }
    Ok(applied(json!({ "group": group, "jobs": summary.sent }), failures))
}

fn parse(filter: Option<&str>) -> Result<Option<Filter>, Failure> {
    filter.map(Filter::parse).transpose().map_err(|error| Failure::bad(format!("filter: {error}")))
}

fn too_many(redrive: &Redrive) -> Option<String> {
    let offsets: i64 =
        redrive.ranges.values().map(|range| range.end.saturating_sub(range.start).max(0)).sum();
    (offsets > OFFSETS_MAX).then(|| format!("The console looks at {OFFSETS_MAX} letters at most, and there are {offsets}. Run `ottla share redrive`."))
}
