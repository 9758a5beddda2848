//! Kafka's wire protocol: every message of every API as a struct, and the codec that its attributes describe.
//!
//! No I/O. There is one file per API in [`messages`] and one per record schema in [`records`]. Only this
//! crate and the server know about API versions. [`wire`] is the codec's runtime, and [`schema`] describes
//! the messages so that tests can compare them with Apache Kafka's definitions.
//!
//! Ottla extends the protocol with the fields in [`tags`], and with private APIs, which need a [`FeatureLevel`].

pub mod api_key;
pub mod balancing;
pub mod damaged_records;
pub mod deleted_topics;
pub mod diagnostics;
pub mod every;
mod feature_level;
pub mod governance;
pub mod header;
mod json_api;
pub mod legacy;
pub mod lower_offsets;
pub mod messages;
pub mod mirroring;
pub mod queues;
pub mod quorum;
pub mod receipts;
pub mod records;
pub mod request;
pub mod schema;
pub mod schema_registry;
pub mod stray_logs;
pub mod tables;
pub mod tags;
pub mod unclean_election;
pub mod wire;

pub use api_key::ApiKey;
pub use bytes::Bytes;
pub use feature_level::FeatureLevel;
pub use header::{RequestHeader, RequestPrefix, ResponseHeader};
pub use json_api::JsonRequest;
pub use request::Request;
pub use wire::{Context, Decoder, Encoder, Error, Message, Records, Splice, Str, UnknownTags, Wire};
