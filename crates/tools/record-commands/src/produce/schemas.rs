//! The schemas with which `ottla produce` encodes JSON.

use clap::Args;
use client::schema_registry::{RegistryError, Version};
use client::{SchemaId, SchemaRegistry};
use record_codec::{Encoder, LoadError, Part};

use crate::common::Session;
use crate::registry::RegistryArgs;
use crate::ui::Failure;

#[derive(Args, Debug)]
pub(super) struct SchemaArgs {
    /// Encode JSON values with this schema: latest (of TOPIC-value), SUBJECT@VERSION, an id, or a GUID (sent in a header)
    #[arg(long, value_name = "ID")]
    value_schema: Option<String>,
    /// Encode JSON keys with this schema, given in the same way
    #[arg(long, value_name = "ID")]
    key_schema: Option<String>,
    /// The Protobuf message of the values [default: the first in the schema]
    #[arg(long, value_name = "NAME", requires = "value_schema")]
    value_message: Option<String>,
    /// The Protobuf message of the keys
    #[arg(long, value_name = "NAME", requires = "key_schema")]
    key_message: Option<String>,
    #[command(flatten)]
    registry: RegistryArgs,
}

impl SchemaArgs {
    /// Returns an encoder for each part that has a schema option. Without one, no registry is contacted.
    pub(super) async fn encoders(&self, session: &Session, topic: &str) -> Result<Vec<Encoder>, Failure> {
        let mut encoders = Vec::new();
        for (part, wanted, message) in [
            (Part::Key, &self.key_schema, &self.key_message),
            (Part::Value, &self.value_schema, &self.value_message),
        ] {
            if let Some(wanted) = wanted {
                let registry = self.registry.open(session)?;
                encoders.push(encoder(&registry, topic, part, wanted, message.as_deref()).await?);
            }
        }
        Ok(encoders)
    }
}

async fn encoder(
    registry: &SchemaRegistry,
    topic: &str,
    part: Part,
    wanted: &str,
    message: Option<&str>,
) -> Result<Encoder, Failure> {
    let own_subject = part.subject(topic);
    let (id, stored) = if let Ok(id) = wanted.parse() {
        // A URL selects its context by its path.
        let subject = registry.is_built_in().then_some(&*own_subject);
        (Some(id), registry.by_id(id, subject).await.map_err(failure)?)
    } else {
        let (subject, version) =
            match wanted.rsplit_once('@').map(|(subject, version)| (subject, version.parse())) {
                Some((subject, Ok(version))) => (subject, version),
                _ if wanted == "latest" => (&*own_subject, Version::Latest),
                _ => {
                    return Err(Failure::usage(format!(
                        "schema {wanted:?}: expected an id, a GUID, latest or SUBJECT@VERSION"
                    )));
                }
            };
        let stored = registry.version(subject, version, false).await.map_err(failure)?;
        (stored.id.map(SchemaId::Number), stored)
    };
    let id =
        id.ok_or_else(|| Failure::new("INVALID", "the registry's response has no schema id".to_owned()))?;
    let unusable = |reason: String| Failure::usage(format!("schema {id}: {reason}"));
    match record_codec::load(registry, stored.subject.as_deref(), &stored.definition).await {
        Ok((schema, _)) => Encoder::new(part, id, schema, message).map_err(|error| unusable(error.0)),
        Err(LoadError::Invalid(reason)) => Err(unusable(reason)),
        Err(LoadError::Registry(error)) => Err(failure(error)),
    }
}

/// Unlike `ottla schema`, reports every refusal as `INVALID` and a missing registry as a usage error, which scripts
/// rely on.
fn failure(error: RegistryError) -> Failure {
    match error {
        RegistryError::Absent(reason) => Failure::usage(format!(
            "a schema requires a registry, and {reason}: pass -X schema.registry.url=http://HOST:PORT"
        )),
        RegistryError::Refused { .. } => {
            let message = error.to_string();
            Failure { code: "INVALID".to_owned(), message, ..error.into() }
        }
        other => other.into(),
    }
}
