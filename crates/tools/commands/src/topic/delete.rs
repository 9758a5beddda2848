//! `ottla topic delete`

use clap::Args;
use model::ErrorCode;
use plans::{Plan, delete_topics};
use serde_json::json;

use crate::common::{Common, Session};
use crate::ui::{Failure, Outcome};
use crate::words::plural;

#[derive(Args, Debug)]
pub(crate) struct DeleteArgs {
    #[arg(required = true, value_name = "TOPIC")]
    topics: Vec<String>,
    /// Succeed if the topic does not exist
    #[arg(long)]
    if_exists: bool,
    #[command(flatten)]
    pub(crate) common: Common,
}

pub(super) async fn run(session: &Session, args: &DeleteArgs) -> Result<Outcome, Failure> {
    let (found, missing) = super::find(session, &args.topics).await?;
    let mut outcome = Outcome::default();
    let is_missing = |failure: &Failure| failure.code == ErrorCode::UnknownTopicOrPartition.name();
    missing
        .into_iter()
        .filter(|f| !(args.if_exists && is_missing(f)))
        .for_each(|failure| outcome.fail(failure));
    if found.is_empty() {
        return Ok(outcome);
    }
    let mut plan = Plan::default();
    let mut wanted = Vec::new();
    for (topic, deletion) in found.iter().zip(Box::pin(delete_topics::plan(&session.cluster, &found)).await) {
        let denial = deletion.denial.filter(|_| session.common.dry_run);
        match denial.or_else(|| deletion.plan.refusal.clone()) {
            Some(refusal) => outcome.fail(refusal),
            None => {
                plan.include(deletion.plan);
                wanted.push((&*topic.name, topic.id));
            }
        }
    }
    plan.action = format!("delete {}", plural(wanted.len(), "topic"));
    if !session.approve(&plan)? {
        for (name, _) in wanted {
            outcome.done(&format!("would delete {name}"), json!({ "topic": name, "deleted": false }));
        }
        return Ok(outcome);
    }
    for (name, deleted) in delete_topics::apply(&session.cluster, &wanted).await? {
        match deleted {
            Ok(()) => outcome.done(&format!("deleted {name}"), json!({ "topic": name, "deleted": true })),
            Err(error) => outcome.fail(error),
        }
    }
    Ok(outcome)
}
