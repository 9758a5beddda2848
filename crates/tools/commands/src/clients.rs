//! `ottla client`

use std::cmp::Reverse;
use std::process::ExitCode;

use clap::{Args, Subcommand, ValueEnum};
use client::Topics;
use client::text::{count, size};
use diagnosis::clients::Client;
use health::evidence::{Brokers, client_row};
use serde_json::Value;

use crate::common::{Common, Session};
use crate::doctor::PROBE_TIMEOUT;
use crate::ui::{Column, Failure, Outcome, col, wide};

#[derive(Subcommand, Debug)]
pub(crate) enum ClientVerb {
    /// List the recent clients of all brokers, with their traffic and troubles
    #[command(visible_alias = "ls")]
    List(ListArgs),
}

#[derive(Args, Debug)]
pub(crate) struct ListArgs {
    /// Show the clients with the most of this first
    #[arg(long, value_enum, default_value = "trouble")]
    sort: Order,
    #[command(flatten)]
    common: Common,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
enum Order {
    Trouble,
    Traffic,
}

const COLUMNS: &[Column] = &[
    col("CLIENT", "client"),
    col("USER", "user"),
    col("HOST", "host"),
    wide("SOFTWARE", "software"),
    col("CONNECTIONS", "connections"),
    col("IN/S", "in"),
    col("OUT/S", "out"),
    wide("PRODUCERS/MIN", "producers_per_minute"),
    wide("THROTTLED-MS/MIN", "throttled_ms_per_minute"),
    wide("WRITES", "writes"),
    wide("READS", "reads"),
    col("TROUBLE", "trouble"),
];

pub(crate) fn run(ClientVerb::List(args): ClientVerb) -> ExitCode {
    args.common.run("client list", async |session| list(session, args.sort).await)
}

async fn list(session: &Session, order: Order) -> Result<Outcome, Failure> {
    let ids: Vec<_> =
        session.cluster.metadata(Topics::None).await?.brokers.iter().map(|broker| broker.id).collect();
    let reports =
        Brokers { cluster: &session.cluster, ids: &ids, timeout: PROBE_TIMEOUT }.clients(None).await;
    let mut clients = reports.merged();
    if order == Order::Traffic {
        clients.sort_by_key(|client| Reverse(client.traffic.written + client.traffic.read));
    }
    let mut outcome = Outcome::table(COLUMNS, clients.iter().map(item).collect());
    if let lacking @ 1.. = ids.len() - reports.of_brokers.len() - reports.errors.len() {
        let failure = Failure::new(
            "UNSUPPORTED_VERSION",
            format!("{lacking} of {} brokers keep no table of clients", ids.len()),
        );
        outcome = outcome.failed(failure.with_hint("this needs Ottla"));
    }
    Ok(reports.errors.into_iter().map(|(_, error)| error).fold(outcome, Outcome::failed))
}

fn item(client: &Client) -> Value {
    let mut item = client_row(client);
    item["in"] = size(client.traffic.written.div_ceil(60)).into();
    item["out"] = size(client.traffic.read.div_ceil(60)).into();
    let trouble = client
        .troubles
        .first()
        .map(|it| format!("{} × {} {}", count(it.count), it.reason.name(), it.resource.parts().1));
    item["trouble"] = trouble.as_deref().map(str::trim_end).into();
    item
}
