//! The APIs with which clients find brokers, partition leaders and coordinators.
//!
//! They answer from the applied image, so that a broker never names itself for a role that it has not taken on
//! yet.

mod auto_creation;
mod failed_brokers;
mod handlers;

use std::sync::Arc;

use groups::Groups;
use groups::group_coordinator::GroupCoordinator;
use metadata::{MetadataDelta, MetadataImage};
use node::Node;
use node::api::Api;
use node::context::ServiceContext;
use node::service::Service;
use share::Share;
use share::share_coordinator::ShareCoordinator;
use transactions::Transactions;
use transactions::transaction_coordinator::TransactionCoordinator;

type Context = ServiceContext<Discovery>;

#[derive(Debug)]
pub struct Discovery {
    node: Arc<Node>,
    groups: Arc<GroupCoordinator>,
    transactions: Arc<TransactionCoordinator>,
    share_coordinator: Arc<ShareCoordinator>,
    failed_brokers: failed_brokers::FailedBrokers,
}

impl Discovery {
    #[must_use]
    pub fn new(node: &Arc<Node>, groups: &Groups, transactions: &Transactions, share: &Share) -> Arc<Self> {
        Arc::new(Self {
            node: Arc::clone(node),
            groups: Arc::clone(&groups.coordinator),
            transactions: Arc::clone(&transactions.coordinator),
            share_coordinator: Arc::clone(&share.coordinator),
            failed_brokers: failed_brokers::FailedBrokers::default(),
        })
    }
}

impl Service for Discovery {
    fn apis(self: Arc<Self>) -> Vec<Api> {
        handlers::apis(&self)
    }

    fn load(&self, image: &Arc<MetadataImage>) {
        self.failed_brokers.update(image, node::clock::monotonic());
    }

    fn apply(&self, image: &Arc<MetadataImage>, delta: &MetadataDelta) {
        if !delta.brokers_changed.is_empty() {
            self.load(image);
        }
    }
}
