//! Copies per-group settings and client metrics subscriptions.

use std::collections::{BTreeMap, BTreeSet};

use client::admin::configs::{self, Change, KeyChange, Resource, ResourceKind};
use client::admin::groups;
use model::ErrorCode;
use protocol::messages::describe_configs::DescribeConfigsResourceResult;
use serde_json::json;

use super::history::Differences;
use super::{Import, Kind};
use crate::ui::{Failure, Outcome, escape};

/// `config_source` of a client metrics setting, followed by that of a group setting.
const SOURCE_CLIENT_METRICS: i8 = 7;
const SOURCE_GROUP: i8 = 8;

pub(super) async fn copy_group_configs(
    import: &Import<'_>,
    differences: &mut Differences,
    outcome: &mut Outcome,
) -> Result<(), Failure> {
    // Before Kafka 4.1 only existing groups can be listed. Later versions also list configured groups that do
    // not exist yet.
    let listed = groups::list(&import.from, &[]).await?;
    let listed = listed.iter().map(|group| Resource::new(ResourceKind::Group, &group.group_id));
    let mut resources: BTreeSet<Resource> = listed.collect();
    resources.extend(configs::list(&import.from, ResourceKind::Group).await?);
    copy(import, resources.into_iter().collect(), differences, outcome).await
}

pub(super) async fn copy_client_metrics(
    import: &Import<'_>,
    differences: &mut Differences,
    outcome: &mut Outcome,
) -> Result<(), Failure> {
    copy(import, configs::list(&import.from, ResourceKind::ClientMetrics).await?, differences, outcome).await
}

/// Applies the settings that are missing or different in the target.
async fn copy(
    import: &Import<'_>,
    resources: Vec<Resource>,
    differences: &mut Differences,
    outcome: &mut Outcome,
) -> Result<(), Failure> {
    let mut wanted = BTreeMap::new();
    for (resource, found) in configs::describe(&import.from, &resources, false).await {
        match found {
            Ok(found) => {
                let set = entity_overrides(&found);
                if !set.is_empty() {
                    wanted.insert(resource, set);
                }
            }
            // Groups have no settings before Kafka 4.0.
            Err(error) if error.code() == Some(ErrorCode::InvalidRequest) => return Ok(()),
            Err(error) => outcome.fail(error),
        }
    }
    let resources: Vec<Resource> = wanted.keys().cloned().collect();
    for (resource, known) in configs::describe(&import.to, &resources, false).await {
        let known = known.map_or_default(|known| entity_overrides(&known));
        if let Some(set) = wanted.get_mut(&resource) {
            let kind = if resource.kind == ResourceKind::Group { Kind::Groups } else { Kind::ClientMetrics };
            differences.retain_settings(kind, &resource.name, set, &known);
        }
    }
    wanted.retain(|_, set| !set.is_empty());
    let changes: Vec<_> = wanted.clone().into_iter().collect();
    let is_dry_run = import.is_dry_run();
    for (resource, altered) in configs::alter(&import.to, &changes, is_dry_run).await {
        if let Err(error) = altered {
            outcome.fail(error);
            continue;
        }
        let set = wanted.get(&resource).map(Vec::as_slice);
        let text = set.unwrap_or_default().iter();
        let text: Vec<String> =
            text.map(|(key, _, value)| format!("{key}={}", value.as_deref().unwrap_or_default())).collect();
        let verb = if is_dry_run { "would get" } else { "has" };
        let (words, kind) = match resource.kind {
            ResourceKind::ClientMetrics => ("client metrics", "client_metrics"),
            _ => ("group", "group_settings"),
        };
        let line = format!("{words} {} {verb} {}", resource.name, text.join(", "));
        let item = json!({ "kind": kind, "name": resource.name, "values": text, "copied": !is_dry_run });
        outcome.done(&escape(&line), item);
    }
    Ok(())
}

fn entity_overrides(configs: &[DescribeConfigsResourceResult]) -> Vec<KeyChange> {
    let set =
        configs.iter().filter(|config| [SOURCE_CLIENT_METRICS, SOURCE_GROUP].contains(&config.config_source));
    set.map(|config| (config.name.to_string(), Change::Set, config.value.as_ref().map(ToString::to_string)))
        .collect()
}
