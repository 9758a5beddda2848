//! The schema registry as a pure state machine.
#![allow(unused)]

mod api;
mod context;
mod error;
mod response;

pub use api::{
    BODY_BYTES_MAX, Call, Counts, Malformed, RECORD_BYTES_MAX, State, Version, decide, read, try_read,
};
pub use context::{AllowAll, Context, Permissions, Resource};
pub use error::Error;
pub use response::{Decision, Record, Response};
