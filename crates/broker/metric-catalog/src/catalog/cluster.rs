//! The cluster as its controllers know it, and its partitions as `kafka_exporter` tells of them.

use super::{Kind, Metric, metrics};

metrics! {
    CLUSTER from super::replicas::REPLICAS.len() + super::replicas::FIRST;

    /// 1 on the active controller, 0 elsewhere.
    ACTIVE_CONTROLLER = Gauge "kafka_controller_kafkacontroller_activecontrollercount" [];
    /// Partitions without a leader. Reported only by the active controller.
    OFFLINE_PARTITIONS = Gauge "kafka_controller_kafkacontroller_offlinepartitionscount" [];
    /// Partitions that are not led by their preferred replica. Reported only by the active controller.
    PREFERRED_IMBALANCE = Gauge "kafka_controller_kafkacontroller_preferredreplicaimbalancecount" [];
    /// Topics in the cluster. Reported only by the active controller.
    GLOBAL_TOPICS = Gauge "kafka_controller_kafkacontroller_globaltopiccount" [];
    /// Partitions in the cluster. Reported only by the active controller.
    GLOBAL_PARTITIONS = Gauge "kafka_controller_kafkacontroller_globalpartitioncount" [];
    /// Brokers that are registered and not fenced. Reported only by the active controller.
    ACTIVE_BROKERS = Gauge "kafka_controller_kafkacontroller_activebrokercount" [];
    /// Brokers that are registered and fenced. Reported only by the active controller.
    FENCED_BROKERS = Gauge "kafka_controller_kafkacontroller_fencedbrokercount" [];
    /// Partition leader elections performed by this node as the active controller.
    LEADER_ELECTIONS = Counter "ottla_leader_elections_total" [];
    /// Elections of an out-of-sync replica as leader, which can lose committed records.
    UNCLEAN_ELECTIONS = Counter "kafka_controller_controllerstats_uncleanleaderelections_total" [];
    /// Milliseconds that controller commands waited in the queue: quantiles of the last 512.
    CONTROLLER_QUEUE_TIME_MS = Gauge "kafka_controller_controllereventmanager_eventqueuetimems" ["quantile"];
    /// Milliseconds that controller commands took after leaving the queue.
    CONTROLLER_WORK_TIME_MS = Gauge "kafka_controller_controllereventmanager_eventqueueprocessingtimems" ["quantile"];
    /// 1 if this controller can no longer read or write the metadata log.
    METADATA_ERRORS = Gauge "kafka_controller_kafkacontroller_metadataerrorcount" [];
    /// Milliseconds for which this controller has had an unapplied record in its log. Precision depends on
    /// the scrape interval.
    METADATA_LAG_MS = Gauge "kafka_controller_kafkacontroller_lastappliedrecordlagms" [];
    /// Offset of the last metadata record that this node has applied.
    LAST_APPLIED_RECORD = Gauge "kafka_server_brokermetadatametrics_last_applied_record_offset" [];
    /// ID of the active controller as known to this node; -1 if unknown.
    RAFT_LEADER = Gauge "kafka_server_raftmetrics_current_leader" [];
    /// Controllers that are in this controller's `controller.quorum.voters` but do not vote, or vote but are not in it.
    VOTERS_MISMATCHED = Gauge "ottla_quorum_voters_mismatched" [];
    /// Committed metadata entries that the only voter found missing from its log when it started.
    METADATA_ENTRIES_LOST = Gauge "ottla_metadata_entries_lost" [];
    /// Epoch of the metadata quorum's leader.
    RAFT_EPOCH = Gauge "kafka_server_raftmetrics_current_epoch" [];
    /// Offset after the last committed metadata record.
    RAFT_HIGH_WATERMARK = Gauge "kafka_server_raftmetrics_high_watermark" [];
    /// Offset after the last written metadata record.
    RAFT_LOG_END = Gauge "kafka_server_raftmetrics_log_end_offset" [];
    /// Voters that the active controller has not heard from for 10 seconds. 0 on other nodes.
    UNAVAILABLE_VOTERS = Gauge "ottla_quorum_unavailable_voters" [];
    /// Always 1. The label is this node's role in the metadata quorum.
    RAFT_STATE = Gauge "kafka_server_raftmetrics_current_state" ["current_state"];
    /// ID of the node that this node voted for or follows; -1 if none.
    RAFT_VOTE = Gauge "kafka_server_raftmetrics_current_vote" [];
    /// Metadata records per second written as the active controller, over about a minute.
    RAFT_APPEND_RATE = Gauge "kafka_server_raftmetrics_append_records_rate" [];
    /// Metadata records per second received from the active controller.
    RAFT_FETCH_RATE = Gauge "kafka_server_raftmetrics_fetch_records_rate" [];
    /// Average metadata commit latency in milliseconds, over the last 512 commits. Reported by the active
    /// controller; 0 elsewhere.
    RAFT_COMMIT_MS = Gauge "kafka_server_raftmetrics_commit_latency_avg" [];
    /// Bytes received in Raft responses from other controllers.
    RAFT_BYTES_IN = Counter "kafka_server_raftchannelmetrics_incoming_byte_total" [];
    /// Bytes sent in Raft requests to other controllers.
    RAFT_BYTES_OUT = Counter "kafka_server_raftchannelmetrics_outgoing_byte_total" [];
    /// Raft requests sent to other controllers.
    RAFT_REQUESTS = Counter "kafka_server_raftchannelmetrics_request_total" [];
    /// Raft responses received from other controllers.
    RAFT_RESPONSES = Counter "kafka_server_raftchannelmetrics_response_total" [];
    /// Connections to other nodes that were dropped because the address led to another node or cluster.
    MISDIRECTED_CONNECTIONS = Counter "ottla_peer_misdirected_connections_total" [];
    /// Size in bytes of this controller's newest metadata snapshot; 0 if there is none.
    SNAPSHOT_BYTES = Gauge "kafka_server_snapshotemitter_latestsnapshotgeneratedbytes" [];
    /// Age in milliseconds of the newest metadata snapshot. Absent if there is none.
    SNAPSHOT_AGE = Gauge "kafka_server_snapshotemitter_latestsnapshotgeneratedagems" [];
    /// Brokers in the cluster. Reported only by the active controller.
    BROKERS = Gauge "kafka_brokers" [];
    /// Always 1. The labels are each broker's ID and address. Reported only by the active controller.
    BROKER_INFO = Gauge "kafka_broker_info" ["id", "address"];
    /// Always 1. The labels describe each broker. Reported only by the active controller.
    BROKER_DETAILS = Gauge "ottla_broker_info" ["broker", "host", "port", "rack", "is_controller"];
    /// Always 1. The labels describe the cluster. Reported only by the active controller.
    CLUSTER_INFO = Gauge "ottla_cluster_info" ["cluster_id", "controller", "brokers", "version"];
    /// Always 1. The labels describe each topic. Reported only by the active controller.
    TOPIC_INFO = Gauge "ottla_topic_info" ["topic", "partitions", "replication_factor", "cleanup_policy"];
    /// Partitions of the topic. Reported only by the active controller.
    TOPIC_PARTITIONS = Gauge "kafka_topic_partitions" ["topic"];
    /// Offset after the last record that consumers can read. Reported by the leader.
    CURRENT_OFFSET = Gauge "kafka_topic_partition_current_offset" ["topic", "partition"];
    /// Offset of the oldest retained record. Reported by the leader.
    OLDEST_OFFSET = Gauge "kafka_topic_partition_oldest_offset" ["topic", "partition"];
    /// ID of the broker that leads the partition. Reported by the leader.
    PARTITION_LEADER = Gauge "kafka_topic_partition_leader" ["topic", "partition"];
    /// 1 if the leader is the preferred replica. Reported by the leader.
    LEADER_IS_PREFERRED = Gauge "kafka_topic_partition_leader_is_preferred" ["topic", "partition"];
    /// Replicas of the partition. Reported by the leader.
    PARTITION_REPLICAS = Gauge "kafka_topic_partition_replicas" ["topic", "partition"];
    /// In-sync replicas of the partition. Reported by the leader.
    PARTITION_ISR = Gauge "kafka_topic_partition_in_sync_replica" ["topic", "partition"];
    /// 1 if any replica is out of sync. Reported by the leader.
    PARTITION_UNDER_REPLICATED = Gauge "kafka_topic_partition_under_replicated_partition" ["topic", "partition"];
    /// Replication factor of the topic. Reported only by the active controller.
    TOPIC_REPLICAS = Gauge "ottla_topic_replicas" ["topic"];
    /// Sum of the current offsets of the topic's partitions that this broker leads.
    TOPIC_CURRENT_SUM = Gauge "ottla_topic_current_offsets" ["topic"];
    /// Sum of the oldest offsets of the topic's partitions that this broker leads.
    TOPIC_OLDEST_SUM = Gauge "ottla_topic_oldest_offsets" ["topic"];
    /// Replicas that are moving to this broker.
    MOVING_HERE = Gauge "ottla_replicas_moving_here" [];
    /// Replicas that are moving away from this broker.
    MOVING_AWAY = Gauge "ottla_replicas_moving_away" [];
    /// Brokers in maintenance. Reported by the active controller; 0 elsewhere.
    BROKERS_IN_MAINTENANCE = Gauge "ottla_brokers_in_maintenance" [];
    /// Nodes whose decommission has not finished. Reported by the active controller; 0 elsewhere.
    DECOMMISSIONS_RUNNING = Gauge "ottla_decommissions_running" [];
    /// Decommissions that cannot finish without an operator. Reported by the active controller; 0 elsewhere.
    DECOMMISSIONS_STUCK = Gauge "ottla_decommissions_stuck" [];
    /// Replicas that are still on decommissioning brokers. Reported by the active controller; 0 elsewhere.
    DECOMMISSION_REPLICAS = Gauge "ottla_decommission_replicas_remaining" [];
    /// Replicas that are still on brokers that self-balancing counts as gone. Reported by the active controller; 0 elsewhere.
    REBUILD_REPLICAS = Gauge "ottla_rebuild_replicas_remaining" [];
    /// Moves that the controller has planned and not started yet. Reported by the active controller; 0 elsewhere.
    BALANCE_MOVES_PENDING = Gauge "ottla_balance_moves_pending" [];
    /// Moves that this node has started as the active controller, for a decommission or for self-balancing.
    BALANCE_MOVES_STARTED = Counter "ottla_balance_moves_started_total" [];
}
