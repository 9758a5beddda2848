//! The web console, which shows a cluster and supports a few changes to it.
//!
//! It is an ordinary client: it speaks the Kafka protocol with its user's credentials and its browser's
//! address. The broker that hosts it adds only [`AccessControl`] and [`Host`]. The [`Console`] is built on the first request;
//! until then the console is just a listening socket.
//!
//! ```text
//! browser ──▶ guard ──▶ routes ──┬─▶ assets    HTML, CSS and JavaScript embedded in the binary
//!                                ├─▶ sessions  user authentication, by password or sign_on
//!                                ├─▶ changes   preview a change, then apply exactly that
//!                                └─▶ pages/*   query the brokers and return JSON
//! ```

#![cfg_attr(test, allow(clippy::disallowed_methods, reason = "tests may spawn without a supervisor"))]

mod access;
mod answer;
mod arrival;
mod ask;
mod assets;
mod bearer;
mod body;
mod browser;
mod changes;
mod command;
mod compute;
mod controller;
mod events;
mod finding;
mod guard;
mod host;
mod identity;
mod lag;
mod lag_ranking;
mod lag_timestamps;
mod memory;
mod missing;
mod offsets;
mod options;
mod pages;
mod parameters;
mod password;
mod reading;
mod recorded;
mod request_ids;
mod routes;
mod sessions;
mod sign_on;
mod sign_on_log;
mod text;
mod topology;
mod user;

pub use access::AccessControl;
pub use arrival::Arrival;
pub use browser::PeerAddress;
pub use host::{Host, OwnerUnavailable, SessionAction};
pub use options::{Options, SignOnOptions};
pub use routes::Console;
