//! `ottla partition elect`

use std::collections::{BTreeMap, HashSet};

use clap::Args;
use client::admin::{Answers, partitions};
use client::{ClientError, Topics};
use model::{BrokerId, ErrorCode};
use plans::{Operation, Permission, Plan};
use protocol::balancing::state;
use serde_json::json;

use super::unclean;
use crate::common::{Common, Session};
use crate::ui::{Failure, Outcome};
use crate::words::parse_partitions;
use crate::{modes, topic};

/// Time for the controller to elect; below the default of `--timeout`.
const TIMEOUT_MS: i32 = 25_000;

#[derive(Args, Debug)]
pub(crate) struct ElectArgs {
    /// Only partitions of these topics
    #[arg(value_name = "TOPIC[:PARTITIONS]", value_parser = parse_partitions)]
    topics: Vec<(String, Option<Vec<i32>>)>,
    /// Elect the running replica with the longest log, even an out-of-sync one; --dry-run shows what would be lost
    #[arg(long, requires = "topics")]
    unclean: bool,
    /// Elect it even if it lacks records that are in tiered storage, which are then lost
    #[arg(long, requires = "unclean")]
    abandon_remote_records: bool,
    #[command(flatten)]
    pub(super) common: Common,
}

pub(super) async fn run(session: &Session, args: &ElectArgs) -> Result<Outcome, Failure> {
    let wanted = topic::partitions_of_all(session, &args.topics).await?;
    let outcome = if args.unclean {
        unclean::run(session, &wanted, args.abandon_remote_records).await?
    } else {
        preferred(session, &wanted).await?
    };
    Ok(outcome.unwrap_or_else(|| {
        let mut outcome = Outcome::default();
        outcome.done("no partition needs an election", json!({ "elected": false }));
        outcome
    }))
}

/// The first replica of a partition that another broker leads, or none.
struct Candidate {
    broker: BrokerId,
    is_in_sync: bool,
}

/// Elects the preferred leaders of `wanted`, or of all partitions if that is empty. Returns `None` if they all lead.
async fn preferred(session: &Session, wanted: &[(String, i32)]) -> Result<Option<Outcome>, Failure> {
    let cluster = &session.cluster;
    let mut plan = Plan::new("elect the preferred leaders");
    plan.require(cluster, Permission::Cluster(Operation::Alter)).await;
    let is_confirmed = session.approve(&plan)?;
    let candidates = candidates(session, wanted).await?;
    let answers: Answers<()> = if is_confirmed {
        let wanted = Some(wanted).filter(|wanted| !wanted.is_empty());
        let answers = partitions::elect_leaders(cluster, wanted, false, TIMEOUT_MS).await?;
        let needed = answers.into_iter().filter(|(_, answer)| {
            !answer.as_ref().is_err_and(|error| error.code() == Some(ErrorCode::ElectionNotNeeded))
        });
        needed.map(|((topic, index), answer)| (format!("{topic}-{index}"), answer)).collect()
    } else {
        let predict = |(name, candidate): (&String, &Candidate)| {
            let code =
                if candidate.is_in_sync { ErrorCode::None } else { ErrorCode::PreferredLeaderNotAvailable };
            (name.clone(), ClientError::check(code.code(), None, || format!("election of {name}")))
        };
        candidates.iter().map(predict).collect()
    };
    if answers.is_empty() {
        return Ok(None);
    }
    let report = modes::describe_if_possible(session).await?;
    let is_avoided = |partition: &str| {
        let mode =
            candidates.get(partition).zip(report.as_ref()).map(|(it, report)| modes::mode(report, it.broker));
        matches!(mode, Some(state::MAINTENANCE | state::DECOMMISSIONING))
    };
    let mut outcome = Outcome::default();
    let verb = if is_confirmed { "elected" } else { "would elect" };
    for (partition, answer) in answers {
        let code = answer.as_ref().err().and_then(ClientError::code);
        let is_kept = !is_confirmed || code == Some(ErrorCode::PreferredLeaderNotAvailable);
        match answer {
            _ if is_kept && is_avoided(&partition) => outcome.done(
                &format!("{partition} keeps its leader: the preferred one is in maintenance or leaving"),
                json!({ "partition": partition, "elected": false }),
            ),
            Ok(()) => outcome.done(
                &format!("{verb} the leader of {partition}"),
                json!({ "partition": partition, "elected": is_confirmed }),
            ),
            Err(error) => outcome.fail(error),
        }
    }
    Ok(Some(outcome))
}

/// Returns the partitions that need an election, by name.
async fn candidates(
    session: &Session,
    wanted: &[(String, i32)],
) -> Result<BTreeMap<String, Candidate>, Failure> {
    let selected: HashSet<(&str, i32)> = wanted.iter().map(|(topic, index)| (&**topic, *index)).collect();
    let mut names: Vec<&str> = wanted.iter().map(|(topic, _)| &**topic).collect();
    names.dedup();
    let topics = if wanted.is_empty() { Topics::All } else { Topics::Named(&names) };
    let mut candidates = BTreeMap::new();
    for topic in session.cluster.metadata(topics).await?.topics {
        for partition in &topic.partitions {
            let first = partition.replicas.first().filter(|first| partition.leader != Some(**first));
            if let Some(&broker) = first
                && (wanted.is_empty() || selected.contains(&(&topic.name, partition.index)))
            {
                let is_in_sync = partition.isr.contains(&broker) && !partition.offline.contains(&broker);
                candidates
                    .insert(format!("{}-{}", topic.name, partition.index), Candidate { broker, is_in_sync });
            }
        }
    }
    Ok(candidates)
}
