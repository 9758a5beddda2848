//! The checks on a node's HTTP listener, and restarts that use them.

use std::net::SocketAddr;

use super::Cluster;
use crate::broker_process::binary;
use crate::tool::Tool;

impl Cluster {
    /// Returns the address of a node's HTTP listener, which changes with every start.
    ///
    /// # Panics
    /// When the node has never been ready, or has no such listener.
    #[must_use]
    pub fn metrics_address(&self, id: i32) -> SocketAddr {
        let line: serde_json::Value = serde_json::from_str(&self.ready_lines.lock().unwrap()[&id]).unwrap();
        let url = line["metrics"].as_str().expect("an HTTP listener");
        url.split('/').nth(2).and_then(|address| address.parse().ok()).expect("a URL with an address")
    }

    /// Returns `ottla health` for one node.
    #[must_use]
    pub fn health(&self, id: i32, args: &[&str]) -> Tool {
        Tool::new(binary()).args(["health", "--url", &self.metrics_address(id).to_string()]).args(args)
    }

    /// Waits until a node is safe to stop.
    ///
    /// # Panics
    /// On timeout.
    pub fn await_safe_to_stop(&self, id: i32) {
        self.health(id, &["--safe-to-stop", "--wait", "2m"]).succeeds();
    }

    /// Waits until a node has caught up.
    ///
    /// # Panics
    /// On timeout.
    pub fn await_caught_up(&self, id: i32) {
        self.health(id, &["--caught-up", "--wait", "2m"]).succeeds();
    }
}
