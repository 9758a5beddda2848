//! Metrics and client telemetry.

use super::ConfigKey;
use crate::key::{boolean, int, list, long, password, string};

config_keys! {
    METRICS for Broker

    /// HTTP address (host:port) for /metrics, /livez and /readyz. Port 0 picks a free port; none disables
    /// the listener. If the default address is in use, the node logs a warning and runs without it. An
    /// address that you set must be free.
    OTTLA_METRICS_LISTENER = "ottla.metrics.listener", string().default("localhost:9644").medium();
    /// Serves metrics only over TLS, with the certificate and the other TLS settings of this listener. METRICS
    /// selects listener.name.metrics.ssl.*, with ssl.* as the fallback. Health probes also answer plain HTTP.
    OTTLA_METRICS_SSL_LISTENER_NAME = "ottla.metrics.ssl.listener.name", string().medium();
    /// Who gets which metrics. With principal, anyone gets the node-wide series, and a scrape has the names of
    /// topics, groups and users only if its principal may describe them. With credentials, a scrape is refused
    /// unless it has ottla.metrics.username or ottla.metrics.bearer.token; this is the default if one of them is
    /// set, and principal otherwise. With open, anyone gets everything.
    OTTLA_METRICS_ACCESS = "ottla.metrics.access", string().one_of(&["principal", "credentials", "open"]).medium();
    /// Host names under which a scrape without TLS or credentials gets names, besides localhost, IP addresses, the
    /// advertised hosts, names without a dot, and those in .local, .internal and .svc; * allows all. The check
    /// protects against DNS rebinding.
    OTTLA_METRICS_ALLOWED_HOSTS = "ottla.metrics.allowed.hosts", list().default("").low();
    /// User name with which a scraper gets all metrics, by basic authentication. Health probes need no credentials.
    OTTLA_METRICS_USERNAME = "ottla.metrics.username", string().medium();
    /// Password of ottla.metrics.username.
    OTTLA_METRICS_PASSWORD = "ottla.metrics.password", password().medium();
    /// Bearer token with which a scraper gets all metrics. If ottla.metrics.username is set too, either is accepted.
    OTTLA_METRICS_BEARER_TOKEN = "ottla.metrics.bearer.token", password().medium();
    /// Whether a scrape has each group's offset and lag per partition. If false, it has only the series per group
    /// and topic, which keeps it small when there are many offsets.
    OTTLA_METRICS_GROUP_PARTITIONS_ENABLE = "ottla.metrics.group.partitions.enable",
        boolean().default("true").medium();
    /// Address (host:port) of the web console. Port 0 picks a free port; none disables the console. Without a
    /// SASL listener, an address other than loopback needs ottla.console.allow.remote. With SASL_SSL, the console
    /// uses TLS with that listener's certificate. If the default address is in use, the node logs a warning and
    /// runs without it. An address that you set must be free.
    OTTLA_CONSOLE_LISTENER = "ottla.console.listener", string().default("localhost:9645").medium();
    /// Lets other machines use the console, or in a container, browsers behind a published port. Without a SASL
    /// listener, anyone who can connect then has the permissions of an unauthenticated client.
    OTTLA_CONSOLE_ALLOW_REMOTE = "ottla.console.allow.remote", boolean().default("false").medium();
    /// Further host names under which browsers may open the console, such as that of a load balancer or a
    /// Kubernetes Service. It always accepts localhost, IP addresses and the hosts in advertised.listeners.
    OTTLA_CONSOLE_HOST_NAMES = "ottla.console.host.names", list().default("").low();
    /// Makes the console refuse every change, whatever its user's permissions.
    OTTLA_CONSOLE_READ_ONLY = "ottla.console.read.only", boolean().default("false").medium();
    /// The broker listener that the console connects to, and whose users log in to it. This node must be able to
    /// reach the listener's advertised addresses. The default is a SASL listener, if there is one.
    OTTLA_CONSOLE_BROKER_LISTENER_NAME = "ottla.console.broker.listener.name", string().low();
    /// Time after which a user of the console must log in again.
    OTTLA_CONSOLE_SESSION_MAX_MS = "ottla.console.session.max.ms", long().default("86400000").at_least(1).low();
    /// IP addresses or CIDR ranges of the reverse proxies in front of the console. Only their X-Forwarded-For
    /// header is used as the browser's address, for ACLs and the audit log.
    OTTLA_CONSOLE_TRUSTED_PROXIES = "ottla.console.trusted.proxies", list().default("").low();
    /// The console's client id at an OpenID Connect provider. It enables single sign-on. The provider is the
    /// sasl.oauthbearer.expected.issuer of the console's broker listener.
    OTTLA_CONSOLE_OIDC_CLIENT_ID = "ottla.console.oidc.client.id", string().medium();
    /// The console's client secret, unless the provider has it as a public client.
    OTTLA_CONSOLE_OIDC_CLIENT_SECRET = "ottla.console.oidc.client.secret", password().medium();
    /// The URL under which browsers open the console, followed by /sso/callback. Register it with the provider.
    OTTLA_CONSOLE_OIDC_REDIRECT_URI = "ottla.console.oidc.redirect.uri", string().medium();
    /// The scopes that the console requests, separated by spaces. Some providers issue a refresh token only with offline_access.
    OTTLA_CONSOLE_OIDC_SCOPE = "ottla.console.oidc.scope", string().default("openid").low();
    /// Further parameters of the console's authorization request, as name=value,name=value. Auth0 needs audience, and Google access_type.
    OTTLA_CONSOLE_OIDC_PARAMETERS = "ottla.console.oidc.parameters", string().low();
    /// The token that the console presents to the brokers: access, or id if the provider's access tokens are not JWTs.
    OTTLA_CONSOLE_OIDC_TOKEN = "ottla.console.oidc.token", string().default("access").one_of(&["access", "id"]).low();
    /// How often the broker writes metrics for Cruise Control; 0 disables this. If it is not set, metric.reporters decides.
    OTTLA_CRUISE_CONTROL_INTERVAL_MS = "ottla.cruise.control.interval.ms", long().default("0").at_least(0).low();
    /// Number of samples kept for each metric in Apache Kafka.
    METRICS_NUM_SAMPLES = "metrics.num.samples", int().default("2").at_least(1).low().no_effect();
    /// Length of a metric sample in Apache Kafka.
    METRICS_SAMPLE_WINDOW_MS = "metrics.sample.window.ms",
        long().default("30000").at_least(1).low().no_effect();
    /// Java classes that report metrics. Cruise Control's CruiseControlMetricsReporter is built in, and others have no effect.
    METRIC_REPORTERS = "metric.reporters",
        list().default("org.apache.kafka.common.metrics.JmxReporter").cluster_wide().low();
    /// Level of detail of metrics in Apache Kafka.
    METRICS_RECORDING_LEVEL = "metrics.recording.level", string().default("INFO").low().no_effect();
    /// Java classes that report Apache Kafka's legacy (Yammer) metrics.
    KAFKA_METRICS_REPORTERS = "kafka.metrics.reporters", list().default("").low().no_effect();
    /// Polling interval of kafka.metrics.reporters.
    KAFKA_METRICS_POLLING_INTERVAL_SECS = "kafka.metrics.polling.interval.secs",
        int().default("10").at_least(1).low().no_effect();
    /// Whether clients can push the metrics that client-metrics subscriptions request. They are served at
    /// /metrics/clients.
    OTTLA_TELEMETRY_ENABLE = "ottla.telemetry.enable", boolean().default("true").low();
    /// Maximum size of a client's metrics push, both compressed and uncompressed.
    TELEMETRY_MAX_BYTES = "telemetry.max.bytes", int().default("1048576").at_least(1).low();
}
