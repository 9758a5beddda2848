//! `min.insync.replicas`, whose default depends on the partition.

/// The number of in-sync replicas that a topic's partitions need to commit a record.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum MinIsr {
    Fixed(usize),
    /// Nobody has set it. A partition needs two replicas if it can spare one for a restart, and otherwise one.
    Automatic,
}

impl MinIsr {
    /// Returns the minimum for a partition with this replication factor. A fixed one may exceed the factor.
    #[must_use]
    pub fn for_factor(self, replication_factor: usize) -> usize {
        match self {
            Self::Fixed(count) => count.max(1),
            Self::Automatic if replication_factor >= 3 => 2,
            Self::Automatic => 1,
        }
    }
}
