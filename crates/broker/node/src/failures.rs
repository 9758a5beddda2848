//! Background work whose last attempt has failed. The doctor reports it.
//!
//! This is for work that has no check of its own, and no due date from which [`crate::duties`] could tell that it is late. A failure is
//! reported until the work succeeds. Work that is no longer attempted, such as that of a deleted topic, drops out after [`RECENT`].

use std::collections::BTreeMap;
use std::fmt::Display;
use std::time::Duration;

use findings::{Finding, checks};
use model::{BrokerId, clamp};
use parking_lot::Mutex;
use timebase::Monotonic;

use crate::clock;

/// How long a past event stays among the findings of a service.
pub const RECENT: Duration = Duration::from_secs(600);
/// Further failures are only logged.
const FAILURES_MAX: usize = 100;

/// The failures of one node, by their work. The work is a phrase that follows "failed to", such as "serve the catalog".
#[derive(Debug, Default)]
pub struct Failures(Mutex<BTreeMap<String, Failure>>);

#[derive(Debug)]
struct Failure {
    cause: String,
    /// Replaces the check's remedy, which says that the work is retried.
    remedy: Option<&'static str>,
    at: Monotonic,
}

impl Failure {
    fn is_recent(&self, now: Monotonic) -> bool {
        clamp::timeout(now.ms_since(self.at)) < RECENT
    }
}

impl Failures {
    /// Records a failed attempt, which the caller will repeat. Returns whether it is the first in a row, and so worth logging.
    pub fn failed(&self, work: &str, cause: &dyn Display) -> bool {
        self.insert(work, Failure { cause: cause.to_string(), remedy: None, at: clock::monotonic() })
    }

    /// Records work that cannot be repeated without an operator.
    pub fn abandoned(&self, work: &str, cause: &dyn Display, remedy: &'static str) {
        self.insert(work, Failure { cause: cause.to_string(), remedy: Some(remedy), at: clock::monotonic() });
    }

    /// Ends the report of `work`, because it has succeeded or is no longer wanted.
    pub fn clear(&self, work: &str) {
        self.0.lock().remove(work);
    }

    /// Records the outcome of an attempt.
    pub fn note(&self, work: &str, error: Option<impl Display>) {
        match error {
            Some(error) => _ = self.failed(work, &error),
            None => self.clear(work),
        }
    }

    fn insert(&self, work: &str, failure: Failure) -> bool {
        let mut failures = self.0.lock();
        failures.retain(|_, other| other.is_recent(failure.at));
        let is_first = !failures.contains_key(work);
        if !is_first || failures.len() < FAILURES_MAX {
            failures.insert(work.to_owned(), failure);
        }
        is_first
    }

    #[must_use]
    pub fn findings(&self, broker: BrokerId, now: Monotonic) -> Vec<Finding> {
        let finding = |(work, failure): (&String, &Failure)| {
            let message = format!("Broker {broker} failed to {work}: {}", failure.cause);
            let finding = checks::WORK_FAILS.finding(format!("broker {broker}"), message);
            finding.with_remedy(failure.remedy.unwrap_or(checks::WORK_FAILS.remedy))
        };
        self.0.lock().iter().filter(|(_, failure)| failure.is_recent(now)).map(finding).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_failure_is_reported_until_the_work_succeeds_or_is_no_longer_attempted() {
        let failures = Failures::default();
        let before = clock::monotonic();
        let messages = |now| -> Vec<String> {
            failures.findings(BrokerId(1), now).into_iter().map(|it| it.message).collect()
        };
        assert!(failures.failed("move t-0", &"no files") && !failures.failed("move t-0", &"no memory"));
        failures.note("move t-1", Some("no files"));
        failures.note("move t-1", None::<&str>);
        assert_eq!(messages(before), ["Broker 1 failed to move t-0: no memory"]);
        assert_eq!(messages(clock::monotonic().plus_ms(clamp::millis_i64(RECENT))), [""; 0]);
    }
}
