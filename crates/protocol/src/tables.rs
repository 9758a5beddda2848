//! Ottla's private API for Iceberg tables. Its bodies are JSON documents, which `client::admin::tables` and the `tables` crate define.

/// The API key of [`TablesRequest`], far above the keys that Kafka uses.
pub const TABLES_API_KEY: i16 = 20_005;

/// The values of [`TablesRequest::operation`].
pub mod operation {
    /// A user asks for the state of tables.
    pub const DESCRIBE: i8 = 0;
    /// A user converts a topic's last records without storing them.
    pub const PREVIEW: i8 = 1;
    /// A user flushes, resumes or drops a table.
    pub const CHANGE: i8 = 2;
    /// A broker calls another node of its cluster.
    pub const NODE: i8 = 3;
}

crate::json_api::json_api!(TablesRequest, TablesResponse, 20005);
