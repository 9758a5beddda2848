//! Roles, the metadata log and the quorum of controllers.

use super::ConfigKey;
use crate::key::{boolean, int, list, long, string};

config_keys! {
    QUORUM for Broker

    /// Roles of this node: broker, controller, or both.
    PROCESS_ROLES = "process.roles",
        list().default("broker,controller").subset_of(&["broker", "controller"]).high();
    /// ID of this node, unique in the cluster.
    NODE_ID = "node.id", int().default("1").at_least(0).high();
    /// How long a starting broker tries to register before it gives up.
    INITIAL_BROKER_REGISTRATION_TIMEOUT_MS = "initial.broker.registration.timeout.ms",
        int().default("60000").medium();
    /// How often a broker sends a heartbeat to the controller.
    BROKER_HEARTBEAT_INTERVAL_MS = "broker.heartbeat.interval.ms", int().default("2000").medium();
    /// A broker that sends no heartbeat for this long is fenced and loses its leaderships.
    BROKER_SESSION_TIMEOUT_MS = "broker.session.timeout.ms", int().default("9000").medium();
    /// Whether the active controller fences a broker as soon as its port refuses connections, instead of waiting for
    /// broker.session.timeout.ms. Turn it off on all controllers if a proxy in front of a broker can restart on its own.
    OTTLA_QUICK_FENCING_ENABLE = "ottla.quick.fencing.enable", boolean().default("true").low();
    /// Comma-separated names of the controller listeners.
    CONTROLLER_LISTENER_NAMES = "controller.listener.names", list().default("CONTROLLER").not_empty().high();
    /// SASL mechanism for connections to the controller.
    SASL_MECHANISM_CONTROLLER_PROTOCOL = "sasl.mechanism.controller.protocol",
        string().default("GSSAPI").high();
    /// Bytes of metadata records after which a snapshot is written.
    METADATA_LOG_MAX_RECORD_BYTES_BETWEEN_SNAPSHOTS = "metadata.log.max.record.bytes.between.snapshots",
        long().default("20971520").at_least(1).high();
    /// Maximum time between metadata snapshots; 0 for no limit.
    METADATA_LOG_MAX_SNAPSHOT_INTERVAL_MS = "metadata.log.max.snapshot.interval.ms",
        long().default("3600000").at_least(0).high();
    /// Directory of the metadata log. Unset: the first of log.dirs.
    METADATA_LOG_DIR = "metadata.log.dir", string().high();
    /// Size at which a metadata log segment is rolled. It rolls earlier if a snapshot is due.
    METADATA_LOG_SEGMENT_BYTES = "metadata.log.segment.bytes",
        int().default("1073741824").at_least(8388608).high();
    /// Age at which a metadata log segment is rolled.
    METADATA_LOG_SEGMENT_MS = "metadata.log.segment.ms", long().default("604800000").high();
    /// Combined size of the metadata log and snapshots above which the oldest are deleted. The newest
    /// snapshot is always kept.
    METADATA_MAX_RETENTION_BYTES = "metadata.max.retention.bytes",
        long().default("104857600").high();
    /// Age at which a metadata snapshot and the log before it are deleted. The newest snapshot is always
    /// kept.
    METADATA_MAX_RETENTION_MS = "metadata.max.retention.ms", long().default("604800000").high();
    /// How often Apache Kafka's active controller writes a no-op record when idle. Ottla uses heartbeats
    /// instead.
    METADATA_MAX_IDLE_INTERVAL_MS = "metadata.max.idle.interval.ms",
        int().default("500").at_least(0).low().no_effect();
    /// Comma-separated controllers, as id@host:port. Unset: the voters are stored in the metadata log and can
    /// be changed at run time.
    CONTROLLER_QUORUM_VOTERS = "controller.quorum.voters", list().default("").high();
    /// Comma-separated controller addresses from which a node discovers the quorum.
    CONTROLLER_QUORUM_BOOTSTRAP_SERVERS = "controller.quorum.bootstrap.servers", list().default("").high();
    /// How long a candidate waits for votes before it tries again.
    CONTROLLER_QUORUM_ELECTION_TIMEOUT_MS = "controller.quorum.election.timeout.ms",
        int().default("1000").at_least(0).high().no_effect();
    /// A controller starts an election after this long without contact with the leader, or at once if the
    /// leader's process has exited.
    CONTROLLER_QUORUM_FETCH_TIMEOUT_MS = "controller.quorum.fetch.timeout.ms",
        int().default("2000").at_least(0).high();
    /// Maximum random backoff after an election without a winner.
    CONTROLLER_QUORUM_ELECTION_BACKOFF_MAX_MS = "controller.quorum.election.backoff.max.ms",
        int().default("1000").at_least(0).high().no_effect();
    /// How long the leader batches metadata records before writing them.
    CONTROLLER_QUORUM_APPEND_LINGER_MS = "controller.quorum.append.linger.ms",
        int().default("25").at_least(0).medium().no_effect();
    /// Timeout for requests between controllers.
    CONTROLLER_QUORUM_REQUEST_TIMEOUT_MS = "controller.quorum.request.timeout.ms",
        int().default("2000").at_least(0).medium();
    /// Retry backoff for requests between controllers.
    CONTROLLER_QUORUM_RETRY_BACKOFF_MS = "controller.quorum.retry.backoff.ms",
        int().default("20").at_least(0).low().no_effect();
    /// Whether a controller adds itself as a voter, replacing an earlier voter with the same ID.
    CONTROLLER_QUORUM_AUTO_JOIN_ENABLE = "controller.quorum.auto.join.enable",
        boolean().default("false").low();
    /// Maximum size of a FetchSnapshot response.
    CONTROLLER_QUORUM_FETCH_SNAPSHOT_MAX_BYTES = "controller.quorum.fetch.snapshot.max.bytes",
        int().default("1048576").at_least(1).low();
    /// Maximum size of a fetch from the metadata log.
    CONTROLLER_QUORUM_FETCH_MAX_BYTES = "controller.quorum.fetch.max.bytes",
        int().default("1048576").at_least(1).low().no_effect();
}
