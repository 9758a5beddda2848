//! The table of all checks. Upper-case words in a remedy are placeholders that a finding fills where it can.

use crate::finding::{Alert, Area, Check, Severity};

/// Declares checks: `CONSTANT = "Name", Severity, Area, "remedy"`, then optionally `alert("PromQL", "pending", "summary")`.
macro_rules! checks {
    ($($constant:ident = $name:literal, $severity:ident, $area:ident, $remedy:literal
       $(, alert($expression:literal, $pending:literal, $summary:literal))?;)*) => {
        $(pub const $constant: &Check = &Check {
            name: $name,
            severity: Severity::$severity,
            area: Area::$area,
            remedy: $remedy,
            alert: checks!(@alert $($expression, $pending, $summary)?),
        };)*
        /// Every check, in the order of the documentation.
        pub const ALL: &[&Check] = &[$($constant),*];
    };
    (@alert) => { None };
    (@alert $expression:literal, $pending:literal, $summary:literal) => {
        Some(Alert { expression: $expression, pending: $pending, summary: $summary })
    };
}

checks! {
    NO_ACTIVE_CONTROLLER = "KafkaNoActiveController", Critical, Controllers,
        "Start controllers until a majority runs, and check the network between the nodes. The quorum then resumes by itself.",
        alert(
            "sum by (kafka_cluster) (max by (kafka_cluster, instance) (kafka_controller_kafkacontroller_activecontrollercount)) != 1",
            "1m",
            "Cluster {{ $labels.kafka_cluster }} has {{ $value }} active controllers"
        );
    CONTROLLER_DOWN = "KafkaControllerDown", Degraded, Controllers,
        "Start the controller; `ottla cluster quorum` shows its progress. If it is gone for good, run `ottla cluster remove-controller ID`.",
        alert(
            "sum by (kafka_cluster) (ottla_quorum_unavailable_voters) > 0",
            "5m",
            "{{ $value }} controllers of cluster {{ $labels.kafka_cluster }} do not follow the active one"
        );
    CONTROLLER_NOT_VOTING = "KafkaControllerNotVoting", Degraded, Controllers,
        "With controller.quorum.voters, wait until it has caught up. Otherwise run `ottla cluster add-controller ID`.";
    VOTER_LIST_DIFFERS = "KafkaVoterListDiffers", Warning, Controllers,
        "Give every controller the same controller.quorum.voters. The controller's log names the missing step.",
        alert(
            "ottla_quorum_voters_mismatched > 0",
            "15m",
            "controller.quorum.voters of {{ $labels.instance }} differs from the voters"
        );
    METADATA_LOST = "KafkaMetadataLost", Warning, Controllers,
        "Repeat the changes to topics, settings and ACLs that were made during the backup. This finding clears after a day.",
        alert(
            "ottla_metadata_entries_lost > 0",
            "0m",
            "{{ $labels.instance }} started without {{ $value }} committed metadata entries"
        );
    CONTROLLER_OPEN = "KafkaControllerUnauthenticated", Warning, Controllers,
        "Use SASL_SSL on the controller listener, or SSL with ssl.client.auth=required. Until then, let only the cluster's nodes reach its port.";
    SPLIT_CLUSTER = "KafkaSplitCluster", Critical, Controllers,
        "Correct the bootstrap list. If these nodes were meant to form one cluster, keep the one with your data and add the others to it with empty disks.";

    BROKER_DOWN = "KafkaBrokerFenced", Degraded, Brokers,
        "Start the broker. If it is gone for good, run `ottla broker decommission ID`.",
        alert(
            "max by (kafka_cluster) (kafka_controller_kafkacontroller_fencedbrokercount) > 0",
            "5m",
            "{{ $value }} registered brokers are down"
        );
    BROKER_UNREACHABLE = "KafkaNotScraped", Critical, Brokers,
        "Start the node if it is down. If it runs, check the network and its advertised.listeners.",
        alert("up{job=~\"kafka.*\"} == 0", "3m", "{{ $labels.instance }} does not respond");
    CLUSTER_ABSENT = "KafkaClusterAbsent", Critical, Brokers,
        "Start the cluster's nodes. If they run, check why Prometheus does not discover them.",
        alert(
            "group by (kafka_cluster) (max_over_time(up{job=~\"kafka.*\"}[1h])) unless group by (kafka_cluster) (up{job=~\"kafka.*\"})",
            "3m",
            "Prometheus has no targets for cluster {{ $labels.kafka_cluster }}, so none of its other alerts can fire"
        );
    NAMES_WITHHELD = "KafkaMetricsWithheld", Warning, Brokers,
        "Give the scrape job the metrics token, or a Kafka user with Describe on the cluster and on all topics and groups. If the cluster needs no credentials, add the target's host name to ottla.metrics.allowed.hosts.",
        alert(
            "ottla_scrape_names_withheld > 0",
            "5m",
            "Job {{ $labels.job }} does not get all topics and groups from {{ $labels.instance }}, so their alerts cannot fire"
        );
    BROKER_CUT_OFF = "KafkaBrokerCutOff", Critical, Brokers,
        "Check the network and the firewalls between the nodes, and the broker's log.";
    WRONG_ADDRESS = "KafkaWrongAddress", Critical, Brokers,
        "Correct the DNS record or the broker's advertised.listeners.",
        alert(
            "increase(ottla_peer_misdirected_connections_total[2m]) > 0",
            "5m",
            "Connections from {{ $labels.instance }} keep reaching the wrong node"
        );
    DECOMMISSION_STUCK = "KafkaDecommissionStuck", Warning, Brokers,
        "Remove the cause that `ottla cluster balance` gives; the controller then continues. To keep the broker, run `ottla broker decommission ID --cancel`.",
        alert(
            "sum by (kafka_cluster) (ottla_decommissions_stuck) > 0",
            "15m",
            "{{ $value }} decommissions in cluster {{ $labels.kafka_cluster }} cannot finish"
        );
    MAINTENANCE_FORGOTTEN = "KafkaMaintenanceForgotten", Warning, Brokers,
        "If the work on the broker is finished, run `ottla broker maintenance ID --end`.",
        alert(
            "sum by (kafka_cluster) (max_over_time(ottla_brokers_in_maintenance[5m])) > 0",
            "24h",
            "Cluster {{ $labels.kafka_cluster }} has had a broker in maintenance for a day"
        );
    LOOPBACK_ADDRESS = "KafkaLoopbackAddress", Warning, Brokers,
        "Set the broker's advertised.listeners to an address that its clients can reach.";
    RESTART_NEEDED = "KafkaRestartNeeded", Warning, Brokers,
        "Restart the broker. Until then the old value applies, so a user that was removed can still authenticate.";
    SETTING_UNREAD = "KafkaSettingIgnored", Warning, Brokers,
        "Remove it with `ottla config unset RESOURCE KEY`, and set the key that was meant.";
    CLOCK_SKEW = "KafkaClockSkew", Warning, Brokers,
        "Synchronize the clocks with NTP. Record timestamps, retention and certificate validity depend on them.",
        alert("increase(ottla_clock_steps_total[10m]) > 0", "0m", "The clock of {{ $labels.instance }} was stepped");
    WORK_FAILS = "KafkaBackgroundWorkFails", Warning, Brokers,
        "Remove the cause. The broker keeps retrying, and needs no restart.";
    TASK_PANICKED = "KafkaTaskPanicked", Degraded, Brokers,
        "Search the node's log for `panicked`, and report the bug. The task is restarted; if it keeps failing, restart the node.",
        alert(
            "increase(ottla_task_panics_total{policy!=\"isolated\"}[10m]) > 0 or (ottla_task_panics_total{policy!=\"isolated\"} > 0 and on (kafka_cluster, instance) ottla_uptime_seconds < 600)",
            "0m",
            "A background task of {{ $labels.instance }} panicked"
        );
    REQUEST_PANICKED = "KafkaRequestPanicked", Warning, Brokers,
        "Search the node's log for `panicked`, and report the bug. Only one connection, request or attempt has failed.",
        alert(
            "increase(ottla_task_panics_total{policy=\"isolated\"}[10m]) > 0 or (ottla_task_panics_total{policy=\"isolated\"} > 0 and on (kafka_cluster, instance) ottla_uptime_seconds < 600)",
            "0m",
            "A connection, request or job of {{ $labels.instance }} ended in a panic"
        );

    PARTITIONS_OFFLINE = "KafkaPartitionsOffline", Critical, Partitions,
        "Start the brokers that `ottla partition list --unhealthy` names. If their data is lost, `ottla partition elect TOPIC --unclean` elects a replica that may lack records, which are then lost.",
        alert(
            "max by (kafka_cluster) (kafka_controller_kafkacontroller_offlinepartitionscount) > 0",
            "1m",
            "{{ $value }} partitions have no leader"
        );
    REPLICA_OFFLINE = "KafkaReplicaOffline", Degraded, Partitions,
        "The broker's log names each offline replica, with its cause and remedy.";
    UNDER_MIN_ISR = "KafkaWritesRefused", Critical, Partitions,
        "Start the missing brokers, or accept fewer replicas with `ottla config set topic:TOPIC min.insync.replicas=COUNT`.",
        alert(
            "kafka_server_replicamanager_underminisrpartitioncount > 0",
            "1m",
            "{{ $value }} partitions of {{ $labels.instance }} are below min.insync.replicas and refuse acks=all"
        );
    UNDER_REPLICATED = "KafkaUnderReplicated", Degraded, Partitions,
        "Look for a broker that is down, slow or out of disk space; `ottla partition list --unhealthy` names the replicas.",
        alert(
            "kafka_server_replicamanager_underreplicatedpartitions > 0",
            "10m",
            "{{ $value }} partitions of {{ $labels.instance }} are under-replicated"
        );
    UNCLEAN_ELECTION = "KafkaRecordsMayBeLost", Critical, Partitions,
        "Have producers resend their recent records to the partitions that the controller's log names, and set unclean.leader.election.enable=false.",
        alert(
            "increase(kafka_controller_controllerstats_uncleanleaderelections_total[10m]) > 0 or (kafka_controller_controllerstats_uncleanleaderelections_total > 0 and on (kafka_cluster, instance) ottla_uptime_seconds < 600)",
            "0m",
            "An out-of-sync replica was elected leader"
        );
    RECORDS_MISSING = "KafkaRecordsMissing", Warning, Partitions,
        "The broker's log names the lost offsets. Resend those records, and check committed offsets with `ottla group describe`. This finding clears after a day.",
        alert(
            "ottla_logs_missing_records > 0",
            "0m",
            "{{ $labels.instance }} serves {{ $value }} logs that have lost records"
        );
    FILES_DAMAGED = "KafkaFilesDamaged", Note, Partitions,
        "The broker repairs such damage, and reports separately if it cannot. Check the disk and the kernel's log. This finding clears after ten minutes.";
    RECORDS_DAMAGED = "KafkaRecordsDamaged", Degraded, Partitions,
        "`ottla doctor` names the offsets and what prevents their repair. If no intact copy exists, `ottla partition skip-damaged TOPIC` gives the records up.",
        alert(
            "ottla_log_dir_damaged_ranges > 0",
            "5m",
            "{{ $labels.log_dir }} of {{ $labels.instance }} has {{ $value }} ranges of damaged records"
        );
    MIRROR_FAILED = "KafkaMirrorFailed", Degraded, Partitions,
        "Remove the cause that `ottla mirror describe MIRROR` gives. If a partition has diverged or missed deletions, run `ottla mirror resync MIRROR`.",
        alert(
            "sum by (kafka_cluster, mirror) (ottla_mirror_partitions{state=\"failed\"}) > 0",
            "2m",
            "Mirror {{ $labels.mirror }} of cluster {{ $labels.kafka_cluster }} does not copy {{ $value }} partitions"
        );
    MIRROR_BEHIND = "KafkaMirrorBehind", Warning, Partitions,
        "Check the source, the network to it, and the lag in `ottla mirror describe MIRROR`. If the source is lost, run `ottla mirror failover MIRROR`.",
        alert(
            "max by (kafka_cluster, mirror) (ottla_mirror_recovery_point_age_seconds) > 120",
            "1m",
            "The recovery point of mirror {{ $labels.mirror }} in cluster {{ $labels.kafka_cluster }} is {{ $value }} seconds old"
        );
    MIRROR_INCOMPLETE = "KafkaMirrorIncomplete", Warning, Partitions,
        "Remove the cause, or exclude what it concerns with `ottla mirror set MIRROR`.",
        alert(
            "max by (kafka_cluster, mirror) (ottla_mirror_problems) > 0",
            "10m",
            "Mirror {{ $labels.mirror }} of cluster {{ $labels.kafka_cluster }} has {{ $value }} problems"
        );
    TABLE_FAILING = "KafkaTableFailing", Degraded, Partitions,
        "Remove the cause that `ottla table describe TABLE` gives. A stopped table also needs `ottla table resume TABLE`.",
        alert(
            "max by (kafka_cluster, table) (ottla_table_state{state=~\"retrying|stopped|resuming\"} > 0 or ottla_table_overdue_seconds > 900)",
            "10m",
            "Table {{ $labels.table }} of cluster {{ $labels.kafka_cluster }} is not being written"
        );
    TABLE_INCOMPLETE = "KafkaTableIncomplete", Warning, Partitions,
        "`ottla table describe TABLE` shows the latest invalid record and lost range. Kept records have their reason in the column `_kafka_error`.",
        alert(
            "min by (kafka_cluster, table) (ottla_table_last_incident_age_seconds) < 600",
            "1m",
            "Table {{ $labels.table }} of cluster {{ $labels.kafka_cluster }} has met invalid or deleted records"
        );
    TABLE_COLUMNS = "KafkaTableColumnsMislead", Warning, Partitions,
        "Queries of such a column can give wrong results. `ottla table describe TABLE` names each field with its remedy.";
    TABLE_ERASURE = "KafkaTableKeepsErasedValues", Warning, Partitions,
        "Only a running upsert table follows the deadline. Remove the cause, or run `ottla table drop TABLE` and enable the table again with mode=upsert.";
    ISR_FLAPPING = "KafkaInSyncReplicasFlap", Warning, Partitions,
        "Check the network, disks and load of the followers that the leader's log names.",
        alert(
            "changes(kafka_server_replicamanager_isrshrinks_total[30m]) > 10",
            "0m",
            "Replicas repeatedly leave the ISRs of {{ $labels.instance }}"
        );
    MOVE_STALLED = "KafkaMoveStalled", Warning, Partitions,
        "Check the logs and disks of this broker and the partition's leader, the network between them, and the leader's leader.replication.throttled.rate. `ottla partition moves` lists the moves.";
    THROTTLE_FORGOTTEN = "KafkaThrottleForgotten", Warning, Partitions,
        "Run `ottla config unset topic:TOPIC leader.replication.throttled.replicas follower.replication.throttled.replicas`.";
    TWO_BALANCERS = "KafkaTwoBalancers", Warning, Partitions,
        "Keep one of them: run `ottla config set brokers ottla.balance.enable=false`, or stop Cruise Control and remove its reporter from the brokers' configuration.";
    RACK_VIOLATION = "KafkaRackViolation", Warning, Partitions,
        "Run `ottla partition balance --wait`, or enable self-balancing.";
    LEADERSHIP_UNEVEN = "KafkaLeadershipUneven", Warning, Partitions,
        "Run `ottla partition balance --wait`, or enable self-balancing.";
    MIN_ISR_TOO_HIGH = "KafkaMinIsrTooHigh", Warning, Partitions,
        "Add a replica with `ottla partition move TOPIC --replicas FACTOR`, or run `ottla config set topic:TOPIC min.insync.replicas=COUNT`.";
    TOO_FEW_REPLICAS = "KafkaTooFewReplicas", Warning, Partitions,
        "Add replicas with `ottla partition move TOPIC --replicas FACTOR`.";
    SINGLE_REPLICA = "KafkaSingleReplica", Warning, Partitions,
        "Add replicas with `ottla partition move TOPIC --replicas FACTOR`, or accept one with `ottla config set topic:TOPIC min.insync.replicas=1`.";
    INTERNAL_TOPIC_REPLICAS = "KafkaInternalTopicReplicas", Warning, Partitions,
        "Add replicas with `ottla partition move TOPIC --replicas FACTOR`.";

    LOG_DIR_OFFLINE = "KafkaLogDirectoryOffline", Critical, Disks,
        "Find the disk error in the broker's log, repair or replace the disk, and restart the broker.",
        alert(
            "kafka_log_logmanager_offlinelogdirectorycount > 0",
            "0m",
            "{{ $value }} log directories of {{ $labels.instance }} are offline"
        );
    STRAY_LOGS = "KafkaStrayLogs", Warning, Disks,
        "Run `ottla broker strays ID --delete`. It deletes only logs whose records the cluster has, and lists the others.";
    DISK_FULL = "KafkaDiskRefusesRecords", Critical, Disks,
        "Enlarge the volume, or run `ottla topic trim TOPIC --before '7d ago'`, which deletes the older records. Writes resume without a restart.",
        alert(
            "ottla_log_dir_refuses_records > 0",
            "0m",
            "{{ $labels.log_dir }} of {{ $labels.instance }} is full or read-only"
        );
    DISK_STALLED = "KafkaDiskStalled", Critical, Disks,
        "Check the device and the kernel's log. In-sync replicas on other brokers take over, and the directory returns without a restart once its disk responds.",
        alert(
            "ottla_log_dir_stalled > 0",
            "1m",
            "The disk of {{ $labels.log_dir }} of {{ $labels.instance }} hangs or is very slow"
        );
    DISK_SLOW = "KafkaDiskSlow", Warning, Disks,
        "Check the device, its I/O limits, and other programs that use it. Writes with acks=all wait for the slowest in-sync replica.";
    DISK_SPACE_LOW = "KafkaDiskFillsUp", Warning, Disks,
        "Enlarge the volume, or limit large topics with `ottla config set topic:TOPIC retention.bytes=BYTES`, which deletes the oldest records of each larger partition.",
        alert(
            "ottla_log_dir_free_bytes / ottla_log_dir_size_bytes < 0.1 or (ottla_log_dir_free_bytes / ottla_log_dir_size_bytes < 0.4 and predict_linear(ottla_log_dir_free_bytes[6h], 24 * 3600) < 0)",
            "30m",
            "{{ $labels.log_dir }} of {{ $labels.instance }} is almost full, or will be within a day"
        );
    RETENTION_OVERDUE = "KafkaRetentionOverdue", Warning, Disks,
        "Remove the cause that `ottla doctor` gives, or search the broker's log for `retention`. The segments are then deleted.",
        alert(
            "ottla_retention_overdue_seconds > 900",
            "5m",
            "{{ $labels.instance }} keeps records that expired {{ $value | humanizeDuration }} ago"
        );
    COMPACTION_FAILED = "KafkaLogsNotCompacted", Warning, Disks,
        "Remove the cause that `ottla doctor` gives. If the broker's log says `not be compacted until`, also restart the broker.",
        alert(
            "ottla_compaction_overdue_seconds > 900",
            "5m",
            "A log of {{ $labels.instance }} has waited {{ $value | humanizeDuration }} for compaction, and keeps growing"
        );
    ERASURE_OVERDUE = "KafkaErasureOverdue", Warning, Disks,
        "Remove the cause that `ottla doctor` gives. If the cleaner is too slow, raise log.cleaner.threads or log.cleaner.io.max.bytes.per.second.",
        alert(
            "ottla_erasure_overdue_seconds > 900",
            "5m",
            "{{ $labels.instance }} keeps values {{ $value | humanizeDuration }} beyond max.compaction.lag.ms"
        );
    REMOTE_WRITES_FAIL = "KafkaRemoteWritesFail", Warning, Disks,
        "Remove the cause that `ottla doctor` gives, such as a missing permission on the bucket or a low remote.log.manager.copy.max.bytes.per.second. The broker keeps retrying.",
        alert(
            "ottla_remote_upload_overdue_seconds > 900 or ottla_remote_deletion_overdue_seconds > 900",
            "5m",
            "{{ $labels.instance }} is {{ $value | humanizeDuration }} late with an upload to remote storage, or a deletion there"
        );
    RESTORE_UNCONFIRMED = "KafkaRestoreUnconfirmed", Degraded, Brokers,
        "If this cluster replaces the one that it was copied from, run `ottla cluster confirm-original`. In a restore drill, leave it waiting.";
    RESTORE_PAUSES_RETENTION = "KafkaRestorePausesRetention", Warning, Brokers,
        "Raise retention.ms of the topics whose old records you need. Then run `ottla cluster confirm-original`, unless this is a restore drill.";
    UNKNOWN_REMOTE_OBJECTS = "KafkaUnknownRemoteObjects", Warning, Disks,
        "Review `ottla remote list-unknown`. If no other cluster uses these objects, run `ottla remote delete-unknown`.",
        alert(
            "sum by (kafka_cluster) (ottla_remote_unknown_objects) > 0",
            "1h",
            "The bucket of cluster {{ $labels.kafka_cluster }} has {{ $value }} unknown objects"
        );

    GROUP_LOST_RECORDS = "KafkaGroupLostRecords", Warning, Clients,
        "Have the records sent again if they matter. To lose no more, speed up the consumers, or raise the topic's retention.ms and retention.bytes.",
        alert(
            "max by (kafka_cluster, consumergroup, topic) (ottla_group_lost_records) > 0 unless on (kafka_cluster, consumergroup, topic) ottla_group_needs_attention == 0",
            "0m",
            "Group {{ $labels.consumergroup }} lost {{ $value }} records of {{ $labels.topic }} to retention"
        );
    GROUP_RECORDS_EXPIRING = "KafkaUnreadRecordsExpire", Degraded, Clients,
        "Speed up the consumers, or raise the topic's retention until the group has caught up, if the disks have room.",
        alert(
            "max by (kafka_cluster, consumergroup, topic) (ottla_group_partitions{state=\"expiring\"}) > 0 unless on (kafka_cluster, consumergroup, topic) ottla_group_needs_attention == 0",
            "2m",
            "Retention will soon delete records of {{ $labels.topic }} that group {{ $labels.consumergroup }} has not read"
        );
    GROUP_BEHIND = "KafkaGroupFarBehind", Warning, Clients,
        "Find what slows its consumers down; `ottla group lag GROUP --partitions --sample 10s` shows their rates.",
        alert(
            "max by (kafka_cluster, consumergroup, topic) (ottla_group_lag_seconds or ottla_group_lag_seconds_max) > 600 unless on (kafka_cluster, consumergroup, topic) ottla_group_needs_attention == 0 unless on (kafka_cluster, consumergroup, topic) (ottla_group_partitions unless on (kafka_cluster, consumergroup, topic) ottla_group_partitions{state=\"behind\"})",
            "10m",
            "Group {{ $labels.consumergroup }} is {{ $value | humanizeDuration }} behind on {{ $labels.topic }}"
        );
    GROUP_STALLED = "KafkaGroupStandsStill", Degraded, Clients,
        "`ottla doctor` names the partition, its consumer, and the record or transaction that it waits at.",
        alert(
            "(sum by (kafka_cluster, consumergroup, topic) (kafka_consumergroup_lag unless ottla_group_lag_seconds == 0) or sum by (kafka_cluster, consumergroup, topic) (kafka_consumergroup_lag_sum unless ottla_group_lag_seconds_max == 0 unless on (kafka_cluster, consumergroup, topic) kafka_consumergroup_lag)) > 0 and on (kafka_cluster, consumergroup, topic) (ottla_group_partitions{state=~\"stuck|unassigned|blocked|rebalancing|stopped\"} or (sum by (kafka_cluster, consumergroup, topic) (changes(kafka_consumergroup_current_offset[30m])) == 0 and on (kafka_cluster, consumergroup, topic) kafka_consumergroup_lag offset 15m > 0 unless on (kafka_cluster, consumergroup, topic) ottla_group_partitions)) unless on (kafka_cluster, consumergroup, topic) ottla_group_needs_attention == 0",
            "1m",
            "Group {{ $labels.consumergroup }} has {{ $value }} unread records in {{ $labels.topic }}, and an offset that does not move"
        );
    GROUP_ABANDONED = "KafkaGroupAbandoned", Warning, Clients,
        "Start its consumers. The offsets of an unused group expire by themselves.";
    GROUP_REBALANCING = "KafkaGroupKeepsRebalancing", Warning, Clients,
        "Check whether the client crashes, or takes longer than its max.poll.interval.ms between polls. Raise that, or lower max.poll.records. `ottla group describe GROUP` shows the timeline.";
    GROUP_OFFSETS_JUMP = "KafkaGroupOffsetsJump", Warning, Clients,
        "A consumer that starts there gets OFFSET_OUT_OF_RANGE, or skips records once the log has grown. Either the client commits wrong offsets, or the log has lost records. `ottla group describe GROUP` shows the timeline.";
    CLIENT_REFUSED = "KafkaClientsRefused", Warning, Clients,
        "`ottla doctor` names the clients and the fix.",
        alert(
            "sum by (kafka_cluster, user, reason) (ottla_client_refusals) > 0 or (sum by (kafka_cluster, reason) (increase(ottla_client_troubles_total{reason=~\"batch_too_large|invalid_.*|denied|unsupported_version|join_refused|fenced\"}[5m])) > 0 unless on (kafka_cluster, reason) ottla_client_refusals)",
            "10m",
            "Cluster {{ $labels.kafka_cluster }} keeps refusing requests{{ with $labels.user }} of {{ . }}{{ end }}: {{ $labels.reason }}"
        );
    REQUESTS_FAIL = "KafkaRequestsFail", Warning, Clients,
        "Look for this error in the client's log. `ottla client list -o json` has all of its recent errors.";
    TIMESTAMPS_EXPIRED = "KafkaTimestampsExpired", Warning, Clients,
        "Make the producer send current timestamps, in milliseconds, or run `ottla config set topic:TOPIC message.timestamp.type=LogAppendTime`.";
    TOPIC_MISSPELLED = "KafkaTopicMisspelled", Warning, Clients,
        "If it is a typo, correct the client, and move the records with `ottla topic copy`.";
    CLIENT_THROTTLED = "KafkaClientThrottled", Warning, Clients,
        "Unless that is intended, raise or delete the quota that `ottla quota list` shows.";
    CONNECTIONS_LEAK = "KafkaConnectionsRunOut", Warning, Clients,
        "Make the application reuse or close its clients, and restart it.";
    PRODUCERS_LEAK = "KafkaProducersLeak", Warning, Clients,
        "Make the application reuse one producer. Brokers remember each one for producer.id.expiration.ms.";
    TRANSACTION_HANGING = "KafkaTransactionOpen", Degraded, Clients,
        "`ottla txn list` shows the open transactions, and `ottla doctor` whether one must be aborted.",
        alert(
            "kafka_server_replicamanager_partitionswithlatetransactionscount > 0",
            "1m",
            "{{ $value }} partitions of {{ $labels.instance }} have a hanging transaction, which blocks read_committed consumers"
        );
    JOBS_DISCARDED = "KafkaJobsDiscarded", Warning, Clients,
        "Fix the cause, and run `ottla share redrive GROUP`. Retention keeps the jobs for the group's ottla.share.failed.hold.ms. With an ottla.share.retry.delay.ms, jobs outlast a short outage.",
        alert(
            "ottla_share_group_last_discarded_offset",
            "0m",
            "Share group {{ $labels.group }} has failed jobs in {{ $labels.topic }}-{{ $labels.partition }}, the last at offset {{ $value | printf \"%.0f\" }}"
        );
    JOB_LOCKS_EXPIRE = "KafkaJobLocksExpire", Warning, Clients,
        "Its jobs may run twice. Unless the worker hangs, lower the group's ottla.share.delivery.max.records, or raise its share.record.lock.duration.ms.",
        alert(
            "ottla_share_group_locks_expiring",
            "0m",
            "Share group {{ $labels.group }}: the locks of worker {{ $labels.worker }} keep expiring"
        );
    QUEUE_WINDOW_FULL = "KafkaQueueWindowFull", Warning, Clients,
        "Later jobs wait, so more workers cannot help. Find out why these do not finish, or raise the group's share.partition.max.record.locks.",
        alert(
            "ottla_share_group_window_held_offset",
            "5m",
            "Share group {{ $labels.group }} is held up at offset {{ $value | printf \"%.0f\" }} of {{ $labels.topic }}-{{ $labels.partition }}"
        );
    DEAD_LETTER_TOPIC = "KafkaDeadLetterTopicMisconfigured", Warning, Clients,
        "Set up the dead-letter topic as `ottla doctor` and the broker's log describe.",
        alert(
            "max by (kafka_cluster, group) (ottla_share_group_dead_letter_topic_misconfigured) > 0",
            "5m",
            "Share group {{ $labels.group }} cannot write to its dead-letter topic"
        );
    DEAD_LETTERS_DROPPED = "KafkaDeadLettersDropped", Degraded, Clients,
        "Make the group's dead-letter topic writable. The broker's log gives the cause.",
        alert(
            "min by (kafka_cluster, group) (ottla_share_group_dead_letter_last_drop_age_seconds) < 600",
            "0m",
            "Share group {{ $labels.group }} has dropped dead letters"
        );
    SCHEMAS_UNREADABLE = "KafkaSchemaRegistryStalled", Degraded, Clients,
        "The broker's log gives the cause. With ACLs, the brokers' principals must be in super.users.",
        alert(
            "ottla_registry_stalled_seconds > 30",
            "1m",
            "The schema registry of {{ $labels.instance }} cannot read _schemas"
        );
    SCHEMAS_MALFORMED = "KafkaSchemaRecordsMalformed", Warning, Clients,
        "Read the records with `ottla consume _schemas`, register any missing schema again, and write a tombstone for each remaining key. Grant Write on _schemas only to mirrors.",
        alert(
            "max by (kafka_cluster) (ottla_registry_malformed_records) > 0",
            "15m",
            "The schema registry of cluster {{ $labels.kafka_cluster }} has skipped {{ $value }} malformed records"
        );
    SCHEMAS_UNPARSABLE = "KafkaSchemasUnparsable", Warning, Clients,
        "Clients still get these versions, but Ottla cannot decode their records or check a new version against them. To replace one, run `ottla schema config SUBJECT --compatibility NONE`, register a corrected schema, restore the level, and delete the old version.";
    SCHEMAS_TOPIC = "KafkaSchemasTopicUnsafe", Warning, Clients,
        "Run `ottla config set topic:_schemas cleanup.policy=compact ottla.registry.protect=true`.";
    SCHEMAS_OTHER_WRITER = "KafkaOtherSchemaRegistry", Warning, Clients,
        "Stop the other registry servers, which `ottla group describe GROUP` lists, or send changes to them.";
    TENANT_RULES_BROKEN = "KafkaTenantRulesBroken", Warning, Clients,
        "Change the topics that `ottla tenant describe TENANT` lists, or the rules.";
    TENANT_WITHOUT_OWNERS = "KafkaTenantWithoutOwners", Warning, Clients,
        "Add one with `ottla tenant set TENANT --owner TYPE:NAME`. Deleting an owner's ACLs removes the owner, so a tool that prunes ACLs must list them.";
    TOPIC_REFUSED = "KafkaTopicRefused", Warning, Clients,
        "Make the client request a topic that the rules allow, or change the rules with `ottla tenant set`. This finding clears when the topic exists, or after an hour.";
    ACL_MATCHES_NOBODY = "KafkaAclMatchesNobody", Warning, Clients,
        "Fix the cause, or replace the ACLs that `ottla acl list` shows for PRINCIPAL.";
    AUTHENTICATION_FAILURES = "KafkaLoginsFail", Warning, Clients,
        "`ottla client list` names each client and the reason.",
        alert(
            "rate(kafka_server_socket_server_metrics_failed_authentication_total[10m]) > 0.1",
            "10m",
            "Clients fail to authenticate on listener {{ $labels.listener }} of {{ $labels.instance }}"
        );
    CERTIFICATE_EXPIRING = "KafkaCertificateEnds", Warning, Clients,
        "Replace the file that ssl.keystore.location names. Ottla reloads it without a restart.",
        alert(
            "ottla_certificate_expiry_timestamp_seconds - time() < 30 * 24 * 3600 unless ottla_certificate_expiry_timestamp_seconds - time() > (ottla_certificate_expiry_timestamp_seconds - ottla_certificate_start_timestamp_seconds) / 10",
            "1h",
            "The certificate of listener {{ $labels.listener }} expires in {{ $value | humanizeDuration }}"
        );

    BROKER_BUSY = "KafkaBrokerBusy", Warning, Load,
        "Add brokers, and run `ottla partition balance` unless ottla.balance.enable is on.",
        alert(
            "kafka_server_kafkarequesthandlerpool_requesthandleravgidle_percent < 0.1",
            "15m",
            "The threads of {{ $labels.instance }} are over 90 % busy"
        );
    FILE_DESCRIPTORS_LOW = "KafkaFilesRunOut", Warning, Load,
        "Raise the limit (LimitNOFILE in systemd, or ulimit -n), or reduce the broker's partitions and connections.",
        alert(
            "process_open_fds{job=~\"kafka.*\"} / process_max_fds > 0.85",
            "10m",
            "{{ $labels.instance }} uses {{ $value | humanizePercentage }} of its file descriptors"
        );
    CHECK_SKIPPED = "KafkaCheckSkipped", Warning, Load,
        "Fix the other findings first. A complete check needs the Describe permission on the cluster.";
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::ALL;

    #[test]
    fn every_check_has_a_unique_name_and_is_documented() {
        let page = include_str!("../../../../docs/health.md");
        assert_eq!(ALL.iter().map(|check| check.name).collect::<BTreeSet<_>>().len(), ALL.len());
        for check in ALL {
            let severity = format!("{:?}", check.severity).to_lowercase();
            let row = format!("| `{}` | {severity} |", check.name);
            assert!(page.contains(&row), "docs/health.md lacks the row {row}");
        }
    }
}
