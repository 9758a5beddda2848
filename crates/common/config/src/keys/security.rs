//! Authentication, TLS and delegation tokens.

use super::ConfigKey;
use crate::key::{boolean, class, double, int, list, long, password, short, string};

config_keys! {
    SECURITY for Broker

    /// Lifetime of a SASL session before the client must re-authenticate; 0 for no limit.
    CONNECTIONS_MAX_REAUTH_MS = "connections.max.reauth.ms", long().default("0").medium();
    /// Maximum message size during SASL authentication.
    SASL_SERVER_MAX_RECEIVE_SIZE = "sasl.server.max.receive.size", int().default("524288").medium();
    /// Java security providers. Ottla has no JVM to use them.
    SECURITY_PROVIDERS = "security.providers", string().low().no_effect();
    /// Java class that derives principal names. Custom classes are rejected, because Ottla has no JVM.
    PRINCIPAL_BUILDER_CLASS = "principal.builder.class",
        class().default("org.apache.kafka.common.security.authenticator.DefaultKafkaPrincipalBuilder")
            .per_broker().static_only().medium().no_effect();
    /// Whether clients must present a certificate (mTLS): required, requested or none.
    SSL_CLIENT_AUTH = "ssl.client.auth",
        string().default("none").one_of(&["required", "requested", "none"]).per_broker().medium();
    /// Rules that map a client certificate's distinguished name to a principal.
    SSL_PRINCIPAL_MAPPING_RULES = "ssl.principal.mapping.rules", string().default("DEFAULT").low();
    /// Whether a certificate reloaded at run time can have a different distinguished name.
    SSL_ALLOW_DN_CHANGES = "ssl.allow.dn.changes", boolean().default("false").low();
    /// Whether a certificate reloaded at run time can have different subject alternative names.
    SSL_ALLOW_SAN_CHANGES = "ssl.allow.san.changes", boolean().default("false").low();
    /// Name of Java's TLS context. Use ssl.enabled.protocols to select TLS versions.
    SSL_PROTOCOL = "ssl.protocol", string().default("TLSv1.3").per_broker().medium().no_effect();
    /// Java's TLS provider.
    SSL_PROVIDER = "ssl.provider", string().per_broker().medium().no_effect();
    /// Enabled TLS versions.
    SSL_ENABLED_PROTOCOLS = "ssl.enabled.protocols",
        list().default("TLSv1.2,TLSv1.3").per_broker().medium();
    /// Keystore format: JKS, PKCS12 or PEM. Ottla detects it from the file.
    SSL_KEYSTORE_TYPE = "ssl.keystore.type", string().default("JKS").per_broker().medium().no_effect();
    /// Keystore file with this broker's private key and certificate.
    SSL_KEYSTORE_LOCATION = "ssl.keystore.location", string().per_broker().medium();
    /// Password of the keystore.
    SSL_KEYSTORE_PASSWORD = "ssl.keystore.password", password().per_broker().medium();
    /// Password of the private key in the keystore.
    SSL_KEY_PASSWORD = "ssl.key.password", password().per_broker().medium();
    /// This broker's private key, as inline PEM.
    SSL_KEYSTORE_KEY = "ssl.keystore.key", password().per_broker().medium();
    /// This broker's certificate chain, as inline PEM.
    SSL_KEYSTORE_CERTIFICATE_CHAIN = "ssl.keystore.certificate.chain",
        password().per_broker().medium();
    /// Truststore format: JKS, PKCS12 or PEM. Ottla detects it from the file.
    SSL_TRUSTSTORE_TYPE = "ssl.truststore.type", string().default("JKS").per_broker().medium().no_effect();
    /// Truststore file with the trusted CA certificates.
    SSL_TRUSTSTORE_LOCATION = "ssl.truststore.location", string().per_broker().medium();
    /// Password of the truststore.
    SSL_TRUSTSTORE_PASSWORD = "ssl.truststore.password", password().per_broker().medium();
    /// Trusted CA certificates, as inline PEM.
    SSL_TRUSTSTORE_CERTIFICATES = "ssl.truststore.certificates", password().per_broker().medium();
    /// File of certificate revocation lists (CRLs), in PEM or DER. Clients with a revoked certificate are
    /// rejected. The file needs a CRL from every CA in a client's chain.
    OTTLA_SSL_CRL_LOCATION = "ottla.ssl.crl.location", string().per_broker().medium();
    /// Java's key manager algorithm.
    SSL_KEYMANAGER_ALGORITHM = "ssl.keymanager.algorithm",
        string().default("SunX509").per_broker().medium().no_effect();
    /// Java's trust manager algorithm.
    SSL_TRUSTMANAGER_ALGORITHM = "ssl.trustmanager.algorithm",
        string().default("PKIX").per_broker().medium().no_effect();
    /// Hostname verification of the peer: https, or empty to disable it.
    SSL_ENDPOINT_IDENTIFICATION_ALGORITHM = "ssl.endpoint.identification.algorithm",
        string().default("https").per_broker().low();
    /// Java's source of random numbers for TLS.
    SSL_SECURE_RANDOM_IMPLEMENTATION = "ssl.secure.random.implementation",
        string().per_broker().low().no_effect();
    /// Enabled cipher suites; empty for all.
    SSL_CIPHER_SUITES = "ssl.cipher.suites", list().default("").per_broker().medium();
    /// Java class that creates TLS engines.
    SSL_ENGINE_FACTORY_CLASS = "ssl.engine.factory.class", class().per_broker().low().no_effect();
    /// SASL mechanism between brokers.
    SASL_MECHANISM_INTER_BROKER_PROTOCOL = "sasl.mechanism.inter.broker.protocol",
        string().default("GSSAPI").per_broker().static_only().medium();
    /// The SASL mechanisms that clients may use.
    SASL_ENABLED_MECHANISMS = "sasl.enabled.mechanisms",
        list().default("GSSAPI").per_broker().after_restart().medium();
    /// Java class that checks credentials.
    SASL_SERVER_CALLBACK_HANDLER_CLASS = "sasl.server.callback.handler.class", class().medium().no_effect();
    /// Rules that map a Kerberos principal to a short name.
    SASL_KERBEROS_PRINCIPAL_TO_LOCAL_RULES = "sasl.kerberos.principal.to.local.rules",
        list().default("DEFAULT").per_broker().after_restart().medium();
    /// JAAS configuration of a listener and mechanism.
    SASL_JAAS_CONFIG = "sasl.jaas.config", password().per_broker().after_restart().medium();
    /// Java class that supplies credentials for this broker's outgoing connections.
    SASL_CLIENT_CALLBACK_HANDLER_CLASS = "sasl.client.callback.handler.class", class().medium().no_effect();
    /// Java class that performs this broker's SASL login.
    SASL_LOGIN_CLASS = "sasl.login.class", class().medium().no_effect();
    /// Java class that supplies credentials for the SASL login.
    SASL_LOGIN_CALLBACK_HANDLER_CLASS = "sasl.login.callback.handler.class", class().medium().no_effect();
    /// Kerberos service name of the brokers.
    SASL_KERBEROS_SERVICE_NAME = "sasl.kerberos.service.name", string().per_broker().after_restart().medium();
    /// Path of kinit.
    SASL_KERBEROS_KINIT_CMD = "sasl.kerberos.kinit.cmd",
        string().default("/usr/bin/kinit").per_broker().medium().no_effect();
    /// Fraction of a Kerberos ticket's lifetime after which it is renewed.
    SASL_KERBEROS_TICKET_RENEW_WINDOW_FACTOR = "sasl.kerberos.ticket.renew.window.factor",
        double().default("0.8").per_broker().medium().no_effect();
    /// Jitter of the Kerberos ticket renewal time.
    SASL_KERBEROS_TICKET_RENEW_JITTER = "sasl.kerberos.ticket.renew.jitter",
        double().default("0.05").per_broker().medium().no_effect();
    /// Minimum time between Kerberos logins.
    SASL_KERBEROS_MIN_TIME_BEFORE_RELOGIN = "sasl.kerberos.min.time.before.relogin",
        long().default("60000").per_broker().medium().no_effect();
    /// Fraction of a token's lifetime after which it is refreshed.
    SASL_LOGIN_REFRESH_WINDOW_FACTOR = "sasl.login.refresh.window.factor",
        double().default("0.8").per_broker().medium().no_effect();
    /// Jitter of the token refresh time.
    SASL_LOGIN_REFRESH_WINDOW_JITTER = "sasl.login.refresh.window.jitter",
        double().default("0.05").per_broker().medium().no_effect();
    /// Minimum time between token refreshes.
    SASL_LOGIN_REFRESH_MIN_PERIOD_SECONDS = "sasl.login.refresh.min.period.seconds",
        short().default("60").per_broker().medium().no_effect();
    /// How long before its expiry a token is refreshed.
    SASL_LOGIN_REFRESH_BUFFER_SECONDS = "sasl.login.refresh.buffer.seconds",
        short().default("300").per_broker().medium().no_effect();
    /// Connect timeout for the token endpoint.
    SASL_LOGIN_CONNECT_TIMEOUT_MS = "sasl.login.connect.timeout.ms", int().low().no_effect();
    /// Read timeout for the token endpoint.
    SASL_LOGIN_READ_TIMEOUT_MS = "sasl.login.read.timeout.ms", int().low().no_effect();
    /// Maximum retry backoff for token requests.
    SASL_LOGIN_RETRY_BACKOFF_MAX_MS = "sasl.login.retry.backoff.max.ms",
        long().default("10000").low().no_effect();
    /// Initial retry backoff for token requests.
    SASL_LOGIN_RETRY_BACKOFF_MS = "sasl.login.retry.backoff.ms", long().default("100").low().no_effect();
    /// Java class that retrieves tokens.
    SASL_OAUTHBEARER_JWT_RETRIEVER_CLASS = "sasl.oauthbearer.jwt.retriever.class",
        class().default("org.apache.kafka.common.security.oauthbearer.DefaultJwtRetriever").medium()
            .no_effect();
    /// Java class that validates tokens. Custom classes are rejected.
    SASL_OAUTHBEARER_JWT_VALIDATOR_CLASS = "sasl.oauthbearer.jwt.validator.class",
        class().default("org.apache.kafka.common.security.oauthbearer.DefaultJwtValidator").medium()
            .no_effect();
    /// Scope that this broker requests for its token.
    SASL_OAUTHBEARER_SCOPE = "sasl.oauthbearer.scope", string().medium().no_effect();
    /// OAuth client ID with which this broker requests a token.
    SASL_OAUTHBEARER_CLIENT_CREDENTIALS_CLIENT_ID = "sasl.oauthbearer.client.credentials.client.id",
        string().medium().no_effect();
    /// OAuth client secret with which this broker requests a token.
    SASL_OAUTHBEARER_CLIENT_CREDENTIALS_CLIENT_SECRET = "sasl.oauthbearer.client.credentials.client.secret",
        password().medium().no_effect();
    /// Signature algorithm for assertions: RS256 or ES256.
    SASL_OAUTHBEARER_ASSERTION_ALGORITHM = "sasl.oauthbearer.assertion.algorithm",
        string().default("RS256").one_of_ignoring_case(&["ES256", "RS256"]).medium().no_effect();
    /// Audience of an assertion.
    SASL_OAUTHBEARER_ASSERTION_CLAIM_AUD = "sasl.oauthbearer.assertion.claim.aud",
        string().medium().no_effect();
    /// How long an assertion is valid.
    SASL_OAUTHBEARER_ASSERTION_CLAIM_EXP_SECONDS = "sasl.oauthbearer.assertion.claim.exp.seconds",
        int().default("300").between(0, 86400).low().no_effect();
    /// Issuer of an assertion.
    SASL_OAUTHBEARER_ASSERTION_CLAIM_ISS = "sasl.oauthbearer.assertion.claim.iss",
        string().medium().no_effect();
    /// Whether an assertion includes a unique ID (jti).
    SASL_OAUTHBEARER_ASSERTION_CLAIM_JTI_INCLUDE = "sasl.oauthbearer.assertion.claim.jti.include",
        boolean().default("false").medium().no_effect();
    /// How long before now an assertion becomes valid.
    SASL_OAUTHBEARER_ASSERTION_CLAIM_NBF_SECONDS = "sasl.oauthbearer.assertion.claim.nbf.seconds",
        int().default("60").between(0, 3600).low().no_effect();
    /// Subject of an assertion.
    SASL_OAUTHBEARER_ASSERTION_CLAIM_SUB = "sasl.oauthbearer.assertion.claim.sub",
        string().medium().no_effect();
    /// File with a pre-generated assertion.
    SASL_OAUTHBEARER_ASSERTION_FILE = "sasl.oauthbearer.assertion.file", string().medium().no_effect();
    /// File with the key that signs assertions.
    SASL_OAUTHBEARER_ASSERTION_PRIVATE_KEY_FILE = "sasl.oauthbearer.assertion.private.key.file",
        string().medium().no_effect();
    /// Passphrase of the key that signs assertions.
    SASL_OAUTHBEARER_ASSERTION_PRIVATE_KEY_PASSPHRASE = "sasl.oauthbearer.assertion.private.key.passphrase",
        password().medium().no_effect();
    /// File with a template of the assertion.
    SASL_OAUTHBEARER_ASSERTION_TEMPLATE_FILE = "sasl.oauthbearer.assertion.template.file",
        string().medium().no_effect();
    /// Token claim that holds the scope.
    SASL_OAUTHBEARER_SCOPE_CLAIM_NAME = "sasl.oauthbearer.scope.claim.name",
        string().default("scope").low().no_effect();
    /// Token claim that holds the principal.
    SASL_OAUTHBEARER_SUB_CLAIM_NAME = "sasl.oauthbearer.sub.claim.name",
        string().default("sub").low();
    /// Token claim that holds the principal if the token lacks sasl.oauthbearer.sub.claim.name, as a service's token may.
    OTTLA_OAUTH_FALLBACK_USER_CLAIM = "ottla.oauth.fallback.user.claim", string().low();
    /// Token claim that lists the user's groups, which ACLs name as Group:NAME. A claim's name, a path such as
    /// realm_access.roles, or a JSON pointer.
    OTTLA_OAUTH_GROUPS_CLAIM = "ottla.oauth.groups.claim", string().medium();
    /// A synonym of ottla.oauth.groups.claim.
    CONFLUENT_OAUTH_GROUPS_CLAIM_NAME = "confluent.oauth.groups.claim.name", string().low();
    /// Text that is put before the names of a token's user and groups, so that they differ from local users and those of other
    /// identity providers. While it is unset, a token with a local user's name is refused. If it is empty, the token is that user.
    OTTLA_OAUTH_NAME_PREFIX = "ottla.oauth.name.prefix", string().low();
    /// URL from which this broker requests its token.
    SASL_OAUTHBEARER_TOKEN_ENDPOINT_URL = "sasl.oauthbearer.token.endpoint.url",
        string().medium().no_effect();
    /// URL of the JWKS with the keys that verify token signatures.
    SASL_OAUTHBEARER_JWKS_ENDPOINT_URL = "sasl.oauthbearer.jwks.endpoint.url", string().medium();
    /// How often the JWKS is refreshed.
    SASL_OAUTHBEARER_JWKS_ENDPOINT_REFRESH_MS = "sasl.oauthbearer.jwks.endpoint.refresh.ms",
        long().default("3600000").low();
    /// Initial retry backoff for JWKS requests.
    SASL_OAUTHBEARER_JWKS_ENDPOINT_RETRY_BACKOFF_MS = "sasl.oauthbearer.jwks.endpoint.retry.backoff.ms",
        long().default("100").low();
    /// Maximum retry backoff for JWKS requests.
    SASL_OAUTHBEARER_JWKS_ENDPOINT_RETRY_BACKOFF_MAX_MS = "sasl.oauthbearer.jwks.endpoint.retry.backoff.max.ms",
        long().default("10000").low();
    /// Allowed clock skew between the token issuer and the broker.
    SASL_OAUTHBEARER_CLOCK_SKEW_SECONDS = "sasl.oauthbearer.clock.skew.seconds",
        int().default("30").low();
    /// Accepted audiences. A token must have at least one of them.
    SASL_OAUTHBEARER_EXPECTED_AUDIENCE = "sasl.oauthbearer.expected.audience",
        list().default("").high();
    /// The issuer that a token must have.
    SASL_OAUTHBEARER_EXPECTED_ISSUER = "sasl.oauthbearer.expected.issuer", string().high();
    /// Whether tokens are accepted without checking their audience.
    SASL_OAUTHBEARER_ALLOW_UNVERIFIED_AUDIENCE = "sasl.oauthbearer.allow.unverified.audience",
        boolean().default("false").medium();
    /// Whether tokens are accepted without checking their issuer.
    SASL_OAUTHBEARER_ALLOW_UNVERIFIED_ISSUER = "sasl.oauthbearer.allow.unverified.issuer",
        boolean().default("false").medium();
    /// Secret that signs delegation tokens. Unset: delegation tokens are disabled.
    DELEGATION_TOKEN_SECRET_KEY = "delegation.token.secret.key", password().medium();
    /// Maximum lifetime of a delegation token, including renewals.
    DELEGATION_TOKEN_MAX_LIFETIME_MS = "delegation.token.max.lifetime.ms",
        long().default("604800000").at_least(1).medium();
    /// How long a delegation token lasts without renewal.
    DELEGATION_TOKEN_EXPIRY_TIME_MS = "delegation.token.expiry.time.ms",
        long().default("86400000").at_least(1).medium();
    /// How often to check for expired delegation tokens.
    DELEGATION_TOKEN_EXPIRY_CHECK_INTERVAL_MS = "delegation.token.expiry.check.interval.ms",
        long().default("3600000").at_least(1).low();
    /// Destinations for audit events, both allowed and denied: log writes log lines, topic writes records to
    /// ottla.audit.topic.
    OTTLA_AUDIT = "ottla.audit", string().default("off").one_of(&["off", "log", "topic"]).medium();
    /// The topic that ottla.audit=topic writes to. It is created if it is missing.
    OTTLA_AUDIT_TOPIC = "ottla.audit.topic", string().default("ottla-audit").low();
}
