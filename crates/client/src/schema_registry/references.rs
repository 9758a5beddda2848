//! Fetches the references of a schema, and theirs.

use std::collections::HashSet;

use super::SchemaRegistry;
use super::error::RegistryError;
use super::types::{Reference, ReferencedSchema, Version};

/// Limit on the direct and indirect references of one schema.
const REFERENCES_MAX: usize = 1_000;
/// Limit on their total size, including their own lists of references.
const BYTES_MAX: usize = 16 << 20;

/// A fetched schema whose own references are being fetched.
struct Referrer {
    schema: ReferencedSchema,
    subject: String,
    version: i32,
    pending: std::vec::IntoIter<Reference>,
}

impl SchemaRegistry {
    /// Returns the direct and indirect references of a schema, each after those that it refers to. A name is fetched
    /// once, however many schemas use it. `subject` is the schema's own, whose context applies to the references.
    ///
    /// # Errors
    /// A reference cannot be fetched, or the references form a cycle, or they exceed 1,000 schemas or 16 MiB.
    pub async fn referenced_schemas(
        &self,
        subject: Option<&str>,
        references: &[Reference],
    ) -> Result<Vec<ReferencedSchema>, RegistryError> {
        let (mut fetched, mut names, mut bytes) = (Vec::new(), HashSet::new(), 0);
        let mut direct = references.iter().cloned();
        let mut chain: Vec<Referrer> = Vec::new();
        loop {
            let (next, parent) = match chain.last_mut() {
                Some(referrer) => (referrer.pending.next(), referrer.subject.as_str()),
                None => (direct.next(), subject.unwrap_or_default()),
            };
            let Some(reference) = next else {
                let Some(done) = chain.pop() else { return Ok(fetched) };
                fetched.push(done.schema);
                continue;
            };
            let subject = reference.subject_in_context_of(parent);
            let Reference { name, version, .. } = reference;
            if chain.iter().any(|referrer| referrer.version == version && referrer.subject == subject) {
                return Err(RegistryError::Invalid(format!(
                    "the references form a cycle through version {version} of {subject:.200}"
                )));
            }
            if !names.insert(name.clone()) {
                continue;
            }
            if names.len() > REFERENCES_MAX {
                return Err(RegistryError::Invalid(format!(
                    "the schema has more than {REFERENCES_MAX} references"
                )));
            }
            // A soft-deleted version stays usable for the schemas that refer to it.
            let (wanted, deleted) =
                if version == -1 { (Version::Latest, false) } else { (Version::Number(version), true) };
            let found = self
                .version(&subject, wanted, deleted)
                .await
                .map_err(|error| explain(error, &name))?
                .definition;
            let size = |reference: &Reference| {
                size_of::<Reference>() + reference.name.len() + reference.subject.len()
            };
            bytes += found.text.len() + found.references.iter().map(size).sum::<usize>();
            if bytes > BYTES_MAX {
                return Err(RegistryError::Invalid(format!(
                    "the schema's references exceed {} MiB",
                    BYTES_MAX >> 20
                )));
            }
            let schema = ReferencedSchema { name, text: found.text };
            chain.push(Referrer { schema, subject, version, pending: found.references.into_iter() });
        }
    }
}

fn explain(error: RegistryError, name: &str) -> RegistryError {
    match error {
        RegistryError::Refused { path, status, code, message } => RegistryError::Refused {
            path,
            status,
            code,
            message: format!("reference {name:.200}: {message}"),
        },
        other => other,
    }
}
