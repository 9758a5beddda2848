//! Multi-process clusters with a metadata quorum, and how they handle node failures.

mod brokers;
mod chaos;
mod decommission;
mod defaults;
mod deletions;
mod dev;
mod faults;
mod fetchers;
mod growth;
mod handover;
mod metadata_quorum;
mod operations;
mod placement;
mod quorum_operations;
mod racks;
mod reassignment;
mod registration;
mod replacement;
mod restarts;
mod roles;
mod rolling;
mod snapshots;
mod throttles;
mod voters;
