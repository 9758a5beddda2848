//! Iceberg tables.

use super::ConfigKey;
use crate::key::{list, long, password, string};

config_keys! {
    TABLES for Broker

    /// Location of the tables' files: a bucket or shared directory, in the form of ottla.remote.storage. A single node
    /// defaults to the directory `tables` in its first log directory. See docs/tables.md.
    OTTLA_TABLE_STORAGE = "ottla.table.storage", string().medium();
    /// The Iceberg namespace of new tables.
    OTTLA_TABLE_NAMESPACE = "ottla.table.namespace", string().default("ottla").low();
    /// Memory for all tables on this broker, which they take only while they need it. At most a sixteenth of
    /// ottla.memory.budget.bytes applies.
    OTTLA_TABLE_MEMORY_BYTES = "ottla.table.memory.bytes", long().default("268435456").at_least(1048576).low();
    /// HTTP address (host:port) of the built-in Iceberg catalog, which opens once the cluster has a table. Port 0 picks a free
    /// port, and so does the default if its port is in use; none disables the catalog on this node. It is secured like the schema registry.
    OTTLA_TABLE_LISTENER = "ottla.table.listener", string().default("localhost:9646").medium();
    /// Broker listener whose TLS and SASL settings apply to the built-in catalog. The default is chosen as for the schema registry.
    OTTLA_TABLE_SECURITY_LISTENER_NAME = "ottla.table.security.listener.name", string().low();
    /// Host names by which clients reach the built-in catalog without TLS or credentials, besides localhost, IP addresses and the
    /// advertised hosts; * allows all.
    OTTLA_TABLE_ALLOWED_HOSTS = "ottla.table.allowed.hosts", list().default("").low();
    /// URL of an external Iceberg REST catalog, without /v1, in which new tables are created.
    OTTLA_TABLE_CATALOG_URI = "ottla.table.catalog.uri", string().medium();
    /// The warehouse to request from the external catalog.
    OTTLA_TABLE_CATALOG_WAREHOUSE = "ottla.table.catalog.warehouse", string().low();
    /// A bearer token for the external catalog.
    OTTLA_TABLE_CATALOG_TOKEN = "ottla.table.catalog.token", password().low();
    /// OAuth2 client credentials for the external catalog, as CLIENT_ID:SECRET.
    OTTLA_TABLE_CATALOG_CREDENTIAL = "ottla.table.catalog.credential", password().low();
    /// The token endpoint for ottla.table.catalog.credential. The default is the catalog's own.
    OTTLA_TABLE_CATALOG_OAUTH2_URI = "ottla.table.catalog.oauth2.uri", string().low();
    /// The scope to request with ottla.table.catalog.credential.
    OTTLA_TABLE_CATALOG_OAUTH2_SCOPE = "ottla.table.catalog.oauth2.scope", string().default("catalog").low();
    /// Signs requests to the external catalog with the broker's AWS credentials, for this SERVICE:REGION, such as glue:eu-west-1.
    OTTLA_TABLE_CATALOG_SIGV4 = "ottla.table.catalog.sigv4", string().low();
}
