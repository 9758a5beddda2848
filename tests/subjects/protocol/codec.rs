//! Tests the wire codec against Apache Kafka's message definitions, two other codecs and malformed input.

pub(super) mod catalog;
pub(super) mod generate;
mod heap;
mod hex;
mod jars;
mod java_oracle;
#[cfg(feature = "codec-oracle")]
mod kafka_protocol_oracle;
pub(super) mod random;
pub(super) mod robustness;
mod schema;
