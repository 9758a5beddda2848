//! Tiered storage.

use super::ConfigKey;
use crate::key::{boolean, int, long, string};

config_keys! {
    TIERED for Broker

    /// Whether tiered storage is enabled on this broker.
    REMOTE_LOG_STORAGE_SYSTEM_ENABLE = "remote.log.storage.system.enable",
        boolean().default("false").medium();
    /// Location of tiered segments: s3://BUCKET/PREFIX, az://CONTAINER/PREFIX?account=NAME, gs://BUCKET/PREFIX, or
    /// file:///DIRECTORY for a directory shared by all brokers. See docs/tiered-storage.md.
    OTTLA_REMOTE_STORAGE = "ottla.remote.storage", string().medium();
    /// How long a deleted tiered topic keeps its local and remote data and can be undeleted with `ottla topic
    /// undelete`. Applies if it is longer than file.delete.delay.ms.
    OTTLA_REMOTE_STORAGE_DELETE_DELAY_MS = "ottla.remote.storage.delete.delay.ms",
        long().default("0").at_least(0).cluster_wide().medium();
    /// Set by the controller to the brokers of a restored or copied cluster. They change nothing in a shared store, a catalog or a
    /// mirror's source until `ottla cluster confirm-original` removes it. See docs/backup.md.
    OTTLA_RESTORED_BROKERS = "ottla.restored.brokers", string().cluster_wide().low();
    /// Prefix of the remote storage plugin's keys.
    REMOTE_LOG_STORAGE_MANAGER_IMPL_PREFIX = "remote.log.storage.manager.impl.prefix",
        string().default("rsm.config.").not_empty().medium().no_effect();
    /// Prefix of the remote metadata plugin's keys.
    REMOTE_LOG_METADATA_MANAGER_IMPL_PREFIX = "remote.log.metadata.manager.impl.prefix",
        string().default("rlmm.config.").not_empty().medium().no_effect();
    /// Java class of the remote storage plugin.
    REMOTE_LOG_STORAGE_MANAGER_CLASS_NAME = "remote.log.storage.manager.class.name",
        string().not_empty().medium().no_effect();
    /// Class path of the remote storage plugin.
    REMOTE_LOG_STORAGE_MANAGER_CLASS_PATH = "remote.log.storage.manager.class.path",
        string().medium().no_effect();
    /// Java class of the remote metadata plugin.
    REMOTE_LOG_METADATA_MANAGER_CLASS_NAME = "remote.log.metadata.manager.class.name",
        string()
            .default("org.apache.kafka.server.log.remote.metadata.storage.TopicBasedRemoteLogMetadataManager").not_empty().medium().no_effect();
    /// Class path of the remote metadata plugin.
    REMOTE_LOG_METADATA_MANAGER_CLASS_PATH = "remote.log.metadata.manager.class.path",
        string().medium().no_effect();
    /// Listener through which the remote metadata plugin connects to brokers.
    REMOTE_LOG_METADATA_MANAGER_LISTENER_NAME = "remote.log.metadata.manager.listener.name",
        string().not_empty().medium().no_effect();
    /// Maximum size of the custom metadata that a remote storage plugin attaches to a segment.
    REMOTE_LOG_METADATA_CUSTOM_METADATA_MAX_BYTES = "remote.log.metadata.custom.metadata.max.bytes",
        int().default("128").at_least(0).low().no_effect();
    /// Disk space for indexes of tiered segments.
    REMOTE_LOG_INDEX_FILE_CACHE_TOTAL_SIZE_BYTES = "remote.log.index.file.cache.total.size.bytes",
        long().default("1073741824").at_least(1).cluster_wide().low().no_effect();
    /// Tiered storage threads in Apache Kafka.
    REMOTE_LOG_MANAGER_THREAD_POOL_SIZE = "remote.log.manager.thread.pool.size",
        int().default("2").at_least(1).medium().no_effect();
    /// Number of segments copied to remote storage in parallel.
    REMOTE_LOG_MANAGER_COPIER_THREAD_POOL_SIZE = "remote.log.manager.copier.thread.pool.size",
        int().default("10").at_least(1).cluster_wide().medium();
    /// Number of remote retention tasks that run in parallel.
    REMOTE_LOG_MANAGER_EXPIRATION_THREAD_POOL_SIZE = "remote.log.manager.expiration.thread.pool.size",
        int().default("10").at_least(1).cluster_wide().medium().no_effect();
    /// Threads with which followers read remote storage in Apache Kafka.
    REMOTE_LOG_MANAGER_FOLLOWER_THREAD_POOL_SIZE = "remote.log.manager.follower.thread.pool.size",
        int().default("2").at_least(1).cluster_wide().medium().no_effect();
    /// How often to check for segments to copy or expire.
    REMOTE_LOG_MANAGER_TASK_INTERVAL_MS = "remote.log.manager.task.interval.ms",
        long().default("30000").at_least(1).low();
    /// Number of remote reads that run in parallel. Unless it is set, one per 32 MiB of the memory budget, if that is more.
    REMOTE_LOG_READER_THREADS = "remote.log.reader.threads",
        int().default("10").at_least(1).cluster_wide().medium();
    /// Maximum number of queued remote reads.
    REMOTE_LOG_READER_MAX_PENDING_TASKS = "remote.log.reader.max.pending.tasks",
        int().default("100").at_least(1).medium().no_effect();
    /// Local retention time for segments that are already in remote storage; -2 uses log.retention.ms.
    LOG_LOCAL_RETENTION_MS = "log.local.retention.ms",
        long().default("-2").at_least(-2).cluster_wide().medium();
    /// Local partition size above which segments that are already in remote storage are deleted from disk; -2
    /// uses log.retention.bytes.
    LOG_LOCAL_RETENTION_BYTES = "log.local.retention.bytes",
        long().default("-2").at_least(-2).cluster_wide().medium();
    /// Rate limit for copies to remote storage, in bytes per second.
    REMOTE_LOG_MANAGER_COPY_MAX_BYTES_PER_SECOND = "remote.log.manager.copy.max.bytes.per.second",
        long().default("9223372036854775807").at_least(1).cluster_wide().medium();
    /// Number of sample windows for the remote copy rate limit.
    REMOTE_LOG_MANAGER_COPY_QUOTA_WINDOW_NUM = "remote.log.manager.copy.quota.window.num",
        int().default("11").at_least(1).medium().no_effect();
    /// Length of a sample window for the remote copy rate limit.
    REMOTE_LOG_MANAGER_COPY_QUOTA_WINDOW_SIZE_SECONDS = "remote.log.manager.copy.quota.window.size.seconds",
        int().default("1").at_least(1).medium().no_effect();
    /// Rate limit for reads from remote storage, in bytes per second.
    REMOTE_LOG_MANAGER_FETCH_MAX_BYTES_PER_SECOND = "remote.log.manager.fetch.max.bytes.per.second",
        long().default("9223372036854775807").at_least(1).cluster_wide().medium();
    /// Number of sample windows for the remote read rate limit.
    REMOTE_LOG_MANAGER_FETCH_QUOTA_WINDOW_NUM = "remote.log.manager.fetch.quota.window.num",
        int().default("11").at_least(1).medium().no_effect();
    /// Length of a sample window for the remote read rate limit.
    REMOTE_LOG_MANAGER_FETCH_QUOTA_WINDOW_SIZE_SECONDS = "remote.log.manager.fetch.quota.window.size.seconds",
        int().default("1").at_least(1).medium().no_effect();
    /// How long a fetch waits for remote storage.
    REMOTE_FETCH_MAX_WAIT_MS = "remote.fetch.max.wait.ms",
        int().default("500").at_least(1).cluster_wide().medium();
    /// How long ListOffsets waits for remote storage.
    REMOTE_LIST_OFFSETS_REQUEST_TIMEOUT_MS = "remote.list.offsets.request.timeout.ms",
        long().default("30000").at_least(1).cluster_wide().medium();
    /// Bytes of newer records required before a closed segment is copied to remote storage; -1 uses
    /// log.local.retention.bytes.
    LOG_REMOTE_COPY_LAG_BYTES = "log.remote.copy.lag.bytes",
        long().default("-1").at_least(-1).cluster_wide().medium();
    /// Delay before a closed segment is copied to remote storage; -1 uses log.local.retention.ms.
    LOG_REMOTE_COPY_LAG_MS = "log.remote.copy.lag.ms",
        long().default("0").at_least(-1).cluster_wide().medium();
}
