//! Sets and resets settings. Those of a topic, and the brokers' defaults that topics inherit, can destroy records.

mod defaults;
mod effects;

use std::collections::{BTreeMap, BTreeSet};

use client::admin::configs::{self, KeyChange, Resource, ResourceKind};
use client::{ClientError, Cluster, Topic};

use crate::effect;
use crate::{Plan, Reader, Settings};
use effects::{Change, Transition};

#[derive(Debug, Default)]
pub struct ConfigChange {
    pub plan: Plan,
    /// The values that a topic's changed keys will have. `None` is an inherited value that the user may not read.
    pub after: BTreeMap<String, Option<String>>,
    /// The number of records that the next retention check deletes, if a limit becomes stricter.
    pub expiring: Option<u64>,
    /// The groups of the topics that lose records.
    pub readers: Vec<Reader>,
}

/// Plans `changes`, each of which sets or deletes a key. Fails if the brokers would not accept them.
pub async fn plan(
    cluster: &Cluster,
    resource: &Resource,
    changes: &[KeyChange],
) -> Result<ConfigChange, ClientError> {
    alter(cluster, resource, changes, true).await?;
    let keys: Vec<&str> = changes.iter().map(|(key, ..)| key.as_str()).collect();
    let mut change =
        ConfigChange { plan: Plan::new(format!("change {}", keys.join(", "))), ..ConfigChange::default() };
    let transitions = match resource.kind {
        ResourceKind::Topic => of_topic(cluster, &resource.name, changes, &mut change.after).await,
        ResourceKind::Broker => {
            Box::pin(defaults::transitions(cluster, resource, changes, &mut change.plan)).await
        }
        _ => Ok(Vec::new()),
    };
    match transitions {
        Ok(transitions) => Box::pin(effects::assess(cluster, &transitions, &mut change)).await,
        Err(error) if keys.iter().any(|key| effects::may_delete(key)) => {
            change.plan.destroys(format!("Failed to check which records this deletes: {error}."));
        }
        Err(_) => {}
    }
    Ok(change)
}

/// Makes the changes, and for a topic waits until the brokers describe it with them.
pub async fn apply(cluster: &Cluster, resource: &Resource, changes: &[KeyChange]) -> Result<(), ClientError> {
    alter(cluster, resource, changes, false).await?;
    if resource.kind != ResourceKind::Topic || cluster.is_of_controllers() {
        return Ok(());
    }
    effect::confirm("the topic has the new settings", || is_applied(cluster, &resource.name, changes)).await
}

async fn is_applied(cluster: &Cluster, topic: &str, changes: &[KeyChange]) -> Result<bool, ClientError> {
    let settings = Settings::of_topic(cluster, topic).await?;
    Ok(changes.iter().all(|(key, _, wanted)| match (settings.own(key), wanted) {
        (Some(found), Some(wanted)) => is_same_value(found, wanted),
        (Some(_), None) => false,
        // Brokers leave out some keys, and the values of sensitive ones.
        (None, wanted) => wanted.is_none() || settings.text(key).is_none(),
    }))
}

/// Compares two values of a key, which a broker may describe in another spelling than it was given.
#[must_use]
pub fn is_same_value(one: &str, other: &str) -> bool {
    let items = |text: &str| text.split(',').map(|item| item.trim().to_lowercase()).collect::<BTreeSet<_>>();
    let number = |text: &str| text.trim().parse::<f64>().ok();
    items(one) == items(other) || number(one).is_some_and(|one| Some(one) == number(other))
}

async fn alter(
    cluster: &Cluster,
    resource: &Resource,
    changes: &[KeyChange],
    validate_only: bool,
) -> Result<(), ClientError> {
    let mut changes = changes.to_vec();
    // The user has named these keys and seen the plan, unlike with a tool that removes whatever its file omits.
    for (_, change, _) in changes.iter_mut().filter(|(_, change, _)| *change == configs::Change::Delete) {
        *change = configs::Change::Reset;
    }
    let answers = configs::alter(cluster, &[(resource.clone(), changes)], validate_only).await;
    answers.into_iter().try_for_each(|(_, altered)| altered)
}

async fn of_topic(
    cluster: &Cluster,
    name: &str,
    changes: &[KeyChange],
    after: &mut BTreeMap<String, Option<String>>,
) -> Result<Vec<Transition>, ClientError> {
    if cluster.is_of_controllers() {
        return Err(ClientError::Invalid("controllers do not have the records".to_owned()));
    }
    cluster.forget_topic(name);
    // The controller knows the topic, but this broker may not yet.
    let topic = cluster.await_topic(name).await;
    let settings = Settings::of_topic(cluster, name).await?;
    for (key, _, value) in changes {
        after.insert(key.clone(), value.clone().or_else(|| settings.inherited(key)));
    }
    if after.values().any(Option::is_none) {
        let broker = Settings::of_any_broker(cluster).await.unwrap_or_default();
        for (key, value) in after.iter_mut().filter(|(_, value)| value.is_none()) {
            *value = defaults::of_topics(&broker, key);
        }
    }
    let change = Change { before: settings, after: after.clone() };
    match topic {
        Ok(topic) => Ok(vec![Transition { topic: Topic::clone(&topic), change }]),
        // AlterConfigs does not imply Describe, which a harmless change does not need.
        Err(error) if change.may_delete() => Err(error),
        Err(_) => Ok(Vec::new()),
    }
}

#[test]
fn values_are_compared_as_a_broker_parses_them() {
    for (one, other) in
        [("compact, delete", "delete,compact"), ("TRUE", "true"), ("0.50", "0.5"), ("+7", "7")]
    {
        assert!(is_same_value(one, other), "{one}");
    }
    assert!(!is_same_value("compact", "compact,delete") && !is_same_value("1", "10"));
}
