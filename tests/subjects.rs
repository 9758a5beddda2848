//! Tests by the part of the product that they exercise.

pub(crate) mod clients;
pub(crate) mod cluster;
pub(crate) mod registry;
pub(crate) mod rest;
pub(crate) mod tables;

/// Consumer groups, share groups and transactions.
pub(crate) mod coordinators {
    mod assignors;
    mod groups;
    mod share_state;
    mod shares;
    pub(crate) mod transactions;
}

/// Configuration, startup, logs and metrics.
pub(crate) mod operations {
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
pub(crate) mod protocol {
    mod codec;
    mod hostile;
    mod leadership;
    mod network;
    mod overload;
    mod quotas;
    mod scaling;
}

/// Authentication, TLS and authorization.
pub(crate) mod security {
    mod acls;
    mod audited_changes;
    mod authentication;
    mod file_modes;
    mod forwarding;
    mod teams;
}

/// Durability, disk failures, backups, and data directories of other versions and of Apache Kafka.
pub(crate) mod storage {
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
pub(crate) mod tiering {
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
pub(crate) mod tools {
    mod commands;
    pub(crate) mod console;
    mod group_member;
    mod kafka_tools;
}
