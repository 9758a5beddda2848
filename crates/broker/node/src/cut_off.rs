//! Tells clients that this broker's metadata may be outdated, so that they can ask another broker.

use bytes::Bytes;
use protocol::UnknownTags;

use crate::node::Node;

/// Tagged field of ApiVersions and Metadata, always empty. A node that is cut off repeats it in the response.
pub const CUT_OFF_TAG: u32 = 20_010;

impl Node {
    /// Returns whether this node knows no active controller, or that controller does not hear from it.
    #[must_use]
    pub fn is_cut_off(&self) -> bool {
        self.controller.leader().is_none()
            || self.image().broker(self.node_id).is_some_and(|broker| broker.fenced)
    }

    /// Marks a response if the request asks whether this node is cut off, and it is.
    pub fn report_cut_off(&self, request: &UnknownTags, response: &mut UnknownTags) {
        if request.get(CUT_OFF_TAG).is_some() && self.is_cut_off() {
            response.push(CUT_OFF_TAG, Bytes::new());
        }
    }
}
