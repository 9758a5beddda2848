//! `ottla share redrive`: sends a share group's dead letters back.

use std::sync::Arc;

use ::redrive::{Redrive, Summary, other_readers};
use clap::Args;
use client::text::plural;
use plans::{Operation, Permission, Plan};
use query::Filter;
use serde_json::json;

use crate::common::{Common, Session};
use crate::ui::{Failure, Outcome, escape, print_stderr};

#[derive(Args, Debug)]
pub(crate) struct RedriveArgs {
    group: String,
    /// Send only the letters that match, as in `ottla consume`; the others are left for a later run
    #[arg(long, value_name = "EXPRESSION", value_parser = Filter::parse)]
    filter: Option<Filter>,
    #[command(flatten)]
    pub(super) common: Common,
}

pub(super) async fn run(session: &Session, args: &RedriveArgs) -> Result<Outcome, Failure> {
    let (group, filter) = (&args.group, args.filter.as_ref());
    let redrive = Redrive::open(Arc::clone(&session.cluster), group).await?;
    let mut summary = redrive.preview(filter).await?;
    if let Some(message) = filter.and_then(Filter::unknown_field) {
        return Err(Failure::new("UNKNOWN_FIELD", message));
    }
    // A letter that the filter cannot read is not lost: it is left for a later run.
    for warning in summary.warnings().into_iter().chain(filter.and_then(Filter::omitted)) {
        print_stderr(&format!("warning: {}", escape(&warning)));
    }
    let mut outcome = Outcome::default();
    if summary.sent.is_empty() {
        outcome.note(&format!(
            "no letter of {} is left to send back{}",
            redrive.dead_letter_topic,
            if summary.unmatched > 0 { " that matches" } else { "" }
        ));
        return Ok(outcome);
    }
    let readers = other_readers(&session.cluster, group, &summary).await?;
    let mut plan = Plan::new(format!("send the dead letters of {group} back"));
    // The group's settings record which letters were sent.
    plan.require(&session.cluster, Permission::Group(Operation::AlterConfigs, group)).await;
    for topic in summary.sent.keys() {
        plan.require(&session.cluster, Permission::Topic(Operation::Write, topic)).await;
    }
    if !readers.is_empty() {
        plan.destroys(format!("These groups would get the jobs again: {}.", readers.join(", ")));
    }
    let is_sent = session.approve(&plan)?;
    if is_sent {
        summary = Summary::default();
        if let Err(error) = redrive.send(filter, &mut summary).await {
            outcome.fail(error);
        }
    }
    for (topic, count) in &summary.sent {
        let verb = if is_sent { "sent" } else { "would send" };
        let jobs = plural(usize::try_from(*count).unwrap_or(usize::MAX), "job");
        let item = json!({ "group": group, "topic": topic, "jobs": count, "sent": is_sent, "other_groups": readers });
        outcome.done(&format!("{verb} {jobs} back to {topic}"), item);
    }
    Ok(outcome)
}
