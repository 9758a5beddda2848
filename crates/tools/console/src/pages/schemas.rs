//! The schema registry: subjects, their versions with a diff, and compatibility levels.

use std::sync::Arc;

use client::schema_registry::{Definition, Reference, StoredSchema, Version};
use client::{SchemaId, SchemaRegistry};
use schema_formats::diff;
use serde::Deserialize;
use serde_json::{Map, Value, json};

use super::configs::{Resource, configs};
use crate::answer::{Failure, Page};
use crate::command::{Command, all_of};
use crate::compute;
use crate::missing::Missing;
use crate::parameters::Parameters;
use crate::user::User;

/// Maximum number of subjects that a list describes. Each takes two calls.
const SUBJECTS_MAX: usize = 100;
/// Maximum number of lines of a diff.
const DIFF_LINES_MAX: usize = 5_000;
const DIFF_CONTEXT_LINES: usize = 4;
const LEVEL: &str = "compatibility";

/// A new compatibility level.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct LevelChange {
    /// `None` for the global level.
    subject: Option<String>,
    /// `None` removes the scope's settings, so that the inherited ones apply.
    level: Option<String>,
}

fn registry(user: &User) -> SchemaRegistry {
    SchemaRegistry::of_cluster(Arc::clone(&user.cluster))
}

/// Lists the subjects whose names contain `search`.
pub(crate) async fn page(user: &User, query: &Parameters) -> Result<Page, Failure> {
    let (registry, mut missing) = (registry(user), Missing::ignoring_denials());
    let search = query.get("search").unwrap_or_default().to_lowercase();
    let mut body = subjects(&registry, |name| name.to_lowercase().contains(&search)).await?;
    match registry.effective_config(None).await {
        Ok(config) => body[LEVEL] = config.get(LEVEL).cloned().into(),
        Err(error) => Failure::from(error).add_to(&mut missing, "the global compatibility level"),
    }
    let command = match user.ottla_command("schema list") {
        command if search.is_empty() => command,
        command => command.option("--match", &format!("(?i){}", regex::escape(&search))),
    };
    Ok(Page::new(body, command, missing))
}

/// Lists a topic's subjects and its validation settings.
pub(crate) async fn of_topic(user: &User, topic: &str) -> Result<Page, Failure> {
    let mut missing = Missing::ignoring_denials();
    // `TopicRecordNameStrategy` appends a record's full name, which has no dash.
    let is_of_topic = |name: &str| name.rsplit_once('-').is_some_and(|(prefix, _)| prefix == topic);
    let mut body = subjects(&registry(user), is_of_topic).await?;
    match configs(user, Resource::Topic(topic.to_owned())).await {
        Ok(configs) => {
            let is_relevant = |config: &&Value| {
                config["name"].as_str().is_some_and(|name| name.contains(".schema.validation"))
            };
            let relevant = configs.as_array().into_iter().flatten().filter(is_relevant);
            let pair = |config: &Value| {
                (config["name"].as_str().unwrap_or_default().to_owned(), config["value"].clone())
            };
            body["validation"] = relevant.map(pair).collect::<Map<_, _>>().into();
        }
        Err(error) => error.add_to(&mut missing, "the topic's validation settings"),
    }
    let pattern = format!("^{}-[^-]*$", regex::escape(topic));
    Ok(Page::new(body, user.ottla_command("schema list").option("--match", &pattern), missing))
}

async fn subjects(registry: &SchemaRegistry, is_wanted: impl Fn(&str) -> bool) -> Result<Value, Failure> {
    let mut names = registry.subjects(false).await?;
    names.retain(|name| is_wanted(name));
    let mut rows = Vec::new();
    for name in names.iter().take(SUBJECTS_MAX) {
        // A user may be allowed to list a subject but not to read it, which leaves its details null.
        let latest = registry.version(name, Version::Latest, false).await.ok();
        let config = registry.effective_config(Some(name)).await.unwrap_or_default();
        rows.push(json!({
            "name": name,
            "format": latest.as_ref().map(|latest| &latest.definition.kind),
            "version": latest.as_ref().map(|latest| latest.version),
            "id": latest.as_ref().map(|latest| latest.id),
            LEVEL: config.get(LEVEL),
        }));
    }
    Ok(json!({ "subjects": rows, "matching": names.len() }))
}

/// Shows `version` of a subject, by default the latest, and compares it with `against`, by default the one before.
pub(crate) async fn subject(user: &User, name: &str, query: &Parameters) -> Result<Page, Failure> {
    let (registry, mut missing) = (registry(user), Missing::ignoring_denials());
    let versions = registry.versions(name, false).await?;
    let version = query.number("version")?.map_or(Version::Latest, Version::Number);
    let shown = registry.version(name, version, false).await?;
    let previous = versions.iter().copied().rfind(|version| Some(*version) < shown.version);
    let mut body = describe(&shown).await?;
    body["versions"] = versions.into();
    if let Some(against) = query.number("against")?.or(previous) {
        let old = registry.version(name, Version::Number(against), false).await?.definition;
        let new = shown.definition.clone();
        body["against"] = against.into();
        body["diff"] = compute::run(move || differences(&old, &new)).await?;
        match registry.check(name, Some(Version::Number(against)), &shown.definition, false).await {
            Ok(verdict) => {
                body["verdict"] =
                    json!({ "is_compatible": verdict.is_compatible, "messages": verdict.messages });
            }
            Err(error) => missing.add("the compatibility of the two versions", Failure::from(error)),
        }
    }
    match registry.effective_config(Some(name)).await {
        Ok(config) => body[LEVEL] = config.get(LEVEL).cloned().into(),
        Err(error) => Failure::from(error).add_to(&mut missing, "the compatibility level"),
    }
    if let Ok(own) = registry.own_config(Some(name)).await {
        body["is_inherited"] = own.is_none_or(|config| !config.contains_key(LEVEL)).into();
    }
    let get = user.ottla_command("schema get").with(&format!("--version {version}")).argument(name);
    let diff = body["against"].as_i64().map(|against| {
        user.ottla_command("schema diff").arguments(&[
            name.to_owned(),
            against.to_string(),
            version.to_string(),
        ])
    });
    let command = all_of([get].into_iter().chain(diff));
    Ok(Page::new(body, command, missing))
}

/// Shows the schema of an id or GUID. The parameter `subject` selects the context of an id.
pub(crate) async fn by_id(user: &User, id: &str, query: &Parameters) -> Result<Page, Failure> {
    let id: SchemaId =
        id.parse().map_err(|_| Failure::bad(format!("{id:?} is neither a schema id nor a GUID")))?;
    let body = describe(&registry(user).by_id(id, query.get("subject")).await?).await?;
    let command = user.ottla_command("schema get").with(&format!("--id {id}"));
    let command = query.get("subject").into_iter().fold(command, Command::argument);
    Ok(Page::new(body, command, Missing::default()))
}

async fn describe(schema: &StoredSchema) -> Result<Value, Failure> {
    let definition = schema.definition.clone();
    let referrer = schema.subject.as_deref().unwrap_or_default();
    let reference = |reference: &Reference| json!({ "name": reference.name, "subject": reference.subject_in_context_of(referrer), "version": reference.version });
    let text = compute::run(move || layout(&definition)).await?;
    Ok(json!({
        "subject": schema.subject,
        "version": schema.version,
        "id": schema.id,
        "guid": schema.guid,
        "format": schema.definition.kind,
        "references": schema.definition.references.iter().map(reference).collect::<Value>(),
        "text": text,
    }))
}

fn layout(definition: &Definition) -> String {
    let text = &definition.text;
    definition.kind.parse().map_or_else(|_| text.clone(), |format| diff::layout(format, text))
}

/// Returns the changed lines with their context, as lists of lines that start with a space, `-` or `+`.
fn differences(old: &Definition, new: &Definition) -> Value {
    let (old, new) = (layout(old), layout(new));
    let lines = diff::lines(&old, &new);
    let (mut hunks, mut room, mut omitted) = (Vec::new(), DIFF_LINES_MAX, 0);
    for hunk in diff::hunks(&lines, DIFF_CONTEXT_LINES) {
        let (shown, rest) = hunk.split_at(hunk.len().min(room));
        (room, omitted) = (room - shown.len(), omitted + rest.len());
        let shown: Vec<String> =
            shown.iter().map(|line| format!("{}{}", line.change.marker(), line.text)).collect();
        hunks.extend((!shown.is_empty()).then_some(shown));
    }
    json!({ "hunks": hunks, "omitted_lines": omitted })
}

pub(crate) async fn set_level(user: &User, change: &LevelChange) -> Result<Page, Failure> {
    let (registry, subject) = (registry(user), change.subject.as_deref());
    match &change.level {
        Some(level) => {
            registry.set_config(subject, Map::from_iter([(LEVEL.to_owned(), json!(level))])).await?;
        }
        None if registry.own_config(subject).await?.is_none() => {}
        None => registry.delete_config(subject).await?,
    }
    Ok(preview_level(user, change))
}

pub(crate) fn preview_level(user: &User, change: &LevelChange) -> Page {
    let command = user.ottla_command("schema config");
    let command = match &change.level {
        Some(level) => command.option("--compatibility", level),
        None => command.with("--reset"),
    };
    let command = match &change.subject {
        Some(subject) => command.argument(subject),
        None => command,
    };
    Page::new(json!({ "subject": change.subject, "level": change.level }), command, Missing::default())
}
