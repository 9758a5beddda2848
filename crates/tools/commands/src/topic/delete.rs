//! `ottla topic delete`

use clap::Args;
use client::admin::topic_by_id;
use model::ErrorCode;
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
    let names: Vec<&str> = found.iter().map(|topic| &*topic.name).collect();
    let prompt = format!("Delete {} with all records: {}?", plural(names.len(), "topic"), names.join(", "));
    if !session.confirm_destructive(&prompt)? {
        for name in names {
            outcome.done(&format!("would delete {name}"), json!({ "topic": name, "deleted": false }));
        }
        return Ok(outcome);
    }
    let wanted: Vec<_> = found.iter().map(|topic| (&*topic.name, topic.id)).collect();
    for (name, deleted) in topic_by_id::delete(&session.cluster, &wanted).await? {
        match deleted {
            Ok(()) => outcome.done(&format!("deleted {name}"), json!({ "topic": name, "deleted": true })),
            Err(error) => outcome.fail(error),
        }
    }
    Ok(outcome)
}
