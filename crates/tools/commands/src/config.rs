//! `ottla config get`, `set`, `unset` and `diff`: the configuration of topics, brokers, groups and client
//! metrics.

mod effects;

use std::collections::BTreeMap;
use std::process::ExitCode;

use ::config::UnreadKey;
use clap::{Args, Subcommand};
use client::ClientError;
use client::admin::configs::{self, Change, Details, KeyChange, Resource, ResourceKind};
use protocol::messages::describe_configs::DescribeConfigsResourceResult;
use serde_json::{Value, json};

use super::common::{Common, Session};
use super::resource_keys::KnownKeys;
use super::ui::{Column, Failure, Outcome, col, escape, print_stderr, wide};
use super::words::parse_assignment;

#[derive(Subcommand, Debug)]
pub(crate) enum ConfigVerb {
    /// Show the configuration of a resource
    #[command(
        after_help = "Examples:\n  ottla config get topic:orders\n  ottla config get broker:1 log.retention.ms\n  \
                            ottla config get brokers --all\n\n\
                            Resources: topic:NAME, broker:ID, brokers (all of them), group:NAME, client-metrics:NAME, logger:ID"
    )]
    Get(GetArgs),
    /// Set configuration keys of a resource
    #[command(
        after_help = "Examples:\n  ottla config set topic:orders retention.ms=7d retention.bytes=10GiB cleanup.policy=delete"
    )]
    Set(SetArgs),
    /// Reset configuration keys to their defaults
    #[command(after_help = "Examples:\n  ottla config unset topic:orders retention.ms")]
    Unset(UnsetArgs),
    /// Compare the configurations of two resources
    #[command(
        after_help = "Examples:\n  ottla config diff topic:orders topic:payments\n  ottla config diff broker:1 broker:2"
    )]
    Diff(DiffArgs),
}

#[derive(Args, Debug)]
pub(crate) struct GetArgs {
    #[arg(value_parser = parse_resource)]
    resource: Resource,
    /// Only these keys
    #[arg(value_name = "KEY")]
    keys: Vec<String>,
    /// Include keys that have their default value
    #[arg(long)]
    all: bool,
    #[command(flatten)]
    common: Common,
}

#[derive(Args, Debug)]
pub(crate) struct SetArgs {
    #[arg(value_parser = parse_resource)]
    resource: Resource,
    #[arg(required = true, value_name = "KEY=VALUE", value_parser = parse_assignment)]
    settings: Vec<(String, String)>,
    #[command(flatten)]
    common: Common,
}

#[derive(Args, Debug)]
pub(crate) struct UnsetArgs {
    #[arg(value_parser = parse_resource)]
    resource: Resource,
    #[arg(required = true, value_name = "KEY")]
    keys: Vec<String>,
    #[command(flatten)]
    common: Common,
}

#[derive(Args, Debug)]
pub(crate) struct DiffArgs {
    #[arg(value_parser = parse_resource)]
    one: Resource,
    #[arg(value_parser = parse_resource)]
    other: Resource,
    #[command(flatten)]
    common: Common,
}

fn parse_resource(text: &str) -> Result<Resource, String> {
    let (word, name) = text.split_once(':').unwrap_or((text, ""));
    let kind = match word {
        "brokers" if name.is_empty() => return Ok(Resource::new(ResourceKind::Broker, "")),
        "topic" => ResourceKind::Topic,
        "broker" => ResourceKind::Broker,
        "logger" | "broker-logger" => ResourceKind::BrokerLogger,
        "group" => ResourceKind::Group,
        "client-metrics" => ResourceKind::ClientMetrics,
        _ => {
            return Err(
                "expected topic:NAME, broker:ID, brokers, group:NAME, client-metrics:NAME or logger:ID"
                    .into(),
            );
        }
    };
    if name.is_empty() { Err(format!("expected {word}:NAME")) } else { Ok(Resource::new(kind, name)) }
}

pub(crate) fn run(verb: ConfigVerb) -> ExitCode {
    match verb {
        ConfigVerb::Get(args) => args.common.clone().run("config get", async |s| get(s, &args).await),
        ConfigVerb::Set(args) => args.common.clone().run("config set", async |s| {
            let set = |(key, value): &(String, String)| (key.clone(), Change::Set, Some(value.clone()));
            alter(s, &args.resource, args.settings.iter().map(set).collect()).await
        }),
        ConfigVerb::Unset(args) => args.common.clone().run("config unset", async |s| {
            let unset = |key: &String| (key.clone(), Change::Delete, None);
            alter(s, &args.resource, args.keys.iter().map(unset).collect()).await
        }),
        ConfigVerb::Diff(args) => args.common.clone().run("config diff", async |s| diff(s, &args).await),
    }
}

const COLUMNS: &[Column] = &[
    col("KEY", "key"),
    col("VALUE", "value"),
    col("SOURCE", "source"),
    wide("READ-ONLY", "read_only"),
    wide("DEFAULT", "default"),
];

async fn describe(
    session: &Session,
    resource: &Resource,
) -> Result<Vec<DescribeConfigsResourceResult>, Failure> {
    let described = configs::describe(&session.cluster, std::slice::from_ref(resource), false).await;
    let found = described.into_iter().next().map(|(_, found)| found).transpose()?;
    let mut found = found.unwrap_or_default();
    found.sort_by(|a, b| a.name.cmp(&b.name));
    Ok(found)
}

async fn get(session: &Session, args: &GetArgs) -> Result<Outcome, Failure> {
    let mut found = describe(session, &args.resource).await?;
    let mut unset = effects::own_keys(args.resource.kind);
    unset.retain(
        |key| if args.keys.is_empty() { args.all } else { args.keys.iter().any(|wanted| wanted == key) },
    );
    unset.retain(|key| found.iter().all(|config| *config.name != **key));
    if !unset.is_empty() {
        let details = Details { synonyms: true, documentation: false };
        for (_, own) in
            configs::describe_keys(&session.cluster, std::slice::from_ref(&args.resource), &unset, details)
                .await
        {
            found.extend(own?);
        }
        found.sort_by(|a, b| a.name.cmp(&b.name));
    }
    let mut answer_failures = Vec::new();
    for key in &args.keys {
        if !found.iter().any(|config| config.name == **key) {
            answer_failures.push(missing_key(&args.resource, key, &found));
        }
    }
    let is_wanted = |config: &&DescribeConfigsResourceResult| match args.keys.is_empty() {
        true => args.all || source(config.config_source).1,
        false => args.keys.iter().any(|key| config.name == **key),
    };
    // A file's value is read at startup, so only a change at run time can wait for a restart.
    for config in found
        .iter()
        .filter(is_wanted)
        .filter(|config| source(config.config_source).1 || !args.keys.is_empty())
    {
        let is_dynamic = !matches!(source(config.config_source).0, "file" | "default");
        if let Some(caveat) = effects::caveat(args.resource.kind, &config.name, is_dynamic) {
            print_stderr(&format!("warning: {} {caveat}", escape(&config.name)));
        }
    }
    let outcome = Outcome::table(COLUMNS, found.iter().filter(is_wanted).map(item).collect());
    Ok(answer_failures.into_iter().fold(outcome, Outcome::failed))
}

fn missing_key(resource: &Resource, key: &str, found: &[DescribeConfigsResourceResult]) -> Failure {
    // The description of `brokers` has only the keys that are set for all of them.
    if resource.name.is_empty() && ::config::keys::broker_key(key).is_some() {
        return Failure::new("INVALID_CONFIG", format!("{key} is not set for all brokers"))
            .with_hint("ottla config get broker:ID KEY shows the value that a broker uses");
    }
    if effects::own_keys(resource.kind).contains(&key) {
        return Failure::new(
            "INVALID_CONFIG",
            format!("{key} is not set, and this cluster does not report its default"),
        );
    }
    let mut failure = Failure::new("INVALID_CONFIG", format!("unknown key {key}"));
    if let Some(near) = ::config::nearest(key, found.iter().map(|config| &*config.name)) {
        failure.suggest(near);
    }
    failure
}

/// Returns the name of a config source and whether its values were set explicitly.
fn source(code: i8) -> (&'static str, bool) {
    match code {
        1 => ("topic", true),
        2 => ("broker", true),
        3 => ("all-brokers", true),
        4 => ("file", true),
        5 => ("default", false),
        6 => ("logger", true),
        7 => ("client-metrics", true),
        8 => ("group", true),
        _ => ("unknown", false),
    }
}

fn item(config: &DescribeConfigsResourceResult) -> Value {
    let default = config.synonyms.iter().find(|synonym| synonym.source == 5);
    json!({
        "key": &*config.name,
        "value": if config.is_sensitive { Some("(hidden)") } else { config.value.as_deref() },
        "source": if configs::is_inherited(config) { "inherited" } else { source(config.config_source).0 },
        "read_only": config.read_only,
        "sensitive": config.is_sensitive,
        "default": default.and_then(|synonym| synonym.value.as_deref()),
    })
}

async fn alter(
    session: &Session,
    resource: &Resource,
    mut changes: Vec<KeyChange>,
) -> Result<Outcome, Failure> {
    let is_dry_run = session.common.dry_run;
    let known = KnownKeys::of(resource.kind);
    for (key, _, value) in &mut changes {
        if value.is_some() {
            effects::check_owner(resource.kind, key)?;
        }
        *value = value.as_deref().map(|value| known.convert(key, value)).transpose()?;
    }
    let keys: Vec<&str> = changes.iter().map(|(key, ..)| key.as_str()).collect();
    let explain = |error: ClientError| known.explain(error.into(), &keys);
    let planned = plans::config::plan(&session.cluster, resource, &changes).await.map_err(explain)?;
    if session.approve(&planned.plan)? {
        plans::config::apply(&session.cluster, resource, &changes).await.map_err(explain)?;
    }
    known.warn_of_misspellings(&keys);
    let mut outcome = Outcome::default();
    for (key, _, value) in changes {
        let unread = UnreadKey::of(&key).filter(|_| resource.kind == ResourceKind::Broker && value.is_some());
        // A misspelling has its warning already.
        let unread = unread.filter(|_| !known.is_misspelling(&key)).map(|reason| reason.to_string());
        if let Some(caveat) = unread.as_deref().or_else(|| effects::caveat(resource.kind, &key, true)) {
            print_stderr(&format!("warning: {} {caveat}", escape(&key)));
        }
        let is_secret = ["password", "jaas.config", "secret", "keystore.key", "bearer.token"]
            .iter()
            .any(|word| key.contains(word));
        let value =
            value.map(|value| if is_secret { "(hidden)".to_owned() } else { ::config::redact_urls(&value) });
        let verb = if is_dry_run { "would be" } else { "is" };
        let line = match &value {
            Some(value) => format!("{key} {verb} {value}"),
            None => format!("{key} {verb} reset to its default"),
        };
        outcome.done(&escape(&line), json!({ "key": key, "value": value, "altered": !is_dry_run }));
    }
    Ok(outcome)
}

const DIFFERENCES: &[Column] = &[col("KEY", "key"), col("FIRST", "first"), col("SECOND", "second")];

async fn diff(session: &Session, args: &DiffArgs) -> Result<Outcome, Failure> {
    let mut keys: BTreeMap<String, [Value; 2]> = BTreeMap::new();
    for (at, resource) in [&args.one, &args.other].into_iter().enumerate() {
        for config in describe(session, resource).await? {
            let values = keys.entry(config.name.to_string()).or_default();
            values[at] = json!(config.value.as_deref());
        }
    }
    let different = keys.into_iter().filter(|(_, [first, second])| first != second);
    let items: Vec<Value> = different
        .map(|(key, [first, second])| json!({ "key": key, "first": first, "second": second }))
        .collect();
    Ok(Outcome::table(DIFFERENCES, items))
}
