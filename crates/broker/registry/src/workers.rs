//! Runs the calls that parse or compare schemas on the blocking pool, a few at a time.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use network::file_work;
use network::memory::{Account, Kind, Reservation};
use node::Node;
use schema_store::{Call, Context, Decision, Error, Response, State};
use supervisor::Task;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

use crate::access::{Access, Grant};
use crate::call::Caller;

/// Calls that use a thread at the same time, of reads and of changes each.
const RUNNING_MAX: usize = 2;
/// Longest wait for a thread and for room in the memory budget.
const QUEUE_TIMEOUT: Duration = Duration::from_secs(15);
/// Smaller responses do not count against the memory budget.
const SMALL_RESPONSE_BYTES: usize = 16 << 10;
/// Size of the requests in progress, for reads and for changes each. Changes that wait for a leader thus never keep reads out.
const ADMITTED_BYTES_MAX: usize = 32 << 20;
/// Smaller requests count as this size, which limits their number.
const CALL_BYTES_MIN: usize = 32 << 10;

#[derive(Debug, Default)]
pub(crate) struct Workers {
    reads: Lane,
    changes: Lane,
}

#[derive(Debug)]
struct Lane {
    running: Arc<Semaphore>,
    /// One permit for each byte.
    room: Arc<Semaphore>,
}

/// A response body that counts against the memory budget until it is dropped.
struct ReservedBody {
    body: Bytes,
    _memory: Reservation,
}

impl AsRef<[u8]> for ReservedBody {
    fn as_ref(&self) -> &[u8] {
        &self.body
    }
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

impl Default for Lane {
    fn default() -> Self {
        Self {
            running: Arc::new(Semaphore::new(RUNNING_MAX)),
            room: Arc::new(Semaphore::new(ADMITTED_BYTES_MAX)),
        }
    }
}

impl Lane {
    /// Waits for a thread, and then for `is_ready`.
    async fn enter(&self, is_ready: impl Future<Output = ()>) -> Result<OwnedSemaphorePermit, Error> {
        let entered = async {
            let permit = Arc::clone(&self.running).acquire_owned().await.ok();
            is_ready.await;
            permit
        };
        let permit = tokio::time::timeout(QUEUE_TIMEOUT, entered).await.ok().flatten();
        permit
            .ok_or_else(|| Error::timed_out("timed out behind other requests to the schema registry: retry"))
    }
}

impl Workers {
    /// Admits a call whose request has `bytes`.
    ///
    /// # Errors
    /// Too many calls are in progress.
    pub(crate) fn admit(&self, call: Call, caller: Caller, bytes: usize) -> Result<Job, Error> {
        let room = if call.is_write() { &self.changes.room } else { &self.reads.room };
        let permits = u32::try_from(bytes.max(CALL_BYTES_MIN)).unwrap_or(u32::MAX);
        match Arc::clone(room).try_acquire_many_owned(permits) {
            Ok(admission) => Ok(Job { call, caller, forwarded_by: None, _admission: admission }),
            Err(_) => {
                Err(Error::new(429, "the schema registry has too many requests in progress: retry later"))
            }
        }
    }

    /// Answers a read once the memory budget has room for responses, which can be much larger than their requests.
    pub(crate) async fn read(
        &self,
        node: &Arc<Node>,
        job: Job,
        state: Arc<State>,
    ) -> Result<Response, Error> {
        let (node, account) = (Arc::clone(node), Account::new(node.connections.budget()));
        let has_room = async {
            if account.budget().is_exhausted(Kind::Responses) {
                account.reservation(Kind::Responses).grow(0, 1).await;
            }
        };
        let permit = self.reads.enter(has_room).await?;
        let job = Arc::new(job);
        run(Some(permit), move || {
            let answer = |context: &Context<'_>| schema_store::read(&state, &job.call, context);
            let mut response = Access::new(&node, &job.caller).with_context(false, answer);
            if response.body.len() > SMALL_RESPONSE_BYTES {
                let memory = account.reservation(Kind::Responses).with_allocated(response.body.len());
                response.body =
                    Bytes::from_owner(ReservedBody { body: response.body.clone(), _memory: memory });
            }
            response
        })
        .await
    }

    pub(crate) async fn decide(
        &self,
        node: &Arc<Node>,
        job: &Arc<Job>,
        state: Arc<State>,
    ) -> Result<Decided, Error> {
        let permit = self.changes.enter(async {}).await?;
        let (node, job) = (Arc::clone(node), Arc::clone(job));
        run(Some(permit), move || decide(&node, &job, state, false)).await
    }

    /// Decides without queueing, for the writer, which makes one change at a time.
    pub(crate) async fn decide_now(
        node: &Arc<Node>,
        job: &Arc<Job>,
        state: Arc<State>,
        read_only: bool,
    ) -> Result<Decided, Error> {
        let (node, job) = (Arc::clone(node), Arc::clone(job));
        run(None, move || decide(&node, &job, state, read_only)).await
    }
}

fn decide(node: &Node, job: &Job, state: Arc<State>, read_only: bool) -> Decided {
    let access = Access::for_change(node, &job.caller);
    let decision = access.with_context(read_only, |context| schema_store::decide(&state, &job.call, context));
    let grant = access.finish(!decision.records.is_empty());
    Decided { decision, state, grant }
}

/// # Errors
/// `work` panicked, or the broker is stopping.
async fn run<T: Send + 'static>(
    permit: Option<OwnedSemaphorePermit>,
    work: impl FnOnce() -> T + Send + 'static,
) -> Result<T, Error> {
    let done = file_work::begin(Task::isolated("registry-call"), move || {
        // The thread owns the permit, so that a caller who disconnects does not free it early.
        let _permit = permit;
        work()
    });
    done.await.map_err(|_| Error::new(500, "internal error while handling the request: see the broker's log"))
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
        let lane = Lane::default();
        for _ in 0..=RUNNING_MAX {
            let failed: Result<(), Error> = run(lane.enter(async {}).await.ok(), || panic!("a bug")).await;
            assert_eq!(failed.unwrap_err().status(), 500);
        }
        assert_eq!(lane.running.available_permits(), RUNNING_MAX);
    }
}
