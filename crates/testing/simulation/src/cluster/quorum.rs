//! Elects the metadata quorum's leader: a node connected to a majority, some time after the previous leader
//! lost its majority.

use super::{Event, World};

const CHECK_INTERVAL_MS: i64 = 100;

impl World {
    fn hears_majority(&self, node: usize) -> bool {
        let is_up =
            |node: usize| self.nodes[node].process.is_some() && self.nodes[node].frozen_until <= self.now;
        let others = (0..self.nodes.len()).filter(|other| {
            *other == node || is_up(*other) && !self.cut[node][*other] && !self.cut[*other][node]
        });
        is_up(node) && others.count() > self.nodes.len() / 2
    }

    /// Deposes a leader that has lost its majority. Call this after a fault, since nothing may be committed
    /// without one.
    pub(super) fn check_leader(&mut self) {
        if self.quorum.leader().is_some_and(|leader| !self.hears_majority(leader.0 as usize)) {
            self.quorum.elect(None);
            self.leaderless_since = Some(self.now);
            self.trace.note(self.now, format_args!("no controller"));
        }
    }

    pub(super) fn check_quorum(&mut self) {
        self.check_leader();
        if let Some(since) = self.leaderless_since {
            let patience = self.rng.between(200, 1_500);
            let able: Vec<usize> = (0..self.nodes.len()).filter(|node| self.hears_majority(*node)).collect();
            if self.now - since >= patience
                && let Some(leader) = self.rng.pick(&able)
            {
                self.quorum.elect(Some(self.nodes[leader].id));
                self.leaderless_since = None;
                self.trace.note(self.now, format_args!("{leader} is the controller"));
            }
        }
        self.fence();
        self.after(CHECK_INTERVAL_MS, Event::Quorum);
    }

    /// Has the active controller fence brokers whose sessions have expired, and run its unclean elections.
    fn fence(&mut self) {
        let Some(leader) = self.quorum.leader().map(|leader| leader.0 as usize) else { return };
        let Some(process) = &self.nodes[leader].process else { return };
        let controller = std::sync::Arc::clone(&process.controller);
        self.set_clock_of(leader);
        self.runtime.block_on(controller.fence_expired_brokers());
        self.runtime.block_on(controller.elect_uncleanly());
        self.settle(leader);
    }
}
