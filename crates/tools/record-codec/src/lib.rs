//! Converts the keys and values of records to and from JSON, with schemas from a registry. The commands and the
//! console share it.
//!
//! ```text
//! record ──id or GUID──▶ Decoder ──cache, or client::SchemaRegistry──▶ Encoded ──schema-formats──▶ typed values, JSON
//! record of `__consumer_offsets` or another internal topic ──InternalTopic──▶ JSON
//! ```

mod bare;
mod cache;
mod decoder;
mod encoder;
mod internal;
mod json;
mod load;
mod part;
mod selection;

pub use bare::{Bare, BareFormat};
pub use decoder::{DecodedJson, Decoder, Encoded, Mode, Reason, Undecoded};
pub use encoder::Encoder;
pub use internal::InternalTopic;
pub use json::{json_of_bytes, write_json};
pub use load::{LoadError, load};
pub use part::Part;
pub use selection::{SchemaSelector, SchemaSource, SelectedSchema, SubjectStrategy};
