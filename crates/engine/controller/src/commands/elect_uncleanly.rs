//! Runs the unclean elections that need no operator: in topics with `unclean.leader.election.enable`, and in partitions whose
//! awaited replicas are back while no replica is known to have all committed records. None of them abandons records in remote storage.

use metadata::{MetadataImage, MetadataRecord, TopicImage};
use model::BrokerId;
use timebase::Monotonic;

use crate::config_rules::ConfigRules;
use crate::decision::Decision;
use crate::log_survey::{Choice, LogSurvey, Trigger};
use crate::partition_change::{Election, PartitionChange, is_online};

/// The response is the number of partitions that got a leader.
pub(crate) fn decide(
    image: &MetadataImage,
    rules: &dyn ConfigRules,
    now: Monotonic,
    survey: &mut LogSurvey,
) -> Decision<usize> {
    let chosen = choose(image, rules, now, survey).into_iter();
    let records: Vec<MetadataRecord> =
        chosen.filter_map(|chosen| elect(image, rules, survey, chosen)).collect();
    let answer = records.len();
    Decision { records, answer }
}

/// Returns the partitions that can get a leader now, and requests the log ends of those that will need one.
pub(crate) fn choose<'a>(
    image: &'a MetadataImage,
    rules: &dyn ConfigRules,
    now: Monotonic,
    survey: &mut LogSurvey,
) -> Vec<(&'a TopicImage, i32, BrokerId)> {
    survey.retain_current(image);
    let mut chosen = Vec::new();
    for topic in image.topics() {
        let mut is_enabled = None;
        for (index, partition) in (0..).zip(&topic.partitions).filter(|(_, it)| it.leader.is_none()) {
            let awaited = partition.replicas_to_await(image);
            let is_allowed = awaited.is_some_and(|ids| ids.iter().all(|id| is_online(image, partition, *id)))
                || *is_enabled
                    .get_or_insert_with(|| rules.topic_rules(image, &topic.name).unclean_leader_election);
            if is_allowed
                && let Choice::Leader(leader) =
                    survey.choose(now, image, (topic.id, index), partition, Trigger::Automatic)
                && survey.remote_loss(image, (topic.id, index), leader).is_none()
            {
                chosen.push((&**topic, index, leader));
            }
        }
    }
    chosen
}

/// Returns the record that makes the chosen replica the leader, and logs the basis of the choice.
pub(super) fn elect(
    image: &MetadataImage,
    rules: &dyn ConfigRules,
    survey: &LogSurvey,
    (topic, index, leader): (&TopicImage, i32, BrokerId),
) -> Option<MetadataRecord> {
    let (id, partition) = ((topic.id, index), topic.partition(index)?);
    let logs = survey.replica_logs(id, partition);
    let reported = logs.iter().filter(|log| log.end_offset >= 0);
    let log_ends: Vec<String> = reported
        .map(|log| format!("broker {}: epoch {}, offset {}", log.broker_id, log.last_epoch, log.end_offset))
        .collect();
    tracing::warn!(topic = %topic.name, partition = index, %leader, ?log_ends, "unclean leader election; records that the new leader lacks are lost");
    let rules = rules.topic_rules(image, &topic.name);
    PartitionChange::of(image, rules, id, partition).election(Election::Unclean(leader)).build()
}
