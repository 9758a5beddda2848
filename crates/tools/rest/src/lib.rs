//! The HTTP API for records and jobs.
//!
//! It is an ordinary client: it speaks the Kafka protocol with its caller's credentials and address, so the brokers apply ACLs,
//! quotas and schema validation as they do for any other. The broker that hosts it provides the listener, authenticates each
//! request, and implements [`Host`]. No task runs before the first request.
//!
//! ```text
//! Request ──▶ api ──▶ routes ──┬─▶ produce    plain, and Confluent's v2 and v3 ──▶ writer
//!              │               ├─▶ jobs       receive and acknowledge
//!              │               ├─▶ read       one partition, from an offset
//!              ▼               └─▶ metadata
//!             pool ──▶ caller: the connections, producer and schemas of one credential
//! ```

#![cfg_attr(test, allow(clippy::disallowed_methods, reason = "tests may spawn without a supervisor"))]

mod api;
mod call;
mod caller;
mod failure;
mod host;
mod jobs;
mod json;
mod message;
mod metadata;
mod pool;
mod produce;
mod read;
mod resources;
mod routes;
mod schemas;
mod shown;
mod target;
mod writer;

pub use api::Api;
pub use host::{Bootstrap, Caller, Host, Login};
pub use message::{BODY_BYTES_MAX, JSON, RESPONSE_TYPES, Request, Response};
