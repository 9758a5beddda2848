//! Avro, Protobuf and JSON Schema: parsing, printing, comparing, reading payloads as typed values, and converting them to and from JSON.
//!
//! The crate is pure: it has no clock and does no I/O, so a reference resolves only to a [`Dependency`] that the
//! caller supplies. Every operation is bounded in time, memory and stack depth, whatever its input.
//!
//! [`Schema`] is the interface to all three formats. Each format's module implements it.

mod avro;
mod comparison;
pub mod connect;
pub mod connect_envelope;
pub mod diff;
mod error;
pub mod footprint;
pub mod framing;
pub mod json;
mod json_schema;
pub mod layout;
mod protobuf;
mod schema;
pub mod shape;
mod source;
pub mod value;

pub use comparison::{Comparison, Difference, Policy};
pub use error::{PayloadError, SchemaError};
pub use json_schema::{parse_json, parse_json_with_nan, visit_json, visit_parsed_json};
pub use schema::{ENCODED_BYTES_MAX, Schema};
pub use source::{Dependency, Format, JsonDialect, Rendering, SCHEMA_BYTES_MAX, Source, Strictness};
