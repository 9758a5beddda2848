//! Removes the decommissioning nodes that have no replicas left.
//!
//! The node's state then lists its directories, which keeps its process from registering or becoming a voter again. A vote is not a
//! metadata record, so it is removed afterwards, by whichever controller is active and finds it among these directories.

use metadata::{MetadataImage, NodeState, node_state_record};
use model::{BrokerId, Millis};

use super::change_node_state::replica_counts;
use super::unregister_broker;
use crate::config_rules::ConfigRules;
use crate::decision::Decision;
use crate::voters::Voter;

/// Returns the removed nodes.
pub(crate) fn decide(
    image: &MetadataImage,
    rules: &dyn ConfigRules,
    voters: &[Voter],
    now: Millis,
) -> Decision<Vec<BrokerId>> {
    let mut ids: Vec<BrokerId> = image.node_states().map(|(id, _)| id).collect();
    ids.retain(|id| image.is_decommissioning(*id));
    if !ids.is_empty() {
        let replicas = replica_counts(image);
        ids.retain(|id| !replicas.contains_key(id));
    }
    let mut records = Vec::new();
    for id in &ids {
        let mut directories = image.broker(*id).map_or_default(|broker| broker.log_dirs.clone());
        let vote = voters.iter().find(|voter| voter.id == *id).map(|voter| voter.directory_id);
        directories.extend(vote.filter(|directory| !directories.contains(directory)));
        // A dedicated controller has no registration, and so gets no records here.
        records.extend(unregister_broker::decide(image, rules, *id).records);
        records.push(node_state_record(*id, Some(&NodeState::Decommissioned { since: now, directories })));
    }
    Decision { records, answer: ids }
}
