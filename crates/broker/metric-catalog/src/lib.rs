//! The catalog of metrics, and their rendering as Prometheus text.
//!
//! ```text
//! scrape ─▶ each collector sets its values ─▶ families, named by a dialect ─▶ text
//! ```
//!
//! Metric names are those that Apache Kafka dashboards and alerts use (`catalog`), or those of another
//! exporter (`dialect`).

pub mod catalog;
pub mod dialect;
pub mod families;
pub mod names;
pub mod rates;
pub mod window;

use std::fmt;

use timebase::Now;

use families::Families;

/// Reads the metrics of one service. It may keep state between scrapes, such as rates.
pub trait Collector: fmt::Debug + Send {
    /// Sets the current values. Runs on a blocking thread of the serving runtime, so it may read files.
    fn collect(&mut self, now: Now, families: &mut Families);
}
