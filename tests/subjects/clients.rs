//! Runs real clients against a broker process, asserting only on what each client reports.
//!
//! `SUBJECT=kafka` runs the same tests against Apache Kafka. A test that fails there is wrong.

mod aged;
mod compacted_tables;
mod compaction;
mod connect;
mod consoles;
mod go;
mod groups;
mod import;
mod java;
mod kcat;
mod members;
mod mirror;
mod mirror_cost;
mod node;
mod patterns;
mod python;
mod queue_settings;
mod retention;
mod rolling_upgrade;
mod rust;
mod segment_interop;
mod shares;
mod streams;
mod topic_configs;
mod transactions;
