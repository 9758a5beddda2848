//! Whole-program tests, linked into one executable. See `docs/development/testing.md`.
//!
//! The target belongs to the package `ottla` (`crates/cli/Cargo.toml`), so Cargo builds the binary before it runs them.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic)]

mod clients;
mod cluster;
mod compare;
mod embedded;
mod layering;
mod progress;
mod registry;
mod release;
mod rest;
mod tables;

/// Consumer groups, share groups and transactions.
mod coordinators {
    mod assignors;
    mod groups;
    mod share_state;
    mod shares;
    pub(crate) mod transactions;
}

/// Configuration, startup, logs and metrics.
mod operations {
    mod config;
    mod config_rules;
    mod deployments;
    mod ephemeral;
    mod idle;
    mod image_variables;
    mod log_lines;
    pub(crate) mod metrics;
    mod startup;
}

/// The wire format, connections, and the limits on what a request may cost.
mod protocol {
    mod codec;
    mod hostile;
    mod leadership;
    mod network;
    mod overload;
    mod quotas;
    mod scaling;
}

/// Authentication, TLS and authorization.
mod security {
    mod acls;
    mod audited_changes;
    mod authentication;
    mod file_modes;
    mod forwarding;
    mod teams;
}

/// Durability, disk failures, backups, and data directories of other versions and of Apache Kafka.
mod storage {
    mod adoption;
    mod backup;
    mod bursts;
    mod damage;
    mod durability;
    mod export_to_kafka;
    mod formats;
    mod kafka_directories;
    mod log_dirs;
    mod mapped_segments;
    mod page_faults;
    mod power_cuts;
    mod recovery;
    mod resource_exhaustion;
}

/// Tiered storage.
mod tiering {
    mod crashes;
    mod deletes;
    mod failover;
    mod fetch_waits;
    mod lost_files;
    mod model;
    mod replicas;
    mod s3;
    mod slow_readers;
    mod uploads;
}

/// The `ottla` commands, the web console, and the replacements for Kafka's scripts.
mod tools {
    mod commands;
    pub(crate) mod console;
    mod group_member;
    mod kafka_tools;
}
