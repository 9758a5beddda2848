//! The arguments and results of registry calls, and their JSON.

use std::fmt;
use std::str::FromStr;

use serde_json::{Value, json};

use super::error::RegistryError;
use super::id::SchemaId;

/// A schema's id, type and text. [`StoredSchema`] also has its references.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RegisteredSchema {
    pub id: SchemaId,
    /// `AVRO`, `JSON` or `PROTOBUF`
    pub kind: String,
    pub text: String,
}

/// Everything that makes up a schema.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Definition {
    /// `AVRO`, `JSON` or `PROTOBUF`
    pub kind: String,
    pub text: String,
    pub references: Vec<Reference>,
    pub metadata: Option<Value>,
    pub rule_set: Option<Value>,
}

impl Definition {
    #[must_use]
    pub fn new(kind: &str, text: String) -> Self {
        Self { kind: kind.to_owned(), text, references: Vec::new(), metadata: None, rule_set: None }
    }

    /// Returns the body of a request. Members with default values are left out, because old registries refuse them.
    pub(super) fn to_json(&self) -> Value {
        let mut body = json!({ "schema": self.text });
        let members = [
            ("schemaType", (self.kind != "AVRO").then(|| json!(self.kind))),
            (
                "references",
                (!self.references.is_empty())
                    .then(|| self.references.iter().map(Reference::to_json).collect()),
            ),
            ("metadata", self.metadata.clone()),
            ("ruleSet", self.rule_set.clone()),
        ];
        for (name, value) in members {
            if let Some(value) = value {
                body[name] = value;
            }
        }
        body
    }
}

/// A reference to a version of another subject.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Reference {
    /// Avro's full name, Protobuf's import path, or JSON Schema's `$ref`.
    pub name: String,
    pub subject: String,
    /// -1 stands for the latest version.
    pub version: i32,
}

impl Reference {
    /// Returns the subject to ask for. One without a context is in the context of `referrer`, a subject.
    #[must_use]
    pub fn subject_in_context_of(&self, referrer: &str) -> String {
        match referrer.strip_prefix(":.").and_then(|rest| rest.split_once(':')) {
            Some((context, _)) if !self.subject.starts_with(":.") => format!(":.{context}:{}", self.subject),
            _ => self.subject.clone(),
        }
    }

    /// Returns the reference as the registry's API spells it.
    #[must_use]
    pub fn to_json(&self) -> Value {
        json!({ "name": self.name, "subject": self.subject, "version": self.version })
    }

    fn from_json(json: &Value) -> Option<Self> {
        Some(Self {
            name: text(&json["name"])?,
            subject: text(&json["subject"])?,
            version: number(&json["version"])?,
        })
    }
}

/// The text of a direct or indirect reference.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct ReferencedSchema {
    /// The name by which other schemas refer to it.
    pub name: String,
    pub text: String,
}

/// A schema in a registry. Which of the optional fields are present depends on the call and on the registry.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct StoredSchema {
    pub subject: Option<String>,
    pub version: Option<i32>,
    pub id: Option<i32>,
    pub guid: Option<String>,
    /// The time of registration, in milliseconds since the epoch.
    pub timestamp_ms: Option<i64>,
    /// Whether the version is soft-deleted.
    pub is_deleted: bool,
    pub definition: Definition,
}

impl StoredSchema {
    pub(super) fn from_json(json: &Value) -> Result<Self, RegistryError> {
        let references: Option<Vec<Reference>> =
            json["references"].as_array().into_iter().flatten().map(Reference::from_json).collect();
        let present = |name: &str| json.get(name).filter(|value| !value.is_null()).cloned();
        let definition = Definition {
            kind: json["schemaType"].as_str().unwrap_or("AVRO").to_owned(),
            text: text(&json["schema"]).ok_or_else(|| RegistryError::unexpected("a schema"))?,
            references: references.ok_or_else(|| RegistryError::unexpected("valid references"))?,
            metadata: present("metadata"),
            rule_set: present("ruleSet"),
        };
        Ok(Self {
            subject: text(&json["subject"]),
            version: number(&json["version"]),
            id: number(&json["id"]),
            guid: text(&json["guid"]),
            timestamp_ms: json["ts"].as_i64(),
            is_deleted: json["deleted"] == true,
            definition,
        })
    }
}

/// The result of registering a schema. Older registries return only the id.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Registration {
    pub id: i32,
    pub version: Option<i32>,
    pub guid: Option<String>,
    /// Changes that are compatible but may harm data. Only Ottla reports them.
    pub warnings: Vec<String>,
}

/// The result of a compatibility check.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Verdict {
    pub is_compatible: bool,
    /// The differences and warnings, in the registry's own words.
    pub messages: Vec<String>,
}

/// Selects a version of a subject.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Version {
    Latest,
    Number(i32),
}

impl fmt::Display for Version {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Latest => f.write_str("latest"),
            Self::Number(number) => write!(f, "{number}"),
        }
    }
}

impl FromStr for Version {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        match text.parse() {
            Ok(number) if number > 0 => Ok(Self::Number(number)),
            _ if text == "latest" => Ok(Self::Latest),
            _ => Err("expected a version number from 1, or latest".to_owned()),
        }
    }
}

pub(super) fn text(json: &Value) -> Option<String> {
    json.as_str().map(str::to_owned)
}

pub(super) fn number(json: &Value) -> Option<i32> {
    json.as_i64().and_then(|number| i32::try_from(number).ok())
}

/// Converts each element of an array. `what` names the array in the error.
pub(super) fn list<T>(
    json: &Value,
    what: &str,
    element: fn(&Value) -> Option<T>,
) -> Result<Vec<T>, RegistryError> {
    let elements = json.as_array().and_then(|elements| elements.iter().map(element).collect());
    elements.ok_or_else(|| RegistryError::unexpected(what))
}

/// Percent-encodes a subject for use in a path.
pub(super) fn segment(subject: &str) -> Result<String, RegistryError> {
    // URLs drop such segments, even encoded. A call for the subject would then change the global settings.
    if matches!(subject, "" | "." | "..") {
        return Err(RegistryError::Invalid(format!("{subject:?} is not a valid subject")));
    }
    Ok(transport::web::encoded(subject))
}
