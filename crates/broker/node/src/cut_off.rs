//! Tells clients that this broker's metadata may be outdated, so that they can ask another broker.

use protocol::UnknownTags;
use protocol::tags;

use crate::node::Node;

impl Node {
    /// Returns whether this node knows no active controller, or that controller does not hear from it.
    #[must_use]
    pub fn is_cut_off(&self) -> bool {
        self.controller.leader().is_none()
            || self.image().broker(self.node_id).is_some_and(|broker| broker.fenced)
    }

    /// Marks a response if the request asks whether this node is cut off, and it is.
    pub fn report_cut_off(&self, request: &UnknownTags, response: &mut UnknownTags) {
        if request.has(tags::CUT_OFF) && self.is_cut_off() {
            response.mark(tags::CUT_OFF);
        }
    }
}
