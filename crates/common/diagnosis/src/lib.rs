//! The evidence from which `ottla doctor` names the cause of an incident, and the client behind it. No clock and no I/O.
//!
//! | Module | Evidence | Gathered by |
//! |---|---|---|
//! | [`clients`] | Each client's connections, traffic, errors and fetch positions | Every broker, as it handles requests |
//! | [`progress`] | The state of each partition of a group | The group's coordinator, from samples of its offsets and its members' fetches |
//! | [`timeline`] | A group's joins, departures, rebalances, offset jumps and topic changes | The group's coordinator, as they happen |
//! | [`jobs`] | What has become of a share group's records | The partitions' leaders, as it happens |
//! | [`resources`] | Disks, connection limits, certificates and throttles | Every broker, from samples |
//!
//! Each is a section of the private Diagnostics API, in JSON. The `health` crate joins the reports of all brokers into findings.

pub mod clients;
pub mod jobs;
pub mod progress;
pub mod resources;
pub mod timeline;
