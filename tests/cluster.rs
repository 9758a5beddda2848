//! Several nodes: a metadata quorum over processes, and what becomes of it when they die.

mod brokers;
mod chaos;
mod dev;
mod metadata_quorum;
mod moves;
mod operations;
mod quorum_operations;
mod racks;
mod replacement;
mod roles;
mod rolling;
mod snapshots;
mod voters;
