//! The schema registry as a pure state machine: no clock, no I/O and no async.
//!
//! ```text
//! method, target, body ─▶ Call ─▶ read(state) ───▶ Response
//!                              └▶ decide(state) ─▶ Response and records ─▶ topic `_schemas` ─▶ State::apply
//! ```
//!
//! [`State::apply`] is the only way to change a [`State`], on the leader, on followers and after a restart alike. The records
//! have Confluent's format, and the routes and error codes are Confluent's.
//!
//! | Module | Responsibility |
//! |---|---|
//! | `call` | Routes and parameters |
//! | `handlers`, `access` | The routes' behaviour, and the permissions that they need |
//! | `state`, `index` | Replay of records, and the indexes of the versions |
//! | `record`, `content`, `config` | The formats of keys and values, and GUIDs |
//! | `references`, `cache` | Parsing of stored schemas, which happens only on demand |
//! | `memory`, `usage` | The limits on memory, and the size of what is stored |

mod access;
mod cache;
mod call;
mod config;
mod content;
mod context;
mod error;
mod handlers;
mod id_gap;
mod index;
mod json;
mod memory;
mod record;
mod references;
mod response;
mod sorted;
mod state;
mod subject;
#[cfg(test)]
mod tests;
mod usage;
mod version;

pub use call::{BODY_BYTES_MAX, Call};
pub use context::{AllowAll, Context, Memory, Permissions, Resource};
pub use error::Error;
pub use handlers::{decide, read, try_read};
pub use record::RECORD_BYTES_MAX;
pub use response::{Decision, Record, Response};
pub use state::{Counts, Malformed, State, Survey, Unparsable};
pub use version::Version;
