//! `ottla topic trim`

use clap::Args;
use client::admin::{tables, topic_by_id};
use model::ErrorCode;
use serde_json::json;

use crate::common::{Common, Session};
use crate::ui::{Failure, Outcome};
use crate::words::{Position, parse_partitions};

#[derive(Args, Debug)]
pub(crate) struct TrimArgs {
    /// A topic, or some of its partitions
    #[arg(value_name = "TOPIC[:PARTITIONS]", value_parser = parse_partitions)]
    topic: (String, Option<Vec<i32>>),
    /// Delete the records before this position: an offset, a time, or end for all
    #[arg(long, value_name = "POSITION", value_parser = Position::parse, allow_hyphen_values = true)]
    before: Position,
    #[command(flatten)]
    pub(crate) common: Common,
}

pub(super) async fn run(session: &Session, args: &TrimArgs) -> Result<Outcome, Failure> {
    let (topic, requested) = &args.topic;
    let partitions = super::partitions(session, topic, requested.as_deref()).await?;
    let found = session.cluster.topic(topic).await?;
    let id = found.id;
    let before = super::targets_of(session, &partitions, args.before).await?;
    let before = partitions.iter().map(|(_, index)| *index).zip(before).collect();
    let trim = Box::pin(plans::trim::plan(&session.cluster, &found, &before)).await;
    let wanted: Vec<(i32, i64)> = trim.deleted.iter().map(|(index, range)| (*index, range.end)).collect();
    let mut outcome = Outcome::default();
    if !session.approve(&trim.plan)? {
        for (index, before) in wanted {
            let item = json!({ "topic": topic, "partition": index, "start": before, "deleted": false });
            outcome.done(&format!("{topic}-{index} would start at {before}"), item);
        }
        return Ok(outcome);
    }
    let trimmed = topic_by_id::delete_records(&session.cluster, (topic, id), &wanted).await;
    for ((index, _), start) in wanted.iter().zip(trimmed) {
        match start {
            Ok(start) => {
                let item = json!({ "topic": topic, "partition": index, "start": start, "deleted": true });
                outcome.done(&format!("{topic}-{index} starts at {start}"), item);
            }
            Err(error)
                if matches!(error.code(), Some(ErrorCode::PolicyViolation | ErrorCode::RequestTimedOut)) =>
            {
                outcome.fail(with_table_hint(session, topic, error.into()).await);
            }
            Err(error) => outcome.fail(error),
        }
    }
    Ok(outcome)
}

/// Adds a hint if the topic's table lacks records, because DeleteRecords has no message for that.
async fn with_table_hint(session: &Session, topic: &str, failure: Failure) -> Failure {
    let tables = tables::describe(&session.cluster, Some(topic)).await.map_or_default(|it| it.tables);
    if tables.iter().any(|it| it.topic == topic && it.state != "disabled" && it.lag_records != Some(0)) {
        return failure.with_hint(
            "the topic's table lacks records; run `ottla table flush`, or `ottla table disable` to give them up",
        );
    }
    failure
}
