//! DefaultPrincipalData, a Kafka schema embedded in records or opaque byte fields.

use protocol_derive::Wire;

use crate::wire::{Str, UnknownTags};

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(versions = "0", flexible = "0+")]
pub struct DefaultPrincipalData {
    #[kafka(versions = "0+")]
    pub type_: Str,
    #[kafka(versions = "0+")]
    pub name: Str,
    /// Set if the client authenticated with a delegation token.
    #[kafka(versions = "0+")]
    pub token_authenticated: bool,
    pub unknown_tags: UnknownTags,
}
