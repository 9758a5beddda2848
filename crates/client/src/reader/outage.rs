//! Decides when a partition that cannot be read is reported, and when a reader stops waiting for it. Pure: time is an
//! argument.

use std::sync::Arc;
use std::time::Duration;

use model::{BrokerId, ErrorCode};
use tokio::time::Instant;

use crate::error::is_leader_change;
use crate::{ClientError, Topic};

/// How long a partition fails before it is reported, unless a tenth of the request timeout is shorter.
const REPORT_DELAY_MAX: Duration = Duration::from_secs(3);

/// A partition that has been unreadable for a few seconds, or has a permanent error.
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
    /// A leader may be elected, or its broker may restart.
    Transient,
    /// The metadata lacks the topic or partition.
    Missing,
    Permanent,
}

impl Severity {
    /// Classifies the error of a request to a partition's leader.
    pub(crate) fn of(error: &ClientError) -> Self {
        match error.code() {
            Some(code) if !is_leader_change(code) && code != ErrorCode::RequestTimedOut => Self::Permanent,
            _ => Self::Transient,
        }
    }

    /// Classifies the error of a metadata request, of a topic in its response, or of [`leader_of`].
    pub(crate) fn of_metadata(error: &ClientError) -> Self {
        match error.code() {
            None | Some(ErrorCode::LeaderNotAvailable) => Self::Transient,
            Some(ErrorCode::UnknownTopicOrPartition) => Self::Missing,
            Some(_) => Self::Permanent,
        }
    }
}

/// Returns a partition's leader, or the reason why it has none.
pub(crate) fn leader_of(topic: &Topic, index: i32) -> Result<BrokerId, ClientError> {
    let refused =
        |code, message| ClientError::Refused { code, message: Some(message), what: "no leader".to_owned() };
    let partition = topic.partition(index).ok_or_else(|| {
        refused(
            ErrorCode::UnknownTopicOrPartition,
            format!("the topic has {} partitions", topic.partitions.len()),
        )
    })?;
    partition.leader.ok_or_else(|| {
        let replicas: Vec<String> = partition.replicas.iter().map(ToString::to_string).collect();
        refused(ErrorCode::LeaderNotAvailable, format!("it is offline (replicas: {})", replicas.join(", ")))
    })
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

    /// Records a failure. A reader waits for the whole request timeout, because an offline partition cannot be told from
    /// one whose broker is restarting. Only a partition that it has never found is overdue as soon as it is reported.
    pub(crate) fn fail(&mut self, now: Instant, timeout: Duration, error: ClientError, severity: Severity) {
        let since = self.outage.as_ref().map_or(now, |outage| outage.since);
        let is_permanent = severity == Severity::Permanent;
        let is_reported = is_permanent || now - since >= REPORT_DELAY_MAX.min(timeout / 10);
        let is_hopeless = is_permanent || (severity == Severity::Missing && !self.has_responded);
        let is_overdue = (is_reported && is_hopeless) || now - since >= timeout;
        self.outage = Some(Outage { since, error, is_permanent, is_reported, is_overdue });
    }

    pub(crate) fn is_failing(&self) -> bool {
        self.outage.is_some()
    }

    pub(crate) fn is_reported(&self) -> bool {
        self.outage.as_ref().is_some_and(|outage| outage.is_reported)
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
fn offline_partition_is_reported_early_but_awaited_for_the_whole_timeout() {
    let (start, timeout) = (Instant::now(), Duration::from_secs(60));
    // Returns whether the partition is reported, and whether it is overdue.
    let after = |has_responded, severity, seconds| {
        let mut availability = Availability { has_responded, outage: None };
        for now in [start, start + Duration::from_secs(seconds)] {
            availability.fail(now, timeout, ClientError::Invalid(String::new()), severity);
        }
        (availability.report(&("t".into(), 0), None).is_some(), availability.is_overdue())
    };
    assert_eq!(after(false, Severity::Transient, 2), (false, false));
    assert_eq!(after(false, Severity::Transient, 3), (true, false));
    assert_eq!(after(false, Severity::Transient, 59), (true, false));
    assert_eq!(after(false, Severity::Transient, 60), (true, true));
    assert_eq!(after(false, Severity::Missing, 3), (true, true));
    assert_eq!(after(true, Severity::Missing, 59), (true, false));
    assert_eq!(after(true, Severity::Permanent, 0), (true, true));
}
