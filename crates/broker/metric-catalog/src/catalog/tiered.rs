//! Tiered storage. Absent on a broker without it.

use super::{Kind, Metric, metrics};

metrics! {
    TIERED from super::process::PROCESS.len() + super::process::FIRST;

    /// Bytes that were copied to remote storage.
    REMOTE_COPY_BYTES = Counter "kafka_server_brokertopicmetrics_remotecopybytes_total" [];
    /// Segment copies to remote storage that were started.
    REMOTE_COPY_REQUESTS = Counter "kafka_server_brokertopicmetrics_remotecopyrequests_total" [];
    /// Failed copies to remote storage. They are retried.
    REMOTE_COPY_ERRORS = Counter "kafka_server_brokertopicmetrics_remotecopyerrors_total" [];
    /// Bytes of records that were read from remote storage for consumers.
    REMOTE_FETCH_BYTES = Counter "kafka_server_brokertopicmetrics_remotefetchbytes_total" [];
    /// Reads from remote storage.
    REMOTE_FETCH_REQUESTS = Counter "kafka_server_brokertopicmetrics_remotefetchrequests_total" [];
    /// Failed reads from remote storage. They are retried while the records are still requested.
    REMOTE_FETCH_ERRORS = Counter "kafka_server_brokertopicmetrics_remotefetcherrors_total" [];
    /// Segment deletions requested from remote storage.
    REMOTE_DELETE_REQUESTS = Counter "kafka_server_brokertopicmetrics_remotedeleterequests_total" [];
    /// Failed deletions from remote storage. They are retried.
    REMOTE_DELETE_ERRORS = Counter "kafka_server_brokertopicmetrics_remotedeleteerrors_total" [];
    /// Bytes of closed segments that this broker leads and that are not in remote storage yet.
    REMOTE_COPY_LAG_BYTES = Gauge "kafka_server_brokertopicmetrics_remotecopylagbytes" [];
    /// Closed segments that this broker leads and that are not in remote storage yet.
    REMOTE_COPY_LAG_SEGMENTS = Gauge "kafka_server_brokertopicmetrics_remotecopylagsegments" [];
    /// Bytes in remote storage of the partitions that this broker leads. Absent until it has read their metadata.
    REMOTE_LOG_SIZE = Gauge "kafka_server_brokertopicmetrics_remotelogsizebytes" ["topic"];
    /// Age of the oldest overdue upload, or 0.
    UPLOAD_OVERDUE = Gauge "ottla_remote_upload_overdue_seconds" [];
    /// Age of the oldest overdue deletion from remote storage, or 0.
    REMOTE_DELETION_OVERDUE = Gauge "ottla_remote_deletion_overdue_seconds" [];
    /// Partitions that this broker leads and whose last attempt to upload or expire segments failed.
    REMOTE_FAILING_PARTITIONS = Gauge "ottla_remote_failing_partitions" [];
    /// Objects in remote storage whose segment or topic the cluster does not know, as of this broker's last daily scan. Sum it over
    /// all brokers; `ottla remote list-unknown` lists them.
    REMOTE_UNKNOWN_OBJECTS = Gauge "ottla_remote_unknown_objects" [];
}
