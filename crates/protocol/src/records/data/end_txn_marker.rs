//! EndTxnMarker, a Kafka schema embedded in records or opaque byte fields.

use protocol_derive::Wire;

use crate::wire::UnknownTags;

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(versions = "0")]
pub struct EndTxnMarker {
    /// Leader epoch of the coordinator's `__transaction_state` partition; fences earlier coordinators.
    #[kafka(versions = "0+")]
    pub coordinator_epoch: i32,
    pub unknown_tags: UnknownTags,
}
