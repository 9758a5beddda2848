//! Quotas on byte rates, request time, controller mutations and connections.

use client::admin::quotas as client_quotas;
use plans::quota::QuotaChange;
use protocol::messages::describe_client_quotas::EntryData;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value, json};

use crate::answer::{Failure, Page};
use crate::command::{Command, all_of};
use crate::missing::Missing;
use crate::pages::access_plan;
use crate::user::User;

const DEFAULT: &str = "default";

/// The quotas of a user, client ID, user and client ID, or IP address, in the form that the page displays and
/// submits.
#[derive(Clone, Debug, Deserialize, PartialEq, Serialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Quota {
    #[serde(rename = "for")]
    of: Vec<Part>,
    /// In an update, null removes a limit and omitted limits are unchanged.
    limits: Map<String, Value>,
}

#[derive(Clone, Debug, Deserialize, PartialEq, Serialize)]
#[serde(deny_unknown_fields)]
struct Part {
    /// `user`, `client-id` or `ip`
    #[serde(rename = "type")]
    kind: String,
    /// `None` is the default for all entities without a quota of their own.
    name: Option<String>,
}

pub(crate) async fn quotas(user: &User) -> Result<Value, Failure> {
    let entries = client_quotas::describe(&user.cluster).await?;
    let mut quotas: Vec<Value> = entries.iter().map(|entry| json!(Quota::of(entry))).collect();
    quotas.sort_by_key(|quota| quota["for"].to_string());
    Ok(quotas.into())
}

/// Sets and removes limits.
pub(crate) async fn alter(user: &User, quota: &Quota) -> Result<Page, Failure> {
    let (mut change, command) = plan(user, quota).await?;
    change.apply(&user.controllers).await?;
    let body = json!({ "done": true, "limits": change.effects("is"), "warnings": change.plan.warnings });
    Ok(Page::new(body, command, Missing::default()))
}

pub(crate) async fn preview(user: &User, quota: &Quota) -> Result<Page, Failure> {
    let (change, command) = plan(user, quota).await?;
    Ok(access_plan::preview(&change.plan, json!({ "limits": change.effects("would be") }), command))
}

/// Returns the change and its command.
async fn plan(user: &User, quota: &Quota) -> Result<(QuotaChange, String), Failure> {
    let limits = quota.checked()?;
    let command = command(user, quota, &limits);
    let entity = quota.of.iter().map(|part| (part.kind.clone(), part.name.clone())).collect();
    let change = plans::quota::change(&user.controllers, entity, limits).await?;
    access_plan::check(&change.plan)?;
    Ok((change, command))
}

impl Quota {
    fn of(entry: &EntryData) -> Self {
        let part = |part: &protocol::messages::describe_client_quotas::EntityData| Part {
            kind: part.entity_type.to_string(),
            name: part.entity_name.as_ref().map(ToString::to_string),
        };
        Self {
            of: entry.entity.iter().map(part).collect(),
            limits: entry.values.iter().map(|value| (value.key.to_string(), json!(value.value))).collect(),
        }
    }

    /// Validates the update and returns its limits, sorted by name. The controller validates the names.
    fn checked(&self) -> Result<Vec<(String, Option<f64>)>, Failure> {
        if let Some(part) = self.of.iter().find(|part| entity_type(&part.kind).is_none()) {
            return Err(Failure::bad(format!(
                "type: {:?} is invalid, expected user, client-id or ip",
                part.kind
            )));
        }
        if !(1..=2).contains(&self.of.len()) || self.limits.is_empty() {
            return Err(Failure::bad("specify an entity of one or two parts, and at least one limit"));
        }
        let limit = |(key, value): (&String, &Value)| match value {
            Value::Null => Ok((key.clone(), None)),
            value => match value.as_f64() {
                Some(number) => Ok((key.clone(), Some(number))),
                None => Err(Failure::bad(format!("{key}: {value} is not a valid number"))),
            },
        };
        self.limits.iter().map(limit).collect()
    }
}

/// Returns the entity type name that `kafka-configs.sh` uses.
fn entity_type(kind: &str) -> Option<&'static str> {
    match kind {
        "user" => Some("users"),
        "client-id" => Some("clients"),
        "ip" => Some("ips"),
        _ => None,
    }
}

fn command(user: &User, quota: &Quota, limits: &[(String, Option<f64>)]) -> String {
    let set = limits.iter().filter_map(|(key, value)| Some(format!("{key}={}", (*value)?)));
    let removed = limits.iter().filter(|(_, value)| value.is_none()).map(|(key, _)| key.clone());
    let (set, removed): (Vec<String>, Vec<String>) = (set.collect(), removed.collect());
    // To `ottla quota`, this name means the default entity.
    if quota.of.iter().any(|part| part.name.as_deref() == Some(DEFAULT)) {
        return kafka_command(user, quota, &[("--add-config", set), ("--delete-config", removed)]);
    }
    let verbs = [("quota set", set), ("quota delete", removed)];
    all_of(verbs.into_iter().filter(|(_, words)| !words.is_empty()).map(|(verb, words)| {
        let entity = |command: Command, part: &Part| {
            command.option(&format!("--{}", part.kind), part.name.as_deref().unwrap_or(DEFAULT))
        };
        quota.of.iter().fold(user.ottla_command(verb), entity).arguments(&words)
    }))
}

fn kafka_command(user: &User, quota: &Quota, changes: &[(&str, Vec<String>)]) -> String {
    let mut command = user.command("kafka-configs.sh").with("--alter");
    for (option, values) in changes.iter().filter(|(_, values)| !values.is_empty()) {
        command = command.option(option, &values.join(","));
    }
    for part in &quota.of {
        command = command.with("--entity-type").with(entity_type(&part.kind).unwrap_or_default());
        command = match &part.name {
            Some(name) => command.option("--entity-name", name),
            None => command.with("--entity-default"),
        };
    }
    command.into()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn quotas_round_trip_and_errors_name_the_field() {
        let checked = |body: Value| {
            let quota: Quota = serde_json::from_value(body).map_err(|error| error.to_string())?;
            quota.checked().map_err(|failure| failure.to_string())
        };
        let whose = json!([{ "type": "user", "name": null }]);
        let limits = json!({ "producer_byte_rate": 1024.0, "request_percentage": null });
        assert_eq!(
            checked(json!({ "for": whose, "limits": limits })),
            Ok(vec![("producer_byte_rate".into(), Some(1024.0)), ("request_percentage".into(), None)])
        );
        for (body, message) in [
            (json!({ "for": whose, "limits": {} }), "at least one limit"),
            (json!({ "for": [], "limits": limits }), "specify an entity"),
            (
                json!({ "for": whose, "limits": { "producer_byte_rate": "fast" } }),
                "producer_byte_rate: \"fast\"",
            ),
            (json!({ "for": [{ "type": "group", "name": "g" }], "limits": limits }), "type: \"group\""),
        ] {
            let error = checked(body).unwrap_err();
            assert!(error.contains(message), "{error}");
        }
    }
}
