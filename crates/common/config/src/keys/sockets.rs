//! Listeners, sockets and connection limits.

use super::ConfigKey;
use crate::key::{int, list, long, string};

config_keys! {
    SOCKETS for Broker

    /// Comma-separated addresses to listen on, as NAME://host:port. An empty host means all interfaces; port
    /// 0 picks a free port.
    LISTENERS = "listeners", list().default("PLAINTEXT://localhost:9092").not_empty().per_broker().static_only().high();
    /// Addresses advertised to clients. Unset: the same as listeners.
    ADVERTISED_LISTENERS = "advertised.listeners", list().not_empty().high();
    /// Security protocol of every listener name: PLAINTEXT, SSL, SASL_PLAINTEXT or SASL_SSL.
    LISTENER_SECURITY_PROTOCOL_MAP = "listener.security.protocol.map",
        string().default("SASL_SSL:SASL_SSL,PLAINTEXT:PLAINTEXT,SSL:SSL,SASL_PLAINTEXT:SASL_PLAINTEXT")
            .per_broker().static_only().low();
    /// Send buffer of each connection to a broker listener (SO_SNDBUF). With -1, the operating system sizes it.
    /// It does so too while this is unset, unless the memory budget is below 256 MiB: the buffer then has 64 KiB.
    SOCKET_SEND_BUFFER_BYTES = "socket.send.buffer.bytes", int().default("102400").high();
    /// Receive buffer (SO_RCVBUF), otherwise like socket.send.buffer.bytes.
    SOCKET_RECEIVE_BUFFER_BYTES = "socket.receive.buffer.bytes", int().default("102400").high();
    /// Maximum request size. A connection that announces a larger request is closed.
    SOCKET_REQUEST_MAX_BYTES = "socket.request.max.bytes", int().default("104857600").at_least(1).high();
    /// Maximum number of connections waiting to be accepted on a listener.
    SOCKET_LISTEN_BACKLOG_SIZE = "socket.listen.backlog.size", int().default("50").at_least(1).medium();
    /// Maximum number of connections from one IP address.
    MAX_CONNECTIONS_PER_IP = "max.connections.per.ip",
        int().default("2147483647").at_least(0).cluster_wide().medium();
    /// Exceptions to max.connections.per.ip: host:count, separated by commas.
    MAX_CONNECTIONS_PER_IP_OVERRIDES = "max.connections.per.ip.overrides",
        string().default("").cluster_wide().medium();
    /// Maximum number of open connections on this broker.
    MAX_CONNECTIONS = "max.connections", int().default("2147483647").at_least(0).cluster_wide().medium();
    /// Maximum number of new connections per second on this broker.
    MAX_CONNECTION_CREATION_RATE = "max.connection.creation.rate",
        int().default("2147483647").at_least(0).cluster_wide().medium();
    /// A connection that sends no request for this long is closed.
    CONNECTIONS_MAX_IDLE_MS = "connections.max.idle.ms", long().default("600000").medium();
    /// Delay before responding to a failed authentication.
    CONNECTION_FAILED_AUTHENTICATION_DELAY_MS = "connection.failed.authentication.delay.ms",
        int().default("100").at_least(0).low();
    /// Size of the request queue in Apache Kafka.
    QUEUED_MAX_REQUESTS = "queued.max.requests", int().default("500").at_least(1).high().no_effect();
    /// Bytes of requests that may be in memory before this broker stops reading large requests. It can only lower
    /// the requests' share of ottla.memory.budget.bytes; -1 leaves that share as it is.
    QUEUED_MAX_REQUEST_BYTES = "queued.max.request.bytes", long().default("-1").medium();
    /// Memory for requests, responses, fetch sessions and decompression, in bytes; at least 16 MiB. When it is used up,
    /// large requests wait. -1 selects a quarter of the container's or machine's memory: at least 32 MiB, and
    /// at most 4 GiB or a sixteenth of that memory, whichever is more.
    OTTLA_MEMORY_BUDGET_BYTES = "ottla.memory.budget.bytes", long().default("-1").at_least(-1).medium();
    /// Threads that serve connections. Unset: one per CPU core, but at most one per 32 MiB of the memory budget.
    OTTLA_WORKER_THREADS = "ottla.worker.threads", int().between(2, 256).low();
    /// Network threads in Apache Kafka; see ottla.worker.threads.
    NUM_NETWORK_THREADS = "num.network.threads",
        int().default("3").at_least(1).cluster_wide().high().no_effect();
}
