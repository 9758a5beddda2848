//! `ottla group seek`

use clap::Args;
use client::admin::Wait;
use plans::reset::{self, Request, Step, To};
use serde_json::json;

use crate::common::{Common, Session};
use crate::topic;
use crate::ui::{Failure, Outcome};
use crate::words::{Position, parse_partitions};

#[derive(Args, Debug)]
pub(crate) struct SeekArgs {
    group: String,
    /// The new position: start, end, -100, an offset, or a time
    #[arg(long, value_name = "POSITION", value_parser = Position::parse, allow_hyphen_values = true,
          required_unless_present_any = ["to_group", "by"])]
    to: Option<Position>,
    /// Copy the committed offsets of this group
    #[arg(long, value_name = "GROUP", conflicts_with_all = ["to", "by"])]
    to_group: Option<String>,
    /// Shift the offsets by this many records; negative to go back
    #[arg(long, value_name = "RECORDS", allow_hyphen_values = true, conflicts_with = "to")]
    by: Option<i64>,
    /// Only these topics or partitions [default: all for which the group has committed offsets]
    #[arg(long = "topic", value_name = "TOPIC[:PARTITIONS]", value_parser = parse_partitions)]
    topics: Vec<(String, Option<Vec<i32>>)>,
    /// Create the group if it does not exist, even if its name looks like a misspelling of another
    #[arg(long)]
    create: bool,
    #[command(flatten)]
    pub(crate) common: Common,
}

pub(super) async fn run(session: &Session, args: &SeekArgs) -> Result<Outcome, Failure> {
    let to = match (args.to, &args.to_group) {
        (Some(Position::Committed), _) => {
            return Err(Failure::usage("the offsets are already at that position".to_owned()));
        }
        (Some(Position::Start), _) => To::Start,
        (Some(Position::End), _) => To::BeforeEnd(0),
        (Some(Position::Last(count)), _) => To::BeforeEnd(count),
        (Some(Position::Offset(offset)), _) => To::Offset(offset),
        (Some(Position::Time(ms)), _) => To::Time(ms),
        (None, Some(group)) => To::Group(group),
        (None, None) => To::Shift(args.by.unwrap_or(0)),
    };
    let partitions = topic::partitions_of_all(session, &args.topics).await?;
    let request = Request {
        group: &args.group,
        partitions: &partitions,
        to,
        is_new: args.create,
        wait: Wait::ForFailover,
    };
    let mut reset = Box::pin(reset::plan(&session.cluster, request)).await?;
    if let Some((_, error)) = reset.unavailable.pop() {
        return Err(error.into());
    }
    if reset.steps.is_empty() && reset.plan.refusal.is_none() {
        let message = match &args.to_group {
            Some(group) => format!("group {group} has no committed offsets to copy"),
            None => format!("group {} has no committed offsets: specify its topics with --topic", args.group),
        };
        return Err(Failure::new("NO_OFFSETS", message));
    }
    let is_approved = session.approve(&reset.plan)?;
    let results = if is_approved {
        reset::apply(&session.cluster, &args.group, &reset.steps).await?
    } else {
        Vec::new()
    };
    let mut results = results.into_iter();
    let mut outcome = Outcome::default();
    for Step { topic, partition, from, to, .. } in reset.steps {
        if let Some(Err(error)) = results.next() {
            outcome.fail(error);
            continue;
        }
        let origin = from.map_or_else(String::new, |from| format!(" from {from}"));
        let verb = if is_approved { "moved" } else { "would move" };
        let item = json!({ "topic": topic, "partition": partition, "from": from, "to": to, "moved": is_approved, "new_group": reset.creates_group });
        outcome.done(&format!("{verb} {topic}-{partition}{origin} to {to}"), item);
    }
    Ok(outcome)
}
