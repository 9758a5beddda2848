//! Changes that an operator makes to the machines of a cluster.

use std::fs;
use std::time::Duration;

use super::{BROKER, Cluster, Node, Proxies, free_addresses};
use crate::proxy::Proxy;

impl Cluster {
    /// Adds a setting (`key=value`) for every node that starts from now on.
    pub fn set_override(&mut self, setting: &str) {
        self.overrides.push(setting.to_owned());
    }

    /// Changes a dynamic setting (`key=value`) of all brokers.
    pub fn set_for_brokers(&self, setting: &str) {
        self.ottla(&["config", "set", "brokers", setting]).succeeds();
    }

    /// Empties the data directory of a stopped node, as a new disk would. The directory itself stays, as it may be a mount point.
    ///
    /// # Panics
    /// When the node runs, or a file cannot be removed.
    pub fn wipe(&self, id: i32) {
        assert!(!self.is_running(id), "node {id} still runs");
        for entry in fs::read_dir(self.data_dir(id)).expect("the data directory") {
            let path = entry.expect("a directory entry").path();
            let removed = if path.is_dir() { fs::remove_dir_all(&path) } else { fs::remove_file(&path) };
            removed.expect("remove a data file");
        }
    }

    /// Starts a new broker-only node, and returns its id.
    ///
    /// # Panics
    /// When the node does not come up.
    pub fn add_broker(&mut self) -> i32 {
        let id = self.ids().last().unwrap_or(0) + 1;
        let [broker, controller, internal] = free_addresses(3)[..] else { panic!("three addresses") };
        let proxies = self.node(1).proxies.as_ref().map(|_| Proxies {
            internal,
            internal_proxy: Proxy::start(internal),
            controller_proxy: Proxy::start(controller),
        });
        self.nodes.push(Node { id, roles: BROKER, broker, controller, proxies, child: None });
        self.restart(id);
        id
    }

    /// Discards the stopped node that was added last, with its data.
    ///
    /// # Panics
    /// As [`Self::wipe`].
    pub fn remove_last_broker(&mut self) {
        self.wipe(self.ids().last().expect("a node"));
        self.nodes.pop();
    }

    /// Starts two stopped nodes on each other's addresses, as when pods swap IP addresses. The proxies play the role of DNS names, and
    /// keep leading to the old addresses for the time `stale`.
    ///
    /// # Panics
    /// When the cluster has no links, or a node does not come up.
    pub fn start_swapped(&mut self, ids: [i32; 2], stale: Duration) {
        let indexes = ids.map(|id| self.nodes.iter().position(|node| node.id == id).expect("a node"));
        let [one, other] = self.nodes.get_disjoint_mut(indexes).expect("two different nodes");
        std::mem::swap(&mut one.broker, &mut other.broker);
        std::mem::swap(&mut one.controller, &mut other.controller);
        let (one, other) = one.proxies.as_mut().zip(other.proxies.as_mut()).expect("a cluster with links");
        std::mem::swap(&mut one.internal, &mut other.internal);
        let started = ids.map(|id| self.spawn(id));
        std::thread::sleep(stale);
        for node in &self.nodes {
            if let Some(proxies) = &node.proxies {
                proxies.internal_proxy.set_target(proxies.internal);
                proxies.controller_proxy.set_target(node.controller);
            }
        }
        for (id, ready) in ids.into_iter().zip(started) {
            assert!(ready.recv_timeout(Duration::from_secs(120)).is_ok(), "node {id} did not come up");
        }
    }
}
