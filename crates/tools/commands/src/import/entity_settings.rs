//! Copies per-group settings and client metrics subscriptions.

use std::collections::BTreeSet;

use client::admin::configs::{self, Change, KeyChange, Resource, ResourceKind};
use client::admin::groups;
use model::ErrorCode;
use protocol::messages::describe_configs::DescribeConfigsResourceResult;
use serde_json::json;

use super::Import;
use crate::ui::{Answer, Failure, escape};

/// `config_source` of a client metrics setting, followed by that of a group setting.
const OF_CLIENT_METRICS: i8 = 7;
const OF_GROUP: i8 = 8;

pub(super) async fn copy_those_of_groups(import: &Import<'_>, answer: &mut Answer) -> Result<(), Failure> {
    // Before Kafka 4.1 only existing groups can be listed. Later versions also list configured groups that do
    // not exist yet.
    let listed = groups::list(&import.from, &[]).await?;
    let listed = listed.iter().map(|group| Resource::new(ResourceKind::Group, &group.group_id));
    let mut resources: BTreeSet<Resource> = listed.collect();
    resources.extend(configs::list(&import.from, ResourceKind::Group).await?);
    copy(import, resources.into_iter().collect(), answer).await
}

pub(super) async fn copy_client_metrics(import: &Import<'_>, answer: &mut Answer) -> Result<(), Failure> {
    copy(import, configs::list(&import.from, ResourceKind::ClientMetrics).await?, answer).await
}

/// Applies the settings that are missing or different in the target.
async fn copy(import: &Import<'_>, resources: Vec<Resource>, answer: &mut Answer) -> Result<(), Failure> {
    let mut wanted = Vec::new();
    for (resource, found) in configs::describe(&import.from, &resources, false).await {
        match found {
            Ok(found) => {
                let set = of_entity(&found);
                if !set.is_empty() {
                    wanted.push((resource, set));
                }
            }
            // Groups have no settings before Kafka 4.0.
            Err(error) if error.code() == Some(ErrorCode::InvalidRequest) => return Ok(()),
            Err(error) => answer.fail(error),
        }
    }
    let resources: Vec<Resource> = wanted.iter().map(|(resource, _)| resource.clone()).collect();
    for (resource, known) in configs::describe(&import.to, &resources, false).await {
        let known = known.map(|known| of_entity(&known)).unwrap_or_default();
        if let Some((_, set)) = wanted.iter_mut().find(|(wanted, _)| *wanted == resource) {
            set.retain(|setting| !known.contains(setting));
        }
    }
    wanted.retain(|(_, set)| !set.is_empty());
    let is_dry_run = import.is_dry_run();
    for (resource, altered) in configs::alter(&import.to, &wanted, is_dry_run).await {
        if let Err(error) = altered {
            answer.fail(error);
            continue;
        }
        let set = wanted.iter().find(|(wanted, _)| *wanted == resource).map(|(_, set)| set.as_slice());
        let said = set.unwrap_or_default().iter();
        let said: Vec<String> =
            said.map(|(key, _, value)| format!("{key}={}", value.as_deref().unwrap_or_default())).collect();
        let verb = if is_dry_run { "would get" } else { "has" };
        let (words, kind) = match resource.kind {
            ResourceKind::ClientMetrics => ("client metrics", "client_metrics"),
            _ => ("group", "group_settings"),
        };
        let line = format!("{words} {} {verb} {}", resource.name, said.join(", "));
        let item = json!({ "kind": kind, "name": resource.name, "values": said, "copied": !is_dry_run });
        answer.done(&escape(&line), item);
    }
    Ok(())
}

fn of_entity(configs: &[DescribeConfigsResourceResult]) -> Vec<KeyChange> {
    let set = configs.iter().filter(|config| [OF_CLIENT_METRICS, OF_GROUP].contains(&config.config_source));
    set.map(|config| (config.name.to_string(), Change::Set, config.value.as_ref().map(ToString::to_string)))
        .collect()
}
