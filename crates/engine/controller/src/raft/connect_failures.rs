//! Records why this controller cannot reach others, for its log and for the doctor.

use std::collections::BTreeMap;
use std::time::Duration;

use model::BrokerId;
use parking_lot::Mutex;
use tokio::time::Instant;

/// Shorter failures are normal while a controller starts.
const REPORTED_AFTER: Duration = Duration::from_secs(5);
/// How long a controller counts as running after its last hello. Without a leader, it sends several a second.
const RUNNING_FOR: Duration = Duration::from_secs(3);

/// The reason why requests to a controller keep failing.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ConnectFailure {
    /// The last error, with the address and the step that failed.
    pub reason: String,
    /// That controller's own requests arrive here, so it is not down.
    pub is_running: bool,
}

#[derive(Debug, Default)]
pub(super) struct ConnectFailures(Mutex<BTreeMap<BrokerId, Failing>>);

#[derive(Debug)]
struct Failing {
    since: Instant,
    reason: String,
    greeted_at: Option<Instant>,
    is_logged: bool,
}

impl ConnectFailures {
    pub(super) fn note_response(&self, from: BrokerId) {
        self.0.lock().remove(&from);
    }

    pub(super) fn note_failure(&self, to: BrokerId, reason: &str) {
        let new =
            || Failing { since: Instant::now(), reason: String::new(), greeted_at: None, is_logged: false };
        let mut all = self.0.lock();
        let failing = all.entry(to).or_insert_with(new);
        reason.clone_into(&mut failing.reason);
        if failing.report().is_some_and(|it| it.is_running)
            && !std::mem::replace(&mut failing.is_logged, true)
        {
            tracing::warn!(controller = %to, reason, "failed to connect to a controller that is running; check DNS and the firewalls");
        }
    }

    pub(super) fn note_hello(&self, from: BrokerId) {
        if let Some(failing) = self.0.lock().get_mut(&from) {
            failing.greeted_at = Some(Instant::now());
        }
    }

    pub(super) fn lasting(&self) -> BTreeMap<BrokerId, ConnectFailure> {
        self.0.lock().iter().filter_map(|(id, failing)| Some((*id, failing.report()?))).collect()
    }
}

impl Failing {
    fn report(&self) -> Option<ConnectFailure> {
        let is_running = self.greeted_at.is_some_and(|at| at.elapsed() < RUNNING_FOR);
        (self.since.elapsed() >= REPORTED_AFTER)
            .then(|| ConnectFailure { reason: self.reason.clone(), is_running })
    }
}

#[cfg(test)]
#[tokio::test(start_paused = true)]
async fn a_controller_counts_as_running_only_while_it_sends_hellos() {
    let (failures, id) = (ConnectFailures::default(), BrokerId(2));
    let is_running = || failures.lasting().get(&id).map(|failure| failure.is_running);
    failures.note_failure(id, "failed to look up two");
    failures.note_hello(id);
    assert_eq!(is_running(), None);
    tokio::time::advance(REPORTED_AFTER).await;
    assert_eq!(is_running(), Some(false));
    failures.note_hello(id);
    assert_eq!(is_running(), Some(true));
    failures.note_response(id);
    assert_eq!(is_running(), None);
}
