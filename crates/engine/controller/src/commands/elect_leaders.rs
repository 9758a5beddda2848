//! Elects preferred leaders (KIP-460), or unclean leaders that may have lost records.

use metadata::{MetadataImage, MetadataRecord, PartitionImage};
use model::{ApiError, BrokerId, ErrorCode, Uuid};

use crate::config_rules::ConfigRules;
use crate::decision::Decision;
use crate::partition_change::{Election, PartitionChange};
use crate::topic_rules::TopicRules;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ElectionType {
    /// The first replica, if it is in the ISR.
    Preferred,
    /// Any available replica, for a partition without a leader.
    Unclean,
}

/// Returns one result for each partition. `intact` are the brokers without an offline log directory: if no replica with a log is
/// available, an unclean election may choose one of them whose disk was replaced.
pub(crate) fn decide(
    image: &MetadataImage,
    rules: &dyn ConfigRules,
    election: ElectionType,
    partitions: &[(String, i32)],
    intact: &[BrokerId],
) -> Decision<Vec<Result<(), ApiError>>> {
    let mut records = Vec::new();
    let elected = partitions.iter().map(|(name, index)| {
        let unknown = |what: String| ApiError::new(ErrorCode::UnknownTopicOrPartition, what);
        let topic = image.topic(name).ok_or_else(|| unknown(format!("No such topic as {name}")))?;
        let partition = topic.partition(*index);
        let partition = partition.ok_or_else(|| unknown(format!("No such partition as {name}-{index}")))?;
        let topic_rules = rules.topic_rules(image, name);
        records.push(elect(image, topic_rules, election, ((topic.id, *index), partition), intact)?);
        Ok(())
    });
    let answer = elected.collect();
    Decision { records, answer }
}

fn elect(
    image: &MetadataImage,
    rules: TopicRules,
    election: ElectionType,
    (id, partition): ((Uuid, i32), &PartitionImage),
    intact: &[BrokerId],
) -> Result<MetadataRecord, ApiError> {
    let is_needed = match election {
        ElectionType::Preferred => partition.leader != partition.replicas.first().copied(),
        ElectionType::Unclean => partition.leader.is_none(),
    };
    if !is_needed {
        let message = "Leader election not needed for topic partition.";
        return Err(ApiError::new(ErrorCode::ElectionNotNeeded, message));
    }
    let wanted = match election {
        ElectionType::Preferred => Election::Preferred,
        ElectionType::Unclean => Election::Unclean,
    };
    let change =
        PartitionChange::of(image, rules, id, partition).election(wanted).may_start_empty(intact).build();
    // A failed election must change nothing; in particular, it must not clear the eligible leader replicas.
    let elects = |record: &MetadataRecord| matches!(record, MetadataRecord::PartitionChange(change) if change.leader >= 0);
    change.filter(elects).ok_or_else(|| match election {
        ElectionType::Preferred => {
            let message = "The preferred leader was not available.";
            ApiError::new(ErrorCode::PreferredLeaderNotAvailable, message)
        }
        ElectionType::Unclean => {
            let message = "Eligible topic partition leaders are not available.";
            ApiError::new(ErrorCode::EligibleLeadersNotAvailable, message)
        }
    })
}
