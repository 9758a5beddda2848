//! The topic settings that govern leader election.

use metadata::MinIsr;

/// The effective values for one topic.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct TopicRules {
    /// `min.insync.replicas`
    pub min_insync_replicas: MinIsr,
    /// `unclean.leader.election.enable`
    pub unclean_leader_election: bool,
    /// How long the topic can be undeleted after deletion: at least `file.delete.delay.ms`.
    pub file_delete_delay_ms: i64,
}
