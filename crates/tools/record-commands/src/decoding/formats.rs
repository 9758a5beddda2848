//! The values of `--key-format` and `--value-format`.

use std::sync::Arc;

use client::SchemaRegistry;
use client::schema_registry::Version;
use record_codec::{BareFormat, load};
use schema_formats::Format;

use crate::common::Session;
use crate::registry::RegistryArgs;
use crate::ui::Failure;

#[derive(Clone, Debug)]
pub(super) enum FormatArg {
    Binary(BareFormat),
    Subject(String),
}

pub(super) fn parse_format(text: &str) -> Result<FormatArg, String> {
    let subject = text.strip_prefix("subject:").map(|name| FormatArg::Subject(name.to_owned()));
    let format = subject.or_else(|| BareFormat::named(&text.to_ascii_lowercase()).map(FormatArg::Binary));
    format.ok_or_else(|| "expected short, int, long, float, double, uuid or subject:NAME".to_owned())
}

impl FormatArg {
    /// Returns `None` for a JSON Schema, whose payloads need no decoding.
    pub(super) async fn resolve(
        &self,
        session: &Session,
        registry: &RegistryArgs,
    ) -> Result<Option<BareFormat>, Failure> {
        let subject = match self {
            Self::Binary(format) => return Ok(Some(format.clone())),
            Self::Subject(subject) => subject,
        };
        let failed = |reason: &dyn std::fmt::Display| {
            Failure::usage(format!("failed to load subject {subject}: {reason}"))
        };
        let registry = SchemaRegistry::new(&registry.properties(session)?, &session.cluster)
            .map_err(|error| failed(&error))?;
        let stored =
            registry.version(subject, Version::Latest, false).await.map_err(|error| failed(&error))?;
        let (schema, _) =
            load(&registry, Some(subject), &stored.definition).await.map_err(|error| failed(&error))?;
        Ok((schema.format() != Format::Json).then(|| BareFormat::Schema(Arc::new(schema))))
    }
}
