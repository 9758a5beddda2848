//! Quota windows and replication throttles.

use super::ConfigKey;
use crate::key::{class, int, long};

config_keys! {
    QUOTAS for Broker

    /// Number of sample windows for client quotas.
    QUOTA_WINDOW_NUM = "quota.window.num", int().default("11").at_least(1).low();
    /// Number of sample windows for replication throttles.
    REPLICATION_QUOTA_WINDOW_NUM = "replication.quota.window.num",
        int().default("11").at_least(1).low().no_effect();
    /// Number of sample windows for the throttle on moves between log directories.
    ALTER_LOG_DIRS_REPLICATION_QUOTA_WINDOW_NUM = "alter.log.dirs.replication.quota.window.num",
        int().default("11").at_least(1).low().no_effect();
    /// Number of sample windows for controller mutation quotas.
    CONTROLLER_QUOTA_WINDOW_NUM = "controller.quota.window.num", int().default("11").at_least(1).low();
    /// Length of a sample window for client quotas.
    QUOTA_WINDOW_SIZE_SECONDS = "quota.window.size.seconds", int().default("1").at_least(1).low();
    /// Length of a sample window for replication throttles.
    REPLICATION_QUOTA_WINDOW_SIZE_SECONDS = "replication.quota.window.size.seconds",
        int().default("1").at_least(1).low().no_effect();
    /// Length of a sample window for the throttle on moves between log directories.
    ALTER_LOG_DIRS_REPLICATION_QUOTA_WINDOW_SIZE_SECONDS = "alter.log.dirs.replication.quota.window.size.seconds",
        int().default("1").at_least(1).low().no_effect();
    /// Length of a sample window for controller mutation quotas.
    CONTROLLER_QUOTA_WINDOW_SIZE_SECONDS = "controller.quota.window.size.seconds",
        int().default("1").at_least(1).low();
    /// Java class that computes quotas.
    CLIENT_QUOTA_CALLBACK_CLASS = "client.quota.callback.class", class().low().no_effect();
    /// Rate limit for throttled leaders sending to followers, in bytes per second.
    LEADER_REPLICATION_THROTTLED_RATE = "leader.replication.throttled.rate",
        long().default("9223372036854775807").at_least(0).cluster_wide().medium().internal();
    /// Rate limit for fetches by throttled followers, in bytes per second.
    FOLLOWER_REPLICATION_THROTTLED_RATE = "follower.replication.throttled.rate",
        long().default("9223372036854775807").at_least(0).cluster_wide().medium().internal();
    /// Rate limit for moves between log directories, in bytes per second.
    REPLICA_ALTER_LOG_DIRS_IO_MAX_BYTES_PER_SECOND = "replica.alter.log.dirs.io.max.bytes.per.second",
        long().default("9223372036854775807").at_least(0).cluster_wide().medium().internal();
}
