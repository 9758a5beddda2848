//! `ottla topic delete`

use clap::Args;
use client::admin::topics;
use model::ErrorCode;
use serde_json::json;

use crate::common::{Common, Session};
use crate::ui::{Answer, Failure};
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

pub(super) async fn run(session: &Session, args: &DeleteArgs) -> Result<Answer, Failure> {
    let (found, missing) = super::find(session, &args.topics).await?;
    let mut answer = Answer::default();
    let is_missing = |failure: &Failure| failure.code == ErrorCode::UnknownTopicOrPartition.name();
    missing
        .into_iter()
        .filter(|f| !(args.if_exists && is_missing(f)))
        .for_each(|failure| answer.fail(failure));
    if found.is_empty() {
        return Ok(answer);
    }
    let names: Vec<&str> = found.iter().map(|topic| &*topic.name).collect();
    let question = format!("Delete {} with all records: {}?", plural(names.len(), "topic"), names.join(", "));
    if !session.may_destroy(&question)? {
        for name in names {
            answer.done(&format!("would delete {name}"), json!({ "topic": name, "deleted": false }));
        }
        return Ok(answer);
    }
    for (name, deleted) in topics::delete(&session.cluster, &names).await? {
        match deleted {
            Ok(()) => answer.done(&format!("deleted {name}"), json!({ "topic": name, "deleted": true })),
            Err(error) => answer.fail(error),
        }
    }
    Ok(answer)
}
