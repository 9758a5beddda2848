//! Sends a share group's failed jobs back. Only the dead letters that the preview has seen are written again, because that affects other groups.

use std::collections::BTreeMap;
use std::sync::Arc;

use ::redrive::{LetterBounds, Redrive, Summary};
use axum::http::StatusCode;
use query::Filter;
use serde::Deserialize;
use serde_json::{Value, json};
use supervisor::Task;
use tokio::sync::Semaphore;

use super::preview::{Preview, applied};
use crate::answer::{Failure, Page};
use crate::missing::Missing;
use crate::user::User;

/// Reading more jobs or letters takes too long for a request.
const RECORDS_MAX: u64 = 20_000;
/// Bounds the redrives that continue after their requests were cancelled.
static RUNS: Semaphore = Semaphore::const_new(4);

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Form {
    filter: Option<String>,
}

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Plan {
    filter: Option<String>,
    /// `None` if no job is written again.
    dead_letter_topic: Option<String>,
    /// By partition of the dead-letter topic.
    ends: BTreeMap<i32, i64>,
}

pub(super) async fn preview(user: &User, group: &str, form: Form) -> Result<Page, Failure> {
    let filter = parse(form.filter.as_deref())?;
    let redrive = open(user, group).await?;
    let summary = Box::pin(redrive.preview(filter.as_ref())).await?;
    let (plan, readers) = Box::pin(redrive.plan(&summary)).await?;
    let mut warnings = summary.warnings();
    warnings.extend(filter.as_ref().and_then(Filter::omitted));
    warnings.extend(
        summary
            .letters_error
            .iter()
            .map(|error| format!("Jobs that the topics have lost are not sent back: {error}.")),
    );
    let mut preview = Preview::of(plan, group);
    preview.block(filter.as_ref().and_then(Filter::unknown_field));
    preview.block(summary.reason_for_none().map(|reason| [&[reason], &warnings[..]].concat().join(" ")));
    preview.warnings.extend(warnings);
    let letters = summary.letters.as_ref();
    let plan = json!({
        "filter": form.filter,
        "dead_letter_topic": letters.map(|it| &it.topic),
        "ends": letters.map_or_default(|it| it.ends.clone()),
    });
    let mut body = to_json(group, &summary);
    body["other_groups"] = readers.into();
    let mut command = user.ottla_command("share redrive");
    if let Some(filter) = &form.filter {
        command = command.with(&model::shell::option("--filter", filter));
    }
    Ok(preview.into_page(body, plan, command.argument(group)))
}

pub(super) async fn apply(user: &User, group: &str, plan: Plan) -> Result<Page, Failure> {
    let filter = parse(plan.filter.as_deref())?;
    let letters = plan.dead_letter_topic.map(|topic| LetterBounds { topic, ends: plan.ends });
    let redrive = open(user, group).await?;
    let permit = RUNS.acquire().await;
    // A reload cancels the request. That must not leave a transaction open, which would block the topic's readers.
    let run = Task::isolated("console-redrive").spawn(async move {
        let _permit = permit;
        let mut summary = Summary::default();
        let result = Box::pin(redrive.send(filter.as_ref(), letters.as_ref(), &mut summary)).await;
        (summary, result)
    });
    let failed = |_| Failure::new(StatusCode::INTERNAL_SERVER_ERROR, "internal error in the redrive");
    let (summary, result) = run.await.map_err(failed)?;
    let mut failures = Missing::default();
    match result {
        Err(error) if summary.jobs().is_empty() => {
            return Err(Failure::about("failed to send the jobs back", error));
        }
        Err(error) => failures.add("the other jobs", error),
        Ok(()) => {}
    }
    let mut body = to_json(group, &summary);
    body["left"] = summary.left.into();
    Ok(applied(body, failures))
}

async fn open(user: &User, group: &str) -> Result<Redrive, Failure> {
    Ok(Redrive::open(Arc::new(user.dedicated_client()), group).await?.reading_at_most(RECORDS_MAX))
}

fn to_json(group: &str, summary: &Summary) -> Value {
    json!({ "group": group, "jobs": summary.jobs(), "written": summary.written, "unmatched": summary.unmatched })
}

fn parse(filter: Option<&str>) -> Result<Option<Filter>, Failure> {
    filter.map(Filter::parse).transpose().map_err(|error| Failure::bad(format!("filter: {error}")))
}
