//! The HTTP listener: health, metrics, and `ottla health`; and what reads them.

mod cleaner;
mod clients;
mod dashboards;
mod groups;
mod health;
pub(crate) mod http;
mod neighbours;
mod prometheus;
pub(crate) mod samples;
mod traffic;
