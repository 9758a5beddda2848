//! This broker's replicas, their logs, and the directories that they are in.

use super::{Kind, Metric, metrics};

metrics! {
    REPLICAS from super::requests::REQUESTS_AND_CONNECTIONS.len() + super::requests::FIRST;

    /// Partitions that this broker has a replica of.
    PARTITIONS = Gauge "kafka_server_replicamanager_partitioncount" [];
    /// Partitions that this broker leads.
    LEADERS = Gauge "kafka_server_replicamanager_leadercount" [];
    /// Partitions that this broker leads with fewer in-sync replicas than replicas.
    UNDER_REPLICATED = Gauge "kafka_server_replicamanager_underreplicatedpartitions" [];
    /// Partitions that this broker leads with fewer in-sync replicas than min.insync.replicas.
    UNDER_MIN_ISR = Gauge "kafka_server_replicamanager_underminisrpartitioncount" [];
    /// Partitions that this broker leads with exactly min.insync.replicas in-sync replicas.
    AT_MIN_ISR = Gauge "kafka_server_replicamanager_atminisrpartitioncount" [];
    /// Producer ids that the open logs remember, summed over the partitions.
    PRODUCER_IDS = Gauge "kafka_server_replicamanager_produceridcount" [];
    /// Led partitions whose oldest open transaction has been silent for five minutes longer than transaction.max.timeout.ms.
    LATE_TRANSACTIONS = Gauge "kafka_server_replicamanager_partitionswithlatetransactionscount" [];
    /// Replicas of this broker in log directories that are offline.
    OFFLINE_REPLICAS = Gauge "kafka_server_replicamanager_offlinereplicacount" [];
    /// Partitions that this broker leads and that are being moved to other brokers.
    REASSIGNING = Gauge "kafka_server_replicamanager_reassigningpartitions" [];
    /// Times that this broker removed a lagging replica from an ISR. As in Kafka, a fenced broker is removed by the controller, and does not count.
    ISR_SHRINKS = Counter "kafka_server_replicamanager_isrshrinks_total" [];
    /// Times that a replica joined the ISR of a partition led by this broker.
    ISR_EXPANDS = Counter "kafka_server_replicamanager_isrexpands_total" [];
    /// Largest lag of a follower replica on this broker, in records.
    FETCHER_MAX_LAG = Gauge "kafka_server_replicafetchermanager_maxlag" ["clientId"];
    /// Fetches per second on the slowest connection to a leader, over about a minute.
    FETCHER_MIN_RATE = Gauge "kafka_server_replicafetchermanager_minfetchrate" ["clientId"];
    /// 1 if the partition has fewer in-sync replicas than replicas. Reported by the leader.
    IS_UNDER_REPLICATED = Gauge "kafka_cluster_partition_underreplicated" ["topic", "partition"];
    /// 1 if the partition has fewer in-sync replicas than min.insync.replicas. Reported by the leader.
    IS_UNDER_MIN_ISR = Gauge "kafka_cluster_partition_underminisr" ["topic", "partition"];
    /// 1 if the partition has exactly min.insync.replicas in-sync replicas. Reported by the leader.
    IS_AT_MIN_ISR = Gauge "kafka_cluster_partition_atminisr" ["topic", "partition"];
    /// Replicas of the partition. Reported by the leader.
    REPLICAS_COUNT = Gauge "kafka_cluster_partition_replicascount" ["topic", "partition"];
    /// Bytes of the log segments of this broker's replica, without indexes.
    LOG_SIZE = Gauge "kafka_log_log_size" ["topic", "partition"];
    /// Offset of the first record in this broker's replica.
    LOG_START = Gauge "kafka_log_log_logstartoffset" ["topic", "partition"];
    /// Offset after the last record in this broker's replica.
    LOG_END = Gauge "kafka_log_log_logendoffset" ["topic", "partition"];
    /// Size of this broker's replica in bytes, under the JMX name `Size`.
    JMX_LOG = Gauge "kafka_log_Log_Value" ["name", "topic", "partition"];
    /// Bytes of all of this broker's replicas of a topic.
    TOPIC_SIZE = Gauge "ottla_topic_log_size_bytes" ["topic"];
    /// Bytes of all of this broker's replicas.
    BROKER_SIZE = Gauge "ottla_broker_log_size_bytes" ["broker"];
    /// Log segments of this broker's replicas. Absent while one of them is unused since startup.
    LOG_SEGMENTS = Gauge "kafka_log_log_numlogsegments" ["topic"];
    /// Log segments expired by retention: `time` for retention.ms, `size` for retention.bytes.
    SEGMENTS_EXPIRED = Counter "ottla_log_segments_expired_total" ["reason"];
    /// Bytes of log segments expired by retention, without indexes.
    BYTES_EXPIRED = Counter "ottla_log_bytes_expired_total" [];
    /// Log segments whose files were deleted by retention or DeleteRecords.
    SEGMENTS_DELETED = Counter "ottla_log_segments_deleted_total" [];
    /// Partitions that this broker has served since its start although records were missing from their logs, as after a restore.
    /// The broker's log names them and the lost offsets.
    LOGS_MISSING_RECORDS = Gauge "ottla_logs_missing_records" [];
    /// Duration of a flush round in milliseconds: quantiles over about five minutes. One round syncs every
    /// log that requested a flush.
    FLUSH_TIME_MS = Gauge "kafka_log_logflushstats_logflushrateandtimems" ["quantile"];
    /// Flush rounds.
    FLUSH_COUNT = Counter "kafka_log_logflushstats_logflushrateandtimems_count" [];
    /// Duration of a flush round, in seconds.
    FLUSH_SECONDS = Histogram "ottla_log_flush_duration_seconds" [];
    /// Flush rounds per second, under the JMX name `LogFlushRateAndTimeMs`.
    JMX_FLUSH_RATE = Gauge "kafka_log_LogFlushStats_OneMinuteRate" ["name"];
    /// Maximum duration of a flush round in milliseconds, under its JMX name.
    JMX_FLUSH_MAX = Gauge "kafka_log_LogFlushStats_Max" ["name"];
    /// Mean duration of a flush round in milliseconds, under its JMX name.
    JMX_FLUSH_MEAN = Gauge "kafka_log_LogFlushStats_Mean" ["name"];
    /// Median duration of a flush round in milliseconds, under its JMX name.
    JMX_FLUSH_50TH = Gauge "kafka_log_LogFlushStats_50thPercentile" ["name"];
    /// 99.9th percentile of a flush round's duration in milliseconds, under its JMX name.
    JMX_FLUSH_999TH = Gauge "kafka_log_LogFlushStats_999thPercentile" ["name"];
    /// Files that were synced.
    FILES_SYNCED = Counter "ottla_files_synced_total" ["log_dir"];
    /// Flush requests that bypassed the journal. The `reason` is `long`, `busy_disk`, `full`, `files` (as for a new segment) or `refused`.
    JOURNAL_BYPASSES = Counter "ottla_flush_journal_bypasses_total" ["log_dir", "reason"];
    /// Log directories that are offline.
    OFFLINE_LOG_DIRS = Gauge "kafka_log_logmanager_offlinelogdirectorycount" [];
    /// 1 if the log directory is offline.
    LOG_DIR_OFFLINE = Gauge "kafka_log_logmanager_logdirectoryoffline" ["logDirectory"];
    /// 1 if the log directory rejects writes because its disk is full or read-only.
    LOG_DIR_REFUSES = Gauge "ottla_log_dir_refuses_records" ["log_dir"];
    /// 1 if the disk of the log directory hangs or is very slow, or recently was.
    LOG_DIR_STALLED = Gauge "ottla_log_dir_stalled" ["log_dir"];
    /// Bytes in logs that the broker keeps but does not serve. `ottla broker strays` lists them.
    STRAY_BYTES = Gauge "ottla_log_dir_stray_bytes" ["log_dir"];
    /// Seconds since the last complete scrub of the log directory ended. Absent until the first one has.
    SCRUB_AGE = Gauge "ottla_log_dir_scrub_age_seconds" ["log_dir"];
    /// Ranges of damaged records that are not repaired yet.
    DAMAGED_RANGES = Gauge "ottla_log_dir_damaged_ranges" ["log_dir"];
    /// Ranges of damaged records that were replaced with an intact copy.
    REPAIRED_RANGES = Counter "ottla_log_dir_repaired_ranges_total" ["log_dir"];
    /// Ranges of damaged records that an operator gave up.
    SKIPPED_RANGES = Counter "ottla_log_dir_skipped_ranges_total" ["log_dir"];
    /// Size of the file system of a log directory.
    LOG_DIR_BYTES = Gauge "ottla_log_dir_size_bytes" ["log_dir"];
    /// Free space available to the broker's user on a log directory's file system.
    LOG_DIR_FREE_BYTES = Gauge "ottla_log_dir_free_bytes" ["log_dir"];
    /// Highest percentage of uncompacted bytes in any compacted log.
    CLEANER_MAX_DIRTY = Gauge "kafka_log_logcleanermanager_max_dirty_percent" [];
    /// Milliseconds since a cleaner thread last checked for logs to compact.
    CLEANER_SINCE_LAST_RUN = Gauge "kafka_log_logcleanermanager_time_since_last_run_ms" [];
    /// Logs skipped because their compaction failed. They are retried after a restart, or when a full disk
    /// has space again.
    UNCLEANABLE_PARTITIONS = Gauge "kafka_log_logcleanermanager_uncleanable_partitions_count" ["logDirectory"];
    /// Uncompacted bytes in logs whose compaction failed.
    UNCLEANABLE_BYTES = Gauge "kafka_log_logcleanermanager_uncleanable_bytes" ["logDirectory"];
    /// Age of the oldest overdue deletion by retention.ms or retention.bytes, or 0.
    RETENTION_OVERDUE = Gauge "ottla_retention_overdue_seconds" [];
    /// Age of the oldest overdue compaction, or 0.
    COMPACTION_OVERDUE = Gauge "ottla_compaction_overdue_seconds" [];
    /// Age of the oldest overdue removal of values or tombstones that max.compaction.lag.ms promises, or 0.
    ERASURE_OVERDUE = Gauge "ottla_erasure_overdue_seconds" [];
    /// Key map utilization in the last compaction, in percent. Maximum over all cleaner threads.
    CLEANER_BUFFER = Gauge "kafka_log_logcleaner_max_buffer_utilization_percent" [];
    /// Bytes written as a percentage of bytes read in the last compaction. Maximum over all cleaner threads.
    CLEANER_RECOPY = Gauge "kafka_log_logcleaner_cleaner_recopy_percent" [];
    /// Duration of the last compaction, in seconds. Maximum over all cleaner threads.
    CLEANER_MAX_CLEAN_TIME = Gauge "kafka_log_logcleaner_max_clean_time_secs" [];
    /// Seconds by which the oldest uncompacted record exceeds max.compaction.lag.ms.
    CLEANER_MAX_DELAY = Gauge "kafka_log_logcleaner_max_compaction_delay_secs" [];
    /// Cleaner threads that stopped because of an internal error. They are restarted.
    CLEANER_DEAD_THREADS = Gauge "kafka_log_logcleaner_deadthreadcount" [];
    /// Completed log compactions.
    CLEANER_RUNS = Counter "ottla_log_cleaner_runs_total" [];
    /// Bytes read and written by compaction.
    CLEANER_BYTES = Counter "ottla_log_cleaner_bytes_total" ["direction"];
}
