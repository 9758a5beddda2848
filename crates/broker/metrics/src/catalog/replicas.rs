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
    /// Replicas of this broker in log directories that are offline.
    OFFLINE_REPLICAS = Gauge "kafka_server_replicamanager_offlinereplicacount" [];
    /// Partitions that this broker leads and that are being moved to other brokers.
    REASSIGNING = Gauge "kafka_server_replicamanager_reassigningpartitions" [];
    /// Times that a replica left the in-sync replicas of a partition that this broker led.
    ISR_SHRINKS = Counter "kafka_server_replicamanager_isrshrinks_total" [];
    /// Times that one joined them.
    ISR_EXPANDS = Counter "kafka_server_replicamanager_isrexpands_total" [];
    /// Records that the follower that is furthest behind here does not have yet.
    FETCHER_MAX_LAG = Gauge "kafka_server_replicafetchermanager_maxlag" ["clientId"];
    /// Fetches a second of the slowest connection to a leader, over the last minute or so.
    FETCHER_MIN_RATE = Gauge "kafka_server_replicafetchermanager_minfetchrate" ["clientId"];
    /// 1 if the partition has fewer in-sync replicas than replicas. Told by its leader, as are the next three.
    IS_UNDER_REPLICATED = Gauge "kafka_cluster_partition_underreplicated" ["topic", "partition"];
    /// 1 if it has fewer in-sync replicas than min.insync.replicas.
    IS_UNDER_MIN_ISR = Gauge "kafka_cluster_partition_underminisr" ["topic", "partition"];
    /// 1 if it has exactly as many.
    IS_AT_MIN_ISR = Gauge "kafka_cluster_partition_atminisr" ["topic", "partition"];
    /// Replicas of the partition.
    REPLICAS_COUNT = Gauge "kafka_cluster_partition_replicascount" ["topic", "partition"];
    /// Bytes of the log segments of this broker's replica, without indexes.
    LOG_SIZE = Gauge "kafka_log_log_size" ["topic", "partition"];
    /// Offset of the first record that it has.
    LOG_START = Gauge "kafka_log_log_logstartoffset" ["topic", "partition"];
    /// Offset behind its last record.
    LOG_END = Gauge "kafka_log_log_logendoffset" ["topic", "partition"];
    /// Its size again, as `Size`, by the name of JMX.
    JMX_LOG = Gauge "kafka_log_Log_Value" ["name", "topic", "partition"];
    /// Bytes of all of this broker's replicas of a topic.
    TOPIC_SIZE = Gauge "ottla_topic_log_size_bytes" ["topic"];
    /// Bytes of all of this broker's replicas.
    BROKER_SIZE = Gauge "ottla_broker_log_size_bytes" ["broker"];
    /// Log segments of this broker's replicas that are in use since the start.
    LOG_SEGMENTS = Gauge "kafka_log_log_numlogsegments" ["topic"];
    /// Log segments that retention found to be deleted: `time` by retention.ms, `size` by retention.bytes.
    SEGMENTS_EXPIRED = Counter "ottla_log_segments_expired_total" ["reason"];
    /// Bytes of these, without indexes.
    BYTES_EXPIRED = Counter "ottla_log_bytes_expired_total" [];
    /// Log segments whose files were deleted, by retention or because DeleteRecords left nothing of them.
    SEGMENTS_DELETED = Counter "ottla_log_segments_deleted_total" [];
    /// Partitions that this broker has served since its start although records were missing from their logs, as after a restore.
    /// The broker's log names them and the lost offsets.
    LOGS_MISSING_RECORDS = Gauge "ottla_logs_missing_records" [];
    /// Milliseconds that a round of flushes takes: quantiles of the last five minutes or so. One round makes all logs
    /// durable that asked for it.
    FLUSH_TIME_MS = Gauge "kafka_log_logflushstats_logflushrateandtimems" ["quantile"];
    /// Rounds of flushes.
    FLUSH_COUNT = Counter "kafka_log_logflushstats_logflushrateandtimems_count" [];
    /// Seconds that a round of flushes takes.
    FLUSH_SECONDS = Histogram "ottla_log_flush_duration_seconds" [];
    /// Rounds of flushes a second, as `LogFlushRateAndTimeMs`. This and the next four have the names of JMX.
    JMX_FLUSH_RATE = Gauge "kafka_log_LogFlushStats_OneMinuteRate" ["name"];
    /// Milliseconds that the longest took.
    JMX_FLUSH_MAX = Gauge "kafka_log_LogFlushStats_Max" ["name"];
    /// Milliseconds on average.
    JMX_FLUSH_MEAN = Gauge "kafka_log_LogFlushStats_Mean" ["name"];
    /// Milliseconds that half of them did not exceed.
    JMX_FLUSH_50TH = Gauge "kafka_log_LogFlushStats_50thPercentile" ["name"];
    /// Milliseconds that all but one in a thousand did not exceed.
    JMX_FLUSH_999TH = Gauge "kafka_log_LogFlushStats_999thPercentile" ["name"];
    /// Files that were synced.
    FILES_SYNCED = Counter "ottla_files_synced_total" ["log_dir"];
    /// Log directories that are offline.
    OFFLINE_LOG_DIRS = Gauge "kafka_log_logmanager_offlinelogdirectorycount" [];
    /// 1 if the log directory is offline.
    LOG_DIR_OFFLINE = Gauge "kafka_log_logmanager_logdirectoryoffline" ["logDirectory"];
    /// 1 if the log directory takes no records, as its disk is full or read-only.
    LOG_DIR_REFUSES = Gauge "ottla_log_dir_refuses_records" ["log_dir"];
    /// Size of the file system of a log directory.
    LOG_DIR_BYTES = Gauge "ottla_log_dir_size_bytes" ["log_dir"];
    /// Free space of the file system of a log directory, as far as this user may use it.
    LOG_DIR_FREE_BYTES = Gauge "ottla_log_dir_free_bytes" ["log_dir"];
    /// Share of its bytes that the least compacted log has not compacted yet, in percent.
    CLEANER_MAX_DIRTY = Gauge "kafka_log_logcleanermanager_max_dirty_percent" [];
    /// Milliseconds since a cleaner thread looked for something to compact.
    CLEANER_SINCE_LAST_RUN = Gauge "kafka_log_logcleanermanager_time_since_last_run_ms" [];
    /// Logs that are not compacted because it fails; until the next start, or until a full disk has room again.
    UNCLEANABLE_PARTITIONS = Gauge "kafka_log_logcleanermanager_uncleanable_partitions_count" ["logDirectory"];
    /// What is not compacted of these.
    UNCLEANABLE_BYTES = Gauge "kafka_log_logcleanermanager_uncleanable_bytes" ["logDirectory"];
    /// How full the map of keys was in the last run of a thread, in percent; the largest of all threads, as in the next two.
    CLEANER_BUFFER = Gauge "kafka_log_logcleaner_max_buffer_utilization_percent" [];
    /// Bytes that the last run wrote of those that it read, in percent.
    CLEANER_RECOPY = Gauge "kafka_log_logcleaner_cleaner_recopy_percent" [];
    /// Seconds that the last run took.
    CLEANER_MAX_CLEAN_TIME = Gauge "kafka_log_logcleaner_max_clean_time_secs" [];
    /// Seconds by which the oldest record is uncompacted longer than max.compaction.lag.ms allows.
    CLEANER_MAX_DELAY = Gauge "kafka_log_logcleaner_max_compaction_delay_secs" [];
    /// Cleaner threads that ended by a mistake of the program. They are started anew.
    CLEANER_DEAD_THREADS = Gauge "kafka_log_logcleaner_deadthreadcount" [];
    /// Logs that were compacted.
    CLEANER_RUNS = Counter "ottla_log_cleaner_runs_total" [];
    /// Bytes that compaction read, and wrote.
    CLEANER_BYTES = Counter "ottla_log_cleaner_bytes_total" ["direction"];
}
