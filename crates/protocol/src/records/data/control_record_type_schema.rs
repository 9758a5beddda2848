//! ControlRecordTypeSchema, a Kafka schema embedded in records or opaque byte fields.

use protocol_derive::Wire;

use crate::wire::UnknownTags;

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(versions = "0")]
pub struct ControlRecordTypeSchema {
    #[kafka(versions = "0+")]
    pub type_: i16,
    pub unknown_tags: UnknownTags,
}
