//! Finds the schemas of the records to copy. A schema id means something only in the registry that issued it.
//!
//! ```text
//! records ──▶ Tags ──source registry──▶ Schemas ──┬─ carry: registers them in the target, and translates the ids
//!                                                 └─ conflict: for ids that cannot change, compares both registries
//! ```

pub(crate) mod carry;

use std::collections::HashMap;

use client::schema_registry::{RegistryError, StoredSchema, Version};
use client::{Record, SchemaId, SchemaRegistry};
use record_codec::{Decoder, Mode, Part, Reason};
use schema_formats::framing::{self, Frame};

use super::Route;
use crate::ui::Failure;

/// Distinct ids that are kept for each part. Other binary data can look as if each record had a different id.
const IDS_MAX: usize = 10_000;
/// Ids that may be unknown before a part counts as such data.
const UNKNOWN_MAX: usize = 10;
/// Limit on the size of the sample records of each part.
const SAMPLE_BYTES_MAX: usize = 32 << 20;

/// What looks like the schema id of a key or value.
#[derive(Clone, Copy, Debug)]
struct Tag {
    id: SchemaId,
    /// The index of the header that has it, unless it is a prefix.
    header: Option<usize>,
}

impl Tag {
    fn of(record: &Record, part: Part) -> Option<Self> {
        let data = part.of(record)?;
        let read = |header: Option<&[u8]>| match Frame::read(header, data).ok()?.id {
            // Ids start at 1, so these are the leading zeros of a small number.
            framing::SchemaId::Number(0) => None,
            framing::SchemaId::Number(number) => Some(SchemaId::Number(number)),
            framing::SchemaId::Guid(guid) => Some(SchemaId::Guid(guid)),
        };
        let header = record.headers.iter().rposition(|(name, _)| **name == *part.header().as_bytes());
        let in_header = header.and_then(|at| read(Some(record.headers[at].1.as_deref()?)));
        match in_header {
            Some(id) => Some(Self { id, header }),
            None => Some(Self { id: read(None)?, header: None }),
        }
    }
}

/// The tags of a topic's records, in bounded memory. Indexed by [`Part`].
#[derive(Debug, Default)]
pub(crate) struct Tags([PartTags; 2]);

#[derive(Debug, Default)]
struct PartTags {
    uses: HashMap<SchemaId, Use>,
    sample_bytes: usize,
    /// Number of keys or values that are not null and have no tag.
    untagged: u64,
}

/// The records that have one id.
#[derive(Debug, Default)]
struct Use {
    records: u64,
    sample: Option<Record>,
    is_in_header: bool,
    is_in_prefix: bool,
    /// Whether one is not eight bytes long. From 16,777,216 on, a 64-bit number starts with a likely id.
    is_no_number: bool,
}

/// A schema that records use.
#[derive(Debug)]
pub(crate) struct Used {
    part: Part,
    id: SchemaId,
    is_in_prefix: bool,
    stored: StoredSchema,
}

/// What the source's registry says about a topic's tags.
#[derive(Debug, Default)]
pub(crate) struct Schemas {
    used: Vec<Used>,
    /// An id that probably stands for a schema, which is unknown. The target may decode its records with another.
    doubtful: Option<(Part, SchemaId)>,
}

impl Tags {
    pub(crate) fn add(&mut self, record: &Record) {
        for (part, tags) in Part::ALL.into_iter().zip(&mut self.0) {
            let Some(data) = part.of(record) else { continue };
            let tag = Tag::of(record, part);
            let Some(tag) = tag.filter(|tag| tags.uses.len() < IDS_MAX || tags.uses.contains_key(&tag.id))
            else {
                tags.untagged += 1;
                continue;
            };
            let known = tags.uses.entry(tag.id).or_default();
            let is_no_number = tag.header.is_some() || data.len() != size_of::<i64>();
            let is_better = known.records == 0 || is_no_number && !known.is_no_number;
            if is_better && tags.sample_bytes < SAMPLE_BYTES_MAX {
                tags.sample_bytes += record.size_bytes();
                known.sample = Some(detached(record));
            }
            known.records += 1;
            known.is_in_header |= tag.header.is_some();
            known.is_in_prefix |= tag.header.is_none();
            known.is_no_number |= is_no_number;
        }
    }

    /// Tells the schema ids from other binary data.
    pub(crate) async fn resolve(&self, route: &Route, topic: &str) -> Result<Schemas, Failure> {
        let mut schemas = Schemas::default();
        for (part, tags) in Part::ALL.into_iter().zip(&self.0) {
            let mut uses: Vec<_> = tags.uses.iter().collect();
            uses.sort_by_key(|(id, it)| (std::cmp::Reverse(it.records), id.to_bytes()));
            let is_all_tagged = tags.untagged == 0 && uses.len() <= UNKNOWN_MAX;
            let mut unknown = 0;
            for (&id, used) in uses {
                if unknown == UNKNOWN_MAX {
                    if schemas.used.iter().any(|it| it.part == part) {
                        schemas.doubtful.get_or_insert((part, id));
                    }
                    break;
                }
                let subject = part.subject(topic);
                let is_doubtful = match used.look_up(route.from.registry()?, part, id, &subject).await? {
                    Meaning::Schema(stored) => {
                        schemas.used.push(Used {
                            part,
                            id,
                            is_in_prefix: used.is_in_prefix,
                            stored: *stored,
                        });
                        continue;
                    }
                    Meaning::Data => false,
                    Meaning::Either => in_target(route, id, &subject).await?.is_some(),
                    // A GUID means the same everywhere.
                    Meaning::Unknown if matches!(id, SchemaId::Guid(_)) => {
                        in_target(route, id, &subject).await?.is_none()
                    }
                    Meaning::Unknown => {
                        used.is_in_header || is_all_tagged || in_target(route, id, &subject).await?.is_some()
                    }
                };
                unknown += 1;
                if is_doubtful {
                    schemas.doubtful.get_or_insert((part, id));
                }
            }
        }
        Ok(schemas)
    }
}

/// Copies a record out of the fetch response that it would keep alive.
fn detached(record: &Record) -> Record {
    let copy = |data: &bytes::Bytes| bytes::Bytes::copy_from_slice(data);
    Record {
        key: record.key.as_ref().map(copy),
        value: record.value.as_ref().map(copy),
        headers: record.headers.iter().map(|(name, value)| (copy(name), value.as_ref().map(copy))).collect(),
        ..record.clone()
    }
}

enum Meaning {
    Schema(Box<StoredSchema>),
    /// The records only resemble ones with a schema.
    Data,
    /// The records are 64-bit numbers, or have a schema of another topic.
    Either,
    /// The source's registry does not have the id.
    Unknown,
}

impl Use {
    /// `subject` is that of the topic's key or value.
    async fn look_up(
        &self,
        registry: &SchemaRegistry,
        part: Part,
        id: SchemaId,
        subject: &str,
    ) -> Result<Meaning, Failure> {
        // Much binary data starts with the byte 1, and serializers put a GUID in a header.
        let is_likely = self.is_in_header || self.is_no_number && matches!(id, SchemaId::Number(_));
        let stored = match registry.by_id(id, Some(subject)).await {
            Ok(stored) => stored,
            Err(error) if is_missing(&error) && is_likely => return Ok(Meaning::Unknown),
            Err(error) if !is_likely && (is_missing(&error) || error.status() == Some(403)) => {
                return Ok(Meaning::Data);
            }
            Err(error) => return Err(in_source(error, &format!("schema {id}"))),
        };
        if stored.subject.as_deref().map(without_context) == Some(subject) {
            return Ok(Meaning::Schema(Box::new(stored)));
        }
        // The response has no subject for a GUID, nor from other registries.
        if let Ok(Some(own)) = registry.look_up(subject, &stored.definition, false).await {
            return Ok(Meaning::Schema(Box::new(own)));
        }
        let Some(sample) = self.sample.as_ref().filter(|_| !self.is_in_header) else {
            return Ok(if is_likely { Meaning::Schema(Box::new(stored)) } else { Meaning::Either });
        };
        Ok(match Decoder::new(registry.clone(), Mode::Detect).find(sample, part).await {
            Ok(Some(encoded)) if encoded.decode(usize::MAX).is_err() => Meaning::Unknown,
            Err(undecoded) if undecoded.reason == Reason::Ambiguous => Meaning::Either,
            _ => Meaning::Schema(Box::new(stored)),
        })
    }
}

impl Schemas {
    /// Describes records whose schema is unknown, if there are any.
    pub(crate) fn doubt(&self, topic: &str) -> Option<String> {
        let (part, id) = self.doubtful?;
        Some(format!(
            "{}s of topic {topic} seem to have schema id {id}, which does not match the source's registry, so the target may decode them \
             with another schema. If the source has another registry, set schema.registry.url in its client settings",
            part.name()
        ))
    }

    /// Adds the versions of the topic's own subjects, for a caller that has seen only some of the records.
    pub(crate) async fn add_subjects(&mut self, route: &Route, topic: &str) -> Result<(), Failure> {
        for part in Part::ALL {
            for stored in versions(route.from.registry()?, &part.subject(topic)).await? {
                if let Some(id) = stored.id.filter(|_| !stored.is_deleted) {
                    self.used.push(Used { part, id: SchemaId::Number(id), is_in_prefix: true, stored });
                }
            }
        }
        Ok(())
    }

    /// Returns the id of a schema that the target's registry does not have under that id. One that stands for another schema comes first.
    pub(crate) async fn conflict(&self, route: &Route, topic: &str) -> Result<Option<Conflict>, Failure> {
        let mut missing = None;
        for Used { part, id, stored, .. } in &self.used {
            match in_target(route, *id, &part.subject(topic)).await? {
                Some(other) if other.definition != stored.definition => {
                    return Ok(Some(Conflict::Taken(*id)));
                }
                Some(_) => {}
                None => missing = missing.or(Some(Conflict::Missing(*id))),
            }
        }
        Ok(missing)
    }
}

#[derive(Clone, Copy, Debug)]
pub(crate) enum Conflict {
    Missing(SchemaId),
    /// The id stands for another schema in the target.
    Taken(SchemaId),
}

/// Returns the schema that `id` stands for in the target.
async fn in_target(route: &Route, id: SchemaId, subject: &str) -> Result<Option<StoredSchema>, Failure> {
    match route.to.registry()?.by_id(id, Some(subject)).await {
        Ok(stored) => Ok(Some(stored)),
        Err(error) if is_missing(&error) => Ok(None),
        Err(error) => Err(explain(error, &format!("failed to look up schema {id} in the target"))),
    }
}

/// Returns all versions of a subject in the source, oldest first. A user who may only read it as a reference gets none.
async fn versions(registry: &SchemaRegistry, subject: &str) -> Result<Vec<StoredSchema>, Failure> {
    let failure = |error| in_source(error, &format!("subject {subject}"));
    let is_hidden = |error: &RegistryError| is_missing(error) || error.status() == Some(403);
    let numbers = match registry.versions(subject, true).await {
        Err(error) if is_hidden(&error) => Vec::new(),
        numbers => numbers.map_err(failure)?,
    };
    let mut versions = Vec::with_capacity(numbers.len());
    for number in numbers {
        match registry.version(subject, Version::Number(number), true).await {
            Err(error) if is_hidden(&error) => {}
            stored => versions.push(stored.map_err(failure)?),
        }
    }
    Ok(versions)
}

fn is_missing(error: &RegistryError) -> bool {
    matches!(error, RegistryError::Absent(_)) || error.status() == Some(404)
}

fn in_source(error: RegistryError, what: &str) -> Failure {
    explain(error, &format!("failed to read {what} in the source"))
}

/// Converts an error without its usual hint, which would name options that a copy does not have.
fn explain(error: RegistryError, context: &str) -> Failure {
    let message = format!("{context}: {error}");
    Failure::new(&Failure::from(error).code, message)
}

/// Removes the prefix `:.context:` from a subject.
fn without_context(subject: &str) -> &str {
    subject.strip_prefix(":.").and_then(|rest| rest.split_once(':')).map_or(subject, |(_, name)| name)
}
