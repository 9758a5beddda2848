//! AssignReplicasToDirs (KIP-858): a broker with several log directories reports which one holds each of its
//! replicas.

use metadata::{Completeness, MetadataImage, MetadataRecord};
use model::{BrokerId, Uuid};
use protocol::records::metadata::partition_change_record::PartitionChangeRecord;

use crate::config_rules::ConfigRules;
use crate::decision::Decision;
use crate::partition_change::{PartitionChange, image_with};
use crate::replica_evidence::completeness_in;

/// The log directory of a replica.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct DirectoryAssignment {
    pub topic_id: Uuid,
    pub partition: i32,
    pub directory: Uuid,
}

/// Skips replicas that no longer exist or are already recorded in that directory. A replica in an offline
/// directory, or in none, loses its leadership and leaves the ISR.
pub(crate) fn decide(
    image: &MetadataImage,
    rules: &dyn ConfigRules,
    id: BrokerId,
    assignments: &[DirectoryAssignment],
) -> Decision<()> {
    let mut records: Vec<MetadataRecord> =
        assignments.iter().filter_map(|assignment| assigned(image, id, *assignment)).collect();
    let after = image_with(image, &records);
    let elected = assignments.iter().filter_map(|assignment| {
        let topic = after.topic_by_id(assignment.topic_id)?;
        let partition = topic.partition(assignment.partition)?;
        let before = image.topic_by_id(topic.id)?.partition(assignment.partition)?;
        let works = after.broker(id).is_some_and(|broker| broker.has_online(assignment.directory));
        let completeness = completeness_in(image, before, id, assignment.directory);
        let is_affected = partition.is_electable(id) && (!works || completeness != Completeness::Complete);
        // A leaderless partition may have been waiting for a working directory.
        if !is_affected && partition.leader.is_some() {
            return None;
        }
        let topic_rules = rules.topic_rules(&after, &topic.name);
        let place = (topic.id, assignment.partition);
        let change = PartitionChange::of(&after, topic_rules, place, partition);
        let change = if is_affected { change.completeness(id, completeness).leave_isr(id) } else { change };
        change.build()
    });
    records.extend(elected);
    Decision { records, answer: () }
}

/// Returns the record that moves a replica to a directory, unless it is there already or does not exist.
pub(super) fn assigned(
    image: &MetadataImage,
    id: BrokerId,
    assignment: DirectoryAssignment,
) -> Option<MetadataRecord> {
    let DirectoryAssignment { topic_id, partition: partition_id, directory } = assignment;
    let partition = image.topic_by_id(topic_id)?.partition(partition_id)?;
    let index = partition.replicas.iter().position(|replica| *replica == id)?;
    let mut directories = partition.directories.clone();
    let known = directories.get_mut(index)?;
    if *known == directory {
        return None;
    }
    *known = directory;
    let change = PartitionChangeRecord {
        topic_id,
        partition_id,
        directories: Some(directories),
        ..PartitionChangeRecord::default()
    };
    Some(change.into())
}
