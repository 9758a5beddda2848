//! Sets and resets a topic's settings.

mod effects;

use std::collections::BTreeMap;

use client::admin::configs::{self, Change, Resource, ResourceKind};
use config::ConfigSource;
use security::acl::Operation;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::permission::Permission;
use super::preview::{Preview, applied, outdated};
use super::target::{Settings, Target};
use crate::answer::{Failure, Page};
use crate::command::all_of;
use crate::missing::Missing;
use crate::user::User;

/// Maximum number of keys in one change. A topic has fewer.
const KEYS_MAX: usize = 100;
const KEY_BYTES_MAX: usize = 255;
/// The longest string that the protocol can carry.
const VALUE_BYTES_MAX: usize = 32_767;
/// The keys that together decide which records a change expires.
const RETENTION_KEYS: [&str; 3] = ["cleanup.policy", "retention.bytes", "retention.ms"];
const TOPIC: i8 = ConfigSource::Topic as i8;

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Form {
    /// New values by key. `None` removes the topic's own value.
    settings: BTreeMap<String, Option<String>>,
}

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Plan {
    topic_id: String,
    edits: Vec<Edit>,
    /// The values of [`RETENTION_KEYS`] in the preview.
    #[serde(default)]
    retention: BTreeMap<String, Option<String>>,
}

/// A change of the topic's own value of a key. `None` means that the topic inherits the value.
#[derive(Debug, Deserialize, Serialize)]
#[serde(deny_unknown_fields)]
struct Edit {
    key: String,
    from: Option<String>,
    to: Option<String>,
}

pub(super) async fn preview(user: &User, name: &str, form: Form) -> Result<Page, Failure> {
    let target = Target::load(user, name).await?.unprotected()?;
    let settings = Settings::of(user, Resource::new(ResourceKind::Topic, name)).await?;
    let edits = edits(&settings, form)?;
    alter(user, name, &edits, true).await?;
    let mut preview = Preview::default();
    preview.block(edits.is_empty().then(|| "Nothing would change.".to_owned()));
    let needs_broker = edits
        .iter()
        .any(|edit| edit.to.is_none() && inherited(&settings, &Settings::default(), &edit.key).is_none());
    let broker =
        if needs_broker { target.broker_settings(&mut preview.missing).await } else { Settings::default() };
    let mut after = BTreeMap::new();
    for edit in &edits {
        after.insert(&*edit.key, edit.to.clone().or_else(|| inherited(&settings, &broker, &edit.key)));
    }
    let row = |edit: &Edit| json!({ "key": edit.key, "from": settings.text(&edit.key), "to": after.get(&*edit.key), "is_reset": edit.to.is_none() });
    let mut body = json!({ "topic": name, "changes": edits.iter().map(row).collect::<Value>() });
    body["expiring"] = effects::assess(&target, &settings, &after, &mut preview).await;
    let retention = BTreeMap::from(RETENTION_KEYS.map(|key| (key, settings.text(key))));
    let plan = json!({ "topic_id": target.id.to_string(), "edits": edits, "retention": retention });
    Ok(preview.into_page(body, plan, command(user, name, &edits)))
}

pub(super) async fn apply(user: &User, name: &str, plan: Plan) -> Result<Page, Failure> {
    Target::load(user, name).await?.unprotected()?.previewed_as(&plan.topic_id)?;
    let settings = Settings::of(user, Resource::new(ResourceKind::Topic, name)).await?;
    let edited = plan.edits.iter().find(|edit| own(&settings, &edit.key) != edit.from.as_deref());
    let related = plan.retention.iter().find(|(key, value)| settings.text(key) != value.as_deref());
    if let Some(key) = edited.map(|edit| &edit.key).or(related.map(|(key, _)| key)) {
        return Err(outdated(format_args!("{key} has changed since the preview")));
    }
    alter(user, name, &plan.edits, false).await?;
    Ok(applied(json!({ "topic": name }), Missing::default()))
}

/// Converts the form, leaving out the keys that already have the requested value.
fn edits(settings: &Settings, form: Form) -> Result<Vec<Edit>, Failure> {
    if form.settings.len() > KEYS_MAX {
        return Err(Failure::bad(format!("settings: send at most {KEYS_MAX} keys")));
    }
    let mut edits = Vec::new();
    for (key, value) in form.settings {
        let to = value.map(|value| convert(&key, &value)).transpose()?;
        let from = own(settings, &key).map(str::to_owned);
        if from != to {
            edits.push(Edit { key, from, to });
        }
    }
    Ok(edits)
}

/// Converts a value such as `7d` to the number that the key takes.
fn convert(key: &str, value: &str) -> Result<String, Failure> {
    if key.len() > KEY_BYTES_MAX || value.len() > VALUE_BYTES_MAX {
        return Err(Failure::bad(format!(
            "settings: a key may have {KEY_BYTES_MAX} bytes, and a value {VALUE_BYTES_MAX}"
        )));
    }
    if config::keys::topic_key(key).is_none() {
        // For a key without a near one, the broker gives the verdict.
        let near = config::nearest(key, config::keys::topic_keys().map(|known| known.name));
        if let Some(near) = near {
            return Err(Failure::bad(format!("{key} is not a topic setting; did you mean {near}?")));
        }
    }
    query::units::with_units(key, value.trim()).map_err(Failure::bad)
}

fn own<'a>(settings: &'a Settings, key: &str) -> Option<&'a str> {
    settings.0.get(key).filter(|config| config.config_source == TOPIC)?.value.as_deref()
}

/// Returns the value that `key` has without the topic's own, or `None` if that is unknown.
///
/// DescribeConfigs lists no synonyms for a value that comes from a broker key in another unit, such as `log.retention.hours`. Only the
/// `broker`'s settings reveal those.
fn inherited(settings: &Settings, broker: &Settings, key: &str) -> Option<String> {
    let synonym = settings.0.get(key)?.synonyms.iter().find(|synonym| synonym.source != TOPIC);
    if let Some(value) = synonym.and_then(|synonym| synonym.value.as_deref()) {
        return Some(value.to_owned());
    }
    let declared = config::keys::topic_key(key)?;
    let Some(broker_key) = declared.broker_key else { return declared.default.map(str::to_owned) };
    config::broker_synonyms(broker_key).into_iter().find_map(|name| {
        let unit_ms = match name.rsplit('.').next() {
            Some("hours") => 3_600_000,
            Some("minutes") => 60_000,
            _ => return broker.text(name).map(str::to_owned),
        };
        Some(broker.number(name)?.saturating_mul(unit_ms).max(-1).to_string())
    })
}

async fn alter(user: &User, name: &str, edits: &[Edit], validate_only: bool) -> Result<(), Failure> {
    let change = |edit: &Edit| {
        (edit.key.clone(), if edit.to.is_some() { Change::Set } else { Change::Delete }, edit.to.clone())
    };
    let wanted = [(Resource::new(ResourceKind::Topic, name), edits.iter().map(change).collect())];
    let failure =
        |error| Permission::Topic(Operation::AlterConfigs, name).failure("change the settings", error);
    let answers = configs::alter(&user.controllers, &wanted, validate_only).await;
    answers.into_iter().try_for_each(|(_, altered)| altered.map_err(failure))
}

fn command(user: &User, name: &str, edits: &[Edit]) -> String {
    let set = edits.iter().filter_map(|edit| Some(format!("{}={}", edit.key, edit.to.as_ref()?)));
    let unset = edits.iter().filter(|edit| edit.to.is_none()).map(|edit| edit.key.clone());
    let verbs = [("config set", set.collect::<Vec<_>>()), ("config unset", unset.collect())];
    all_of(
        verbs.into_iter().filter(|(_, words)| !words.is_empty()).map(|(verb, words)| {
            user.ottla_command(verb).argument(&format!("topic:{name}")).arguments(&words)
        }),
    )
}

#[cfg(test)]
mod tests {
    use protocol::messages::describe_configs::DescribeConfigsResourceResult;

    use super::*;

    pub(super) fn settings(pairs: &[(&str, &str)]) -> Settings {
        let config = |value: &str| DescribeConfigsResourceResult {
            value: Some(value.into()),
            config_source: TOPIC,
            ..DescribeConfigsResourceResult::default()
        };
        Settings(pairs.iter().map(|(key, value)| ((*key).to_owned(), config(value))).collect())
    }

    #[test]
    fn a_reset_retention_is_converted_from_the_brokers_unit() {
        let topic = settings(&[("retention.ms", "5")]);
        let after_reset = |broker: &[(&str, &str)]| inherited(&topic, &settings(broker), "retention.ms");
        assert_eq!(after_reset(&[("log.retention.hours", "2")]).as_deref(), Some("7200000"));
        assert_eq!(
            after_reset(&[("log.retention.hours", "2"), ("log.retention.minutes", "1")]).as_deref(),
            Some("60000")
        );
        assert_eq!(after_reset(&[("log.retention.hours", "-1")]).as_deref(), Some("-1"));
        assert_eq!(after_reset(&[]), None);
    }
}
