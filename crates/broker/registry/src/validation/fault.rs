//! What can be wrong with a record, and the error that its producer receives.

use schema_formats::PayloadError;
use schema_formats::framing::{FramingError, KEY_HEADER, SchemaId, VALUE_HEADER};
use storage::log::SubjectStrategy;

/// Longest description of a payload's mismatch, in characters.
const DETAIL_CHARS_MAX: usize = 300;

/// The part of a record that is validated.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Field {
    Key,
    Value,
}

impl Field {
    pub(super) fn name(self) -> &'static str {
        match self {
            Self::Key => "key",
            Self::Value => "value",
        }
    }

    #[inline]
    pub(super) fn header(self) -> &'static [u8] {
        match self {
            Self::Key => KEY_HEADER.as_bytes(),
            Self::Value => VALUE_HEADER.as_bytes(),
        }
    }
}

/// Why a key or value was not accepted.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Fault {
    Framing(FramingError),
    UnknownId(SchemaId),
    WrongSubject(SchemaId),
    /// The strategy needs a record name, and the schema has none at the record's message path.
    Unnamed(SchemaId),
    /// The check needs the parsed schema, which is unavailable.
    Unparsed(SchemaId),
    Payload(SchemaId, PayloadError),
}

/// The values of the `reason` label in metrics.
pub(super) const REASONS: [&str; 5] =
    ["missing_id", "unknown_id", "wrong_subject", "unusable_schema", "invalid_payload"];

impl Fault {
    /// Returns an index into [`REASONS`].
    pub(super) fn reason(&self) -> usize {
        match self {
            Self::Framing(FramingError::MissingId | FramingError::InvalidHeader) => 0,
            Self::UnknownId(_) => 1,
            Self::WrongSubject(_) => 2,
            Self::Unnamed(_) | Self::Unparsed(_) => 3,
            Self::Framing(FramingError::InvalidPath | FramingError::PathTooDeep) | Self::Payload(..) => 4,
        }
    }

    /// Returns whether a more recent state of the registry might accept the record.
    pub(super) fn may_be_outdated(&self) -> bool {
        matches!(self, Self::UnknownId(_) | Self::WrongSubject(_))
    }

    /// Returns the cause and the fix. A producer can try any id, so the text reveals nothing of a schema that is not the topic's:
    /// neither its subjects nor its record name.
    pub(super) fn describe(&self, topic: &str, field: Field, strategy: SubjectStrategy) -> String {
        let field = field.name();
        match self {
            Self::Framing(error) => format!(
                "The {field} fails the schema validation of topic {topic}: {error}. Produce it with a schema registry serializer."
            ),
            Self::UnknownId(id) | Self::WrongSubject(id) => {
                let subject = match strategy {
                    SubjectStrategy::TopicName => format!("subject {topic}-{field}"),
                    SubjectStrategy::RecordName => {
                        "the subject that is named after its record type".to_owned()
                    }
                    SubjectStrategy::TopicRecordName => format!("subject {topic}-RECORD_NAME"),
                };
                format!(
                    "The {field} has schema id {id}, which is not registered under {subject}. Register the schema there, and \
                     check the serializer's registry URL and {field}.subject.name.strategy."
                )
            }
            Self::Unnamed(id) => format!(
                "The {field} has schema id {id}, which has no record name for the subject name strategy of topic {topic}. Use a \
                 named Avro type, an existing Protobuf message, or a JSON Schema with a title."
            ),
            Self::Unparsed(id) => format!(
                "The {field} has schema id {id}, which the broker cannot parse: it is invalid, or too large for \
                 ottla.memory.budget.bytes. Register a valid version, or validate topic \
                 {topic} with TopicNameStrategy and without ottla.schema.validation.payload."
            ),
            Self::Payload(id, PayloadError(detail)) => format!(
                "The {field} does not match its schema, id {id}: {detail:.DETAIL_CHARS_MAX$}. Correct the record, or produce it \
                 with the id of the schema that it was written with."
            ),
        }
    }
}
