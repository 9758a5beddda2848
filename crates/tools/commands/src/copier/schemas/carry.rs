//! Registers a topic's schemas in the target's registry, and gives the records the ids that they have there.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use bytes::Bytes;
use client::schema_registry::{Definition, RegistryError, StoredSchema, Version};
use client::{Record, SchemaId, SchemaRegistry};
use model::ErrorCode;
use plans::Plan;
use record_codec::Part;
use serde_json::Map;

use super::{Route, Schemas, Tag, explain, in_source, versions, without_context};
use crate::ui::{Failure, INCOMPATIBLE_SCHEMA};

/// Limit on a chain of references, which also ends a cycle.
const DEPTH_MAX: usize = 64;

/// The ids that differ in the target.
#[derive(Debug, Default)]
pub(crate) struct Translation(HashMap<(Part, SchemaId), SchemaId>);

impl Translation {
    pub(crate) fn apply(&self, record: &mut Record) {
        if self.0.is_empty() {
            return;
        }
        for part in Part::ALL {
            let Some(tag) = Tag::of(record, part) else { continue };
            let Some(new) = self.0.get(&(part, tag.id)) else { continue };
            let tagged = match (tag.header, part) {
                (Some(at), _) => &mut record.headers[at].1,
                (None, Part::Key) => &mut record.key,
                (None, Part::Value) => &mut record.value,
            };
            if let Some(tagged) = tagged {
                *tagged = Bytes::from([&new.to_bytes(), &tagged[tag.id.to_bytes().len()..]].concat());
            }
        }
    }
}

/// A schema's place in the target.
#[derive(Clone, Copy, Debug)]
struct Placed {
    id: i32,
    version: i32,
    guid: Option<SchemaId>,
}

/// Carries the schemas of one topic. The plan and the real run take the same steps, and differ only in the registration itself.
pub(crate) struct Carrier<'a> {
    route: &'a Route,
    source_topic: &'a str,
    target_topic: &'a str,
    schemas: &'a Schemas,
    is_dry_run: bool,
    /// Whether each subject of the target that was visited had no version before.
    is_new: BTreeMap<String, bool>,
    /// The results so far, by the target's subject and the source's id. `None` is a schema that a dry run would register.
    placed: BTreeMap<(String, i32), Option<Placed>>,
    /// The subjects that get a version.
    changed: BTreeSet<String>,
}

impl<'a> Carrier<'a> {
    pub(crate) fn new(
        route: &'a Route,
        source_topic: &'a str,
        target_topic: &'a str,
        schemas: &'a Schemas,
    ) -> Self {
        Self {
            route,
            source_topic,
            target_topic,
            schemas,
            is_dry_run: true,
            is_new: BTreeMap::new(),
            placed: BTreeMap::new(),
            changed: BTreeSet::new(),
        }
    }

    /// Adds the effects of [`Self::carry`] to `plan`. Returns whether the bytes of keys may change, and with them their hashes.
    pub(crate) async fn plan(mut self, plan: &mut Plan) -> Result<bool, Failure> {
        let mut changes_keys = false;
        let mut changes_ids = false;
        for (used, new) in self.schemas.used.iter().zip(self.new_ids().await?) {
            changes_ids |= new != Some(used.id);
            changes_keys |= new != Some(used.id) && used.part == Part::Key && used.is_in_prefix;
        }
        for subject in &self.changed {
            if self.is_new.get(subject) == Some(&true) {
                plan.warn(format!("The copy registers the subject {subject} in the target's registry."));
            } else {
                plan.destroys(format!(
                    "A schema of the source becomes the latest version of the target's subject {subject}."
                ));
            }
        }
        if changes_ids
            && !self.route.from.registry()?.is_built_in()
            && self.route.to.registry()?.is_built_in()
        {
            plan.destroys(
                "The records get the schema ids of the target's built-in registry, which clients of the source's registry would \
                 misread. If both clusters share that registry, set schema.registry.url in the target's client settings too.",
            );
        }
        Ok(changes_keys)
    }

    /// Registers the schemas that the target lacks.
    pub(crate) async fn carry(mut self) -> Result<Translation, Failure> {
        self.is_dry_run = false;
        let ids = self.schemas.used.iter().zip(self.new_ids().await?);
        let changed =
            ids.filter_map(|(used, new)| Some(((used.part, used.id), new.filter(|new| *new != used.id)?)));
        Ok(Translation(changed.collect()))
    }

    /// Returns the target's id of each used schema.
    async fn new_ids(&mut self) -> Result<Vec<Option<SchemaId>>, Failure> {
        let mut ids = Vec::new();
        for used in &self.schemas.used {
            let subject = target_subject(
                used.stored.subject.as_deref(),
                used.part,
                self.source_topic,
                self.target_topic,
            );
            ids.push(self.place(&used.stored, &subject, 0).await?.map(|placed| {
                match (used.id, placed.guid) {
                    (SchemaId::Guid(_), Some(guid)) => guid,
                    _ => SchemaId::Number(placed.id),
                }
            }));
        }
        Ok(ids)
    }

    /// Finds or registers a schema and its references. A new subject first gets the original's versions in order, so that both have the
    /// same latest one.
    async fn place(
        &mut self,
        stored: &StoredSchema,
        subject: &str,
        depth: usize,
    ) -> Result<Option<Placed>, Failure> {
        if depth > DEPTH_MAX {
            return Err(Failure::new(
                "INVALID_SCHEMA",
                format!("the references of subject {subject} are nested too deeply"),
            ));
        }
        let target = self.route.to.registry()?;
        if !self.is_new.contains_key(subject) {
            let is_new = match target.versions(subject, false).await {
                Err(error) if error.status() == Some(404) => true,
                listed => listed.map_err(|error| not_carried(error, subject))?.is_empty(),
            };
            self.is_new.insert(subject.to_owned(), is_new);
            if let Some(original) = stored.subject.as_deref().filter(|_| is_new) {
                Box::pin(self.place_history(original, stored, subject, depth)).await?;
            }
        }
        let key = stored.id.map(|id| (subject.to_owned(), id));
        if let Some(placed) = key.as_ref().and_then(|key| self.placed.get(key)) {
            return Ok(*placed);
        }
        let placed = match Box::pin(self.with_new_references(stored, depth)).await? {
            Some(definition) => self.find_or_register(subject, &definition).await?,
            None => None,
        };
        if placed.is_none() && self.changed.insert(subject.to_owned()) {
            refuse_read_only(target, subject).await?;
        }
        self.placed.extend(key.map(|key| (key, placed)));
        Ok(placed)
    }

    async fn place_history(
        &mut self,
        original: &str,
        wanted: &StoredSchema,
        subject: &str,
        depth: usize,
    ) -> Result<(), Failure> {
        for version in versions(self.route.from.registry()?, original).await? {
            let is_used =
                version.id == wanted.id || self.schemas.used.iter().any(|used| used.stored.id == version.id);
            if is_used || !version.is_deleted {
                self.place(&version, subject, depth + 1).await?;
            }
        }
        Ok(())
    }

    /// Returns the schema with the target's versions in its references, unless a dry run would register one of those.
    async fn with_new_references(
        &mut self,
        stored: &StoredSchema,
        depth: usize,
    ) -> Result<Option<Definition>, Failure> {
        let mut definition = stored.definition.clone();
        let mut is_complete = true;
        for reference in &mut definition.references {
            let original = reference.subject_in_context_of(stored.subject.as_deref().unwrap_or_default());
            let version =
                if reference.version == -1 { Version::Latest } else { Version::Number(reference.version) };
            let referenced =
                self.route.from.registry()?.version(&original, version, version != Version::Latest).await;
            let referenced = referenced.map_err(|error| in_source(error, &format!("subject {original}")))?;
            reference.subject = without_context(&original).to_owned();
            match self.place(&referenced, &reference.subject, depth + 1).await? {
                Some(placed) => reference.version = placed.version,
                None => is_complete = false,
            }
        }
        Ok(is_complete.then_some(definition))
    }

    async fn find_or_register(
        &self,
        subject: &str,
        definition: &Definition,
    ) -> Result<Option<Placed>, Failure> {
        let target = self.route.to.registry()?;
        let failure = |error| not_carried(error, subject);
        let is_new = self.is_new.get(subject) == Some(&true);
        let mut found = target.look_up(subject, definition, false).await.map_err(failure)?;
        if found.is_none() {
            if self.is_dry_run {
                let verdict = target.check(subject, None, definition, false).await.map_err(failure)?;
                if verdict.is_compatible {
                    return Ok(None);
                }
                let reasons = verdict.messages.join(" ");
                let message = format!(
                    "a schema of the source is incompatible with the target's subject {subject}: {reasons}"
                );
                return Err(
                    Failure::new(INCOMPATIBLE_SCHEMA, message).with_hint("copy to a topic with another name")
                );
            }
            let id = match target.register(subject, definition, false).await {
                Err(error) if error.status() == Some(409) && is_new => {
                    register_unchecked(target, subject, definition).await
                }
                registered => registered.map(|registration| registration.id),
            };
            let id = SchemaId::Number(id.map_err(failure)?);
            // The subject's settings may have normalized the schema, or added metadata to it.
            let registered = target.by_id(id, Some(subject)).await.map_err(failure)?;
            found = target.look_up(subject, &registered.definition, false).await.map_err(failure)?;
        }
        let placed = found.and_then(|found| {
            Some(Placed {
                id: found.id?,
                version: found.version?,
                guid: found.guid.and_then(|guid| guid.parse().ok()),
            })
        });
        let lost =
            || failure(RegistryError::Invalid("the registry does not report the schema's id".to_owned()));
        placed.map(Some).ok_or_else(lost)
    }
}

/// Returns the subject under which serializers would register a schema for the target topic.
fn target_subject(original: Option<&str>, part: Part, source_topic: &str, target_topic: &str) -> String {
    let original = original.map(without_context);
    match original.filter(|subject| !subject.ends_with("-key") && !subject.ends_with("-value")) {
        None => part.subject(target_topic),
        Some(subject) => match subject.strip_prefix(source_topic).and_then(|rest| rest.strip_prefix('-')) {
            Some(record_name) => format!("{target_topic}-{record_name}"),
            None => subject.to_owned(),
        },
    }
}

/// Registers a version that the original subject accepted under another compatibility level, and restores the level.
async fn register_unchecked(
    registry: &SchemaRegistry,
    subject: &str,
    definition: &Definition,
) -> Result<i32, RegistryError> {
    let before = registry.own_config(Some(subject)).await?;
    registry.set_config(Some(subject), Map::from_iter([("compatibility".to_owned(), "NONE".into())])).await?;
    let registered = registry.register(subject, definition, false).await;
    registry.delete_config(Some(subject)).await?;
    if let Some(config) = before {
        registry.set_config(Some(subject), config).await?;
    }
    Ok(registered?.id)
}

async fn refuse_read_only(registry: &SchemaRegistry, subject: &str) -> Result<(), Failure> {
    match registry.effective_mode(Some(subject)).await {
        Ok(mode) if mode != "READWRITE" => {
            let message =
                format!("failed to carry the schemas to subject {subject} in the target: its mode is {mode}");
            Err(Failure::new(ErrorCode::PolicyViolation.name(), message))
        }
        _ => Ok(()),
    }
}

fn not_carried(error: RegistryError, subject: &str) -> Failure {
    explain(error, &format!("failed to carry the schemas to subject {subject} in the target"))
}

#[test]
fn subjects_that_are_named_after_a_topic_follow_its_name() {
    for (original, subject) in [
        (None, "new-value"),
        (Some("old-value"), "new-value"),
        (Some(":.prod:older-value"), "new-value"),
        (Some("old-shop.Order"), "new-shop.Order"),
        (Some("older.Order"), "older.Order"),
    ] {
        assert_eq!(target_subject(original, Part::Value, "old", "new"), subject);
    }
}
