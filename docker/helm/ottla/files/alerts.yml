# Ottla's alert rules for Prometheus: list this file under rule_files. `action` is the remedy.
# Rules that use no ottla_ series also work for Apache Kafka behind jmx_exporter.
groups:
  - name: ottla-cluster
    rules:
      - alert: KafkaNoActiveController
        expr: "sum by (kafka_cluster) (max by (kafka_cluster, instance) (kafka_controller_kafkacontroller_activecontrollercount)) != 1"
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Cluster {{ $labels.kafka_cluster }} has {{ $value }} active controllers"
          action: "Start controllers until a majority runs, and check the network between the nodes. The quorum then resumes by itself."
      - alert: KafkaControllerDown
        expr: "sum by (kafka_cluster) (ottla_quorum_unavailable_voters) > 0"
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} controllers of cluster {{ $labels.kafka_cluster }} do not follow the active one"
          action: "Start the controller; `ottla cluster quorum` shows its progress. If it is gone for good, run `ottla cluster remove-controller ID`."
      - alert: KafkaVoterListDiffers
        expr: "ottla_quorum_voters_mismatched > 0"
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "controller.quorum.voters of {{ $labels.instance }} differs from the voters"
          action: "Give every controller the same controller.quorum.voters. The controller's log names the missing step."
      - alert: KafkaMetadataLost
        expr: "ottla_metadata_entries_lost > 0"
        for: 0m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} started without {{ $value }} committed metadata entries"
          action: "Repeat the changes to topics, settings and ACLs that were made during the backup. This finding clears after a day."
      - alert: KafkaBrokerFenced
        expr: "max by (kafka_cluster) (kafka_controller_kafkacontroller_fencedbrokercount) > 0"
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} registered brokers are down"
          action: "Start the broker. If it is gone for good, run `ottla broker decommission ID`."
      - alert: KafkaNotScraped
        expr: "up{job=~\"kafka.*\"} == 0"
        for: 3m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} does not respond"
          action: "Start the node if it is down. If it runs, check the network and its advertised.listeners."
      - alert: KafkaClusterAbsent
        expr: "group by (kafka_cluster) (max_over_time(up{job=~\"kafka.*\"}[1h])) unless group by (kafka_cluster) (up{job=~\"kafka.*\"})"
        for: 3m
        labels: {severity: critical}
        annotations:
          summary: "Prometheus has no targets for cluster {{ $labels.kafka_cluster }}, so none of its other alerts can fire"
          action: "Start the cluster's nodes. If they run, check why Prometheus does not discover them."
      - alert: KafkaMetricsWithheld
        expr: "ottla_scrape_names_withheld > 0"
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Job {{ $labels.job }} does not get all topics and groups from {{ $labels.instance }}, so their alerts cannot fire"
          action: "Give the scrape job the metrics token, or a Kafka user with Describe on the cluster and on all topics and groups. If the cluster needs no credentials, add the target's host name to ottla.metrics.allowed.hosts."
      - alert: KafkaWrongAddress
        expr: "increase(ottla_peer_misdirected_connections_total[2m]) > 0"
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "Connections from {{ $labels.instance }} keep reaching the wrong node"
          action: "Correct the DNS record or the broker's advertised.listeners."
      - alert: KafkaDecommissionStuck
        expr: "sum by (kafka_cluster) (ottla_decommissions_stuck) > 0"
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} decommissions in cluster {{ $labels.kafka_cluster }} cannot finish"
          action: "Remove the cause that `ottla cluster balance` gives; the controller then continues. To keep the broker, run `ottla broker decommission ID --cancel`."
      - alert: KafkaMaintenanceForgotten
        expr: "sum by (kafka_cluster) (max_over_time(ottla_brokers_in_maintenance[5m])) > 0"
        for: 24h
        labels: {severity: warning}
        annotations:
          summary: "Cluster {{ $labels.kafka_cluster }} has had a broker in maintenance for a day"
          action: "If the work on the broker is finished, run `ottla broker maintenance ID --end`."
      - alert: KafkaClockSkew
        expr: "increase(ottla_clock_steps_total[10m]) > 0"
        for: 0m
        labels: {severity: warning}
        annotations:
          summary: "The clock of {{ $labels.instance }} was stepped"
          action: "Synchronize the clocks with NTP. Record timestamps, retention and certificate validity depend on them."
      - alert: KafkaTaskPanicked
        expr: "increase(ottla_task_panics_total{policy!=\"isolated\"}[10m]) > 0 or (ottla_task_panics_total{policy!=\"isolated\"} > 0 and on (kafka_cluster, instance) ottla_uptime_seconds < 600)"
        for: 0m
        labels: {severity: warning}
        annotations:
          summary: "A background task of {{ $labels.instance }} panicked"
          action: "Search the node's log for `panicked`, and report the bug. The task is restarted; if it keeps failing, restart the node."
      - alert: KafkaRequestPanicked
        expr: "increase(ottla_task_panics_total{policy=\"isolated\"}[10m]) > 0 or (ottla_task_panics_total{policy=\"isolated\"} > 0 and on (kafka_cluster, instance) ottla_uptime_seconds < 600)"
        for: 0m
        labels: {severity: warning}
        annotations:
          summary: "A connection, request or job of {{ $labels.instance }} ended in a panic"
          action: "Search the node's log for `panicked`, and report the bug. Only one connection, request or attempt has failed."
      - alert: KafkaPartitionsOffline
        expr: "max by (kafka_cluster) (kafka_controller_kafkacontroller_offlinepartitionscount) > 0"
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} partitions have no leader"
          action: "Start the brokers that `ottla partition list --unhealthy` names. If their data is lost, `ottla partition elect TOPIC --unclean` elects a replica that may lack records, which are then lost."
      - alert: KafkaWritesRefused
        expr: "kafka_server_replicamanager_underminisrpartitioncount > 0"
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} partitions of {{ $labels.instance }} are below min.insync.replicas and refuse acks=all"
          action: "Start the missing brokers, or accept fewer replicas with `ottla config set topic:TOPIC min.insync.replicas=COUNT`."
      - alert: KafkaUnderReplicated
        expr: "kafka_server_replicamanager_underreplicatedpartitions > 0"
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} partitions of {{ $labels.instance }} are under-replicated"
          action: "Look for a broker that is down, slow or out of disk space; `ottla partition list --unhealthy` names the replicas."
      - alert: KafkaRecordsMayBeLost
        expr: "increase(kafka_controller_controllerstats_uncleanleaderelections_total[10m]) > 0 or (kafka_controller_controllerstats_uncleanleaderelections_total > 0 and on (kafka_cluster, instance) ottla_uptime_seconds < 600)"
        for: 0m
        labels: {severity: critical}
        annotations:
          summary: "An out-of-sync replica was elected leader"
          action: "Have producers resend their recent records to the partitions that the controller's log names, and set unclean.leader.election.enable=false."
      - alert: KafkaRecordsMissing
        expr: "ottla_logs_missing_records > 0"
        for: 0m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} serves {{ $value }} logs that have lost records"
          action: "The broker's log names the lost offsets. Resend those records, and check committed offsets with `ottla group describe`. This finding clears after a day."
      - alert: KafkaRecordsDamaged
        expr: "ottla_log_dir_damaged_ranges > 0"
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.log_dir }} of {{ $labels.instance }} has {{ $value }} ranges of damaged records"
          action: "`ottla doctor` names the offsets and what prevents their repair. If no intact copy exists, `ottla partition skip-damaged TOPIC` gives the records up."
      - alert: KafkaMirrorFailed
        expr: "sum by (kafka_cluster, mirror) (ottla_mirror_partitions{state=\"failed\"}) > 0"
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "Mirror {{ $labels.mirror }} of cluster {{ $labels.kafka_cluster }} does not copy {{ $value }} partitions"
          action: "Remove the cause that `ottla mirror describe MIRROR` gives. If a partition has diverged or missed deletions, run `ottla mirror resync MIRROR`."
      - alert: KafkaMirrorBehind
        expr: "max by (kafka_cluster, mirror) (ottla_mirror_recovery_point_age_seconds) > 120"
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "The recovery point of mirror {{ $labels.mirror }} in cluster {{ $labels.kafka_cluster }} is {{ $value }} seconds old"
          action: "Check the source, the network to it, and the lag in `ottla mirror describe MIRROR`. If the source is lost, run `ottla mirror failover MIRROR`."
      - alert: KafkaMirrorIncomplete
        expr: "max by (kafka_cluster, mirror) (ottla_mirror_problems) > 0"
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Mirror {{ $labels.mirror }} of cluster {{ $labels.kafka_cluster }} has {{ $value }} problems"
          action: "Remove the cause, or exclude what it concerns with `ottla mirror set MIRROR`."
      - alert: KafkaTableFailing
        expr: "max by (kafka_cluster, table) (ottla_table_state{state=~\"retrying|stopped|resuming\"} > 0 or ottla_table_overdue_seconds > 900)"
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Table {{ $labels.table }} of cluster {{ $labels.kafka_cluster }} is not being written"
          action: "Remove the cause that `ottla table describe TABLE` gives. A stopped table also needs `ottla table resume TABLE`."
      - alert: KafkaTableIncomplete
        expr: "min by (kafka_cluster, table) (ottla_table_last_incident_age_seconds) < 600"
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Table {{ $labels.table }} of cluster {{ $labels.kafka_cluster }} has met invalid or deleted records"
          action: "`ottla table describe TABLE` shows the latest invalid record and lost range. Kept records have their reason in the column `_kafka_error`."
      - alert: KafkaInSyncReplicasFlap
        expr: "changes(kafka_server_replicamanager_isrshrinks_total[30m]) > 10"
        for: 0m
        labels: {severity: warning}
        annotations:
          summary: "Replicas repeatedly leave the ISRs of {{ $labels.instance }}"
          action: "Check the network, disks and load of the followers that the leader's log names."
  - name: ottla-disks
    rules:
      - alert: KafkaLogDirectoryOffline
        expr: "kafka_log_logmanager_offlinelogdirectorycount > 0"
        for: 0m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} log directories of {{ $labels.instance }} are offline"
          action: "Find the disk error in the broker's log, repair or replace the disk, and restart the broker."
      - alert: KafkaDiskRefusesRecords
        expr: "ottla_log_dir_refuses_records > 0"
        for: 0m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.log_dir }} of {{ $labels.instance }} is full or read-only"
          action: "Enlarge the volume, or run `ottla topic trim TOPIC --before '7d ago'`, which deletes the older records. Writes resume without a restart."
      - alert: KafkaDiskStalled
        expr: "ottla_log_dir_stalled > 0"
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "The disk of {{ $labels.log_dir }} of {{ $labels.instance }} hangs or is very slow"
          action: "Check the device and the kernel's log. In-sync replicas on other brokers take over, and the directory returns without a restart once its disk responds."
      - alert: KafkaDiskFillsUp
        expr: "ottla_log_dir_free_bytes / ottla_log_dir_size_bytes < 0.1 or (ottla_log_dir_free_bytes / ottla_log_dir_size_bytes < 0.4 and predict_linear(ottla_log_dir_free_bytes[6h], 24 * 3600) < 0)"
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.log_dir }} of {{ $labels.instance }} is almost full, or will be within a day"
          action: "Enlarge the volume, or limit large topics with `ottla config set topic:TOPIC retention.bytes=BYTES`, which deletes the oldest records of each larger partition."
      - alert: KafkaRetentionOverdue
        expr: "ottla_retention_overdue_seconds > 900"
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} keeps records that expired {{ $value | humanizeDuration }} ago"
          action: "Remove the cause that `ottla doctor` gives, or search the broker's log for `retention`. The segments are then deleted."
      - alert: KafkaLogsNotCompacted
        expr: "ottla_compaction_overdue_seconds > 900"
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "A log of {{ $labels.instance }} has waited {{ $value | humanizeDuration }} for compaction, and keeps growing"
          action: "Remove the cause that `ottla doctor` gives. If the broker's log says `not be compacted until`, also restart the broker."
      - alert: KafkaErasureOverdue
        expr: "ottla_erasure_overdue_seconds > 900"
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} keeps values {{ $value | humanizeDuration }} beyond max.compaction.lag.ms"
          action: "Remove the cause that `ottla doctor` gives. If the cleaner is too slow, raise log.cleaner.threads or log.cleaner.io.max.bytes.per.second."
      - alert: KafkaRemoteWritesFail
        expr: "ottla_remote_upload_overdue_seconds > 900 or ottla_remote_deletion_overdue_seconds > 900"
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is {{ $value | humanizeDuration }} late with an upload to remote storage, or a deletion there"
          action: "Remove the cause that `ottla doctor` gives, such as a missing permission on the bucket or a low remote.log.manager.copy.max.bytes.per.second. The broker keeps retrying."
      - alert: KafkaUnknownRemoteObjects
        expr: "sum by (kafka_cluster) (ottla_remote_unknown_objects) > 0"
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "The bucket of cluster {{ $labels.kafka_cluster }} has {{ $value }} unknown objects"
          action: "Review `ottla remote list-unknown`. If no other cluster uses these objects, run `ottla remote delete-unknown`."
  - name: ottla-clients
    rules:
      - alert: KafkaGroupLostRecords
        expr: "max by (kafka_cluster, consumergroup, topic) (ottla_group_lost_records) > 0 unless on (kafka_cluster, consumergroup, topic) ottla_group_needs_attention == 0"
        for: 0m
        labels: {severity: warning}
        annotations:
          summary: "Group {{ $labels.consumergroup }} lost {{ $value }} records of {{ $labels.topic }} to retention"
          action: "Have the records sent again if they matter. To lose no more, speed up the consumers, or raise the topic's retention.ms and retention.bytes."
      - alert: KafkaUnreadRecordsExpire
        expr: "max by (kafka_cluster, consumergroup, topic) (ottla_group_partitions{state=\"expiring\"}) > 0 unless on (kafka_cluster, consumergroup, topic) ottla_group_needs_attention == 0"
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "Retention will soon delete records of {{ $labels.topic }} that group {{ $labels.consumergroup }} has not read"
          action: "Speed up the consumers, or raise the topic's retention until the group has caught up, if the disks have room."
      - alert: KafkaGroupFarBehind
        expr: "max by (kafka_cluster, consumergroup, topic) (ottla_group_lag_seconds or ottla_group_lag_seconds_max) > 600 unless on (kafka_cluster, consumergroup, topic) ottla_group_needs_attention == 0 unless on (kafka_cluster, consumergroup, topic) (ottla_group_partitions unless on (kafka_cluster, consumergroup, topic) ottla_group_partitions{state=\"behind\"})"
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Group {{ $labels.consumergroup }} is {{ $value | humanizeDuration }} behind on {{ $labels.topic }}"
          action: "Find what slows its consumers down; `ottla group lag GROUP --partitions --sample 10s` shows their rates."
      - alert: KafkaGroupStandsStill
        expr: "(sum by (kafka_cluster, consumergroup, topic) (kafka_consumergroup_lag unless ottla_group_lag_seconds == 0) or sum by (kafka_cluster, consumergroup, topic) (kafka_consumergroup_lag_sum unless ottla_group_lag_seconds_max == 0 unless on (kafka_cluster, consumergroup, topic) kafka_consumergroup_lag)) > 0 and on (kafka_cluster, consumergroup, topic) (ottla_group_partitions{state=~\"stuck|unassigned|blocked|rebalancing|stopped\"} or (sum by (kafka_cluster, consumergroup, topic) (changes(kafka_consumergroup_current_offset[30m])) == 0 and on (kafka_cluster, consumergroup, topic) kafka_consumergroup_lag offset 15m > 0 unless on (kafka_cluster, consumergroup, topic) ottla_group_partitions)) unless on (kafka_cluster, consumergroup, topic) ottla_group_needs_attention == 0"
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Group {{ $labels.consumergroup }} has {{ $value }} unread records in {{ $labels.topic }}, and an offset that does not move"
          action: "`ottla doctor` names the partition, its consumer, and the record or transaction that it waits at."
      - alert: KafkaClientsRefused
        expr: "sum by (kafka_cluster, user, reason) (ottla_client_refusals) > 0 or (sum by (kafka_cluster, reason) (increase(ottla_client_troubles_total{reason=~\"batch_too_large|invalid_.*|denied|unsupported_version|join_refused|fenced\"}[5m])) > 0 unless on (kafka_cluster, reason) ottla_client_refusals)"
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Cluster {{ $labels.kafka_cluster }} keeps refusing requests{{ with $labels.user }} of {{ . }}{{ end }}: {{ $labels.reason }}"
          action: "`ottla doctor` names the clients and the fix."
      - alert: KafkaTransactionOpen
        expr: "kafka_server_replicamanager_partitionswithlatetransactionscount > 0"
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} partitions of {{ $labels.instance }} have a hanging transaction, which blocks read_committed consumers"
          action: "`ottla txn list` shows the open transactions, and `ottla doctor` whether one must be aborted."
      - alert: KafkaJobsDiscarded
        expr: "ottla_share_group_last_discarded_offset"
        for: 0m
        labels: {severity: warning}
        annotations:
          summary: "Share group {{ $labels.group }} has failed jobs in {{ $labels.topic }}-{{ $labels.partition }}, the last at offset {{ $value | printf \"%.0f\" }}"
          action: "Fix the cause, and run `ottla share redrive GROUP`. Retention keeps the jobs for the group's ottla.share.failed.hold.ms. With an ottla.share.retry.delay.ms, jobs outlast a short outage."
      - alert: KafkaJobLocksExpire
        expr: "ottla_share_group_locks_expiring"
        for: 0m
        labels: {severity: warning}
        annotations:
          summary: "Share group {{ $labels.group }}: the locks of worker {{ $labels.worker }} keep expiring"
          action: "Its jobs may run twice. Unless the worker hangs, lower the group's ottla.share.delivery.max.records, or raise its share.record.lock.duration.ms."
      - alert: KafkaQueueWindowFull
        expr: "ottla_share_group_window_held_offset"
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Share group {{ $labels.group }} is held up at offset {{ $value | printf \"%.0f\" }} of {{ $labels.topic }}-{{ $labels.partition }}"
          action: "Later jobs wait, so more workers cannot help. Find out why these do not finish, or raise the group's share.partition.max.record.locks."
      - alert: KafkaDeadLetterTopicMisconfigured
        expr: "max by (kafka_cluster, group) (ottla_share_group_dead_letter_topic_misconfigured) > 0"
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Share group {{ $labels.group }} cannot write to its dead-letter topic"
          action: "Set up the dead-letter topic as `ottla doctor` and the broker's log describe."
      - alert: KafkaDeadLettersDropped
        expr: "min by (kafka_cluster, group) (ottla_share_group_dead_letter_last_drop_age_seconds) < 600"
        for: 0m
        labels: {severity: warning}
        annotations:
          summary: "Share group {{ $labels.group }} has dropped dead letters"
          action: "Make the group's dead-letter topic writable. The broker's log gives the cause."
      - alert: KafkaSchemaRegistryStalled
        expr: "ottla_registry_stalled_seconds > 30"
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "The schema registry of {{ $labels.instance }} cannot read _schemas"
          action: "The broker's log gives the cause. With ACLs, the brokers' principals must be in super.users."
      - alert: KafkaSchemaRecordsMalformed
        expr: "max by (kafka_cluster) (ottla_registry_malformed_records) > 0"
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "The schema registry of cluster {{ $labels.kafka_cluster }} has skipped {{ $value }} malformed records"
          action: "Read the records with `ottla consume _schemas`, register any missing schema again, and write a tombstone for each remaining key. Grant Write on _schemas only to mirrors."
      - alert: KafkaLoginsFail
        expr: "rate(kafka_server_socket_server_metrics_failed_authentication_total[10m]) > 0.1"
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Clients fail to authenticate on listener {{ $labels.listener }} of {{ $labels.instance }}"
          action: "`ottla client list` names each client and the reason."
      - alert: KafkaCertificateEnds
        expr: "ottla_certificate_expiry_timestamp_seconds - time() < 30 * 24 * 3600 unless ottla_certificate_expiry_timestamp_seconds - time() > (ottla_certificate_expiry_timestamp_seconds - ottla_certificate_start_timestamp_seconds) / 10"
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "The certificate of listener {{ $labels.listener }} expires in {{ $value | humanizeDuration }}"
          action: "Replace the file that ssl.keystore.location names. Ottla reloads it without a restart."
  - name: ottla-load
    rules:
      - alert: KafkaBrokerBusy
        expr: "kafka_server_kafkarequesthandlerpool_requesthandleravgidle_percent < 0.1"
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "The threads of {{ $labels.instance }} are over 90 % busy"
          action: "Add brokers, and run `ottla partition balance` unless ottla.balance.enable is on."
      - alert: KafkaFilesRunOut
        expr: "process_open_fds{job=~\"kafka.*\"} / process_max_fds > 0.85"
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} uses {{ $value | humanizePercentage }} of its file descriptors"
          action: "Raise the limit (LimitNOFILE in systemd, or ulimit -n), or reduce the broker's partitions and connections."
