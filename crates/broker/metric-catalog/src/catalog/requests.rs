//! Requests, connections, and what clients are allowed.

use super::{Kind, Metric, metrics};

metrics! {
    REQUESTS_AND_CONNECTIONS from super::traffic::TRAFFIC.len();

    /// Completed requests.
    REQUESTS = Counter "kafka_network_requestmetrics_requests_total" ["request", "version"];
    /// Fetch requests from consumers and followers combined.
    FETCHES = Counter "ottla_fetch_requests_total" [];
    /// Error codes in responses, including those for individual topics and partitions.
    REQUEST_ERRORS = Counter "kafka_network_requestmetrics_errors_total" ["request", "error"];
    /// Milliseconds from receiving a request to sending its response, including waits: quantiles over about
    /// five minutes.
    REQUEST_TOTAL_TIME_MS = Gauge "kafka_network_requestmetrics_totaltimems" ["request", "quantile"];
    /// Requests whose total time was measured.
    REQUEST_TOTAL_TIME_COUNT = Counter "kafka_network_requestmetrics_totaltimems_count" ["request"];
    /// Milliseconds that a request was queued. Always 0: the thread that reads a request also handles it.
    REQUEST_QUEUE_TIME_MS = Gauge "kafka_network_requestmetrics_requestqueuetimems" ["request", "quantile"];
    /// Milliseconds spent handling a request.
    REQUEST_LOCAL_TIME_MS = Gauge "kafka_network_requestmetrics_localtimems" ["request", "quantile"];
    /// Milliseconds that a handled request waited for replicas, disks, records or other group members.
    REQUEST_REMOTE_TIME_MS = Gauge "kafka_network_requestmetrics_remotetimems" ["request", "quantile"];
    /// Milliseconds that a response waited behind earlier responses on its connection.
    RESPONSE_QUEUE_TIME_MS = Gauge "kafka_network_requestmetrics_responsequeuetimems" ["request", "quantile"];
    /// Milliseconds spent sending a response.
    RESPONSE_SEND_TIME_MS = Gauge "kafka_network_requestmetrics_responsesendtimems" ["request", "quantile"];
    /// Seconds from receiving a request to sending its response, including waits.
    REQUEST_SECONDS = Histogram "ottla_request_duration_seconds" ["request"];
    /// Same as `ottla_request_duration_seconds`, over all request types.
    ALL_REQUESTS_SECONDS = Histogram "ottla_requests_duration_seconds" [];
    /// Error codes in responses, over all request types.
    ALL_ERRORS = Counter "ottla_request_errors_total" [];
    /// Queued requests. Always 0: the thread that reads a request also handles it.
    REQUEST_QUEUE_SIZE = Gauge "kafka_network_requestchannel_requestqueuesize" [];
    /// Queued responses. Always 0: the thread that handles a request also sends its response.
    RESPONSE_QUEUE_SIZE = Gauge "kafka_network_requestchannel_responsequeuesize" [];
    /// Waiting requests: produce requests wait for replication and flush, fetch requests for records.
    PURGATORY_SIZE = Gauge "kafka_server_delayedoperationpurgatory_purgatorysize" ["delayedOperation"];
    /// Waiting requests. Equal to the purgatory size, because each request is counted once.
    DELAYED_OPERATIONS = Gauge "kafka_server_delayedoperationpurgatory_numdelayedoperations" ["delayedOperation"];
    /// Fraction of time that worker threads were idle since the last scrape, from 0 to 1.
    REQUEST_HANDLER_IDLE = Gauge "kafka_server_kafkarequesthandlerpool_requesthandleravgidle_percent" [];
    /// Same as the request handlers' idle fraction, because worker threads also do the network I/O.
    NETWORK_PROCESSOR_IDLE = Gauge "kafka_network_socketserver_networkprocessoravgidle_percent" [];
    /// Total seconds that worker threads were busy.
    WORKER_BUSY_SECONDS = Counter "ottla_worker_busy_seconds_total" [];
    /// Worker threads.
    WORKERS = Gauge "ottla_worker_threads" [];
    /// Average idle seconds per worker thread, since the first scrape.
    WORKER_IDLE_SECONDS = Counter "ottla_worker_idle_seconds_total" [];
    /// Seconds that each worker thread was busy.
    WORKER_THREAD_BUSY_SECONDS = Counter "ottla_worker_thread_busy_seconds_total" ["worker"];
    /// Open connections.
    CONNECTIONS = Gauge "kafka_server_socket_server_metrics_connection_count" ["listener"];
    /// Connections that were accepted.
    CONNECTIONS_CREATED = Counter "kafka_server_socket_server_metrics_connection_creation_total" ["listener"];
    /// Connections that were closed.
    CONNECTIONS_CLOSED = Counter "kafka_server_socket_server_metrics_connection_close_total" ["listener"];
    /// Connections accepted per second, over about a minute.
    CONNECTION_CREATION_RATE = Gauge "kafka_server_socket_server_metrics_connection_creation_rate" ["listener"];
    /// Connections closed per second.
    CONNECTION_CLOSE_RATE = Gauge "kafka_server_socket_server_metrics_connection_close_rate" ["listener"];
    /// Open connections by client software name. At most 200 names are reported.
    CONNECTIONS_BY_SOFTWARE = Gauge "kafka_server_socket_server_metrics_connections_software"
        ["clientSoftwareName", "clientSoftwareVersion", "listener"];
    /// Successful authentications, by SASL or client certificate.
    LOGINS = Counter "kafka_server_socket_server_metrics_successful_authentication_total" ["listener"];
    /// Failed authentications: a wrong password, an untrusted certificate, or no credentials.
    LOGINS_FAILED = Counter "kafka_server_socket_server_metrics_failed_authentication_total" ["listener"];
    /// Expiry time of the listener's certificate, in seconds since the Unix epoch.
    CERTIFICATE_ENDS = Gauge "ottla_certificate_expiry_timestamp_seconds" ["listener"];
    /// Start of the validity of the listener's certificate, in seconds since the Unix epoch.
    CERTIFICATE_BEGINS = Gauge "ottla_certificate_start_timestamp_seconds" ["listener"];
    /// Refused batches, failed authentications and other troubles of clients. `ottla client list` names the clients.
    CLIENT_TROUBLES = Counter "ottla_client_troubles_total" ["reason"];
    /// Refusals of the user's clients, if the latest is under five minutes old. Only the 100 series that began last have a user.
    CLIENT_REFUSALS = Gauge "ottla_client_refusals" ["user", "reason"];
    /// Bytes of requests that were read.
    NETWORK_BYTES_IN = Counter "kafka_server_socket_server_metrics_incoming_byte_total" ["listener"];
    /// Bytes of responses that were written.
    NETWORK_BYTES_OUT = Counter "kafka_server_socket_server_metrics_outgoing_byte_total" ["listener"];
    /// Incremental fetch sessions.
    FETCH_SESSIONS = Gauge "kafka_server_fetchsessioncache_numincrementalfetchsessions" [];
    /// Partitions in incremental fetch sessions.
    FETCH_SESSION_PARTITIONS = Gauge "kafka_server_fetchsessioncache_numincrementalfetchpartitionscached" [];
    /// Incremental fetch sessions evicted to make room for new ones.
    FETCH_SESSION_EVICTIONS = Counter "kafka_server_fetchsessioncache_incrementalfetchsessionevictions_total" [];
    /// Produced bytes per second, over the quota windows. Client quota metrics appear once a quota of their
    /// type exists, with one series per quota entity: the client ID is empty for a user quota, and the user
    /// is empty for a client ID quota.
    PRODUCE_BYTE_RATE = Gauge "kafka_server_produce_byte_rate" ["user", "client_id"];
    /// Average throttle time of produce requests over the last minute, in milliseconds; 0 if none was
    /// throttled. Reported once a produce quota exists.
    PRODUCE_THROTTLE_TIME = Gauge "kafka_server_produce_throttle_time" ["user", "client_id"];
    /// Bytes of records sent to consumers per second. Reported once a fetch quota exists.
    FETCH_BYTE_RATE = Gauge "kafka_server_fetch_byte_rate" ["user", "client_id"];
    /// Throttle time of fetch requests, in milliseconds. Reported once a fetch quota exists.
    FETCH_THROTTLE_TIME = Gauge "kafka_server_fetch_throttle_time" ["user", "client_id"];
    /// Thread time spent on a client's requests, in percent of one thread. Reported once a request quota
    /// exists.
    REQUEST_TIME = Gauge "kafka_server_request_request_time" ["user", "client_id"];
    /// Throttle time under the request quota, in milliseconds. Reported once a request quota exists.
    REQUEST_THROTTLE_TIME = Gauge "kafka_server_request_throttle_time" ["user", "client_id"];
    /// Partitions that a client can still create or delete in a burst; below 0 it is throttled. Reported by
    /// the active controller once a mutation quota exists.
    MUTATION_TOKENS = Gauge "kafka_server_controllermutation_tokens" ["user", "client_id"];
    /// Throttle time of partition creations and deletions, in milliseconds. Reported by the active controller
    /// once a mutation quota exists.
    MUTATION_THROTTLE_TIME = Gauge "kafka_server_controllermutation_throttle_time" ["user", "client_id"];
    /// Client instances whose pushed metrics are served at `/metrics/clients`.
    TELEMETRY_CLIENTS = Gauge "kafka_server_client_metrics_instance_count" [];
    /// Requests per second over about a minute, under the JMX name that Cruise Control reads.
    JMX_REQUEST_RATE = Gauge "kafka_network_RequestMetrics_OneMinuteRate" ["name", "request"];
    /// Maximum `TotalTimeMs`, `LocalTimeMs` or `RequestQueueTimeMs` over about five minutes, for Cruise
    /// Control.
    JMX_REQUEST_MAX = Gauge "kafka_network_RequestMetrics_Max" ["name", "request"];
    /// Mean request time in milliseconds, for Cruise Control.
    JMX_REQUEST_MEAN = Gauge "kafka_network_RequestMetrics_Mean" ["name", "request"];
    /// Median request time in milliseconds, for Cruise Control.
    JMX_REQUEST_50TH = Gauge "kafka_network_RequestMetrics_50thPercentile" ["name", "request"];
    /// 99.9th percentile of request time in milliseconds, for Cruise Control.
    JMX_REQUEST_999TH = Gauge "kafka_network_RequestMetrics_999thPercentile" ["name", "request"];
    /// `RequestQueueSize` and `ResponseQueueSize`, for Cruise Control. Always 0.
    JMX_REQUEST_CHANNEL = Gauge "kafka_network_RequestChannel_Value" ["name"];
    /// Fraction of time that worker threads were idle, for Cruise Control.
    JMX_HANDLER_IDLE = Gauge "kafka_server_KafkaRequestHandlerPool_OneMinuteRate" ["name"];
    /// Requests to the HTTP API for records and jobs, by HTTP status. The operation is `other` for those that reached no route.
    REST_REQUESTS = Counter "ottla_rest_requests_total" ["operation", "status"];
}
