//! Finds or registers the schema with which a server encodes its callers' JSON. The console and the HTTP API share it.

use client::schema_registry::{Definition, RegistryError, StoredSchema, Version};
use client::{NewRecord, SchemaId, SchemaRegistry};
use schema_formats::{Format, JsonDialect, PayloadError, Schema};

use crate::encoder::Encoder;
use crate::load::{LoadError, load};
use crate::part::Part;

/// Limits on the JSON of a key or value, whose tree takes many times its size, and on its encoding.
const JSON_BYTES_MAX: usize = 1 << 20;
const ENCODED_BYTES_MAX: usize = 8 << 20;

/// Identifies the schema of a topic's keys or values.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct SchemaSelector {
    pub part: Part,
    pub source: SchemaSource,
    pub subject: SubjectStrategy,
    pub dialect: JsonDialect,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum SchemaSource {
    Version(Version),
    /// The subject must have this schema.
    Id(i32),
    /// The schema is registered unless the subject has it.
    Text(Format, String),
}

/// Derives the subject, as the strategies of Confluent's serializers do.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum SubjectStrategy {
    TopicName,
    RecordName,
    TopicRecordName,
    Named(String),
}

/// A registered schema that is ready to encode.
#[derive(Debug)]
pub struct SelectedSchema {
    pub subject: String,
    pub id: i32,
    pub version: Option<i32>,
    /// The size of the schema's text, with its references.
    pub text_bytes: usize,
    encoder: Encoder,
}

impl SchemaSelector {
    /// Selects the latest version of the topic's own subject.
    #[must_use]
    pub fn latest(part: Part) -> Self {
        let source = SchemaSource::Version(Version::Latest);
        Self { part, source, subject: SubjectStrategy::TopicName, dialect: JsonDialect::Readable }
    }

    /// Returns the size of the schema and the subject that the selector itself holds.
    #[must_use]
    pub fn text_bytes(&self) -> usize {
        let schema = if let SchemaSource::Text(_, text) = &self.source { text.len() } else { 0 };
        schema + if let SubjectStrategy::Named(subject) = &self.subject { subject.len() } else { 0 }
    }

    /// # Errors
    /// The registry fails or refuses, or the schema is invalid or not of the subject.
    pub async fn select(&self, registry: &SchemaRegistry, topic: &str) -> Result<SelectedSchema, LoadError> {
        match &self.source {
            SchemaSource::Version(version) => {
                let subject = self.subject(topic, None)?;
                let stored = registry.version(&subject, *version, false).await?;
                let loaded = load(registry, stored.subject.as_deref(), &stored.definition).await?;
                self.selected(subject, &stored, loaded)
            }
            SchemaSource::Id(id) => {
                let context = self.subject(topic, None).unwrap_or_else(|_| self.part.subject(topic));
                let stored = registry.by_id(SchemaId::Number(*id), Some(&context)).await?;
                let loaded = load(registry, stored.subject.as_deref(), &stored.definition).await?;
                let subject = self.subject(topic, Some(&loaded.0))?;
                let version = registry.look_up(&subject, &stored.definition, false).await?;
                let missing =
                    || LoadError::Invalid(format!("schema {id} is not a version of subject {subject}"));
                let mut version = version.ok_or_else(missing)?;
                version.id = Some(*id);
                self.selected(subject, &version, loaded)
            }
            SchemaSource::Text(format, text) => self.register(registry, topic, *format, text).await,
        }
    }

    async fn register(
        &self,
        registry: &SchemaRegistry,
        topic: &str,
        format: Format,
        text: &str,
    ) -> Result<SelectedSchema, LoadError> {
        let definition = Definition::new(format.name(), text.to_owned());
        let (schema, _) = load(registry, None, &definition).await?;
        let subject = self.subject(topic, Some(&schema))?;
        drop(schema);
        // Looking first serves callers who may not register schemas.
        let stored = match registry.look_up(&subject, &definition, false).await? {
            Some(stored) => stored,
            None => {
                let registered = registry.register(&subject, &definition, false).await?;
                let mut stored = registry.by_id(SchemaId::Number(registered.id), Some(&subject)).await?;
                stored.version = registered.version;
                stored
            }
        };
        // Readers use the registry's text. It can be normalized, with Protobuf's messages in another order.
        let loaded = load(registry, stored.subject.as_deref(), &stored.definition).await?;
        self.selected(subject, &stored, loaded)
    }

    fn subject(&self, topic: &str, schema: Option<&Schema>) -> Result<String, LoadError> {
        let record_name = || {
            let invalid = |reason: &str| {
                LoadError::Invalid(format!("failed to derive the subject from a record name: {reason}"))
            };
            let schema = schema.ok_or_else(|| invalid("give the schema, its id or its subject"))?;
            let name = schema.message_path(None).ok().and_then(|path| schema.record_name(&path));
            name.ok_or_else(|| invalid("the schema has none"))
        };
        Ok(match &self.subject {
            SubjectStrategy::TopicName => self.part.subject(topic),
            SubjectStrategy::RecordName => record_name()?,
            SubjectStrategy::TopicRecordName => format!("{topic}-{}", record_name()?),
            SubjectStrategy::Named(subject) => subject.clone(),
        })
    }

    fn selected(
        &self,
        subject: String,
        stored: &StoredSchema,
        (schema, text_bytes): (Schema, usize),
    ) -> Result<SelectedSchema, LoadError> {
        let id = stored
            .id
            .ok_or_else(|| RegistryError::Invalid("the registry returned no schema id".to_owned()))?;
        let encoder = Encoder::new(self.part, SchemaId::Number(id), schema, None);
        let encoder = encoder.map_err(|error| LoadError::Invalid(error.0))?;
        let encoder = encoder.with_bytes_max(ENCODED_BYTES_MAX).with_dialect(self.dialect);
        Ok(SelectedSchema { subject, id, version: stored.version, text_bytes, encoder })
    }
}

impl SelectedSchema {
    #[must_use]
    pub fn format(&self) -> Format {
        self.encoder.format()
    }

    /// Like [`Encoder::encode`], with limits that suit a server.
    ///
    /// # Errors
    /// The JSON is too large, or does not match the schema.
    pub fn encode(&self, record: &mut NewRecord) -> Result<(), PayloadError> {
        let part = self.encoder.part();
        let json = match part {
            Part::Key => &record.key,
            Part::Value => &record.value,
        };
        if json.as_ref().is_some_and(|json| json.len() > JSON_BYTES_MAX) {
            let limit = JSON_BYTES_MAX >> 20;
            return Err(PayloadError(format!(
                "the {} is larger than {limit} MiB: encode it with ottla produce",
                part.name()
            )));
        }
        self.encoder.encode(record).map_err(|error| {
            PayloadError(format!("failed to encode with schema {} of {}: {error}", self.id, self.subject))
        })
    }
}
