//! The input of the parsers, and the options of parsing and printing.

use std::fmt;
use std::str::FromStr;
use std::sync::Arc;

use crate::error::SchemaError;

/// Maximum size of the text of a new schema.
pub const SCHEMA_BYTES_MAX: usize = 1_000_000;

/// A schema language.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub enum Format {
    #[default]
    Avro,
    Json,
    Protobuf,
}

impl Format {
    pub const ALL: [Self; 3] = [Self::Json, Self::Protobuf, Self::Avro];

    /// Returns the format's `schemaType`.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::Avro => "AVRO",
            Self::Json => "JSON",
            Self::Protobuf => "PROTOBUF",
        }
    }
}

impl fmt::Display for Format {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}

impl FromStr for Format {
    type Err = SchemaError;

    fn from_str(name: &str) -> Result<Self, SchemaError> {
        let known = Self::ALL.into_iter().find(|format| format.name().eq_ignore_ascii_case(name));
        known
            .ok_or_else(|| SchemaError(format!("unknown schema type {name:.40}: use AVRO, JSON or PROTOBUF")))
    }
}

/// A schema's text with everything that it refers to.
#[derive(Clone, Copy, Debug)]
pub struct Source<'a> {
    pub format: Format,
    /// For Protobuf, either the text of a `.proto` file or a `FileDescriptorProto` in base64.
    pub text: &'a str,
    /// The direct and indirect references. Each name appears once, after the schemas that it refers to.
    pub dependencies: &'a [Dependency],
}

/// A referenced schema, in the format of the schema that refers to it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Dependency {
    /// Avro's full name, Protobuf's import path, or JSON Schema's `$ref`.
    pub name: Arc<str>,
    pub text: Arc<str>,
}

/// The set of checks that a parser applies.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Strictness {
    /// All of them, for a schema that is being registered.
    New,
    /// Only those without which the schema is unusable. Old schemas may have invalid names and defaults.
    Stored,
}

/// An alternative form of a schema's text: the `format` parameter of the registry's routes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Rendering {
    /// Avro with the referenced types inlined.
    Resolved,
    /// Protobuf as a `FileDescriptorProto` in base64.
    Serialized,
    /// Protobuf without extensions and custom options.
    IgnoreExtensions,
}

/// How JSON spells Avro's unions, bytes and decimals. Protobuf and JSON Schema have only one form.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum JsonDialect {
    /// The form that the commands and the console show.
    Readable,
    /// The JSON encoding of Avro's specification.
    Standard,
}
