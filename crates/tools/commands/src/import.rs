//! `ottla import`: copies all that another Kafka cluster exposes through the protocol, preserving offsets.
//!
//! ```text
//! brokers, quotas, ACLs, users ──▶ topics ──▶ places: resume offsets of partitions ──▶ records ──▶ groups
//!                                                                                     ▲───follow───┘
//! ```
//!
//! The target cluster holds the only state: the next run resumes at its log end offsets, and asks before it adds to what is in the
//! target's [`history`].

mod access_control;
mod brokers;
mod copy_positions;
mod entity_settings;
mod groups;
mod history;
mod identity;
mod new_topics;
mod producers;
mod records;
mod schemas;
mod shares;
mod topics;

use std::collections::BTreeSet;
use std::path::PathBuf;
use std::process::ExitCode;
use std::sync::Arc;
use std::time::Duration;

use clap::{Args, ValueEnum};
use client::admin::governance;
use client::admin::offsets::Wanted;
use client::copy::is_retention;
use client::{ClientError, Cluster, Topic};
use model::ErrorCode;
use plans::{Operation, Permission, Plan};
use regex::Regex;
use serde_json::json;
use tokio::time::Instant;

use super::common::{Common, Session};
use super::copier::new_topic::assignments;
use super::copier::{Route, Site};
use super::ui::{Failure, Outcome, Progress, escape, print_stderr};
use super::words::{count, plural};
use copy_positions::Ends;
use groups::Groups;
use history::Differences;
use records::Copier;
use topics::PreparedTopic;

/// Interval at which groups and new topics are checked in follow mode.
const POLL_INTERVAL: Duration = Duration::from_secs(5);

const HELP: &str = "Examples:\n  ottla import --from kafka:9092 --dry-run                 show what would be copied\n  \
     ottla import --from kafka:9092                           all topics, groups, ACLs, quotas …\n  ottla \
     import --from kafka:9092 '^orders' --only topics   only the matching topics\n  ottla import --from \
     kafka:9092 --follow                  keep copying until Ctrl-C\n\nRun it again to resume after an \
     interruption. Nothing else may write to the target topics during the import.";

#[derive(Args, Debug)]
#[command(about = "Copy a Kafka cluster, preserving record offsets", after_help = HELP)]
pub(crate) struct ImportArgs {
    /// Only topics whose names match one of these regular expressions
    #[arg(value_name = "PATTERN", value_parser = Regex::new)]
    topics: Vec<Regex>,
    /// Bootstrap brokers of the source cluster
    #[arg(long, value_name = "HOST:PORT,…", required_unless_present_any = ["from_config", "from_profile"])]
    from: Option<String>,
    /// A client.properties file for the source cluster
    #[arg(long, value_name = "FILE")]
    from_config: Option<PathBuf>,
    /// The connection profile of the source cluster
    #[arg(long, value_name = "NAME", conflicts_with = "from_config", value_parser = crate::saved_profiles::parse_file)]
    from_profile: Option<PathBuf>,
    /// Import only these kinds of data
    #[arg(long, value_enum, value_name = "KIND,…", value_delimiter = ',')]
    only: Vec<Kind>,
    /// The replication factor [default: the source topic's, limited to the number of target brokers]
    #[arg(long, value_name = "COUNT")]
    replication_factor: Option<i16>,
    /// Keep copying new records until Ctrl-C
    #[arg(short = 'F', long)]
    follow: bool,
    /// Exit once the copy has caught up
    #[arg(long, requires = "follow")]
    until_caught_up: bool,
    #[command(flatten)]
    common: Common,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, ValueEnum)]
enum Kind {
    /// Topics, with their configuration and records
    Topics,
    /// Group configuration, and committed offsets for the imported topics
    Groups,
    Acls,
    Quotas,
    /// Dynamic cluster-wide broker configuration
    Brokers,
    /// Client metrics subscriptions
    ClientMetrics,
    /// List the users who have no password in the target cluster
    Users,
}

/// The context of one import run.
#[derive(Clone)]
pub(super) struct Import<'a> {
    args: &'a ImportArgs,
    route: &'a Route,
    is_dry_run: bool,
    from: Arc<Cluster>,
    to: Arc<Cluster>,
}

impl Import<'_> {
    fn is_dry_run(&self) -> bool {
        self.is_dry_run
    }

    fn matches(&self, topic: &str) -> bool {
        self.args.topics.is_empty() || self.args.topics.iter().any(|pattern| pattern.is_match(topic))
    }

    fn wants(&self, kind: Kind) -> bool {
        self.args.only.is_empty() || self.args.only.contains(&kind)
    }
}

pub(crate) fn run(args: &ImportArgs) -> ExitCode {
    args.common.clone().run("import", async |session| import(session, args).await)
}

async fn import(session: &Session, args: &ImportArgs) -> Result<Outcome, Failure> {
    if args.follow && !args.only.is_empty() && !args.only.contains(&Kind::Topics) {
        return Err(Failure::usage("--follow applies to records: add topics to --only".to_owned()));
    }
    let file = args.from_config.as_deref().or(args.from_profile.as_deref());
    let route = Route { from: Site::other(session, args.from.as_deref(), file)?, to: Site::own(session) };
    if route.has_one_cluster_id().await? {
        let text = "source and target are the same cluster: --from names the old cluster, --brokers the Ottla cluster";
        return Err(Failure::usage(text.to_owned()));
    }
    let preview = Import {
        args,
        route: &route,
        is_dry_run: true,
        from: Arc::clone(&route.from.cluster),
        to: Arc::clone(&route.to.cluster),
    };
    let chosen = topics::choose(&preview).await?;
    let plan = Box::pin(plan(&preview, &chosen)).await?;
    let import = Import { is_dry_run: !session.approve(&plan)?, ..preview };
    let mut outcome = Outcome::default();
    // Copy these first, because the records may take days.
    let mut differences = Differences::default();
    copy_access_control(&import, &mut differences, &mut outcome).await;
    differences.record(&import, &mut outcome).await;
    if !import.wants(Kind::Topics) && !import.wants(Kind::Groups) {
        return Ok(outcome);
    }
    if !import.wants(Kind::Topics) {
        copy_groups(&import, &chosen, &mut outcome).await?;
        return Ok(outcome);
    }
    let (mut ready, mut refused) = (Vec::new(), BTreeSet::new());
    for (name, topic) in topics::prepare(&import, &chosen).await? {
        match topic {
            Ok(topic) => ready.push(topic),
            Err(failure) => {
                refused.insert(name.into());
                outcome.fail(failure);
            }
        }
    }
    copy(&import, ready, refused, &mut outcome).await?;
    Ok(outcome)
}

/// Finds what refuses the whole import, and what it would replace or restore. A topic is refused by itself, while the others are copied.
async fn plan(preview: &Import<'_>, chosen: &[Topic]) -> Result<Plan, Failure> {
    let mut plan = Plan::new("continue the import");
    if preview.wants(Kind::Topics) {
        if !preview.args.common.yes {
            preview.route.refuse_exposure(&mut plan).await;
        }
        if let Err(ClientError::UnsupportedVersion { .. }) = governance::who_am_i(&preview.to).await {
            let message = "the target cluster does not accept records with their original offsets: it must run this version of Ottla";
            plan.refuse(ErrorCode::UnsupportedVersion, message);
        }
        plan.require(&preview.to, Permission::Cluster(Operation::Alter)).await;
    }
    let mut differences = Differences::default();
    // The import itself reports the results and the failures.
    let mut unreported = Outcome::default();
    copy_access_control(preview, &mut differences, &mut unreported).await;
    if preview.wants(Kind::Groups) {
        drop(entity_settings::copy_group_configs(preview, &mut differences, &mut unreported).await);
    }
    differences.review(preview, topics::has_copies(preview, chosen).await?, &mut plan).await?;
    Ok(plan)
}

async fn copy_access_control(import: &Import<'_>, differences: &mut Differences, outcome: &mut Outcome) {
    // Broker settings go first, because topics inherit their defaults from them.
    if import.wants(Kind::Brokers)
        && let Err(failure) = brokers::copy(import, differences, outcome).await
    {
        outcome.fail(failure);
    }
    if import.wants(Kind::Quotas)
        && let Err(failure) = access_control::copy_quotas(import, differences, outcome).await
    {
        outcome.fail(failure);
    }
    if import.wants(Kind::ClientMetrics)
        && let Err(failure) = entity_settings::copy_client_metrics(import, differences, outcome).await
    {
        outcome.fail(failure);
    }
    if import.wants(Kind::Acls)
        && let Err(failure) = access_control::copy_acls(import, differences, outcome).await
    {
        outcome.fail(failure);
    }
    if import.wants(Kind::Users)
        && let Err(failure) = access_control::report_missing_users(import, outcome).await
    {
        outcome.fail(failure);
    }
}

/// Copies records and then groups, whose committed offsets must refer to records already in the target.
async fn copy(
    import: &Import<'_>,
    mut ready: Vec<PreparedTopic>,
    mut refused: BTreeSet<Arc<str>>,
    outcome: &mut Outcome,
) -> Result<(), Failure> {
    let mut found = Vec::new();
    for (key, position) in copy_positions::find(import, copy_positions::partitions(&ready).collect()).await? {
        match position {
            Ok(position) => found.push((key, position)),
            Err(failure) => {
                if refused.insert(key.0) {
                    outcome.fail(failure);
                }
            }
        }
    }
    found.retain(|(key, _)| !refused.contains(&key.0));
    let mut copier = Copier::new(&import.from, &import.to, found, import.args.follow);
    copier.failed = refused;
    let mut groups = Groups::default();
    let is_whole = if import.is_dry_run() {
        true
    } else {
        topics::record_sources(import, &ready, &copier.failed).await;
        copier.fill().await;
        copy_records(import, &mut copier, &mut ready, &mut groups, outcome).await?
    };
    if import.wants(Kind::Groups) {
        groups.copy(import, &ends(&copier, import.is_dry_run())).await?;
    }
    report_topics(import, &ready, &copier, outcome);
    groups.report_copied(import.is_dry_run(), outcome);
    if import.wants(Kind::Groups) {
        copy_group_settings(import, outcome).await;
    }
    for (Wanted { topic, partition, .. }, hidden) in copier.open_transactions(import.is_dry_run()).await {
        let offset = hidden.start;
        let line = format!(
            "{topic}-{partition}: a transaction has been open since offset {offset}. The next run copies its commit \
             or abort marker; if it never ends, run {} after the last run",
            model::shell::with_operand("ottla txn abort", &topic, &import.args.common.same_cluster())
        );
        let item =
            json!({ "kind": "open_transaction", "name": topic, "partition": partition, "offset": offset });
        outcome.done(&line, item);
    }
    copier.failures.into_iter().for_each(|failure| outcome.fail(failure));
    if !is_whole {
        let failure = Failure::new("INTERRUPTED", "the import is incomplete".to_owned());
        outcome.fail(failure.with_hint("run the same command again to resume"));
    }
    Ok(())
}

/// Copies the groups of topics that were imported earlier, without writing to those topics.
async fn copy_groups(import: &Import<'_>, chosen: &[Topic], outcome: &mut Outcome) -> Result<(), Failure> {
    let mut known = Vec::new();
    for topic in topics::known(import, chosen).await? {
        match topic {
            Ok(topic) => known.push(topic),
            Err(failure) => outcome.fail(failure),
        }
    }
    let mut ends = Ends::new();
    for (key, position) in copy_positions::find(import, copy_positions::partitions(&known).collect()).await? {
        match position {
            Ok(position) => drop(ends.insert(key, position.next)),
            Err(failure) => outcome.fail(failure),
        }
    }
    let mut groups = Groups::default();
    groups.copy(import, &ends).await?;
    groups.report_copied(import.is_dry_run(), outcome);
    copy_group_settings(import, outcome).await;
    Ok(())
}

async fn copy_group_settings(import: &Import<'_>, outcome: &mut Outcome) {
    let mut differences = Differences::default();
    if let Err(failure) = entity_settings::copy_group_configs(import, &mut differences, outcome).await {
        outcome.fail(failure);
    }
    differences.record(import, outcome).await;
}

/// Returns the highest offset that groups may have in each target partition.
fn ends(copier: &Copier, is_dry_run: bool) -> Ends {
    let copied = copier.copy_positions.iter().filter(|((topic, _), _)| !copier.failed.contains(topic));
    copied
        .map(|(key, known)| (key.clone(), if is_dry_run { known.position.end } else { known.position.next }))
        .collect()
}

/// Copies records. Returns false if interrupted before all records that existed at the start were copied.
async fn copy_records(
    import: &Import<'_>,
    copier: &mut Copier,
    ready: &mut Vec<PreparedTopic>,
    groups: &mut Groups,
    outcome: &mut Outcome,
) -> Result<bool, Failure> {
    let is_quiet = import.args.common.quiet;
    // Report failures now, because the copy may take days.
    outcome.print_failures();
    let mut progress = Progress::new(is_quiet);
    let total = copier.lag();
    let (mut looked, mut printed_advice) = (Instant::now(), None);
    let mut interrupted = std::pin::pin!(tokio::signal::ctrl_c());
    while !copier.is_done() {
        let read = tokio::select! {
            read = copier.read() => read?,
            _ = &mut interrupted => {
                let is_complete = copier.drop_recreated().await.is_ok()
                    && import.args.follow
                    && copier.drop_diverged().await.is_ok()
                    && new_topics::start_new_topics(import, ready, copier).await.is_ok();
                return Ok(is_complete && copier.lag() == 0 && copier.failed.is_empty());
            }
        };
        copier.write(read).await;
        if !copier.failures.is_empty() {
            progress.clear();
            copier.failures.drain(..).for_each(|failure| outcome.fail(failure));
            outcome.print_failures();
        }
        if import.args.follow && copier.is_caught_up() {
            if import.args.until_caught_up && copier.has_caught_up().await {
                new_topics::start_new_topics(import, ready, copier).await?;
                if copier.is_caught_up() {
                    break;
                }
            }
            let advice = if copier.failed.is_empty() { SWITCH } else { NO_SWITCH };
            if printed_advice.replace(advice) != Some(advice) && !is_quiet && !import.args.until_caught_up {
                progress.clear();
                print_stderr(advice);
            }
        }
        let lag = copier.lag();
        if printed_advice.is_some() {
            progress.line(&format!("{} records copied, lag {}", count(copier.records()), count(lag)));
        } else {
            progress.show(total.saturating_sub(lag), total, copier.bytes);
        }
        if import.args.follow && looked.elapsed() > POLL_INTERVAL {
            // Errors are reported if they persist until the end. Group offsets and deletions must wait until the topic ids are confirmed.
            if copier.drop_recreated().await.is_ok() {
                if import.wants(Kind::Groups) {
                    drop(groups.copy(import, &ends(copier, false)).await);
                }
                drop(new_topics::start_new_topics(import, ready, copier).await);
                copier.trim().await;
            }
            looked = Instant::now();
        }
    }
    copier.drop_recreated().await?;
    copier.drop_diverged().await?;
    copier.trim().await;
    Ok(true)
}

const SWITCH: &str = "The copy has caught up, and new records are being copied. To switch:\n  1. stop the producers of \
     the old cluster, then its consumers\n  2. wait for a lag of 0, then press Ctrl-C here, which copies \
     the final group offsets\n  3. start consumers and producers against the new cluster";

const NO_SWITCH: &str = "The copy has caught up except for the topics with errors, and new records are being copied. Do not \
     switch yet:\n  press Ctrl-C, fix the errors, and run the same command again to resume";

fn report_topics(import: &Import<'_>, ready: &[PreparedTopic], copier: &Copier, outcome: &mut Outcome) {
    for topic in ready.iter().filter(|topic| !copier.failed.contains(&*topic.name)) {
        let copy_positions = copier.copy_positions.iter().filter(|((name, _), _)| **name == *topic.name);
        let copy_positions: Vec<_> = copy_positions.map(|(_, known)| known).collect();
        let missing: u64 = copy_positions.iter().map(|known| known.missing()).sum();
        let copied: u64 = copy_positions.iter().map(|known| known.records).sum();
        let partitions = plural(copy_positions.len(), "partition");
        let mut line = match (import.is_dry_run(), topic.is_new) {
            (true, true) => {
                format!("topic {} would be created: {partitions}, {} records", topic.name, count(missing))
            }
            (true, false) => {
                format!("topic {} would be resumed: {} records are missing", topic.name, count(missing))
            }
            (false, _) => format!("topic {}: {partitions}, {} records copied", topic.name, count(copied)),
        };
        if let Some(replicas) = topic.fewer_replicas {
            line.push_str(&format!("; this cluster allows only {}", plural(replicas, "replica")));
        }
        if !topic.left_out.is_empty() {
            line.push_str(&format!("; settings not supported here: {}", topic.left_out.join(", ")));
        }
        let (retention, others): (Vec<_>, Vec<_>) =
            topic.pinned.iter().partition(|(key, _)| is_retention(key));
        for (what, settings) in [
            ("set on the topic to keep its retention", assignments(retention)),
            ("set on the topic to match the old cluster", assignments(others)),
            ("its own settings are less safe than the old cluster's", assignments(&topic.overridden)),
        ] {
            if !settings.is_empty() {
                line.push_str(&format!("; {what}: {}", settings.join(", ")));
            }
        }
        let untrimmed = copier.untrimmed.get(&*topic.name);
        if let Some(reason) = untrimmed {
            line.push_str(&format!("; records deleted from the source remain in the copy: {reason}"));
        }
        if topic.is_retention_unknown {
            line.push_str(
                "; its id and settings were not compared, which needs DescribeConfigs on the target",
            );
        }
        let item = json!({
            "kind": "topic",
            "name": topic.name,
            "partitions": copy_positions.len(),
            "records": copied,
            "missing": missing,
            "made": topic.is_new && !import.is_dry_run(),
            "left_out": topic.left_out,
            "pinned": assignments(&topic.pinned),
            "overridden": assignments(&topic.overridden),
            "untrimmed": untrimmed,
        });
        outcome.done(&escape(&line), item);
    }
}
