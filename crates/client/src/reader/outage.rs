//! Decides when a partition that cannot be read is reported, and when a reader stops waiting for it. Pure: time is an
//! argument.

use std::sync::Arc;
use std::time::Duration;

use model::{BrokerId, ErrorCode};
use tokio::time::Instant;

use crate::error::is_leader_change;
use crate::{ClientError, Topic};

/// A partition that has been unreadable for a tenth of the request timeout, or has a permanent error.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Unavailable {
    pub topic: Arc<str>,
    pub partition: i32,
    /// The first offset that was not read, if the start offset is known.
    pub offset: Option<i64>,
    /// The latest error.
    pub error: ClientError,
    /// Whether retrying cannot help, as with a missing permission or a corrupt batch. The partition is no longer read.
    pub is_permanent: bool,
}

impl From<Unavailable> for ClientError {
    /// Adds the partition to an error that does not name an address.
    fn from(unavailable: Unavailable) -> Self {
        let name = format!("partition {}-{}", unavailable.topic, unavailable.partition);
        match unavailable.error {
            Self::Refused { code, message, what } => {
                Self::Refused { code, message, what: format!("{name}: {what}") }
            }
            Self::Invalid(reason) => Self::Invalid(format!("{name}: {reason}")),
            other => other,
        }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Severity {
    /// A leader is being elected or is starting.
    Transient,
    /// No replica can take over, so the partition returns only with its broker.
    Offline,
    Permanent,
}

impl Severity {
    /// Classifies the error of a request to a partition's leader.
    pub(crate) fn of(error: &ClientError, leader: Leader) -> Self {
        match error.code() {
            Some(code) if is_leader_change(code) || code == ErrorCode::RequestTimedOut => Self::Transient,
            Some(_) => Self::Permanent,
            None if leader.has_successor => Self::Transient,
            None => Self::Offline,
        }
    }

    /// Classifies the error of a metadata request, or a topic's error in its response.
    pub(crate) fn of_metadata(error: &ClientError) -> Self {
        match error.code() {
            None | Some(ErrorCode::LeaderNotAvailable) => Self::Transient,
            Some(ErrorCode::UnknownTopicOrPartition) => Self::Offline,
            Some(_) => Self::Permanent,
        }
    }
}

#[derive(Clone, Copy, Debug)]
pub(crate) struct Leader {
    pub(crate) id: BrokerId,
    /// Whether another replica is in sync.
    pub(crate) has_successor: bool,
}

impl Leader {
    /// Returns a partition's leader, or the reason why it is offline.
    pub(crate) fn of(topic: &Topic, index: i32) -> Result<Self, ClientError> {
        let found = topic.partitions.binary_search_by_key(&index, |partition| partition.index);
        let (code, message) = match found.map(|at| &topic.partitions[at]) {
            Ok(partition) => match partition.leader {
                Some(id) => return Ok(Self { id, has_successor: partition.isr.len() > 1 }),
                None => {
                    let replicas: Vec<String> = partition.replicas.iter().map(ToString::to_string).collect();
                    (
                        ErrorCode::LeaderNotAvailable,
                        format!("it is offline (replicas: {})", replicas.join(", ")),
                    )
                }
            },
            Err(_) => (
                ErrorCode::UnknownTopicOrPartition,
                format!("the topic has {} partitions", topic.partitions.len()),
            ),
        };
        Err(ClientError::Refused { code, message: Some(message), what: "no leader".to_owned() })
    }
}

/// A partition's series of failures. Only failures advance it, so a caller that pauses does not time it out.
#[derive(Debug, Default)]
pub(crate) struct Availability {
    has_responded: bool,
    outage: Option<Outage>,
}

#[derive(Debug)]
struct Outage {
    since: Instant,
    error: ClientError,
    is_permanent: bool,
    is_reported: bool,
    is_overdue: bool,
}

impl Availability {
    pub(crate) fn succeed(&mut self) {
        *self = Self { has_responded: true, outage: None };
    }

    /// Records a failure. A reader waits for the request timeout, but only a tenth of it for a partition that has been
    /// offline from the start: there is no sign that it will return.
    pub(crate) fn fail(&mut self, now: Instant, timeout: Duration, error: ClientError, severity: Severity) {
        let since = self.outage.as_ref().map_or(now, |outage| outage.since);
        let is_permanent = severity == Severity::Permanent;
        let is_reported = is_permanent || now - since >= timeout / 10;
        let is_hopeless = is_permanent || (severity == Severity::Offline && !self.has_responded);
        let is_overdue = (is_reported && is_hopeless) || now - since >= timeout;
        self.outage = Some(Outage { since, error, is_permanent, is_reported, is_overdue });
    }

    pub(crate) fn is_failing(&self) -> bool {
        self.outage.is_some()
    }

    pub(crate) fn is_permanent(&self) -> bool {
        self.outage.as_ref().is_some_and(|outage| outage.is_permanent)
    }

    /// Returns whether a reader that has nothing else to read should stop waiting for the partition.
    pub(crate) fn is_overdue(&self) -> bool {
        self.outage.as_ref().is_some_and(|outage| outage.is_overdue)
    }

    pub(crate) fn report(
        &self,
        (topic, partition): &(Arc<str>, i32),
        offset: Option<i64>,
    ) -> Option<Unavailable> {
        let Outage { error, is_permanent, .. } = self.outage.as_ref().filter(|outage| outage.is_reported)?;
        let (topic, error) = (Arc::clone(topic), error.clone());
        Some(Unavailable { topic, partition: *partition, offset, error, is_permanent: *is_permanent })
    }
}

#[test]
fn only_a_partition_that_was_offline_from_the_start_is_given_up_early() {
    let (start, timeout) = (Instant::now(), Duration::from_secs(30));
    // Returns whether the partition is reported, and whether it is overdue.
    let after = |has_responded, severity, seconds| {
        let mut availability = Availability { has_responded, outage: None };
        for now in [start, start + Duration::from_secs(seconds)] {
            availability.fail(now, timeout, ClientError::Invalid(String::new()), severity);
        }
        (availability.report(&("t".into(), 0), None).is_some(), availability.is_overdue())
    };
    assert_eq!(after(false, Severity::Offline, 2), (false, false));
    assert_eq!(after(false, Severity::Offline, 3), (true, true));
    assert_eq!(after(true, Severity::Offline, 29), (true, false));
    assert_eq!(after(false, Severity::Transient, 29), (true, false));
    assert_eq!(after(true, Severity::Transient, 30), (true, true));
    assert_eq!(after(true, Severity::Permanent, 0), (true, true));
}
