//! Test support: a raw client that sends valid or invalid requests, a builder for valid or invalid record
//! batches, and a mock S3 server.

pub mod moto;
pub mod raw_batch;
pub mod raw_client;

pub use moto::Moto;
pub use protocol::Request;
pub use raw_batch::{RawBatch, RawRecord};
pub use raw_client::{Outcome, RawClient, encode_request};
