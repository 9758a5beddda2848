//! Parses a registry's schema together with its references.

use std::fmt;

use client::SchemaRegistry;
use client::schema_registry::{Definition, RegistryError};
use schema_formats::{Dependency, Schema, Source, Strictness};

/// Why a schema cannot be used.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum LoadError {
    Registry(RegistryError),
    /// The schema cannot be parsed.
    Invalid(String),
}

impl LoadError {
    /// Returns whether there is no registry, or it lacks the latest version of `subject`. A missing reference does not count.
    #[must_use]
    pub fn is_missing(&self, subject: &str) -> bool {
        match self {
            Self::Registry(RegistryError::Absent(_)) => true,
            Self::Registry(RegistryError::Refused { status: 404, path, .. }) => {
                *path == format!("/subjects/{subject}/versions/latest")
            }
            _ => false,
        }
    }
}

impl From<RegistryError> for LoadError {
    fn from(error: RegistryError) -> Self {
        Self::Registry(error)
    }
}

impl fmt::Display for LoadError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Registry(error) => error.fmt(f),
            Self::Invalid(reason) => f.write_str(reason),
        }
    }
}

/// Fetches a schema's references and parses it on the blocking pool. Returns the schema and the size of all its
/// texts. The references are in the context of `subject`.
///
/// # Errors
/// A reference cannot be fetched, or the schema cannot be parsed.
pub async fn load(
    registry: &SchemaRegistry,
    subject: Option<&str>,
    definition: &Definition,
) -> Result<(Schema, usize), LoadError> {
    let invalid = |error: &dyn fmt::Display| LoadError::Invalid(error.to_string());
    let format = definition.kind.parse().map_err(|error| invalid(&error))?;
    let referenced = registry.referenced_schemas(subject, &definition.references).await?;
    let text = definition.text.clone();
    let bytes = text.len() + referenced.iter().map(|schema| schema.text.len()).sum::<usize>();
    let parsed = tokio::task::spawn_blocking(move || {
        let dependencies = referenced
            .into_iter()
            .map(|schema| Dependency { name: schema.name.into(), text: schema.text.into() });
        let dependencies: Vec<Dependency> = dependencies.collect();
        Schema::parse(Source { format, text: &text, dependencies: &dependencies }, Strictness::Stored)
    });
    let schema = parsed.await.map_err(|error| invalid(&error))?.map_err(|error| invalid(&error))?;
    Ok((schema, bytes))
}
