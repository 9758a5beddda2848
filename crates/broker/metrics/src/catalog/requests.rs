//! Requests, connections, and what clients are allowed.

use super::{Kind, Metric, metrics};

metrics! {
    REQUESTS_AND_CONNECTIONS from super::traffic::TRAFFIC.len();

    /// Requests that were answered.
    REQUESTS = Counter "kafka_network_requestmetrics_requests_total" ["request", "version"];
    /// Fetch requests of consumers and of followers together.
    FETCHES = Counter "ottla_fetch_requests_total" [];
    /// Error codes in responses, those of single partitions and topics included.
    REQUEST_ERRORS = Counter "kafka_network_requestmetrics_errors_total" ["request", "error"];
    /// Milliseconds from a request's arrival until its response has left, waits included: quantiles of the last five
    /// minutes or so.
    REQUEST_TOTAL_TIME_MS = Gauge "kafka_network_requestmetrics_totaltimems" ["request", "quantile"];
    /// Requests that were measured.
    REQUEST_TOTAL_TIME_COUNT = Counter "kafka_network_requestmetrics_totaltimems_count" ["request"];
    /// Of that, milliseconds before somebody looked at the request. Always 0: it is handled where it is read.
    REQUEST_QUEUE_TIME_MS = Gauge "kafka_network_requestmetrics_requestqueuetimems" ["request", "quantile"];
    /// Milliseconds in which it was handled.
    REQUEST_LOCAL_TIME_MS = Gauge "kafka_network_requestmetrics_localtimems" ["request", "quantile"];
    /// Milliseconds that it waited after that: for replicas, disks, records, members of its group.
    REQUEST_REMOTE_TIME_MS = Gauge "kafka_network_requestmetrics_remotetimems" ["request", "quantile"];
    /// Milliseconds that the response waited for those before it on the same connection.
    RESPONSE_QUEUE_TIME_MS = Gauge "kafka_network_requestmetrics_responsequeuetimems" ["request", "quantile"];
    /// Milliseconds until the response had left.
    RESPONSE_SEND_TIME_MS = Gauge "kafka_network_requestmetrics_responsesendtimems" ["request", "quantile"];
    /// Seconds from a request's arrival until its response has left, waits included.
    REQUEST_SECONDS = Histogram "ottla_request_duration_seconds" ["request"];
    /// The same of all requests together.
    ALL_REQUESTS_SECONDS = Histogram "ottla_requests_duration_seconds" [];
    /// Error codes in responses, all together.
    ALL_ERRORS = Counter "ottla_request_errors_total" [];
    /// Requests that wait for a worker. Always 0: a request is handled where it is read.
    REQUEST_QUEUE_SIZE = Gauge "kafka_network_requestchannel_requestqueuesize" [];
    /// Responses that wait for a thread to send them. Always 0, for the same reason.
    RESPONSE_QUEUE_SIZE = Gauge "kafka_network_requestchannel_responsequeuesize" [];
    /// Requests that wait: produce requests for replication and flush, fetch requests for records.
    PURGATORY_SIZE = Gauge "kafka_server_delayedoperationpurgatory_purgatorysize" ["delayedOperation"];
    /// The same: each waits once.
    DELAYED_OPERATIONS = Gauge "kafka_server_delayedoperationpurgatory_numdelayedoperations" ["delayedOperation"];
    /// Share of the time that the worker threads had nothing to do, since the last scrape: 0 to 1.
    REQUEST_HANDLER_IDLE = Gauge "kafka_server_kafkarequesthandlerpool_requesthandleravgidle_percent" [];
    /// The same: the same threads read and write the sockets.
    NETWORK_PROCESSOR_IDLE = Gauge "kafka_network_socketserver_networkprocessoravgidle_percent" [];
    /// Seconds that worker threads were busy, all together.
    WORKER_BUSY_SECONDS = Counter "ottla_worker_busy_seconds_total" [];
    /// Worker threads.
    WORKERS = Gauge "ottla_worker_threads" [];
    /// Seconds that a worker thread had nothing to do, on average over all, since the first scrape.
    WORKER_IDLE_SECONDS = Counter "ottla_worker_idle_seconds_total" [];
    /// Seconds that each worker thread was busy.
    WORKER_THREAD_BUSY_SECONDS = Counter "ottla_worker_thread_busy_seconds_total" ["worker"];
    /// Open connections.
    CONNECTIONS = Gauge "kafka_server_socket_server_metrics_connection_count" ["listener"];
    /// Connections that were accepted.
    CONNECTIONS_CREATED = Counter "kafka_server_socket_server_metrics_connection_creation_total" ["listener"];
    /// Connections that were closed.
    CONNECTIONS_CLOSED = Counter "kafka_server_socket_server_metrics_connection_close_total" ["listener"];
    /// Connections a second that were accepted, over the last minute or so.
    CONNECTION_CREATION_RATE = Gauge "kafka_server_socket_server_metrics_connection_creation_rate" ["listener"];
    /// Connections a second that were closed.
    CONNECTION_CLOSE_RATE = Gauge "kafka_server_socket_server_metrics_connection_close_rate" ["listener"];
    /// Open connections by the library that the client names. 200 names at most are told.
    CONNECTIONS_BY_SOFTWARE = Gauge "kafka_server_socket_server_metrics_connections_software"
        ["clientSoftwareName", "clientSoftwareVersion", "listener"];
    /// Clients that have logged in, or shown a certificate where it is asked for.
    LOGINS = Counter "kafka_server_socket_server_metrics_successful_authentication_total" ["listener"];
    /// Clients that did not get in: a wrong password, a certificate that is not trusted, no login at all.
    LOGINS_FAILED = Counter "kafka_server_socket_server_metrics_failed_authentication_total" ["listener"];
    /// When the certificate that clients of a listener see ends, in seconds since 1970.
    CERTIFICATE_ENDS = Gauge "ottla_certificate_expiry_timestamp_seconds" ["listener"];
    /// Bytes of requests that were read.
    NETWORK_BYTES_IN = Counter "kafka_server_socket_server_metrics_incoming_byte_total" ["listener"];
    /// Bytes of responses that were written.
    NETWORK_BYTES_OUT = Counter "kafka_server_socket_server_metrics_outgoing_byte_total" ["listener"];
    /// Incremental fetch sessions.
    FETCH_SESSIONS = Gauge "kafka_server_fetchsessioncache_numincrementalfetchsessions" [];
    /// Partitions in incremental fetch sessions.
    FETCH_SESSION_PARTITIONS = Gauge "kafka_server_fetchsessioncache_numincrementalfetchpartitionscached" [];
    /// Sessions that had to make room for others.
    FETCH_SESSION_EVICTIONS = Counter "kafka_server_fetchsessioncache_incrementalfetchsessionevictions_total" [];
    /// Bytes a second in produce requests, over the windows of client quotas. This and the next seven are told once somebody has such a
    /// quota, by those who are measured together: of a user's quota the client id is empty, of a client id's the user.
    PRODUCE_BYTE_RATE = Gauge "kafka_server_produce_byte_rate" ["user", "client_id"];
    /// Milliseconds that produce requests were throttled, on average over the last minute; 0 if none was.
    PRODUCE_THROTTLE_TIME = Gauge "kafka_server_produce_throttle_time" ["user", "client_id"];
    /// Bytes of records a second in answers to consumers.
    FETCH_BYTE_RATE = Gauge "kafka_server_fetch_byte_rate" ["user", "client_id"];
    /// Milliseconds that fetch requests were throttled for these.
    FETCH_THROTTLE_TIME = Gauge "kafka_server_fetch_throttle_time" ["user", "client_id"];
    /// Time that threads worked for clients, in percent of one thread.
    REQUEST_TIME = Gauge "kafka_server_request_request_time" ["user", "client_id"];
    /// Milliseconds that requests were throttled for that.
    REQUEST_THROTTLE_TIME = Gauge "kafka_server_request_throttle_time" ["user", "client_id"];
    /// Partitions that clients may create or delete at once; below 0 they wait. Told by the active controller, as is the next.
    MUTATION_TOKENS = Gauge "kafka_server_controllermutation_tokens" ["user", "client_id"];
    /// Milliseconds that changes of partitions were throttled.
    MUTATION_THROTTLE_TIME = Gauge "kafka_server_controllermutation_throttle_time" ["user", "client_id"];
    /// Clients whose own metrics are kept: those at `/metrics/clients`.
    TELEMETRY_CLIENTS = Gauge "kafka_server_client_metrics_instance_count" [];
    /// Requests a second, over the last minute or so. This and what follows has the names of JMX, for Cruise Control.
    JMX_REQUEST_RATE = Gauge "kafka_network_RequestMetrics_OneMinuteRate" ["name", "request"];
    /// The longest time in the last five minutes or so, in milliseconds: `TotalTimeMs`, `LocalTimeMs` or `RequestQueueTimeMs`.
    JMX_REQUEST_MAX = Gauge "kafka_network_RequestMetrics_Max" ["name", "request"];
    /// The time on average.
    JMX_REQUEST_MEAN = Gauge "kafka_network_RequestMetrics_Mean" ["name", "request"];
    /// The time that half of the requests did not exceed.
    JMX_REQUEST_50TH = Gauge "kafka_network_RequestMetrics_50thPercentile" ["name", "request"];
    /// The time that all but one in a thousand did not exceed.
    JMX_REQUEST_999TH = Gauge "kafka_network_RequestMetrics_999thPercentile" ["name", "request"];
    /// `RequestQueueSize` and `ResponseQueueSize`, which are 0.
    JMX_REQUEST_CHANNEL = Gauge "kafka_network_RequestChannel_Value" ["name"];
    /// Share of the time that the worker threads had nothing to do.
    JMX_HANDLER_IDLE = Gauge "kafka_server_KafkaRequestHandlerPool_OneMinuteRate" ["name"];
}
