//! The schema registry service.

mod call;
mod http;
mod service;

pub use call::{Caller, Response};
pub use service::{Registry, Unavailable};
