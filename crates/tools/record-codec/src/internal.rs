//! Decodes the records of the coordinators' internal topics to JSON, with the field names of Kafka's schemas.
//!
//! A key is an `int16` record type, followed by that type's key schema. A value is an `int16` version, followed by
//! that version of the type's value schema.

mod fields;
#[cfg(test)]
mod tests;
mod types;

use bytes::Bytes;
use client::Record;
use schema_formats::PayloadError;

use crate::part::Part;
use fields::Style;
use types::RecordType;

/// A topic whose records have Kafka's own schemas. Decoding them needs no registry and no I/O.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum InternalTopic {
    ConsumerOffsets,
    TransactionState,
    ShareGroupState,
}

impl InternalTopic {
    #[must_use]
    pub fn from_name(topic: &str) -> Option<Self> {
        match topic {
            "__consumer_offsets" => Some(Self::ConsumerOffsets),
            "__transaction_state" => Some(Self::TransactionState),
            "__share_group_state" => Some(Self::ShareGroupState),
            _ => None,
        }
    }

    /// Returns a record's key or value as a JSON object, or `None` if that part is null. A key begins with `type`,
    /// such as `OffsetCommit`, and a value with `recordVersion`.
    ///
    /// # Errors
    /// The record is malformed, or its type or version is unknown to this release.
    pub fn decode(
        self,
        part: Part,
        key: Option<&[u8]>,
        value: Option<&[u8]>,
    ) -> Result<Option<Bytes>, PayloadError> {
        let Some(data) = (if part == Part::Key { key } else { value }) else { return Ok(None) };
        let (number, data) = split_number(data)?;
        let kind = self.record_type(key.unwrap_or_default())?;
        let (mut text, schema, version) = match part {
            Part::Key => (format!("{{\"type\":\"{}\"", kind.name), &kind.key, 0),
            Part::Value => (format!("{{\"recordVersion\":{number}"), &kind.value, number),
        };
        fields::write(schema, version, data, Style::WithStateNames, &mut text)?;
        Ok(Some(text.into()))
    }

    /// Returns the record with its key and value replaced by JSON.
    ///
    /// # Errors
    /// See [`Self::decode`].
    pub fn decode_record(self, record: &Record) -> Result<Record, PayloadError> {
        let decode = |part| self.decode(part, record.key.as_deref(), record.value.as_deref());
        Ok(Record { key: decode(Part::Key)?, value: decode(Part::Value)?, ..record.clone() })
    }

    /// Returns a record in the form of Kafka's console formatters:
    /// `{"key":{"type":1,"data":{…}},"value":{"version":4,"data":{…}}}`.
    ///
    /// # Errors
    /// See [`Self::decode`].
    pub fn format_as_kafka(self, key: &[u8], value: Option<&[u8]>) -> Result<String, PayloadError> {
        let kind = self.record_type(key)?;
        let (number, key) = split_number(key)?;
        let mut text = format!("{{\"key\":{{\"type\":{number},\"data\":{{");
        fields::write(&kind.key, 0, key, Style::Plain, &mut text)?;
        let Some(value) = value else { return Ok(text + "},\"value\":null}") };
        let (version, value) = split_number(value)?;
        text.push_str(&format!("}},\"value\":{{\"version\":{version},\"data\":{{"));
        fields::write(&kind.value, version, value, Style::Plain, &mut text)?;
        Ok(text + "}}")
    }

    fn record_type(self, key: &[u8]) -> Result<&'static RecordType, PayloadError> {
        let (number, _) = split_number(key)?;
        let found = self.record_types().iter().find(|kind| kind.number == number);
        found.ok_or_else(|| PayloadError(format!("unknown record type {number}")))
    }

    fn record_types(self) -> &'static [RecordType] {
        match self {
            Self::ConsumerOffsets => &types::CONSUMER_OFFSETS,
            Self::TransactionState => &types::TRANSACTION_STATE,
            Self::ShareGroupState => &types::SHARE_GROUP_STATE,
        }
    }
}

/// Splits off the leading record type or version.
fn split_number(bytes: &[u8]) -> Result<(i16, &[u8]), PayloadError> {
    let split = bytes.split_first_chunk::<2>().map(|(number, rest)| (i16::from_be_bytes(*number), rest));
    split.ok_or_else(|| PayloadError("the record type or version is missing".to_owned()))
}
