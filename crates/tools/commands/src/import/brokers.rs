//! Copies cluster-wide dynamic broker settings. Per-broker settings are only reported.

use client::Topics;
use client::admin::configs::{self, Change, KeyChange, Resource, ResourceKind};
use config::key::Update;
use config::keys;
use model::ErrorCode;
use protocol::messages::describe_configs::DescribeConfigsResourceResult;
use serde_json::json;

use super::history::Differences;
use super::{Import, Kind};
use crate::ui::{Failure, Outcome, escape};

/// `config_source` of a dynamic per-broker setting, followed by that of a cluster-wide one.
const SOURCE_PER_BROKER: i8 = 2;
const SOURCE_CLUSTER_WIDE: i8 = 3;

/// Applies the settings that are missing or different in the target.
pub(super) async fn copy(
    import: &Import<'_>,
    differences: &mut Differences,
    outcome: &mut Outcome,
) -> Result<(), Failure> {
    let all = Resource::new(ResourceKind::Broker, "");
    let there = dynamic_settings(import, &all, SOURCE_CLUSTER_WIDE).await?;
    let (mut wanted, mut left_out): (Vec<_>, Vec<_>) = there.into_iter().partition(is_portable);
    let mut known = Vec::new();
    for (_, found) in configs::describe(&import.to, std::slice::from_ref(&all), false).await {
        known.extend(of(&found?, SOURCE_CLUSTER_WIDE));
    }
    left_out.extend(remove_rejected(import, &all, &mut wanted).await);
    differences.retain_settings(Kind::Brokers, "all brokers", &mut wanted, &known);
    if !wanted.is_empty() {
        if import.is_dry_run() {
            differences.losses = Box::pin(plans::config::plan(&import.to, &all, &wanted)).await?.plan.losses;
        } else {
            plans::config::apply(&import.to, &all, &wanted).await?;
        }
        let verb = if import.is_dry_run() { "would get" } else { "have" };
        let values = described(&wanted);
        let line = format!("all brokers {verb} {}", values.join(", "));
        let item = json!({ "kind": "broker_settings", "values": values, "copied": !import.is_dry_run() });
        outcome.done(&escape(&line), item);
    }
    if !left_out.is_empty() {
        let values = described(&left_out);
        let line = format!("cluster-wide broker settings that are not copied: {}", values.join(", "));
        outcome.done(&escape(&line), json!({ "kind": "broker_settings", "values": values, "copied": false }));
    }
    report_per_broker_settings(import, outcome).await
}

/// Reports per-broker settings. They are not copied because they may reflect one machine's capacity or
/// current task.
async fn report_per_broker_settings(import: &Import<'_>, outcome: &mut Outcome) -> Result<(), Failure> {
    let mut found = Vec::new();
    for broker in import.from.metadata(Topics::None).await?.brokers {
        let resource = Resource::new(ResourceKind::Broker, &broker.id.to_string());
        let set = dynamic_settings(import, &resource, SOURCE_PER_BROKER).await?;
        if !set.is_empty() {
            found.push(format!("broker {} has {}", broker.id, described(&set).join(", ")));
        }
    }
    if !found.is_empty() {
        let line = format!("per-broker settings are not copied: {}", found.join("; "));
        outcome.done(
            &escape(&line),
            json!({ "kind": "single_broker_settings", "values": found, "copied": false }),
        );
    }
    Ok(())
}

async fn dynamic_settings(
    import: &Import<'_>,
    resource: &Resource,
    source: i8,
) -> Result<Vec<KeyChange>, Failure> {
    let mut set = Vec::new();
    for (_, found) in configs::describe(&import.from, std::slice::from_ref(resource), false).await {
        set.extend(of(&found?, source));
    }
    Ok(set)
}

fn of(configs: &[DescribeConfigsResourceResult], source: i8) -> Vec<KeyChange> {
    let set = configs.iter().filter(|config| config.config_source == source);
    let set = set
        .map(|config| (config.name.to_string(), Change::Set, config.value.as_ref().map(ToString::to_string)));
    let mut set: Vec<KeyChange> = set.collect();
    set.sort_by(|one, other| one.0.cmp(&other.0));
    set
}

/// Returns whether Ottla knows a setting and it is independent of its cluster's machines, listeners, files
/// and secrets.
fn is_portable((name, _, value): &KeyChange) -> bool {
    // Config providers read local files.
    let is_of_files = *name == keys::CONFIG_PROVIDERS;
    value.is_some()
        && !is_of_files
        && *name != keys::OTTLA_RESTORED_BROKERS
        && keys::broker_key(name).is_some_and(|key| key.update == Update::ClusterWide && !key.is_sensitive())
}

/// Removes the settings that the target rejects from `wanted` and returns them.
async fn remove_rejected(import: &Import<'_>, all: &Resource, wanted: &mut Vec<KeyChange>) -> Vec<KeyChange> {
    if !is_refused(import, all, wanted).await {
        return Vec::new();
    }
    let mut refused = std::mem::take(wanted);
    // Repeat until nothing changes, because a setting may depend on a later one.
    loop {
        let before = wanted.len();
        for setting in std::mem::take(&mut refused) {
            wanted.push(setting);
            if is_refused(import, all, wanted).await {
                refused.extend(wanted.pop());
            }
        }
        if wanted.len() == before || refused.is_empty() {
            return refused;
        }
    }
}

async fn is_refused(import: &Import<'_>, all: &Resource, settings: &[KeyChange]) -> bool {
    let changes = [(all.clone(), settings.to_vec())];
    let tried = configs::alter(&import.to, &changes, true).await;
    tried.iter().any(|(_, outcome)| {
        outcome.as_ref().is_err_and(|error| {
            matches!(error.code(), Some(ErrorCode::InvalidRequest | ErrorCode::InvalidConfig))
        })
    })
}

fn described(settings: &[KeyChange]) -> Vec<String> {
    let described = settings.iter().map(|(key, _, value)| match value {
        Some(value) => format!("{key}={value}"),
        None => key.clone(),
    });
    described.collect()
}

#[test]
fn listeners_directories_and_secrets_are_not_copied() {
    let is_copied = |name: &str| is_portable(&(name.to_owned(), Change::Set, Some("1".to_owned())));
    for name in ["log.retention.ms", "message.max.bytes", "max.connections.per.ip.overrides"] {
        assert!(is_copied(name), "{name}");
    }
    for name in [
        "listener.name.internal.max.connections",
        "listeners",
        "advertised.listeners",
        "cordoned.log.dirs",
        "config.providers",
        "ssl.keystore.location",
        "ssl.key.password",
        "plugin.of.ours",
    ] {
        assert!(!is_copied(name), "{name}");
    }
}
