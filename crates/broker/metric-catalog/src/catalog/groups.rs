//! Groups, shares and transactions.

use super::{Kind, Metric, metrics};

metrics! {
    GROUPS_AND_TRANSACTIONS from super::cluster::CLUSTER.len() + super::cluster::FIRST;

    /// Classic groups that this broker coordinates.
    GROUPS = Gauge "kafka_coordinator_group_groupmetadatamanager_numgroups" [];
    /// Classic groups in the Stable state.
    GROUPS_STABLE = Gauge "kafka_coordinator_group_groupmetadatamanager_numgroupsstable" [];
    /// Classic groups that are waiting for members to join.
    GROUPS_PREPARING = Gauge "kafka_coordinator_group_groupmetadatamanager_numgroupspreparingrebalance" [];
    /// Classic groups that are waiting for their leader's assignment.
    GROUPS_COMPLETING = Gauge "kafka_coordinator_group_groupmetadatamanager_numgroupscompletingrebalance" [];
    /// Classic groups without members.
    GROUPS_EMPTY = Gauge "kafka_coordinator_group_groupmetadatamanager_numgroupsempty" [];
    /// Classic groups that are being removed.
    GROUPS_DEAD = Gauge "kafka_coordinator_group_groupmetadatamanager_numgroupsdead" [];
    /// Committed offsets.
    GROUP_OFFSETS = Gauge "kafka_coordinator_group_groupmetadatamanager_numoffsets" [];
    /// Groups that this broker coordinates, by protocol: `classic`, `consumer`, `share` or `streams`.
    GROUPS_BY_PROTOCOL = Gauge "kafka_server_group_coordinator_metrics_group_count" ["protocol"];
    /// Classic groups by state.
    CLASSIC_GROUPS = Gauge "kafka_server_group_coordinator_metrics_classic_group_count" ["state"];
    /// Consumer groups (KIP-848) by state: `Assigning` until the current members have a target assignment,
    /// `Reconciling` until every member has reached it.
    CONSUMER_GROUPS = Gauge "kafka_server_group_coordinator_metrics_consumer_group_count" ["state"];
    /// Share groups by state.
    SHARE_GROUPS = Gauge "kafka_server_group_coordinator_metrics_share_group_count" ["state"];
    /// Streams groups by state.
    STREAMS_GROUPS = Gauge "kafka_server_group_coordinator_metrics_streams_group_count" ["state"];
    /// Completed rebalances of classic groups.
    CLASSIC_REBALANCES = Counter "kafka_server_group_coordinator_metrics_group_completed_rebalance_count" [];
    /// Rebalances of consumer groups (KIP-848).
    CONSUMER_REBALANCES = Counter "kafka_server_group_coordinator_metrics_consumer_group_rebalance_count" [];
    /// Committed offsets, under the newer coordinator's metric name.
    OFFSETS = Gauge "kafka_server_group_coordinator_metrics_offset_count" [];
    /// Members of a group.
    GROUP_MEMBERS = Gauge "kafka_consumergroup_members" ["consumergroup"];
    /// Always 1. The labels are the group's state and coordinator.
    GROUP_INFO = Gauge "ottla_group_info" ["consumergroup", "type", "state", "coordinator"];
    /// Topics for which a group has committed offsets.
    GROUP_TOPICS = Gauge "ottla_group_topics" ["consumergroup"];
    /// The group's committed offset, which is the next offset that it reads. For a share group, its start offset plus the
    /// number of later records that are finished.
    GROUP_OFFSET = Gauge "kafka_consumergroup_current_offset" ["consumergroup", "topic", "partition"];
    /// Sum of the group's committed offsets over the topic's partitions.
    GROUP_OFFSET_SUM = Gauge "kafka_consumergroup_current_offset_sum" ["consumergroup", "topic"];
    /// Offsets between the committed offset and the high watermark, including transaction markers but not deleted records.
    /// A partition that no member owns counts from its start if it has no committed offset.
    GROUP_LAG = Gauge "kafka_consumergroup_lag" ["consumergroup", "topic", "partition"];
    /// Sum of the group's lag over the topic's partitions.
    GROUP_LAG_SUM = Gauge "kafka_consumergroup_lag_sum" ["consumergroup", "topic"];
    /// Age of the group's next record, by the first timestamp of its batch; 0 if only transaction markers are left. If the
    /// coordinator has no replica of the partition, the time since a scrape first saw that offset in use. In tiered storage,
    /// the age of its segment's newest record. Each scrape looks up 1,000 changed offsets, in turn; the others keep their last age.
    GROUP_LAG_SECONDS = Gauge "ottla_group_lag_seconds" ["consumergroup", "topic", "partition"];
    /// Same as `ottla_group_lag_seconds`, in milliseconds.
    GROUP_LAG_MS = Gauge "kafka_consumer_lag_millis" ["consumergroup", "topic", "partition"];
    /// The largest `ottla_group_lag_seconds` of the topic's partitions.
    GROUP_LAG_SECONDS_MAX = Gauge "ottla_group_lag_seconds_max" ["consumergroup", "topic"];
    /// Partitions of the group in each state, such as `reading` or `stuck`. Sampled at least once a minute.
    GROUP_PARTITIONS = Gauge "ottla_group_partitions" ["consumergroup", "topic", "state"];
    /// Offsets that were deleted before the group read them. Returns to 0 a day after the group has skipped them.
    GROUP_LOST = Gauge "ottla_group_lost_records" ["consumergroup", "topic"];
    /// 1 if the doctor has a finding about the group in this topic that is more than a note, and the group is not muted.
    GROUP_NEEDS_ATTENTION = Gauge "ottla_group_needs_attention" ["consumergroup", "topic"];
    /// Share sessions: share group members that fetch from this broker.
    SHARE_SESSIONS = Gauge "kafka_server_sharesessioncache_sharesessionscount" [];
    /// Partitions in share sessions, counted once per session.
    SHARE_SESSION_PARTITIONS = Gauge "kafka_server_sharesessioncache_sharepartitionscount" [];
    /// Records acknowledged by share group members, by type: Accept, Release, Reject, Renew, or Gap for an
    /// offset without a record.
    SHARE_ACKNOWLEDGEMENTS = Counter "kafka_server_sharegroupmetrics_recordacknowledgements_total" ["ackType"];
    /// In-flight records of a share group: those between its start offset and the last delivered record.
    SHARE_IN_FLIGHT = Gauge "kafka_server_sharepartitionmetrics_inflightmessagecount" ["group", "topic", "partition"];
    /// Records released because a share group member's acquisition lock expired.
    SHARE_LOCK_TIMEOUTS = Counter "kafka_server_sharepartitionmetrics_acquisitionlocktimeout_total" ["group"];
    /// Records currently acquired by members of a share group.
    SHARE_ACQUIRED = Gauge "ottla_share_group_acquired_records" ["group"];
    /// Records of a share group by outcome, since this broker began serving the group: delivered, redelivered
    /// (a subset of delivered), acknowledged, or archived (rejected, over the delivery limit, or a gap).
    SHARE_RECORDS = Counter "ottla_share_group_records_total" ["group", "outcome"];
    /// Unfinished jobs of a share group in the partitions that its workers fetch from this broker, by state: waiting, in_flight or delayed.
    SHARE_JOBS = Gauge "ottla_share_group_unfinished_jobs" ["group", "topic", "state"];
    /// Jobs of a share group by outcome: done, dead_lettered, discarded or deleted. Also counts the events retried, timed_out and expired.
    SHARE_JOB_OUTCOMES = Counter "ottla_share_group_jobs_total" ["group", "topic", "outcome"];
    /// Jobs of a share group that have failed or expired and wait for a redrive, in the partitions that this broker leads.
    SHARE_FAILED_JOBS = Gauge "ottla_share_group_failed_jobs" ["group", "topic"];
    /// Highest offset of the failed jobs for which retention waits, other than expired ones. Absent if there is none.
    SHARE_LAST_DISCARDED = Gauge "ottla_share_group_last_discarded_offset" ["group", "topic", "partition"];
    /// 1 while a share group's locks keep expiring, with the client that held the last one. Otherwise absent.
    SHARE_LOCKS_EXPIRE = Gauge "ottla_share_group_locks_expiring" ["group", "topic", "partition", "worker"];
    /// Offset of the job that has kept a share group's window full for a minute. Otherwise absent.
    SHARE_WINDOW_HELD = Gauge "ottla_share_group_window_held_offset" ["group", "topic", "partition"];
    /// Dead letters of a share group that this broker has written.
    DEAD_LETTERS = Counter "kafka_server_sharegroupmetrics_deadletterqueuerecordcount_total" ["group"];
    /// Attempts to write a batch of dead letters, including retries.
    DEAD_LETTER_REQUESTS = Counter "kafka_server_sharegroupmetrics_deadletterqueuetotalproducerequests_total" ["group"];
    /// Failed attempts to write a batch of dead letters.
    DEAD_LETTER_FAILURES = Counter "kafka_server_sharegroupmetrics_deadletterqueuefailedproducerequests_total" ["group"];
    /// Records that were archived without a dead letter, because the dead-letter topic was misconfigured or unavailable.
    DEAD_LETTERS_DROPPED = Counter "ottla_share_group_dead_letters_dropped_total" ["group"];
    /// Time since this broker last dropped a dead letter of the group. Absent if it never has.
    DEAD_LETTER_DROP_AGE = Gauge "ottla_share_group_dead_letter_last_drop_age_seconds" ["group"];
    /// 1 if the group names a dead-letter topic that cannot be used, so that all its dead letters are dropped; otherwise 0.
    DEAD_LETTERS_MISCONFIGURED = Gauge "ottla_share_group_dead_letter_topic_misconfigured" ["group"];
    /// Transactional IDs that this broker coordinates.
    TRANSACTIONAL_IDS = Gauge "kafka_server_transaction_coordinator_metrics_transactional_id_count" [];
    /// Milliseconds since the oldest open transaction began; 0 without one.
    OLDEST_TRANSACTION_MS = Gauge "kafka_server_transaction_coordinator_metrics_active_transaction_total_time_max" [];
    /// Transactions aborted after a timeout, since this broker became their coordinator.
    TRANSACTION_TIMEOUTS = Counter "kafka_server_transaction_coordinator_metrics_transaction_timeout_count" [];
    /// Transaction timeouts per second, over about a minute.
    TRANSACTION_TIMEOUT_RATE = Gauge "kafka_server_transaction_coordinator_metrics_transaction_timeout_rate" [];
    /// Average milliseconds to load a transaction state partition on becoming its coordinator.
    TRANSACTION_LOAD_AVG = Gauge "kafka_server_transaction_coordinator_metrics_partition_load_time_avg" [];
    /// Maximum milliseconds to load a transaction state partition on becoming its coordinator.
    TRANSACTION_LOAD_MAX = Gauge "kafka_server_transaction_coordinator_metrics_partition_load_time_max" [];
}
