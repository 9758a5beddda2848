//! Tells which labels name something that only some principals may describe.

use std::fmt;

/// The resource on which a scrape needs Describe in order to have a sample.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Named<'a> {
    Topic(&'a str),
    Group(&'a str),
    TransactionalId(&'a str),
    /// Stands for users, clients and mirrors, which have no ACLs of their own.
    Cluster,
}

/// The permissions of a scrape.
pub trait Audience: fmt::Debug + Send {
    fn may_describe(&mut self, named: Named<'_>) -> bool;
}

impl<'a> Named<'a> {
    /// Returns the resource that a label of the catalog, or an attribute that a client has pushed, names.
    #[must_use]
    pub fn by_label(label: &str, value: &'a str) -> Option<Self> {
        match label {
            "topic" => Some(Self::Topic(value)),
            "consumergroup" | "group" | "group_id" => Some(Self::Group(value)),
            "transactional_id" => Some(Self::TransactionalId(value)),
            "user" | "client_id" | "mirror" => Some(Self::Cluster),
            _ => None,
        }
    }
}

#[test]
fn every_label_is_either_guarded_or_known_to_name_nothing() {
    const NAMELESS: &str = "ackType address broker brokers cleanup_policy clientId clientSoftwareName \
        clientSoftwareVersion cluster_id controller coordinator current_state delayedOperation direction error host id \
        is_controller kind lane listener logDirectory log_dir mode name operation outcome partition partitions policy \
        port protocol quantile rack reason replication_factor request state status type version";
    for metric in crate::catalog::all() {
        for label in metric.labels {
            let is_handled = match *label {
                // The collector checks the table's topic.
                "table" => true,
                // It is a thread, or a member of the group that the sample names.
                "worker" => metric.labels.contains(&"group") || metric.name.contains("worker_thread"),
                _ => Named::by_label(label, "").is_some() || NAMELESS.split(' ').any(|it| it == *label),
            };
            assert!(is_handled, "{}: add {label} to `Named::by_label`, or to this test", metric.name);
        }
    }
}
