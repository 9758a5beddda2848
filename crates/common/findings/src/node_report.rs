//! A broker's report about itself, carried in a private tagged field of DescribeLogDirs.
//!
//! That API goes to one broker and needs the Describe permission on the cluster, which suits the report. A broker that does not know
//! the field ignores it.

use protocol::Bytes;
use serde::{Deserialize, Serialize};

use crate::finding::Finding;

/// Empty in the request; a [`NodeReport`] as JSON in the response.
pub const NODE_REPORT_TAG: u32 = 20_000;

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct NodeReport {
    pub node_id: i32,
    /// The broker's wall clock, in milliseconds since the Unix epoch.
    pub time_ms: i64,
    pub findings: Vec<Finding>,
}

impl NodeReport {
    #[must_use]
    pub fn encode(&self) -> Bytes {
        // Serializing strings and integers cannot fail.
        serde_json::to_vec(self).unwrap_or_default().into()
    }

    #[must_use]
    pub fn decode(bytes: &[u8]) -> Option<Self> {
        serde_json::from_slice(bytes).ok()
    }
}
