//! Counters for requests that this node sends to other nodes.

use std::sync::atomic::{AtomicU64, Ordering};

/// Requests to other nodes and their responses. Byte counts include the frame size field.
#[derive(Debug, Default)]
pub struct PeerTraffic {
    pub requests: AtomicU64,
    pub responses: AtomicU64,
    pub bytes_out: AtomicU64,
    pub bytes_in: AtomicU64,
}

impl PeerTraffic {
    pub(crate) fn sent(&self, bytes: usize) {
        self.requests.fetch_add(1, Ordering::Relaxed);
        self.bytes_out.fetch_add(bytes as u64, Ordering::Relaxed);
    }

    pub(crate) fn received(&self, bytes: usize) {
        self.responses.fetch_add(1, Ordering::Relaxed);
        self.bytes_in.fetch_add(bytes as u64, Ordering::Relaxed);
    }
}
