//! Sets and resets a topic's settings.

use std::collections::BTreeMap;

use client::ClientError;
use client::admin::configs::{Change, KeyChange, Resource, ResourceKind};
use plans::{Operation, Permission, Settings};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::preview::{Preview, applied, failure, groups, outdated};
use super::target::Target;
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
    let settings = Settings::of_topic(&user.cluster, name).await?;
    let edits = edits(&settings, form)?;
    let resource = Resource::new(ResourceKind::Topic, name);
    let planned = plans::config::plan(&user.controllers, &resource, &changes(&edits)).await;
    let planned = planned.map_err(|error| refusal(name, error))?;
    let mut preview = Preview::of(planned.plan, name);
    preview.block(edits.is_empty().then(|| "Nothing would change.".to_owned()));
    let row = |edit: &Edit| json!({ "key": edit.key, "from": settings.text(&edit.key), "to": planned.after.get(&edit.key), "is_reset": edit.to.is_none() });
    let body = json!({
        "topic": name,
        "changes": edits.iter().map(row).collect::<Value>(),
        "expiring": planned.expiring.map(|records| json!({ "records": records, "groups": groups(&planned.readers) })),
    });
    let retention = BTreeMap::from(RETENTION_KEYS.map(|key| (key, settings.text(key))));
    let plan = json!({ "topic_id": target.topic.id.to_string(), "edits": edits, "retention": retention });
    Ok(preview.into_page(body, plan, command(user, name, &edits)))
}

pub(super) async fn apply(user: &User, name: &str, plan: Plan) -> Result<Page, Failure> {
    Target::load(user, name).await?.unprotected()?.previewed_as(&plan.topic_id)?;
    let settings = Settings::of_topic(&user.cluster, name).await?;
    let edited = plan.edits.iter().find(|edit| settings.own(&edit.key) != edit.from.as_deref());
    let related = plan.retention.iter().find(|(key, value)| settings.text(key) != value.as_deref());
    if let Some(key) = edited.map(|edit| &edit.key).or(related.map(|(key, _)| key)) {
        return Err(outdated(format_args!("{key} has changed since the preview")));
    }
    let resource = Resource::new(ResourceKind::Topic, name);
    plans::config::apply(&user.controllers, &resource, &changes(&plan.edits))
        .await
        .map_err(|error| refusal(name, error))?;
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
        let from = settings.own(&key).map(str::to_owned);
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

fn changes(edits: &[Edit]) -> Vec<KeyChange> {
    let change = |edit: &Edit| {
        (edit.key.clone(), if edit.to.is_some() { Change::Set } else { Change::Delete }, edit.to.clone())
    };
    edits.iter().map(change).collect()
}

fn refusal(name: &str, error: ClientError) -> Failure {
    failure(Permission::Topic(Operation::AlterConfigs, name), "change the settings", error)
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
