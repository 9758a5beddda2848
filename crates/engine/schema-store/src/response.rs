//! The results of a call.

use bytes::Bytes;

use crate::error::Error;

/// An HTTP status with its body.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Response {
    pub status: u16,
    /// JSON, except for the routes that return a schema's bare text. Empty with status 204.
    pub body: Bytes,
    is_miss: bool,
}

impl Response {
    pub fn new(status: u16, body: impl Into<Bytes>) -> Self {
        Self { status, body: body.into(), is_miss: false }
    }

    pub(crate) fn ok(body: impl Into<Bytes>) -> Self {
        Self::new(200, body)
    }

    pub(crate) fn miss_if(self, is_miss: bool) -> Self {
        Self { is_miss, ..self }
    }

    #[must_use]
    pub fn is_success(&self) -> bool {
        self.status < 300
    }

    /// Returns whether something was not found that a newer state might have. The caller should catch up and try once more.
    #[must_use]
    pub fn is_miss(&self) -> bool {
        self.is_miss
    }
}

impl From<Error> for Response {
    fn from(error: Error) -> Self {
        let message = serde_json::Value::from(error.message());
        let body = format!(r#"{{"error_code":{},"message":{message}}}"#, error.code());
        Self { status: error.status(), body: body.into(), is_miss: error.is_miss() }
    }
}

/// The outcome of a call that may write.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Decision {
    /// The records to append, in order. Empty if the call was refused or changes nothing. They may be split into several
    /// batches: every prefix leaves a valid state.
    pub records: Vec<Record>,
    /// The response to send once the records are committed and applied.
    pub response: Response,
    /// The change, for the audit log, such as `registered version 2 of subject 'a' with id 7`. Empty without records.
    pub description: String,
}

impl From<Response> for Decision {
    fn from(response: Response) -> Self {
        Self { records: Vec::new(), response, description: String::new() }
    }
}

/// A record of the topic `_schemas`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Record {
    pub key: Bytes,
    /// `None` in a tombstone.
    pub value: Option<Bytes>,
}
