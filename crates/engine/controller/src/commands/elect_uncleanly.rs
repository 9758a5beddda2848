//! Elects leaders for leaderless partitions whose topic allows unclean elections
//! (`unclean.leader.election.enable`). This covers partitions that lost their last in-sync replicas before
//! the setting was enabled.

use metadata::{MetadataImage, PartitionImage};

use crate::config_rules::ConfigRules;
use crate::decision::Decision;
use crate::partition_change::change_all;

/// The response is the number of partitions that got a leader.
pub(crate) fn decide(image: &MetadataImage, rules: &dyn ConfigRules) -> Decision<usize> {
    let is_waiting = |partition: &PartitionImage| partition.leader.is_none();
    let records = change_all(image, rules, is_waiting, |change| change);
    let answer = records.len();
    Decision { records, answer }
}
