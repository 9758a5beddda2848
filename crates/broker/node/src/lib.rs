//! The foundation that every broker feature builds on.
//!
//! A feature is a [`Service`](service::Service). It owns its state, declares the [APIs](api) that it serves,
//! and reaches everything else through the [`Node`]: configuration, metadata image, replicas, the channel to
//! the controller, authorization and quotas. This crate depends on none of the features. It has only what several of
//! them share, such as the rules of the [internal topics](internal_topics).

#![cfg_attr(test, allow(clippy::disallowed_methods, reason = "tests may spawn without a supervisor"))]

pub mod api;
pub mod authorization;
pub mod caller;
pub mod client_quotas;
pub mod clock;
pub mod connection_limits;
pub mod context;
pub mod controller_channel;
pub mod cordons;
pub mod counters;
mod cut_off;
pub mod delegation_tokens;
pub mod descriptors;
pub mod duties;
pub mod end_offsets;
pub mod failures;
pub mod forwarding;
pub mod http;
pub mod internal_topics;
pub mod job_holds;
pub mod json_calls;
pub mod leader_offsets;
pub mod live_configs;
pub mod local_groups;
pub mod log_tail;
pub mod memory;
pub mod newest_image;
mod node;
pub mod peers;
pub mod publisher;
pub mod reader;
pub mod request_batcher;
pub mod response_memory;
pub mod responses;
pub mod restored_logs;
pub mod retention_time;
pub mod schema_validation;
pub mod service;
pub mod shards;
pub mod slot_timer;
pub mod table_topics;
pub mod topic_writer;
pub mod topics;

pub use node::{Node, Settings};
