//! Elects preferred leaders (KIP-460), or unclean leaders that may have lost records.

use metadata::{MetadataImage, MetadataRecord, PartitionImage, TopicImage};
use model::{ApiError, BrokerId, ErrorCode};
use protocol::unclean_election::ElectionPreview;
use timebase::Monotonic;

use super::elect_uncleanly;
use crate::config_rules::ConfigRules;
use crate::decision::Decision;
use crate::log_survey::{Choice, LogSurvey, RemoteLoss, Trigger};
use crate::partition_change::{Election, PartitionChange};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ElectionType {
    /// The first replica, if it is in the ISR.
    Preferred,
    /// The online replica with the longest log, for a partition without a leader.
    Unclean,
    /// The same, even if that log lacks records which are in remote storage.
    UncleanAbandoningRemote,
}

/// Returns one result for each partition.
pub(crate) fn preferred(
    image: &MetadataImage,
    rules: &dyn ConfigRules,
    partitions: &[(String, i32)],
) -> Decision<Vec<Result<(), ApiError>>> {
    decide_each(partitions, |name, index| {
        let (topic, partition) = find(image, name, index)?;
        if partition.leader == partition.replicas.first().copied() {
            return Err(not_needed());
        }
        let change = PartitionChange::of(image, rules.topic_rules(image, name), (topic.id, index), partition);
        let elects = |record: &MetadataRecord| matches!(record, MetadataRecord::PartitionChange(change) if change.leader >= 0);
        change.election(Election::Preferred).build().filter(elects).ok_or_else(|| {
            ApiError::new(ErrorCode::PreferredLeaderNotAvailable, "The preferred leader was not available.")
        })
    })
}

/// An operator's request for unclean elections.
#[derive(Debug)]
pub(crate) struct UncleanElection<'a> {
    pub(crate) image: &'a MetadataImage,
    pub(crate) now: Monotonic,
    pub(crate) survey: &'a mut LogSurvey,
    /// See [`Trigger::Operator`].
    pub(crate) intact: &'a [BrokerId],
}

impl<'a> UncleanElection<'a> {
    /// Returns one result for each partition.
    pub(crate) fn decide(
        &mut self,
        rules: &dyn ConfigRules,
        election: ElectionType,
        partitions: &[(String, i32)],
    ) -> Decision<Vec<Result<(), ApiError>>> {
        decide_each(partitions, |name, index| {
            let (topic, leader) = self.choose(name, index)?;
            if election != ElectionType::UncleanAbandoningRemote
                && let Some(loss) = self.survey.remote_loss(self.image, (topic.id, index), leader)
            {
                return Err(ApiError::new(ErrorCode::EligibleLeadersNotAvailable, objection(loss, leader)));
            }
            elect_uncleanly::elect(self.image, rules, self.survey, (topic, index, leader))
                .ok_or_else(no_candidate)
        })
    }

    /// Describes the outcome that [`Self::decide`] would have.
    pub(crate) fn preview(&mut self, name: &str, index: i32) -> ElectionPreview {
        let mut preview =
            ElectionPreview { topic: name.into(), partition: index, ..ElectionPreview::default() };
        match self.choose(name, index) {
            Ok((topic, leader)) => {
                let loss = self.survey.remote_loss(self.image, (topic.id, index), leader);
                preview.leader = leader.0;
                preview.error_message = loss.map(|loss| objection(loss, leader).into());
            }
            Err(error) => {
                preview.error_code = error.code.code();
                preview.error_message = error.message.map(Into::into);
            }
        }
        if let Ok((topic, partition)) = find(self.image, name, index) {
            preview.replicas = self.survey.replica_logs((topic.id, index), partition);
        }
        preview
    }

    /// Requests the partition's log ends, and returns whether the choice of a leader waits for one.
    pub(crate) fn is_undecided(&mut self, name: &str, index: i32) -> bool {
        match self.choice(name, index) {
            Ok((_, Choice::Awaiting(_))) => true,
            Ok((topic, Choice::Leader(leader))) => {
                self.survey.remote_loss(self.image, (topic.id, index), leader) == Some(RemoteLoss::Unknown)
            }
            Ok((_, Choice::NoCandidate)) | Err(_) => false,
        }
    }

    /// Requests the partition's log ends, and returns whether one is missing.
    pub(crate) fn lacks_reports(&mut self, name: &str, index: i32) -> bool {
        self.choice(name, index).is_ok_and(|(topic, _)| self.survey.is_incomplete((topic.id, index)))
    }

    fn choose(&mut self, name: &str, index: i32) -> Result<(&'a TopicImage, BrokerId), ApiError> {
        match self.choice(name, index)? {
            (topic, Choice::Leader(leader)) => Ok((topic, leader)),
            (_, Choice::Awaiting(broker)) => {
                let message = format!(
                    "Broker {broker} may have the longest log, but has not reported it yet. Try again, or stop that broker to \
                     elect another replica."
                );
                Err(ApiError::new(ErrorCode::EligibleLeadersNotAvailable, message))
            }
            (_, Choice::NoCandidate) => Err(no_candidate()),
        }
    }

    fn choice(&mut self, name: &str, index: i32) -> Result<(&'a TopicImage, Choice), ApiError> {
        let (topic, partition) = find(self.image, name, index)?;
        if partition.leader.is_some() {
            return Err(not_needed());
        }
        let trigger = Trigger::Operator { intact: self.intact };
        Ok((topic, self.survey.choose(self.now, self.image, (topic.id, index), partition, trigger)))
    }
}

fn decide_each(
    partitions: &[(String, i32)],
    mut elect: impl FnMut(&str, i32) -> Result<MetadataRecord, ApiError>,
) -> Decision<Vec<Result<(), ApiError>>> {
    let mut records = Vec::new();
    let elected =
        partitions.iter().map(|(name, index)| elect(name, *index).map(|record| records.push(record)));
    let answer = elected.collect();
    Decision { records, answer }
}

fn find<'a>(
    image: &'a MetadataImage,
    name: &str,
    index: i32,
) -> Result<(&'a TopicImage, &'a PartitionImage), ApiError> {
    let unknown = |what: String| ApiError::new(ErrorCode::UnknownTopicOrPartition, what);
    let topic = image.topic(name).ok_or_else(|| unknown(format!("No such topic as {name}")))?;
    let partition = topic.partition(index);
    let partition = partition.ok_or_else(|| unknown(format!("No such partition as {name}-{index}")))?;
    Ok((topic, partition))
}

fn objection(loss: RemoteLoss, leader: BrokerId) -> String {
    let problem = match loss {
        RemoteLoss::LacksRecordsBelow(end) => format!(
            "Remote storage has records up to offset {end}, and the log of broker {leader} lacks some. Start a replica that has them."
        ),
        RemoteLoss::EmptyLog => format!(
            "Broker {leader} would start an empty log, without any of the records in remote storage. Start a replica that has its log."
        ),
        RemoteLoss::Unknown => format!(
            "Broker {leader} has not compared its log with remote storage yet. Make sure that __remote_log_metadata has leaders, and try again."
        ),
    };
    format!(
        "{problem} To give those records up, run `ottla partition elect --unclean --abandon-remote-records`."
    )
}

fn not_needed() -> ApiError {
    ApiError::new(ErrorCode::ElectionNotNeeded, "Leader election not needed for topic partition.")
}

fn no_candidate() -> ApiError {
    ApiError::new(
        ErrorCode::EligibleLeadersNotAvailable,
        "Eligible topic partition leaders are not available.",
    )
}
