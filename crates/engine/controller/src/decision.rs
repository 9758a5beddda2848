//! The outcome of a command.

use metadata::MetadataRecord;

/// The records that a command produces, and the response to send once they are committed.
#[derive(Debug)]
pub(crate) struct Decision<T> {
    pub(crate) records: Vec<MetadataRecord>,
    pub(crate) answer: T,
}
