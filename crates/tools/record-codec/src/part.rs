//! The two parts of a record that can have a schema.

use bytes::Bytes;
use client::Record;
use schema_formats::framing::{KEY_HEADER, VALUE_HEADER};

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Part {
    Key,
    Value,
}

impl Part {
    pub const ALL: [Self; 2] = [Self::Key, Self::Value];

    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::Key => "key",
            Self::Value => "value",
        }
    }

    /// Returns the name of the header that may hold this part's schema id.
    #[must_use]
    pub fn header(self) -> &'static str {
        match self {
            Self::Key => KEY_HEADER,
            Self::Value => VALUE_HEADER,
        }
    }

    /// Returns the subject that serializers use by default.
    #[must_use]
    pub fn subject(self, topic: &str) -> String {
        format!("{topic}-{}", self.name())
    }

    #[must_use]
    pub fn of(self, record: &Record) -> Option<&Bytes> {
        match self {
            Self::Key => record.key.as_ref(),
            Self::Value => record.value.as_ref(),
        }
    }
}
