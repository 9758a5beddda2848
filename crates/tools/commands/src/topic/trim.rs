//! `ottla topic trim`

use clap::Args;
use client::admin::{tables, topic_by_id};
use model::ErrorCode;
use serde_json::json;

use crate::common::{Common, Session};
use crate::ui::{Failure, Outcome};
use crate::words::{Position, count, parse_partitions, starts_of};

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
    let id = session.cluster.topic(topic).await?.id;
    let starts = starts_of(&session.cluster, &partitions, Position::Start, false).await?;
    let before = super::targets_of(session, &partitions, args.before).await?;
    let records: i64 = starts.iter().zip(&before).map(|(start, before)| (before - start).max(0)).sum();
    let records = count(records.unsigned_abs());
    let wanted: Vec<(i32, i64)> = partitions.iter().map(|(_, index)| *index).zip(before).collect();
    let mut outcome = Outcome::default();
    if !session.confirm_destructive(&format!("Delete up to {records} records of {topic}?"))? {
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
