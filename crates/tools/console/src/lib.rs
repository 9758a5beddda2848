//! The web console, which shows a cluster and supports a few changes to it.
//!
//! It is an ordinary client: it speaks the Kafka protocol with its user's permissions, and knows only the
//! address of the broker that hosts it. [`router`] is built on the first request; until then the console is
//! just a listening socket.
//!
//! ```text
//! browser ──▶ guard ──▶ routes ──┬─▶ assets    HTML, CSS and JavaScript embedded in the binary
//!                                ├─▶ sessions  user authentication
//!                                └─▶ pages/*   query the brokers and return JSON
//! ```

mod answer;
mod arrival;
mod ask;
mod assets;
mod command;
mod forwarded;
mod guard;
mod history;
mod lag;
mod lag_sampler;
mod offsets;
mod options;
mod pages;
mod password;
mod query;
mod reading;
mod routes;
mod sessions;
mod text;
mod topology;
mod user;

pub use arrival::Arrival;
pub use options::Options;
pub use routes::router;
