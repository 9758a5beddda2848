//! `ottla topic`

mod copy;
mod create;
mod delete;
mod describe;
mod list;
mod trim;
mod undelete;
mod usage;

use std::process::ExitCode;

use clap::{Args, Subcommand};
use client::{Topic, Topics};
pub(crate) use command_support::partitions::{partitions, select_partitions};
use model::clamp;
use serde_json::json;

use super::common::{Common, Session};
use super::ui::{Failure, Outcome};
use super::words::{Position, starts_of};

#[derive(Subcommand, Debug)]
pub(crate) enum TopicVerb {
    /// List topics with their record counts and sizes
    #[command(
        visible_alias = "ls",
        after_help = "RECORDS is the end offset minus the start offset, an upper bound on compacted and transactional topics. \
                      SIZE is one replica on disk and DISK all replicas; neither counts tiered storage.\n\n\
                      Examples:\n  ottla topic list\n  ottla topic list '^orders' -o wide"
    )]
    List(list::ListArgs),
    /// Show the partitions, offsets, sizes and configuration of topics
    #[command(after_help = "Examples:\n  ottla topic describe orders")]
    Describe(describe::DescribeArgs),
    /// Create topics
    #[command(after_help = "Examples:\n  ottla topic create orders\n  \
                            ottla topic create orders --partitions 12 --replicas 3 --set retention.ms=7d")]
    Create(create::CreateArgs),
    /// Delete topics with all their records
    #[command(visible_alias = "rm", after_help = "Examples:\n  ottla topic delete orders --dry-run")]
    Delete(delete::DeleteArgs),
    /// Undelete a deleted topic with its records, configuration and group offsets, within its file.delete.delay.ms
    #[command(after_help = "Examples:\n  ottla topic undelete --list\n  ottla topic undelete orders")]
    Undelete(undelete::UndeleteArgs),
    /// Add partitions to a topic; this changes the partition that a key maps to
    #[command(
        after_help = "Examples:\n  ottla topic add-partitions orders --to 24\n  ottla topic add-partitions orders --by 6"
    )]
    AddPartitions(AddPartitionsArgs),
    /// Delete the oldest records of a topic
    #[command(after_help = "Examples:\n  ottla topic trim orders --before '7d ago'\n  \
                            ottla topic trim orders:0 --before 1234")]
    Trim(trim::TrimArgs),
    /// Copy records to another topic, in the same or another cluster
    #[command(after_help = "Examples:\n  ottla topic copy orders orders-test --from '1h ago'\n  \
                            ottla topic copy orders orders --to-brokers other:9092 --filter 'value.amount > 100'")]
    Copy(Box<copy::CopyArgs>),
}

#[derive(Args, Debug)]
pub(crate) struct AddPartitionsArgs {
    topic: String,
    /// The new total number of partitions
    #[arg(long, value_name = "COUNT", required_unless_present = "by")]
    to: Option<i32>,
    /// The number of partitions to add
    #[arg(long, value_name = "COUNT", conflicts_with = "to")]
    by: Option<u16>,
    #[command(flatten)]
    common: Common,
}

pub(crate) fn run(verb: TopicVerb) -> ExitCode {
    match verb {
        TopicVerb::List(args) => args.common.clone().run("topic list", async |s| list::run(s, &args).await),
        TopicVerb::Describe(args) => {
            args.common.clone().run("topic describe", async |s| describe::run(s, &args).await)
        }
        TopicVerb::Create(args) => {
            args.common.clone().run("topic create", async |s| create::run(s, &args).await)
        }
        TopicVerb::Delete(args) => {
            args.common.clone().run("topic delete", async |s| delete::run(s, &args).await)
        }
        TopicVerb::Undelete(args) => {
            args.common.clone().run("topic undelete", async |s| undelete::run(s, &args).await)
        }
        TopicVerb::AddPartitions(args) => {
            args.common.clone().run("topic add-partitions", async |s| add_partitions(s, &args).await)
        }
        TopicVerb::Trim(args) => args.common.clone().run("topic trim", async |s| trim::run(s, &args).await),
        TopicVerb::Copy(args) => args.common.clone().run("topic copy", async |s| copy::run(s, &args).await),
    }
}

async fn add_partitions(session: &Session, args: &AddPartitionsArgs) -> Result<Outcome, Failure> {
    let topic = session.cluster.topic(&args.topic).await?;
    let total = args
        .to
        .unwrap_or_else(|| clamp::count_i32(topic.partitions.len() + usize::from(args.by.unwrap_or(0))));
    let growth = Box::pin(plans::add_partitions::plan(&session.cluster, &topic, total)).await?;
    let is_approved = session.approve(&growth.plan)?;
    if is_approved {
        plans::add_partitions::apply(&session.cluster, &topic.name, total).await?;
    }
    let verb = if is_approved { "has" } else { "would have" };
    let mut outcome = Outcome::default();
    outcome.done(
        &format!("topic {} {verb} {total} partitions", topic.name),
        json!({ "topic": &*topic.name, "partitions": total }),
    );
    Ok(outcome)
}

/// Returns current metadata for the named topics, and a failure for each topic that has an error.
pub(crate) async fn find(session: &Session, names: &[String]) -> Result<(Vec<Topic>, Vec<Failure>), Failure> {
    let names: Vec<&str> = names.iter().map(String::as_str).collect();
    let metadata = session.cluster.metadata(Topics::Named(&names)).await?;
    let (mut found, mut missing) = (Vec::new(), Vec::new());
    for topic in metadata.topics {
        match client::ClientError::check(topic.error.code(), None, || format!("topic {}", topic.name)) {
            Ok(()) => found.push(topic),
            Err(error) => missing.push(error.into()),
        }
    }
    Ok((found, missing))
}

/// Like [`partitions`] for many topics, whose metadata is fetched together.
pub(crate) async fn partitions_of_all(
    session: &Session,
    topics: &[(String, Option<Vec<i32>>)],
) -> Result<Vec<(String, i32)>, Failure> {
    let names: Vec<&str> = topics.iter().map(|(name, _)| &**name).collect();
    let mut errors = session.cluster.load_topics(&names).await;
    let mut all = Vec::new();
    for (name, requested) in topics {
        if let Some(error) = errors.remove(name) {
            return Err(error.into());
        }
        all.extend(partitions(session, name, requested.as_deref()).await?);
    }
    Ok(all)
}

/// Like [`starts_of`], for commands that delete or skip records: an offset beyond the end of a partition is refused, not taken for the end.
pub(crate) async fn targets_of(
    session: &Session,
    partitions: &[(String, i32)],
    position: Position,
) -> Result<Vec<i64>, Failure> {
    let targets = starts_of(&session.cluster, partitions, position, false).await?;
    let Position::Offset(offset) = position else { return Ok(targets) };
    match partitions.iter().zip(&targets).find(|(_, end)| **end < offset) {
        None => Ok(targets),
        Some(((topic, index), end)) => {
            let message = format!("offset {offset} is beyond the end of {topic}-{index}, which is at {end}");
            Err(Failure::new("OFFSET_OUT_OF_RANGE", message)
                .with_hint("use `end` for the end of every partition, or @MILLISECONDS for a time"))
        }
    }
}
