//! `ottla quota`

use std::process::ExitCode;

use clap::{Args, Subcommand};
use client::admin::quotas::{self, Entity};
use serde_json::{Value, json};

use super::common::{Common, Session};
use super::resource_keys::KnownKeys;
use super::ui::{Column, Failure, Outcome, col};
use super::words::with_units;

#[derive(Subcommand, Debug)]
pub(crate) enum QuotaVerb {
    /// List quotas
    #[command(visible_alias = "ls")]
    List(PlainArgs),
    /// Set quotas for a user, a client id, both, or an IP address
    #[command(
        after_help = "Examples:\n  ottla quota set --user alice producer_byte_rate=1MiB\n  ottla quota set --user \
         default --client-id batch request_percentage=50\n\nKeys: producer_byte_rate, consumer_byte_rate, \
         request_percentage, controller_mutation_rate;\nfor IP addresses: connection_creation_rate"
    )]
    Set(SetArgs),
    /// Delete quotas
    #[command(
        visible_alias = "rm",
        after_help = "Examples:\n  ottla quota delete --user alice producer_byte_rate"
    )]
    Delete(DeleteArgs),
}

#[derive(Args, Debug)]
pub(crate) struct PlainArgs {
    #[command(flatten)]
    common: Common,
}

/// The quota entity. `default` applies to all that have no quota of their own.
#[derive(Args, Debug)]
#[group(required = true, multiple = true)]
pub(crate) struct EntityArgs {
    /// A user, or default
    #[arg(long, value_name = "NAME")]
    user: Option<String>,
    /// A client id, or default
    #[arg(long, value_name = "ID")]
    client_id: Option<String>,
    /// An IP address, or default
    #[arg(long, value_name = "ADDRESS", conflicts_with_all = ["user", "client_id"])]
    ip: Option<String>,
}

#[derive(Args, Debug)]
pub(crate) struct SetArgs {
    #[command(flatten)]
    whose: EntityArgs,
    #[arg(required = true, value_name = "KEY=NUMBER", value_parser = value)]
    values: Vec<(String, f64)>,
    #[command(flatten)]
    common: Common,
}

#[derive(Args, Debug)]
pub(crate) struct DeleteArgs {
    #[command(flatten)]
    whose: EntityArgs,
    #[arg(required = true, value_name = "KEY")]
    keys: Vec<String>,
    #[command(flatten)]
    common: Common,
}

fn value(text: &str) -> Result<(String, f64), String> {
    const EXPECTED: &str =
        "expected KEY=NUMBER, such as producer_byte_rate=1048576 or producer_byte_rate=1MiB";
    let (key, number) = text.split_once('=').ok_or(EXPECTED)?;
    Ok((key.to_owned(), with_units(key, number)?.parse().map_err(|_| EXPECTED)?))
}

impl EntityArgs {
    fn entity(&self) -> Entity {
        let parts = [("user", &self.user), ("client-id", &self.client_id), ("ip", &self.ip)];
        let named = parts.into_iter().filter_map(|(kind, name)| Some((kind, name.clone()?)));
        named.map(|(kind, name)| (kind.to_owned(), Some(name).filter(|name| name != "default"))).collect()
    }
}

pub(crate) fn run(verb: QuotaVerb) -> ExitCode {
    match verb {
        QuotaVerb::List(args) => args.common.run("quota list", list),
        QuotaVerb::Set(args) => args.common.clone().run("quota set", async |s| {
            let values = args.values.iter().map(|(key, value)| (key.clone(), Some(*value))).collect();
            alter(s, &args.whose, values).await
        }),
        QuotaVerb::Delete(args) => args.common.clone().run("quota delete", async |s| {
            alter(s, &args.whose, args.keys.iter().map(|key| (key.clone(), None)).collect()).await
        }),
    }
}

const COLUMNS: &[Column] = &[col("OF", "of"), col("KEY", "key"), col("VALUE", "value")];

async fn list(session: &Session) -> Result<Outcome, Failure> {
    let mut items: Vec<Value> = Vec::new();
    for entry in quotas::describe(&session.cluster).await? {
        let parts = entry.entity.iter();
        let parts = parts
            .map(|part| format!("{}:{}", part.entity_type, part.entity_name.as_deref().unwrap_or("default")));
        let of = parts.collect::<Vec<_>>().join(",");
        items.extend(
            entry.values.iter().map(|value| json!({ "of": of, "key": &*value.key, "value": value.value })),
        );
    }
    items.sort_by_key(|item| (item["of"].to_string(), item["key"].to_string()));
    Ok(Outcome::table(COLUMNS, items))
}

async fn alter(
    session: &Session,
    whose: &EntityArgs,
    values: Vec<(String, Option<f64>)>,
) -> Result<Outcome, Failure> {
    let keys: Vec<&str> = values.iter().map(|(key, _)| key.as_str()).collect();
    let explain = |failure: Failure| KnownKeys::of_quotas().explain(failure, &keys);
    let change = plans::quota::change(&session.cluster, whose.entity(), values.clone()).await;
    let mut change = change.map_err(|error| explain(error.into()))?;
    let is_applied = session.approve(&change.plan).map_err(explain)?;
    if is_applied {
        change.apply(&session.cluster).await?;
    }
    let mut outcome = Outcome::default();
    for (line, (key, value)) in change.effects(if is_applied { "is" } else { "would be" }).iter().zip(&values)
    {
        outcome.done(line, json!({ "key": key, "value": value, "altered": is_applied }));
    }
    Ok(outcome)
}
