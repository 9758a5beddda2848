//! Runs the calls that parse or compare schemas on the blocking pool, a few at a time.

use std::sync::Arc;

use network::file_work;
use node::Node;
use schema_store::{Call, Decision, Error, Response, State};
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

use crate::access::{Access, Grant};
use crate::call::Caller;

/// Calls that use a thread at the same time.
const RUNNING_MAX: usize = 2;
/// Size of the requests in progress, for reads and for changes each. Changes that wait for a leader thus never keep reads out.
const ADMITTED_BYTES_MAX: usize = 32 << 20;
/// Smaller requests count as this size, which limits their number.
const CALL_BYTES_MIN: usize = 32 << 10;

#[derive(Debug)]
pub(crate) struct Workers {
    running: Arc<Semaphore>,
    /// One permit for each byte.
    reads: Arc<Semaphore>,
    changes: Arc<Semaphore>,
}

/// An admitted call.
#[derive(Debug)]
pub(crate) struct Job {
    pub(crate) call: Call,
    pub(crate) caller: Caller,
    /// The principal and address of the broker that forwarded the call.
    pub(crate) forwarded_by: Option<String>,
    _admission: OwnedSemaphorePermit,
}

/// A decision, with what it was based on.
#[derive(Clone, Debug)]
pub(crate) struct Decided {
    pub(crate) decision: Decision,
    pub(crate) state: Arc<State>,
    pub(crate) grant: Option<Grant>,
}

impl Default for Workers {
    fn default() -> Self {
        let semaphore = |permits| Arc::new(Semaphore::new(permits));
        Self {
            running: semaphore(RUNNING_MAX),
            reads: semaphore(ADMITTED_BYTES_MAX),
            changes: semaphore(ADMITTED_BYTES_MAX),
        }
    }
}

impl Workers {
    /// Admits a call whose request has `bytes`.
    ///
    /// # Errors
    /// Too many calls are in progress.
    pub(crate) fn admit(&self, call: Call, caller: Caller, bytes: usize) -> Result<Job, Error> {
        let room = if call.is_write() { &self.changes } else { &self.reads };
        let permits = u32::try_from(bytes.max(CALL_BYTES_MIN)).unwrap_or(u32::MAX);
        match Arc::clone(room).try_acquire_many_owned(permits) {
            Ok(admission) => Ok(Job { call, caller, forwarded_by: None, _admission: admission }),
            Err(_) => {
                Err(Error::new(429, "the schema registry has too many requests in progress: retry later"))
            }
        }
    }

    pub(crate) async fn read(
        &self,
        node: &Arc<Node>,
        job: Job,
        state: Arc<State>,
    ) -> Result<Response, Error> {
        let node = Arc::clone(node);
        self.run(move || {
            // Naming the whole job moves its admission here too.
            let job = job;
            Access::new(&node, &job.caller)
                .with_context(false, |context| schema_store::read(&state, &job.call, context))
        })
        .await
    }

    pub(crate) async fn decide(
        &self,
        node: &Arc<Node>,
        job: &Arc<Job>,
        state: Arc<State>,
        read_only: bool,
    ) -> Result<Decided, Error> {
        let (node, job) = (Arc::clone(node), Arc::clone(job));
        self.run(move || {
            let access = Access::for_change(&node, &job.caller);
            let decision =
                access.with_context(read_only, |context| schema_store::decide(&state, &job.call, context));
            let grant = access.finish(!decision.records.is_empty());
            Decided { decision, state, grant }
        })
        .await
    }

    /// # Errors
    /// `work` panicked, or the broker is stopping.
    async fn run<T: Send + 'static>(&self, work: impl FnOnce() -> T + Send + 'static) -> Result<T, Error> {
        let permit = Arc::clone(&self.running).acquire_owned().await;
        let done = file_work::begin(move || {
            // The thread owns the permit, so that a caller who disconnects does not free it early.
            let _permit = permit;
            work()
        });
        done.await.map_err(|error| {
            if error.is_panic() {
                tracing::error!(%error, "internal error: a schema registry call panicked");
            }
            Error::new(500, "internal error while handling the request: see the broker's log")
        })
    }
}

#[cfg(test)]
mod tests {
    use std::net::Ipv4Addr;

    use security::Principal;

    use super::*;

    fn admit(workers: &Workers, method: &str, bytes: usize) -> Result<Job, Error> {
        let address = Ipv4Addr::LOCALHOST.into();
        let caller =
            Caller { principal: Principal::anonymous(), address, client_id: "".into(), listener: "".into() };
        workers.admit(Call::parse(method, "/subjects/a/versions/1", b"").unwrap(), caller, bytes)
    }

    #[test]
    fn waiting_changes_are_bounded_and_do_not_keep_reads_out() {
        let workers = Workers::default();
        let mut jobs: Vec<Job> = std::iter::from_fn(|| admit(&workers, "DELETE", 1).ok()).collect();
        assert_eq!(jobs.len(), ADMITTED_BYTES_MAX / CALL_BYTES_MIN);
        assert_eq!(admit(&workers, "DELETE", 1).unwrap_err().status(), 429);
        assert!(admit(&workers, "GET", 1).is_ok());
        jobs.pop();
        assert!(admit(&workers, "DELETE", 2 * CALL_BYTES_MIN).is_err());
        assert!(admit(&workers, "DELETE", 1).is_ok());
    }

    #[tokio::test]
    async fn panic_fails_only_its_own_call() {
        let workers = Workers::default();
        for _ in 0..=RUNNING_MAX {
            let failed: Result<(), Error> = workers.run(|| panic!("a bug")).await;
            assert_eq!(failed.unwrap_err().status(), 500);
        }
        assert_eq!(workers.run(|| 7).await, Ok(7));
    }
}
