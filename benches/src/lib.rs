//! Black-box broker benchmarks: load generators, minimal reference servers (the floor) and the comparison
//! with Apache Kafka.
//!
//! `benches/README.md` says what each figure means.

pub mod admin;
pub mod batch;
mod c_program;
pub mod cli;
pub mod clock;
pub mod compare;
pub mod connection;
pub mod consumer_group;
pub mod floor;
pub mod frame;
pub mod group;
pub mod http;
pub mod load;
pub mod measure;
pub mod page_cache;
pub mod proc_stat;
pub mod server;
pub mod share_group;
pub mod tls;
pub mod transaction;
pub mod view;
