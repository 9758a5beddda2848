//! The last day of a broker's traffic, latency, disk use and group lag, in bounded memory. Pure: no clock, lock or I/O.
//!
//! ```text
//! broker:  counters ─▶ Interval ─▶ Recorder ─▶ Report ─┐
//!          offsets  ─▶ GroupLag ─▶ LagRecorder ─▶ LagReport ─▶ JSON in a Diagnostics response
//! console: the Reports of all brokers ─▶ Chart
//! ```
//!
//! Time is divided into slots that start at multiples of a step, so that the slots of different brokers line up. Reports
//! are exchanged between releases: a new field needs a default.

mod chart;
mod lag;
mod ranking;
mod recorder;
mod report;
mod ring;

pub use chart::{Chart, Lacking, Source};
pub use lag::{GROUPS_MAX, GroupLag, LAG_STEP_MS, LagCurve, LagPoint, LagRecorder, LagReport};
pub use recorder::{Interval, Recorder, TOPICS_MAX, TopicInterval};
pub use report::{DAY_MS, FINE_STEP_MS, HOUR_MS, Latencies, Point, Report, Traffic};

/// The Diagnostics section whose body is a [`Report`]: of the broker, or of the one topic that the request names.
pub const SECTION: &str = "history";
/// The Diagnostics section whose body is a [`LagReport`]: of the named groups, or downsampled for all groups.
pub const LAG_SECTION: &str = "lag-history";
