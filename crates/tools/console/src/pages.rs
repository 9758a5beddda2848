//! The pages, one per file. Each queries the brokers, and a pure function turns the responses into JSON.

pub(crate) mod acls;
pub(crate) mod brokers;
pub(crate) mod charts;
pub(crate) mod configs;
pub(crate) mod create;
pub(crate) mod groups;
pub(crate) mod hot_keys;
pub(crate) mod log_dirs;
pub(crate) mod message;
pub(crate) mod messages;
pub(crate) mod mirrors;
pub(crate) mod overview;
pub(crate) mod produce;
pub(crate) mod quorum;
pub(crate) mod quotas;
pub(crate) mod resend;
pub(crate) mod reset;
pub(crate) mod schemas;
pub(crate) mod search;
pub(crate) mod share_groups;
pub(crate) mod skew;
pub(crate) mod tables;
pub(crate) mod tail;
pub(crate) mod topics;
pub(crate) mod transactions;
pub(crate) mod users;
