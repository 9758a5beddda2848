//! The cluster as its controllers know it, and its partitions as `kafka_exporter` tells of them.

use super::{Kind, Metric, metrics};

metrics! {
    CLUSTER from super::replicas::REPLICAS.len() + super::replicas::FIRST;

    /// 1 on the active controller, 0 elsewhere.
    ACTIVE_CONTROLLER = Gauge "kafka_controller_kafkacontroller_activecontrollercount" [];
    /// Partitions without a leader. This and the next are told by the active controller, and 0 elsewhere.
    OFFLINE_PARTITIONS = Gauge "kafka_controller_kafkacontroller_offlinepartitionscount" [];
    /// Partitions that are not led by their preferred replica.
    PREFERRED_IMBALANCE = Gauge "kafka_controller_kafkacontroller_preferredreplicaimbalancecount" [];
    /// Topics in the cluster.
    GLOBAL_TOPICS = Gauge "kafka_controller_kafkacontroller_globaltopiccount" [];
    /// Partitions in the cluster.
    GLOBAL_PARTITIONS = Gauge "kafka_controller_kafkacontroller_globalpartitioncount" [];
    /// Brokers that are registered and not fenced.
    ACTIVE_BROKERS = Gauge "kafka_controller_kafkacontroller_activebrokercount" [];
    /// Brokers that are registered and fenced.
    FENCED_BROKERS = Gauge "kafka_controller_kafkacontroller_fencedbrokercount" [];
    /// Leaders that were elected since this node started, while it was the active controller.
    LEADER_ELECTIONS = Counter "ottla_leader_elections_total" [];
    /// Of these, those of a replica that was not in sync: committed records may be lost.
    UNCLEAN_ELECTIONS = Counter "kafka_controller_controllerstats_uncleanleaderelections_total" [];
    /// Milliseconds that commands waited for those before them: quantiles of the last 512.
    CONTROLLER_QUEUE_TIME_MS = Gauge "kafka_controller_controllereventmanager_eventqueuetimems" ["quantile"];
    /// Milliseconds that they took from then on.
    CONTROLLER_WORK_TIME_MS = Gauge "kafka_controller_controllereventmanager_eventqueueprocessingtimems" ["quantile"];
    /// 1 if this controller can no longer read or write the metadata log.
    METADATA_ERRORS = Gauge "kafka_controller_kafkacontroller_metadataerrorcount" [];
    /// Milliseconds for which this controller has lacked a record that its log has; as exact as it is looked at often.
    METADATA_LAG_MS = Gauge "kafka_controller_kafkacontroller_lastappliedrecordlagms" [];
    /// Offset of the last metadata record that this node has applied.
    LAST_APPLIED_RECORD = Gauge "kafka_server_brokermetadatametrics_last_applied_record_offset" [];
    /// Id of the active controller, as this node knows it; -1 if it knows none.
    RAFT_LEADER = Gauge "kafka_server_raftmetrics_current_leader" [];
    /// Controllers that are in this controller's `controller.quorum.voters` but do not vote, or vote but are not in it.
    VOTERS_MISMATCHED = Gauge "ottla_quorum_voters_mismatched" [];
    /// Committed metadata entries that the only voter found missing from its log when it started.
    METADATA_ENTRIES_LOST = Gauge "ottla_metadata_entries_lost" [];
    /// Epoch of the metadata quorum's leader.
    RAFT_EPOCH = Gauge "kafka_server_raftmetrics_current_epoch" [];
    /// Offset behind the last metadata record that is committed.
    RAFT_HIGH_WATERMARK = Gauge "kafka_server_raftmetrics_high_watermark" [];
    /// Offset behind the last metadata record that is written.
    RAFT_LOG_END = Gauge "kafka_server_raftmetrics_log_end_offset" [];
    /// Voters that the active controller has not heard from for 10 seconds. 0 on other nodes.
    UNAVAILABLE_VOTERS = Gauge "ottla_quorum_unavailable_voters" [];
    /// Always 1, with what this node is in the metadata quorum.
    RAFT_STATE = Gauge "kafka_server_raftmetrics_current_state" ["current_state"];
    /// Whom this node has voted for, or follows; -1 for nobody.
    RAFT_VOTE = Gauge "kafka_server_raftmetrics_current_vote" [];
    /// Metadata records a second that this node wrote as the active controller, over the last minute or so.
    RAFT_APPEND_RATE = Gauge "kafka_server_raftmetrics_append_records_rate" [];
    /// Metadata records a second that it got from the active controller.
    RAFT_FETCH_RATE = Gauge "kafka_server_raftmetrics_fetch_records_rate" [];
    /// Milliseconds until what the active controller decides is committed, on average over the last 512 times; 0 elsewhere.
    RAFT_COMMIT_MS = Gauge "kafka_server_raftmetrics_commit_latency_avg" [];
    /// Bytes that came back from other controllers, by which this node follows and is followed.
    RAFT_BYTES_IN = Counter "kafka_server_raftchannelmetrics_incoming_byte_total" [];
    /// Bytes that were sent to them.
    RAFT_BYTES_OUT = Counter "kafka_server_raftchannelmetrics_outgoing_byte_total" [];
    /// Requests to them.
    RAFT_REQUESTS = Counter "kafka_server_raftchannelmetrics_request_total" [];
    /// Responses from them.
    RAFT_RESPONSES = Counter "kafka_server_raftchannelmetrics_response_total" [];
    /// Connections to other nodes that were dropped because the address led to another node or cluster.
    MISDIRECTED_CONNECTIONS = Counter "ottla_peer_misdirected_connections_total" [];
    /// Bytes of the newest snapshot of the metadata that this controller has; 0 without one.
    SNAPSHOT_BYTES = Gauge "kafka_server_snapshotemitter_latestsnapshotgeneratedbytes" [];
    /// Milliseconds since it was written; not told without one.
    SNAPSHOT_AGE = Gauge "kafka_server_snapshotemitter_latestsnapshotgeneratedagems" [];
    /// Brokers in the cluster. Told by the active controller alone, as are the next two.
    BROKERS = Gauge "kafka_brokers" [];
    /// Always 1, with the id and the address of each broker.
    BROKER_INFO = Gauge "kafka_broker_info" ["id", "address"];
    /// Always 1, with more of each broker. Told by the active controller alone, as are the next two.
    BROKER_DETAILS = Gauge "ottla_broker_info" ["broker", "host", "port", "rack", "is_controller"];
    /// Always 1, with the cluster.
    CLUSTER_INFO = Gauge "ottla_cluster_info" ["cluster_id", "controller", "brokers", "version"];
    /// Always 1, with what is said of a topic.
    TOPIC_INFO = Gauge "ottla_topic_info" ["topic", "partitions", "replication_factor", "cleanup_policy"];
    /// Partitions of a topic.
    TOPIC_PARTITIONS = Gauge "kafka_topic_partitions" ["topic"];
    /// Offset behind the last record that consumers can read. Told by the partition's leader, as are the next six.
    CURRENT_OFFSET = Gauge "kafka_topic_partition_current_offset" ["topic", "partition"];
    /// Offset of the first record that is kept.
    OLDEST_OFFSET = Gauge "kafka_topic_partition_oldest_offset" ["topic", "partition"];
    /// Id of the broker that leads the partition.
    PARTITION_LEADER = Gauge "kafka_topic_partition_leader" ["topic", "partition"];
    /// 1 if the leader is the preferred one.
    LEADER_IS_PREFERRED = Gauge "kafka_topic_partition_leader_is_preferred" ["topic", "partition"];
    /// Replicas of the partition.
    PARTITION_REPLICAS = Gauge "kafka_topic_partition_replicas" ["topic", "partition"];
    /// In-sync replicas of the partition.
    PARTITION_ISR = Gauge "kafka_topic_partition_in_sync_replica" ["topic", "partition"];
    /// 1 if some replica is not in sync.
    PARTITION_UNDER_REPLICATED = Gauge "kafka_topic_partition_under_replicated_partition" ["topic", "partition"];
    /// Replicas that each partition of a topic has. Told by the active controller alone.
    TOPIC_REPLICAS = Gauge "ottla_topic_replicas" ["topic"];
    /// The sum of the current offsets of a topic's partitions that this broker leads.
    TOPIC_CURRENT_SUM = Gauge "ottla_topic_current_offsets" ["topic"];
    /// The sum of their oldest offsets.
    TOPIC_OLDEST_SUM = Gauge "ottla_topic_oldest_offsets" ["topic"];
    /// Replicas that are moving to this broker.
    MOVING_HERE = Gauge "ottla_replicas_moving_here" [];
    /// Replicas that are moving away from it.
    MOVING_AWAY = Gauge "ottla_replicas_moving_away" [];
}
