//! The input of the rules, and the wording that they share.

use std::collections::{BTreeSet, HashMap, HashSet};

use client::text::{count, span};
use diagnosis::clients::Client;
use diagnosis::progress::Group;
use diagnosis::resources::Resources;
use model::BrokerId;

/// The oldest open transaction of each partition in which a group is blocked, by topic and partition.
pub(super) type Transactions = HashMap<(String, i32), Transaction>;

#[derive(Clone, Debug, Default)]
pub(super) struct Transaction {
    pub(super) producer_id: i64,
    /// `None` unless a coordinator has yet to finish it.
    pub(super) id: Option<String>,
    /// The time until its timeout, if it is ongoing.
    pub(super) timeout_in_ms: Option<i64>,
}

#[derive(Debug, Default)]
pub(super) struct Facts {
    /// Summed over the brokers.
    pub(super) clients: Vec<Client>,
    pub(super) clients_of_brokers: Vec<(BrokerId, Vec<Client>)>,
    /// Whether every broker of the cluster has reported its clients.
    pub(super) has_all_clients: bool,
    pub(super) groups: Vec<Group>,
    /// The topics that any group reads.
    pub(super) read_topics: HashSet<String>,
    pub(super) transactions: Transactions,
    pub(super) resources: Vec<(BrokerId, Resources)>,
    pub(super) topics: BTreeSet<String>,
    /// The brokers that have a replica of each topic.
    pub(super) brokers_of_topics: HashMap<String, HashSet<BrokerId>>,
    /// In Unix seconds.
    pub(super) time_s: i64,
}

pub(super) fn counted(number: u64, one: &str, many: &str) -> String {
    format!("{} {}", count(number), if number == 1 { one } else { many })
}

pub(super) fn span_ms(ms: i64) -> String {
    span(ms.unsigned_abs() / 1_000)
}

/// Returns `expires in 3d`, or `has expired`.
pub(super) fn expiry(left_s: i64) -> String {
    if left_s > 0 { format!("expires in {}", span(left_s.unsigned_abs())) } else { "has expired".to_owned() }
}
