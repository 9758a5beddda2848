//! A broker's report about itself, carried in a private tagged field of DescribeLogDirs.
//!
//! That API goes to one broker and needs the Describe permission on the cluster, which suits the report. A broker that does not know
//! the field ignores it.

use protocol::{UnknownTags, tags};
use serde::{Deserialize, Serialize};

use crate::finding::Finding;

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct NodeReport {
    pub node_id: i32,
    /// The broker's wall clock, in milliseconds since the Unix epoch.
    pub time_ms: i64,
    pub findings: Vec<Finding>,
}

impl NodeReport {
    /// Adds the report to the tagged fields of a response.
    pub fn write(&self, fields: &mut UnknownTags) {
        // Serializing strings and integers cannot fail.
        fields.set(tags::NODE_REPORT, &serde_json::to_vec(self).unwrap_or_default().into());
    }

    #[must_use]
    pub fn read(fields: &UnknownTags) -> Option<Self> {
        serde_json::from_slice(&fields.read(tags::NODE_REPORT)?).ok()
    }
}
