//! Metrics. A scrape sums the counters and reads the metadata image, the logs and /proc.
//!
//! ```text
//! request ──▶ scrape: collects the values ──▶ families, named by a dialect ──▶ text
//! ```
//!
//! Metric names are those that Apache Kafka dashboards and alerts use (`catalog`), or those of another
//! exporter (`dialect`).

pub mod catalog;
mod clients;
mod cruise_control;
mod dialect;
mod families;
mod process;
mod rates;
mod scrape;
mod window;

pub(crate) use clients::clients;
pub(crate) use cruise_control::{Record as CruiseControlRecord, Reporter as CruiseControlReporter};
pub(crate) use dialect::Dialect;
pub(crate) use scrape::Scraper;
