//! Encodes JSON with a schema from a registry. A numeric schema ID is written as a prefix, and a GUID in a
//! header.

use client::{NewRecord, SchemaId, SchemaRegistry};
use serde_json::Value;

use super::ParsedSchema;
use crate::common::Session;
use crate::ui::Failure;

/// The schemas for produced keys and values.
#[derive(Default)]
pub(crate) struct NewSchemas([Option<(SchemaId, ParsedSchema)>; 2]);

impl NewSchemas {
    /// Looks up the key and value schemas. Each is an ID, or `latest` for the latest version of the topic's
    /// subject.
    pub(crate) async fn new(
        session: &Session,
        topic: &str,
        [key, value]: [Option<&str>; 2],
    ) -> Result<Self, Failure> {
        if key.is_none() && value.is_none() {
            return Ok(Self::default());
        }
        let registry = SchemaRegistry::from_properties(&session.common.properties()?);
        let registry = registry.map_err(|error| Failure::usage(error.to_string()))?.ok_or_else(|| {
            Failure::usage(
                "a schema requires a registry: pass -X schema.registry.url=http://HOST:PORT".to_owned(),
            )
        })?;
        Ok(Self([
            find(&registry, key, &format!("{topic}-key")).await?,
            find(&registry, value, &format!("{topic}-value")).await?,
        ]))
    }

    /// Encodes a record's JSON key and value with their schemas.
    pub(crate) fn encode(&self, record: &mut NewRecord) -> Result<(), Failure> {
        for (part, schema) in self.0.iter().enumerate() {
            let bytes = if part == 0 { &mut record.key } else { &mut record.value };
            let (Some((id, schema)), Some(text)) = (schema, &*bytes) else { continue };
            let what = ["key", "value"][part];
            let encoded =
                encode(schema, text).map_err(|reason| Failure::usage(format!("{what}: {reason}")))?;
            let header = SchemaId::HEADERS[part];
            // A copied record may still carry its old schema ID header.
            record.headers.retain(|(name, _)| name != header);
            let written = match id {
                SchemaId::Number(_) => [id.to_bytes(), encoded].concat(),
                SchemaId::Guid(_) => {
                    record.headers.push((header.to_owned(), Some(id.to_bytes().into())));
                    encoded
                }
            };
            *bytes = Some(written.into());
        }
        Ok(())
    }
}

async fn find(
    registry: &SchemaRegistry,
    wanted: Option<&str>,
    subject: &str,
) -> Result<Option<(SchemaId, ParsedSchema)>, Failure> {
    let Some(wanted) = wanted else { return Ok(None) };
    let schema = match wanted.parse() {
        Ok(id) => registry.schema(id).await?,
        Err(_) if wanted == "latest" => registry.latest(subject).await?,
        Err(_) => return Err(Failure::usage(format!("schema {wanted:?}: expected an id, a GUID or latest"))),
    };
    let known = ParsedSchema::new(&schema);
    Ok(Some((schema.id, known.map_err(|reason| Failure::usage(format!("schema {}: {reason}", schema.id)))?)))
}

fn encode(schema: &ParsedSchema, text: &[u8]) -> Result<Vec<u8>, String> {
    let parsed: Result<Value, _> = serde_json::from_slice(text);
    match schema {
        ParsedSchema::Avro(schema) => {
            // A string needs no JSON quotes if the schema expects a string.
            let plain =
                || std::str::from_utf8(text).map(Value::from).map_err(|_| "not valid UTF-8".to_owned());
            match parsed {
                Ok(value) => schema.encode(&value).or_else(|reason| match value {
                    Value::Number(_) => schema.encode(&plain()?).map_err(|_| reason),
                    _ => Err(reason),
                }),
                Err(error) => schema.encode(&plain()?).map_err(|_| format!("not valid JSON: {error}")),
            }
        }
        ParsedSchema::Json | ParsedSchema::Other => {
            parsed.map(|_| text.to_vec()).map_err(|error| format!("not valid JSON: {error}"))
        }
    }
}
