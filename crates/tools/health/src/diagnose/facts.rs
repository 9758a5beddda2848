//! The input of the rules, and the wording that they share.

use std::collections::{BTreeSet, HashMap, HashSet};
use std::fmt::Display;

use client::text::{count, span};
use diagnosis::clients::{Client, Identity};
use diagnosis::progress::Group;
use diagnosis::resources::Resources;
use model::BrokerId;

/// A producer id and its transactional id, by topic and partition.
pub(super) type Transactions = HashMap<(String, i32), (i64, Option<String>)>;

#[derive(Debug, Default)]
pub(super) struct Facts {
    /// Summed over the brokers.
    pub(super) clients: Vec<Client>,
    pub(super) clients_of_brokers: Vec<(BrokerId, Vec<Client>)>,
    pub(super) groups: Vec<Group>,
    /// The transactions that block groups.
    pub(super) transactions: Transactions,
    pub(super) resources: Vec<(BrokerId, Resources)>,
    pub(super) topics: BTreeSet<String>,
    /// The brokers that have a replica of each topic.
    pub(super) brokers_of_topics: HashMap<String, HashSet<BrokerId>>,
    /// In Unix seconds.
    pub(super) time_s: i64,
}

/// Returns the words that follow "client": `uploader (10.0.4.2)`, or `at 10.0.4.2` for one without an id.
pub(super) fn named(client_id: &str, address: &dyn Display) -> String {
    if client_id.is_empty() { format!("at {address}") } else { format!("{client_id} ({address})") }
}

/// Like [`named`], with the user if there is one.
pub(super) fn name(Identity { address, client_id, user }: &Identity) -> String {
    match &**user {
        "" | "ANONYMOUS" => named(client_id, address),
        user => format!("{} of user {user}", named(client_id, address)),
    }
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
