//! The brokers' settings that topics inherit.

use std::collections::BTreeMap;

use client::admin::configs::{self, Details, KeyChange, Resource, ResourceKind};
use client::{ClientError, Cluster, Topics};
use config::ConfigSource;

use super::effects::{Change, KEYS, POLICY, Transition};
use crate::{Permission, Plan, Settings};

/// Returns the value of a topic's `key` if the topic does not set it, according to a broker's settings.
pub(super) fn of_topics(broker: &Settings, key: &str) -> Option<String> {
    resolve(key, |name| broker.text(name).map(str::to_owned))
}

/// Finds the default of a topic's `key`, given the value of each broker key. Some of those have another unit.
fn resolve(key: &str, value_of: impl Fn(&str) -> Option<String>) -> Option<String> {
    let declared = config::keys::topic_key(key)?;
    let Some(broker_key) = declared.broker_key else { return declared.default.map(str::to_owned) };
    config::broker_synonyms(broker_key).into_iter().find_map(|name| {
        let unit_ms = match name.rsplit('.').next() {
            Some("hours") => 3_600_000,
            Some("minutes") => 60_000,
            _ => return value_of(name),
        };
        Some(value_of(name)?.parse::<i64>().ok()?.saturating_mul(unit_ms).max(-1).to_string())
    })
}

/// Returns the value of a broker's key after `changes` to one layer of its configuration.
fn changed(broker: &Settings, name: &str, layer: ConfigSource, changes: &[KeyChange]) -> Option<String> {
    let Some((_, _, new)) = changes.iter().find(|(key, ..)| key == name) else {
        return broker.text(name).map(str::to_owned);
    };
    let synonyms = broker.0.get(name).into_iter().flat_map(|config| &config.synonyms);
    let others = synonyms.filter(|synonym| *synonym.name == *name && synonym.source != layer as i8);
    let others = others.filter_map(|synonym| Some((synonym.source, synonym.value.as_deref()?)));
    // The layer with the lowest code takes precedence.
    others.chain(new.as_deref().map(|value| (layer as i8, value))).min().map(|(_, value)| value.to_owned())
}

/// Returns the topics that inherit a default which `changes` alter.
pub(super) async fn transitions(
    cluster: &Cluster,
    resource: &Resource,
    changes: &[KeyChange],
    plan: &mut Plan,
) -> Result<Vec<Transition>, ClientError> {
    let is_changed = |key: &&str| {
        let broker_key = config::keys::topic_key(key).and_then(|key| key.broker_key);
        changes.iter().any(|(name, ..)| Some(name.as_str()) == broker_key)
    };
    let keys: Vec<&str> = KEYS.into_iter().filter(is_changed).collect();
    if keys.is_empty() {
        return Ok(Vec::new());
    }
    let metadata = cluster.metadata(Topics::All).await?;
    let only: Option<i32> = resource.name.parse().ok();
    let layer = if only.is_some() { ConfigSource::DynamicBroker } else { ConfigSource::DynamicDefaultBroker };
    let ids: Vec<i32> =
        only.map_or_else(|| metadata.brokers.iter().map(|it| it.id.0).collect(), |id| vec![id]);
    let mut may_delete = false;
    // A broker with a value of its own is not affected. Any other one can come to lead a partition.
    let mut defaults: BTreeMap<String, Option<String>> = BTreeMap::new();
    for id in ids {
        let broker = Settings::of(cluster, Resource::new(ResourceKind::Broker, &id.to_string())).await?;
        let mut after_all = BTreeMap::new();
        for key in &keys {
            let after = resolve(key, |name| changed(&broker, name, layer, changes));
            if after != of_topics(&broker, key) {
                defaults.entry((*key).to_owned()).or_insert_with(|| after.clone());
                after_all.insert((*key).to_owned(), after);
            }
        }
        may_delete |= may_delete_somewhere(&broker, &after_all);
    }
    if defaults.is_empty() {
        return Ok(Vec::new());
    }
    let mut topics = metadata.topics;
    for topic in &mut topics {
        topic.partitions.retain(|it| only.is_none_or(|id| it.replicas.iter().any(|replica| replica.0 == id)));
    }
    let resources: Vec<_> = topics.iter().map(|it| Resource::new(ResourceKind::Topic, &it.name)).collect();
    let details = Details { synonyms: true, documentation: false };
    let described = configs::describe_keys(cluster, &resources, &KEYS, details).await;
    let mut is_incomplete = Permission::DESCRIBE_ALL_TOPICS.refusal(cluster).await.is_some();
    let mut transitions = Vec::new();
    for (topic, (_, before)) in topics.into_iter().zip(described) {
        let Ok(before) = before.map(Settings::from) else {
            is_incomplete = true;
            continue;
        };
        let mut after = defaults.clone();
        after.retain(|key, _| before.follows_brokers(key));
        transitions.push(Transition { topic, change: Change { before, after } });
    }
    if is_incomplete && may_delete {
        plan.destroys("Topics whose settings you may not describe can inherit this too, and lose records.");
    }
    Ok(transitions)
}

/// Returns whether new defaults can delete records of a topic whose own settings are unknown.
fn may_delete_somewhere(broker: &Settings, after: &BTreeMap<String, Option<String>>) -> bool {
    let defaults: Vec<(&str, String)> =
        KEYS.into_iter().filter_map(|key| Some((key, of_topics(broker, key)?))).collect();
    let mut before: Vec<(&str, &str)> = defaults.iter().map(|(key, value)| (*key, value.as_str())).collect();
    before.push((POLICY, "compact,delete"));
    after.contains_key(POLICY)
        || Change { before: Settings::with(&before), after: after.clone() }.may_delete()
}

#[cfg(test)]
mod tests {
    use protocol::messages::describe_configs::DescribeConfigsSynonym;

    use super::*;

    #[test]
    fn a_default_is_converted_from_the_brokers_unit() {
        let default = |broker: &[(&str, &str)]| of_topics(&Settings::with(broker), "retention.ms");
        assert_eq!(default(&[("log.retention.hours", "2")]).as_deref(), Some("7200000"));
        assert_eq!(
            default(&[("log.retention.hours", "2"), ("log.retention.minutes", "1")]).as_deref(),
            Some("60000")
        );
        assert_eq!(default(&[("log.retention.hours", "-1")]).as_deref(), Some("-1"));
        assert_eq!(default(&[]), None);
    }

    #[test]
    fn a_brokers_own_value_hides_the_clusters_until_it_is_reset() {
        const KEY: &str = "log.retention.ms";
        let mut broker = Settings::with(&[(KEY, "9"), ("log.retention.hours", "1")]);
        let own = DescribeConfigsSynonym {
            name: KEY.into(),
            value: Some("9".into()),
            source: ConfigSource::DynamicBroker as i8,
            ..DescribeConfigsSynonym::default()
        };
        broker.0.get_mut(KEY).unwrap().synonyms.push(own);
        let after = |layer, value: Option<&str>| {
            let changes = [(KEY.to_owned(), configs::Change::Set, value.map(str::to_owned))];
            resolve("retention.ms", |name| changed(&broker, name, layer, &changes)).unwrap()
        };
        assert_eq!(after(ConfigSource::DynamicDefaultBroker, Some("5")), "9");
        assert_eq!(after(ConfigSource::DynamicBroker, Some("5")), "5");
        assert_eq!(after(ConfigSource::DynamicBroker, None), "3600000");
    }
}
