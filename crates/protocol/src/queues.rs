//! Ottla's private API for the failed jobs of share groups.
//!
//! The API's bodies are JSON documents, which `diagnosis::jobs` and the `share` crate define.

/// The API key of [`QueuesRequest`], far above the keys that Kafka uses.
pub const QUEUES_API_KEY: i16 = 20_008;

/// The values of [`QueuesRequest::operation`]. A user sends them to the partition's leader.
pub mod operation {
    /// A user lists the failed jobs of a partition.
    pub const LIST: i8 = 0;
    /// A user makes failed jobs available again.
    pub const REDRIVE: i8 = 1;
    /// A user removes jobs from the list of failed ones.
    pub const FORGET: i8 = 2;
    /// A broker calls another broker of its cluster.
    pub const NODE: i8 = 3;
}

crate::json_api::json_api!(QueuesRequest, QueuesResponse, 20008);
