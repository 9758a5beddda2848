//! Background work that is overdue: since when, and why. The alerts and the doctor both read this.
//!
//! Each service regularly lists the work that is due, from its stored data and not from a count of errors. So a duty that never
//! runs is noticed too, and a restart hides nothing. Due work is *overdue* if:
//!
//! | Cause | Overdue |
//! |---|---|
//! | The last attempt failed | At once |
//! | Something is known to block it | After [`GRACE`] |
//! | Unknown | After [`GRACE`], if the duty has not gained on its backlog for as long as its service allows |
//!
//! For example, lowering `retention.ms` makes segments due that expired days ago. They are not overdue, because the next pass deletes them.

use std::collections::BTreeMap;
use std::time::Duration;

use findings::{Check, Finding, checks};
use metric_catalog::catalog::{self, Metric};
use metric_catalog::families::Families;
use model::{BrokerId, Millis, clamp};
use parking_lot::Mutex;
use storage::log::DueWork;
use timebase::{Monotonic, Now};

/// Longer than a transaction may take by default.
pub const GRACE: Duration = Duration::from_mins(20);

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Duty {
    Upload,
    RemoteDeletion,
    Retention,
    Compaction,
    Erasure,
}

impl Duty {
    /// Returns its metric, its check, and the words that precede a partition's name.
    fn describe(self) -> (&'static Metric, &'static Check, &'static str) {
        match self {
            Self::Upload => (catalog::UPLOAD_OVERDUE, checks::REMOTE_WRITES_FAIL, "upload a segment of"),
            Self::RemoteDeletion => {
                (catalog::REMOTE_DELETION_OVERDUE, checks::REMOTE_WRITES_FAIL, "delete a remote segment of")
            }
            Self::Retention => {
                (catalog::RETENTION_OVERDUE, checks::RETENTION_OVERDUE, "delete expired records of")
            }
            Self::Compaction => (catalog::COMPACTION_OVERDUE, checks::COMPACTION_FAILED, "compact"),
            Self::Erasure => {
                (catalog::ERASURE_OVERDUE, checks::ERASURE_OVERDUE, "erase overwritten or deleted values of")
            }
        }
    }
}

/// The oldest work that is due in one partition.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Due {
    pub partition: String,
    pub since: Millis,
    pub cause: Cause,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Cause {
    Failed(String),
    Blocked(String),
    Unknown,
}

impl Due {
    /// The log's own obstacle counts only if `cause` is unknown.
    #[must_use]
    pub fn of_log(partition: &dyn ToString, work: DueWork, cause: Cause) -> Self {
        let cause = match (cause, work.obstacle) {
            (Cause::Unknown, Some(obstacle)) => Cause::Blocked(obstacle.to_string()),
            (cause, _) => cause,
        };
        Self { partition: partition.to_string(), since: work.since, cause }
    }

    fn age(&self, now: Millis) -> Duration {
        clamp::timeout(now.0.saturating_sub(self.since.0))
    }
}

/// The state of each duty that this node has.
#[derive(Debug, Default)]
pub struct Duties(Mutex<BTreeMap<Duty, State>>);

#[derive(Debug, Default)]
struct State {
    /// The lowest age that the backlog has had, and when. `None` without a backlog older than [`GRACE`].
    best: Option<(Duration, Monotonic)>,
    oldest_overdue: Option<Due>,
    overdue_partitions: usize,
}

impl Duties {
    /// Replaces the work that is due. `patience` is how long the duty may take to gain on a backlog.
    pub fn update(&self, duty: Duty, mut due: Vec<Due>, patience: Duration, now: Now) {
        let mut duties = self.0.lock();
        let state = duties.entry(duty).or_default();
        let unexplained = due.iter().filter(|it| it.cause == Cause::Unknown);
        let backlog = unexplained.map(|it| it.age(now.wall)).max().filter(|age| *age >= GRACE);
        state.best =
            backlog.map(|age| state.best.filter(|(best, _)| *best <= age).unwrap_or((age, now.monotonic)));
        let is_stalled =
            state.best.is_some_and(|(_, at)| clamp::timeout(now.monotonic.ms_since(at)) >= patience);
        due.retain(|it| match it.cause {
            Cause::Failed(_) => true,
            Cause::Blocked(_) => it.age(now.wall) >= GRACE,
            Cause::Unknown => it.age(now.wall) >= GRACE && is_stalled,
        });
        state.overdue_partitions = due.len();
        state.oldest_overdue = due.into_iter().min_by_key(|it| it.since);
    }

    /// A duty's metric is absent until its first update.
    pub fn collect(&self, now: Millis, families: &mut Families) {
        for (duty, state) in &*self.0.lock() {
            let age = state.oldest_overdue.as_ref().map(|it| it.age(now));
            families.set(duty.describe().0, &[], age.unwrap_or_default().as_secs_f64());
        }
    }

    #[must_use]
    pub fn findings(&self, broker: BrokerId, now: Millis) -> Vec<Finding> {
        let finding = |(duty, state): (&Duty, &State)| {
            let due = state.oldest_overdue.as_ref()?;
            let (_, check, action) = duty.describe();
            let ago = match due.age(now).as_secs() {
                seconds @ ..120 => format!("{seconds} seconds"),
                seconds @ ..7_200 => format!("{} minutes", seconds / 60),
                seconds => format!("{} hours", seconds / 3_600),
            };
            let others = match state.overdue_partitions - 1 {
                0 => String::new(),
                count => format!(" (and {count} more)"),
            };
            let cause = match &due.cause {
                Cause::Failed(cause) | Cause::Blocked(cause) => cause,
                Cause::Unknown => "it is not catching up",
            };
            let partition = &due.partition;
            let message =
                format!("Broker {broker} was due to {action} {partition}{others} {ago} ago, but {cause}");
            Some(check.finding(format!("broker {broker}"), message))
        };
        self.0.lock().iter().filter_map(finding).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const MINUTE_MS: i64 = 60_000;

    /// Updates once a minute with the minute since which work is due, and returns the first minute with a finding.
    fn first_finding(cause: &Cause, due_since: impl Fn(i64) -> i64) -> Option<i64> {
        let duties = Duties::default();
        (0..600).find(|minute| {
            let now = Now { wall: Millis(minute * MINUTE_MS), monotonic: Monotonic(minute * MINUTE_MS) };
            let since = Millis(due_since(*minute) * MINUTE_MS);
            let due = Due { partition: "t-0".to_owned(), since, cause: cause.clone() };
            duties.update(Duty::Upload, vec![due], Duration::from_mins(10), now);
            !duties.findings(BrokerId(1), now.wall).is_empty()
        })
    }

    #[test]
    fn the_cause_decides_when_work_is_overdue() {
        assert_eq!(first_finding(&Cause::Failed(String::new()), |_| 0), Some(0));
        assert_eq!(first_finding(&Cause::Blocked(String::new()), |_| 0), Some(20));
        assert_eq!(first_finding(&Cause::Unknown, |_| 0), Some(30));
    }

    #[test]
    fn a_backlog_is_overdue_only_if_it_does_not_shrink() {
        assert_eq!(first_finding(&Cause::Unknown, |minute| minute / 5 * 10 - 10_000), None);
        assert_eq!(first_finding(&Cause::Unknown, |minute| minute / 5 * 4 - 10_000), Some(10));
    }
}
