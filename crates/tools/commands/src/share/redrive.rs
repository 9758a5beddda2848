//! `ottla share redrive`: sends a share group's failed jobs back.

use std::sync::Arc;

use ::redrive::Redrive;
use clap::Args;
use client::text::plural;
use model::ErrorCode;
use query::Filter;
use serde_json::json;

use crate::common::{Common, Session};
use crate::ui::{Failure, Outcome, escape, print_stderr};

#[derive(Args, Debug)]
pub(crate) struct RedriveArgs {
    group: String,
    /// Send only the jobs that match, as in `ottla consume --failed`; the others are left for a later run
    #[arg(long, value_name = "EXPRESSION", value_parser = Filter::parse)]
    filter: Option<Filter>,
    #[command(flatten)]
    pub(super) common: Common,
}

pub(super) async fn run(session: &Session, args: &RedriveArgs) -> Result<Outcome, Failure> {
    let group = &args.group;
    let filter = args.filter.as_ref();
    let redrive = Redrive::open(Arc::clone(&session.cluster), group).await?;
    let mut summary = Box::pin(redrive.preview(filter)).await?;
    if let Some(message) = filter.and_then(Filter::unknown_field) {
        return Err(Failure::new("UNKNOWN_FIELD", message));
    }
    let mut outcome = Outcome::default();
    // A job that the filter cannot read is not lost: it is left for a later run.
    let mut warnings: Vec<String> =
        summary.warnings().into_iter().chain(filter.and_then(Filter::omitted)).collect();
    if let Some(error) = summary.letters_error.clone() {
        let message = format!(
            "failed to read the dead letters, so jobs that the topics have lost are not sent back: {error}"
        );
        match error.code() {
            Some(ErrorCode::GroupAuthorizationFailed | ErrorCode::TopicAuthorizationFailed) => {
                warnings.push(message);
            }
            _ => outcome.fail(Failure { message, ..error.into() }),
        }
    }
    warnings.iter().for_each(|warning| print_stderr(&format!("warning: {}", escape(warning))));
    if let Some(reason) = summary.reason_for_none() {
        outcome.note(&reason);
        return Ok(outcome);
    }
    let (plan, readers) = Box::pin(redrive.plan(&summary)).await?;
    let is_sent = session.approve(&plan)?;
    if is_sent {
        let letters = std::mem::take(&mut summary).letters;
        match Box::pin(redrive.send(filter, letters.as_ref(), &mut summary)).await {
            Ok(()) if summary.jobs().is_empty() && summary.left == 0 => {
                outcome.note("Another redrive has already sent the jobs back.");
            }
            Ok(()) => {}
            Err(error) => outcome.fail(error),
        }
    }
    let verb = if is_sent { "sent" } else { "would send" };
    for (counts, is_in_place) in [(&summary.in_place, true), (&summary.written, false)] {
        let way =
            if is_in_place { "in place, for this group only" } else { "as new records, from dead letters" };
        let readers = if is_in_place { &[][..] } else { &readers };
        for (topic, count) in counts {
            let jobs = plural(usize::try_from(*count).unwrap_or(usize::MAX), "job");
            let item = json!({ "group": group, "topic": topic, "jobs": count, "sent": is_sent, "in_place": is_in_place, "other_groups": readers });
            outcome.done(&format!("{verb} {jobs} back to {topic} {way}"), item);
        }
    }
    if summary.left > 0 {
        outcome.note(&format!("Failed jobs that still wait: {}.", summary.left));
    }
    Ok(outcome)
}
