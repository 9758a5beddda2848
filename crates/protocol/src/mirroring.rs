//! Ottla's private API for mirroring. Its bodies are JSON documents, which `client::admin::mirrors` and the `mirroring` crate define.

/// The API key of [`MirroringRequest`], far above the keys that Kafka uses.
pub const MIRRORING_API_KEY: i16 = 20_004;

/// The values of [`MirroringRequest::operation`]. Each needs one permission on the cluster, which is checked before the body is parsed.
pub mod operation {
    /// A user asks for the state of mirrors. Needs `DESCRIBE`.
    pub const DESCRIBE: i8 = 0;
    /// A user changes a mirror. Needs `ALTER`.
    pub const CHANGE: i8 = 1;
    /// A user compares a mirror with its source. Needs `ALTER`, because it uses the mirror's credentials.
    pub const VERIFY: i8 = 2;
    /// A broker calls another node of its cluster. Needs `CLUSTER_ACTION`.
    pub const NODE: i8 = 3;
    /// A mirror asks its source about the source's own mirrors. Needs `DESCRIBE`.
    pub const ASK_SOURCE: i8 = 4;
    /// A mirror makes its source's topics read-only. Needs `ALTER`.
    pub const FENCE_SOURCE: i8 = 5;
    /// A mirror reads its source's SCRAM credentials. Needs `ALTER`.
    pub const READ_USERS: i8 = 6;
}

crate::json_api::json_api!(MirroringRequest, MirroringResponse, 20004);
