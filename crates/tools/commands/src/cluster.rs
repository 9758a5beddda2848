//! `ottla cluster`

use std::process::ExitCode;
use std::time::Duration;

use clap::{Args, Subcommand};
use client::Topics;
use client::admin::quorum;
use serde_json::json;

use super::balance;
use super::common::{Common, Session};
use super::controllers;
use super::doctor::cluster_health;
use super::feature;
use super::restored;
use super::ui::{Column, Failure, Outcome, col, escape};
use super::words::{iso, parse_span, plural};

#[derive(Subcommand, Debug)]
pub(crate) enum ClusterVerb {
    /// Show a summary of the cluster and its brokers
    Info(PlainArgs),
    /// Check that all controllers, brokers, replicas and disks work: exit code 0 or 1
    #[command(
        after_help = "Examples:\n  ottla cluster health\n  ottla cluster health --wait 2m      after a restart"
    )]
    Health(HealthArgs),
    /// Show the progress of maintenance, decommissions and self-balancing; --dry-run adds the controller's plan.
    /// It moves nothing, unlike ottla partition balance
    #[command(after_help = "This command changes nothing. To turn self-balancing on:\n  \
                            ottla config set brokers ottla.balance.enable=true\n\n\
                            Examples:\n  ottla cluster balance --dry-run\n  ottla cluster balance --watch")]
    Balance(PlainArgs),
    /// Show the metadata quorum: its leader, and each member's progress
    Quorum(PlainArgs),
    /// Show or raise feature levels; ottla feature also lowers them
    #[command(
        after_help = "Examples:\n  ottla cluster features\n  ottla cluster features --set share.version=1 --dry-run"
    )]
    Features(FeaturesArgs),
    /// Make a running controller a voter of the metadata quorum
    #[command(
        after_help = "Examples:\n  ottla cluster add-controller 4 --address host-4:9093\n  ottla cluster add-controller 3      after its disk was replaced"
    )]
    AddController(controllers::AddArgs),
    /// Remove a voter from the metadata quorum
    #[command(after_help = "Examples:\n  ottla cluster remove-controller 4")]
    RemoveController(controllers::RemoveArgs),
    /// Let a restored or moved cluster write to its stores, catalogs and mirror sources
    #[command(
        after_help = "Never run this in a restore drill: the copy would delete the live cluster's files."
    )]
    ConfirmOriginal(PlainArgs),
}

#[derive(Args, Debug)]
pub(crate) struct PlainArgs {
    #[command(flatten)]
    common: Common,
}

#[derive(Args, Debug)]
pub(crate) struct HealthArgs {
    /// Wait up to this long for the cluster to become healthy
    #[arg(long, value_name = "TIME", value_parser = parse_span)]
    wait: Option<Duration>,
    #[command(flatten)]
    common: Common,
}

#[derive(Args, Debug)]
pub(crate) struct FeaturesArgs {
    #[arg(long, value_name = "FEATURE=LEVEL", value_parser = level)]
    set: Option<(String, i16)>,
    #[command(flatten)]
    common: Common,
}

fn level(text: &str) -> Result<(String, i16), String> {
    let parts = text.split_once('=').and_then(|(name, level)| Some((name.to_owned(), level.parse().ok()?)));
    parts.ok_or_else(|| "expected FEATURE=LEVEL, such as share.version=1".to_owned())
}

pub(crate) fn run(verb: ClusterVerb) -> ExitCode {
    match verb {
        ClusterVerb::Info(args) => args.common.run("cluster info", info),
        ClusterVerb::Health(args) => {
            args.common.clone().run("cluster health", async |s| cluster_health(s, args.wait).await)
        }
        ClusterVerb::Balance(args) => args.common.run("cluster balance", balance::show),
        ClusterVerb::Quorum(args) => args.common.run("cluster quorum", quorum),
        ClusterVerb::AddController(args) => controllers::run_add(&args),
        ClusterVerb::RemoveController(args) => controllers::run_remove(&args),
        ClusterVerb::ConfirmOriginal(args) => {
            args.common.run("cluster confirm-original", restored::confirm_original)
        }
        ClusterVerb::Features(args) => {
            args.common.clone().run("cluster features", async |s| features(s, args.set.as_ref()).await)
        }
    }
}

const INFO: &[Column] = &[col("CLUSTER", "cluster")];

async fn info(session: &Session) -> Result<Outcome, Failure> {
    let metadata = session.cluster.metadata(Topics::All).await?;
    let partitions: usize = metadata.topics.iter().map(|topic| topic.partitions.len()).sum();
    let id = metadata.cluster_id.as_deref().unwrap_or("-");
    let mut text = format!(
        "cluster {}: {}, {}, {}\n",
        escape(id),
        plural(metadata.brokers.len(), "broker"),
        plural(metadata.topics.len(), "topic"),
        plural(partitions, "partition"),
    );
    for broker in &metadata.brokers {
        let rack = broker.rack.as_deref().map_or_else(String::new, |rack| format!(", rack {}", escape(rack)));
        text.push_str(&format!("  broker {} at {}:{}{rack}\n", broker.id, escape(&broker.host), broker.port));
    }
    let item = json!({
        "cluster": id,
        "brokers": metadata.brokers.len(),
        "topics": metadata.topics.len(),
        "partitions": partitions,
    });
    Ok(Outcome::table(INFO, vec![item]).text(text))
}

const QUORUM: &[Column] = &[
    col("NODE", "node"),
    col("ROLE", "role"),
    col("LOG-END", "log_end"),
    col("LAG", "lag"),
    col("CAUGHT-UP", "caught_up"),
];

async fn quorum(session: &Session) -> Result<Outcome, Failure> {
    let (state, _) = quorum::describe(&session.cluster).await?;
    let voters = state.current_voters.iter().map(|node| (node, "voter"));
    let observers = state.observers.iter().map(|node| (node, "observer"));
    let end = state.current_voters.iter().map(|node| node.log_end_offset).max().unwrap_or(0);
    let item = |(node, role): (&protocol::messages::describe_quorum::ReplicaState, &str)| {
        json!({
            "node": node.replica_id,
            "role": if node.replica_id == state.leader_id { "leader" } else { role },
            "log_end": node.log_end_offset,
            "lag": (end - node.log_end_offset).max(0),
            "caught_up": iso(node.last_caught_up_timestamp),
            "directory": node.replica_directory_id.to_string(),
        })
    };
    Ok(Outcome::table(QUORUM, voters.chain(observers).map(item).collect()))
}

async fn features(session: &Session, set: Option<&(String, i16)>) -> Result<Outcome, Failure> {
    match set {
        Some(level) => feature::raise(session, level).await,
        None => feature::list(session).await,
    }
}
