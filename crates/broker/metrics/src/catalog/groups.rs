//! Groups, shares and transactions.

use super::{Kind, Metric, metrics};

metrics! {
    GROUPS_AND_TRANSACTIONS from super::cluster::CLUSTER.len() + super::cluster::FIRST;

    /// Groups that this broker coordinates.
    GROUPS = Gauge "kafka_coordinator_group_groupmetadatamanager_numgroups" [];
    /// Of these, groups whose members know their partitions.
    GROUPS_STABLE = Gauge "kafka_coordinator_group_groupmetadatamanager_numgroupsstable" [];
    /// Groups that wait for members to join.
    GROUPS_PREPARING = Gauge "kafka_coordinator_group_groupmetadatamanager_numgroupspreparingrebalance" [];
    /// Groups that wait for the assignment of their leader.
    GROUPS_COMPLETING = Gauge "kafka_coordinator_group_groupmetadatamanager_numgroupscompletingrebalance" [];
    /// Groups without members.
    GROUPS_EMPTY = Gauge "kafka_coordinator_group_groupmetadatamanager_numgroupsempty" [];
    /// Groups that are being removed.
    GROUPS_DEAD = Gauge "kafka_coordinator_group_groupmetadatamanager_numgroupsdead" [];
    /// Committed offsets.
    GROUP_OFFSETS = Gauge "kafka_coordinator_group_groupmetadatamanager_numoffsets" [];
    /// Groups that this broker coordinates, by what their members speak: `classic`, `consumer`, `share` or `streams`.
    GROUPS_BY_PROTOCOL = Gauge "kafka_server_group_coordinator_metrics_group_count" ["protocol"];
    /// Classic groups by state.
    CLASSIC_GROUPS = Gauge "kafka_server_group_coordinator_metrics_classic_group_count" ["state"];
    /// Consumer groups of the newer protocol by state: `Assigning` until there is an assignment for those who are members now,
    /// `Reconciling` until each has what it says.
    CONSUMER_GROUPS = Gauge "kafka_server_group_coordinator_metrics_consumer_group_count" ["state"];
    /// Share groups by state.
    SHARE_GROUPS = Gauge "kafka_server_group_coordinator_metrics_share_group_count" ["state"];
    /// Streams groups by state.
    STREAMS_GROUPS = Gauge "kafka_server_group_coordinator_metrics_streams_group_count" ["state"];
    /// Rebalances of classic groups that came to an assignment.
    CLASSIC_REBALANCES = Counter "kafka_server_group_coordinator_metrics_group_completed_rebalance_count" [];
    /// How often consumer groups of the newer protocol had to be assigned anew.
    CONSUMER_REBALANCES = Counter "kafka_server_group_coordinator_metrics_consumer_group_rebalance_count" [];
    /// Committed offsets, again.
    OFFSETS = Gauge "kafka_server_group_coordinator_metrics_offset_count" [];
    /// Members of a group.
    GROUP_MEMBERS = Gauge "kafka_consumergroup_members" ["consumergroup"];
    /// Always 1, with the state of a group and the broker that coordinates it.
    GROUP_INFO = Gauge "ottla_group_info" ["consumergroup", "type", "state", "coordinator"];
    /// Topics for which a group has committed offsets.
    GROUP_TOPICS = Gauge "ottla_group_topics" ["consumergroup"];
    /// The offset that a group has committed: that of the record it reads next.
    GROUP_OFFSET = Gauge "kafka_consumergroup_current_offset" ["consumergroup", "topic", "partition"];
    /// The sum over the partitions of a topic.
    GROUP_OFFSET_SUM = Gauge "kafka_consumergroup_current_offset_sum" ["consumergroup", "topic"];
    /// Offsets between the committed offset and the high watermark, including transaction markers.
    GROUP_LAG = Gauge "kafka_consumergroup_lag" ["consumergroup", "topic", "partition"];
    /// The sum over the partitions of a topic.
    GROUP_LAG_SUM = Gauge "kafka_consumergroup_lag_sum" ["consumergroup", "topic"];
    /// Age of the group's next record, by the first timestamp of its batch; 0 if only transaction markers are left. If the
    /// coordinator has no replica of the partition, the time since a scrape first saw that offset in use.
    GROUP_LAG_SECONDS = Gauge "ottla_group_lag_seconds" ["consumergroup", "topic", "partition"];
    /// The same in milliseconds.
    GROUP_LAG_MS = Gauge "kafka_consumer_lag_millis" ["consumergroup", "topic", "partition"];
    /// Members of share groups that fetch from this broker.
    SHARE_SESSIONS = Gauge "kafka_server_sharesessioncache_sharesessionscount" [];
    /// Partitions that they fetch, each counted for each member.
    SHARE_SESSION_PARTITIONS = Gauge "kafka_server_sharesessioncache_sharepartitionscount" [];
    /// Records that members of share groups have acknowledged: Accept, Release, Reject, Renew, or Gap where there is none.
    SHARE_ACKNOWLEDGEMENTS = Counter "kafka_server_sharegroupmetrics_recordacknowledgements_total" ["ackType"];
    /// Records that a share group has begun with and not all done with: those between its start and the last one that was delivered.
    SHARE_IN_FLIGHT = Gauge "kafka_server_sharepartitionmetrics_inflightmessagecount" ["group", "topic", "partition"];
    /// Records that came back because a member of the share group had kept them for too long.
    SHARE_LOCK_TIMEOUTS = Counter "kafka_server_sharepartitionmetrics_acquisitionlocktimeout_total" ["group"];
    /// Records that members of a share group have now.
    SHARE_ACQUIRED = Gauge "ottla_share_group_acquired_records" ["group"];
    /// Records of a share group, by what became of them: delivered (redelivered: of these, not for the first time), acknowledged,
    /// archived (rejected, delivered too often, or none at all). Since this broker began to serve the group.
    SHARE_RECORDS = Counter "ottla_share_group_records_total" ["group", "outcome"];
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
    /// Transactional ids that this broker coordinates.
    TRANSACTIONAL_IDS = Gauge "kafka_server_transaction_coordinator_metrics_transactional_id_count" [];
    /// Milliseconds since the oldest open transaction began; 0 without one.
    OLDEST_TRANSACTION_MS = Gauge "kafka_server_transaction_coordinator_metrics_active_transaction_total_time_max" [];
    /// Transactions that were aborted because they took too long, since this broker began to coordinate them.
    TRANSACTION_TIMEOUTS = Counter "kafka_server_transaction_coordinator_metrics_transaction_timeout_count" [];
    /// The same in a second, over the last minute or so.
    TRANSACTION_TIMEOUT_RATE = Gauge "kafka_server_transaction_coordinator_metrics_transaction_timeout_rate" [];
    /// Milliseconds that it took to read the transactions of a partition when this broker began to coordinate them, on average.
    TRANSACTION_LOAD_AVG = Gauge "kafka_server_transaction_coordinator_metrics_partition_load_time_avg" [];
    /// The longest of these times.
    TRANSACTION_LOAD_MAX = Gauge "kafka_server_transaction_coordinator_metrics_partition_load_time_max" [];
}
