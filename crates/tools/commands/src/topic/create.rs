//! `ottla topic create`

use clap::Args;
use client::ClientError;
use client::admin::configs::ResourceKind;
use client::admin::topics::{self, NewTopic};
use model::{ErrorCode, clamp};
use plans::Settings;
use plans::config::is_same_value;
use serde_json::json;

use crate::common::{Common, Session};
use crate::resource_keys::KnownKeys;
use crate::ui::{Failure, Outcome};
use crate::words::{parse_assignment, plural};

#[derive(Args, Debug)]
pub(crate) struct CreateArgs {
    #[arg(required = true, value_name = "TOPIC")]
    topics: Vec<String>,
    /// Number of partitions [default: the brokers' num.partitions]
    #[arg(short = 'n', long, value_name = "COUNT")]
    partitions: Option<i32>,
    /// The replication factor [default: one per broker up to 3, or default.replication.factor]
    #[arg(short, long, value_name = "COUNT", alias = "replication-factor")]
    replicas: Option<i16>,
    /// A topic configuration setting, such as retention.ms=7d or segment.bytes=1GiB; repeatable
    #[arg(short = 'c', long = "set", value_name = "KEY=VALUE", value_parser = parse_assignment)]
    configs: Vec<(String, String)>,
    /// Succeed if the topic already exists, and say how it differs
    #[arg(long)]
    if_not_exists: bool,
    #[command(flatten)]
    pub(crate) common: Common,
}

pub(super) async fn run(session: &Session, args: &CreateArgs) -> Result<Outcome, Failure> {
    let known = KnownKeys::of(ResourceKind::Topic);
    let converted = args.configs.iter().map(|(key, value)| Ok((key.clone(), known.convert(key, value)?)));
    let configs = converted.collect::<Result<Vec<_>, Failure>>()?;
    let keys: Vec<&str> = configs.iter().map(|(key, _)| key.as_str()).collect();
    let new = |name: &String| NewTopic {
        name: name.clone(),
        partitions: args.partitions,
        replicas: args.replicas,
        assignments: Vec::new(),
        configs: configs.clone(),
    };
    let new: Vec<NewTopic> = args.topics.iter().map(new).collect();
    let verb = if session.common.dry_run { "would create" } else { "created" };
    let mut outcome = Outcome::default();
    for (name, created) in topics::create(&session.cluster, &new, session.common.dry_run).await? {
        match created {
            Ok(topic) => {
                let partitions = clamp::limit(topic.num_partitions);
                let replicas = clamp::limit(topic.replication_factor);
                let size = format!("{} on {}", plural(partitions, "partition"), plural(replicas, "broker"));
                let line =
                    if partitions > 0 { format!("{verb} {name}: {size}") } else { format!("{verb} {name}") };
                let item = json!({
                    "topic": name,
                    "id": topic.topic_id.to_string(),
                    "partitions": topic.num_partitions,
                    "replicas": topic.replication_factor,
                    "created": !session.common.dry_run,
                });
                outcome.done(&line, item);
            }
            Err(error) if args.if_not_exists && error.code() == Some(ErrorCode::TopicAlreadyExists) => {
                let differences = differences(session, &name, args, &configs).await;
                let line = match &differences {
                    Ok(found) if found.is_empty() => format!("{name} exists"),
                    Ok(found) => format!("{name} exists, but differs: {}", found.join("; ")),
                    Err(error) => format!("{name} exists, and may differ: {error}"),
                };
                if session.common.quiet && !differences.as_ref().is_ok_and(Vec::is_empty) {
                    outcome.note(&format!("warning: {line}"));
                }
                outcome
                    .done(&line, json!({ "topic": name, "created": false, "differences": differences.ok() }));
            }
            Err(error) => outcome.fail(known.explain(error.into(), &keys)),
        }
    }
    Ok(outcome)
}

/// Compares an existing topic with what the options ask for.
async fn differences(
    session: &Session,
    name: &str,
    args: &CreateArgs,
    configs: &[(String, String)],
) -> Result<Vec<String>, ClientError> {
    let mut found = Vec::new();
    if args.partitions.is_some() || args.replicas.is_some() {
        let topic = session.cluster.await_topic(name).await?;
        let count = topic.partitions.len();
        if let Some(wanted) = args.partitions.filter(|wanted| clamp::limit(*wanted) != count && *wanted > 0) {
            found.push(format!("it has {}, not {wanted}", plural(count, "partition")));
        }
        let factor = topic.partitions.iter().map(|partition| partition.replicas.len()).min().unwrap_or(0);
        if let Some(wanted) = args.replicas.filter(|wanted| clamp::limit(*wanted) != factor && *wanted > 0) {
            found.push(format!("it has {}, not {wanted}", plural(factor, "replica")));
        }
    }
    if !configs.is_empty() {
        let settings = Settings::of_topic(&session.cluster, name).await?;
        for (key, wanted) in configs {
            match settings.text(key) {
                Some(value) if is_same_value(value, wanted) => {}
                value => found.push(format!("{key} is {}, not {wanted}", value.unwrap_or("unset"))),
            }
        }
    }
    Ok(found)
}
