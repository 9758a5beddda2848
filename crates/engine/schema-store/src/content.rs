//! The content of a schema: its text, type, references, metadata and rule set.

mod metadata;
mod rules;

use std::sync::Arc;

use md5::{Digest as _, Md5};
use schema_formats::Format;

pub(crate) use metadata::{Metadata, VERSION_PROPERTY};
pub(crate) use rules::RuleSet;

use crate::error::Error;
use crate::json::{Members, Object, ToJson};
use crate::memory;
use crate::subject::{Subject, is_qualified};

/// A schema as it is stored. Equal contents share an id.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Content {
    pub(crate) format: Format,
    pub(crate) text: Arc<str>,
    /// `None` if it would be empty, as it is for most schemas.
    extras: Option<Box<Extras>>,
}

/// The optional parts of a schema.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Extras {
    pub(crate) references: Vec<Reference>,
    pub(crate) metadata: Option<Metadata>,
    pub(crate) rule_set: Option<RuleSet>,
    /// A `schemaType` that is not a [`Format`]. Confluent's server accepts others through plugins.
    pub(crate) unknown_type: Option<String>,
}

static NO_EXTRAS: Extras =
    Extras { references: Vec::new(), metadata: None, rule_set: None, unknown_type: None };

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Reference {
    pub(crate) name: Arc<str>,
    /// The subject as the user wrote it. Without a context, it is in the referrer's.
    pub(crate) subject: String,
    pub(crate) version: i32,
}

impl Content {
    pub(crate) fn new(format: Format, text: Arc<str>, extras: Extras) -> Self {
        Self { format, text, extras: (extras != NO_EXTRAS).then(|| Box::new(extras)) }
    }

    /// Reads the members that a request's body and a record's value have in common. A missing text is empty.
    pub(crate) fn read(members: &Members<'_>) -> Result<Self, Error> {
        let type_name = members.text("schemaType")?.filter(|name| !name.is_empty());
        let format = type_name.as_deref().map_or(Some(Format::Avro), |name| name.parse().ok());
        let extras = Extras {
            references: members.objects("references", Reference::read)?,
            metadata: members.object("metadata", Metadata::read)?,
            rule_set: members.object("ruleSet", RuleSet::read)?,
            unknown_type: type_name.filter(|_| format.is_none()),
        };
        Ok(Self::new(format.unwrap_or_default(), members.text("schema")?.unwrap_or_default().into(), extras))
    }

    pub(crate) fn extras(&self) -> &Extras {
        self.extras.as_deref().unwrap_or(&NO_EXTRAS)
    }

    pub(crate) fn type_name(&self) -> &str {
        self.extras().unknown_type.as_deref().unwrap_or(self.format.name())
    }

    /// Returns a property of the metadata.
    pub(crate) fn property(&self, name: &str) -> Option<&str> {
        self.extras().metadata.as_ref()?.properties.get(name).map(String::as_str)
    }

    /// Adds the members from `schemaType` to `schema`, with `text` as the latter.
    pub(crate) fn write(&self, object: Object, text: &str) -> Object {
        let extras = self.extras();
        object
            .with("schemaType", self.type_name())
            .non_empty("references", &extras.references)
            .optional("metadata", extras.metadata.as_ref())
            .optional("ruleSet", extras.rule_set.as_ref())
            .with("schema", text)
    }

    /// Returns a copy in which the subject of each reference names its context. `context` is the referrer's.
    pub(crate) fn with_qualified_references(&self, context: &str) -> Self {
        let mut extras = self.extras().clone();
        for reference in extras.references.iter_mut().filter(|it| !is_qualified(&it.subject)) {
            reference.subject = Subject::new(context, &reference.subject).as_str().to_owned();
        }
        Self::new(self.format, self.text.clone(), extras)
    }

    /// Returns the approximate size in a response.
    pub(crate) fn size(&self) -> usize {
        self.text.len() + self.extras.as_ref().map_or(0, |_| self.write(Object::new(), "").finish().len())
    }

    /// Returns the estimated size in memory.
    pub(crate) fn memory_bytes(&self) -> usize {
        let of_extras = |_| memory::of_members(&self.write(Object::new(), "").finish());
        self.text.len() + self.extras.as_ref().map_or(0, of_extras)
    }

    /// Computes the GUID as Confluent does. Records carry it, so the computation must never change.
    pub(crate) fn guid(&self) -> [u8; 16] {
        let extras = self.extras();
        let mut hash = Md5::new();
        hash.update(self.text.as_bytes());
        for reference in &extras.references {
            hash.update(reference.name.as_bytes());
            hash.update(&reference.subject);
            hash.update(reference.version.to_be_bytes());
        }
        if let Some(metadata) = &extras.metadata {
            hash.update([1]);
            metadata.hash(&mut hash);
        }
        if let Some(rule_set) = &extras.rule_set {
            hash.update([1]);
            rule_set.hash(&mut hash);
        }
        hash.finalize().into()
    }
}

impl Reference {
    fn read(members: &Members<'_>) -> Result<Self, Error> {
        match (members.text("name")?, members.text("subject")?, members.number("version")?) {
            (Some(name), Some(subject), Some(version)) => Ok(Self { name: name.into(), subject, version }),
            _ => Err(Error::invalid_schema("each reference needs a name, a subject and a version")),
        }
    }
}

impl ToJson for Reference {
    fn write_json(&self, out: &mut Vec<u8>) {
        let object = Object::new().with("name", &*self.name).with("subject", &self.subject);
        object.with("version", &self.version).write_json(out);
    }
}

/// Combines a config's default, a schema's own value and the config's override. Later ones take precedence.
pub(crate) fn merged<T: Clone>(layers: [Option<&T>; 3], merge: fn(&mut T, &T)) -> Option<T> {
    let mut layers = layers.into_iter().flatten();
    let mut result = layers.next()?.clone();
    layers.for_each(|layer| merge(&mut result, layer));
    Some(result)
}
