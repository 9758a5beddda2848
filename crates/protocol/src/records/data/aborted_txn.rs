//! AbortedTxn: an entry of a transaction index, stored after its version number.

use protocol_derive::Wire;

use crate::wire::UnknownTags;

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(versions = "0")]
pub struct AbortedTxn {
    #[kafka(versions = "0+")]
    pub producer_id: i64,
    #[kafka(versions = "0+")]
    pub first_offset: i64,
    /// Offset of the abort marker.
    #[kafka(versions = "0+")]
    pub last_offset: i64,
    /// The partition's last stable offset as of the abort.
    #[kafka(versions = "0+")]
    pub last_stable_offset: i64,
    pub unknown_tags: UnknownTags,
}
