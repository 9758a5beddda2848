//! Test support: a retrying client, a raw client that sends valid or invalid requests, builders for requests and
//! for valid or invalid record batches, a mock S3 server, and a replay of scrapes through the alert rules.

pub mod alerts;
pub mod client;
pub mod moto;
pub mod raw_batch;
pub mod raw_client;
pub mod requests;
pub mod wait;

pub use client::{Client, Coordinator};
pub use moto::Moto;
pub use protocol::Request;
pub use raw_batch::{RawBatch, RawRecord};
pub use raw_client::{Outcome, RawClient, encode_request};
