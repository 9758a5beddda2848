//! The HTTP listener's health and metrics endpoints, `ottla health`, and the programs that read them.

mod alerts;
mod cleaner;
mod clients;
mod dashboards;
mod groups;
mod health;
pub(crate) mod http;
mod names;
mod neighbours;
mod prometheus;
pub(crate) mod samples;
mod secured;
mod sudden_series;
pub(crate) mod traffic;
