//! Runs the calls that parse or compare schemas on the blocking pool, a few at a time and within the memory budget.

use std::cell::RefCell;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use network::file_work;
use network::memory::{Account, Kind, MemoryBudget, Reservation};
use node::Node;
use parking_lot::Mutex;
use schema_store::{Call, Context, Decision, Error, Memory, Response, State};
use supervisor::Task;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

use crate::access::{Access, Grant};
use crate::call::Caller;
use crate::shares::{Lease, Shares};

/// Calls that use a thread at the same time, of reads and of changes each.
const RUNNING_MAX: usize = 2;
/// Longest wait for a thread and for room in the memory budget.
const QUEUE_TIMEOUT: Duration = Duration::from_secs(15);
/// Smaller responses do not count against the memory budget.
const SMALL_RESPONSE_BYTES: usize = 16 << 10;
/// Size of one user's calls in progress, for reads and for changes each. Changes that wait for a leader thus never keep reads out. All
/// users together get twice as much.
const USER_BYTES_MAX: usize = 32 << 20;
/// Number of one user's calls in progress. Each counts as at least this fraction of the user's bytes.
const USER_CALLS_MAX: usize = 1024;

#[derive(Debug)]
pub(crate) struct Workers {
    reads: Lane,
    changes: Lane,
    /// The memory with which running calls parse and compare schemas.
    working_memory: Arc<Shares>,
}

#[derive(Debug)]
struct Lane {
    running: Arc<Semaphore>,
    admitted: Arc<Shares>,
}

/// The permits to use a thread: the user's and the lane's.
type Turn = [OwnedSemaphorePermit; 2];

/// The working memory of a running call.
struct WorkingMemory {
    account: Arc<Account>,
    held: RefCell<(Lease, Option<Reservation>)>,
}

impl WorkingMemory {
    fn new(node: &Node, job: &Job) -> Self {
        let lease = job.working_memory.lease(&job.caller.principal);
        Self { account: Account::new(node.connections.budget()), held: RefCell::new((lease, None)) }
    }
}

impl Memory for WorkingMemory {
    fn reserve(&self, bytes: usize) -> bool {
        let (lease, reservation) = &mut *self.held.borrow_mut();
        // A reservation's final size cannot change, so a new one replaces it.
        *reservation = None;
        lease.try_grow(bytes)
            && reservation.insert(self.account.reservation(Kind::Handlers)).try_grow(bytes, bytes)
    }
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
    request_bytes: usize,
    admission: Mutex<Lease>,
    working_memory: Arc<Shares>,
}

/// A decision, with what it was based on.
#[derive(Clone, Debug)]
pub(crate) struct Decided {
    pub(crate) decision: Decision,
    pub(crate) state: Arc<State>,
    pub(crate) grant: Option<Grant>,
}

impl Lane {
    fn new(budget: &MemoryBudget) -> Self {
        // The bodies of waiting calls are in the budget's share of requests, which producers need too.
        let user_bytes = USER_BYTES_MAX.min(budget.share_bytes(Kind::Requests) / 8);
        let admitted = Shares::new(user_bytes, 2 * user_bytes, RUNNING_MAX);
        Self { running: Arc::new(Semaphore::new(RUNNING_MAX)), admitted }
    }

    /// Waits for a thread, and then for `is_ready`. Only a few calls of each user are in the lane's queue, so users take turns.
    async fn enter(&self, job: &Job, is_ready: impl Future<Output = ()>) -> Result<Turn, Error> {
        let of_user = Arc::clone(&job.admission.lock().turns);
        let entered = async {
            let of_user = of_user.acquire_owned().await.ok()?;
            let of_lane = Arc::clone(&self.running).acquire_owned().await.ok()?;
            is_ready.await;
            Some([of_user, of_lane])
        };
        let turn = tokio::time::timeout(QUEUE_TIMEOUT, entered).await.ok().flatten();
        turn.ok_or_else(|| Error::timed_out("timed out behind other requests to the schema registry: retry"))
    }
}

fn too_many_calls() -> Error {
    Error::too_many_requests("too many requests are in progress")
}

impl Workers {
    pub(crate) fn new(budget: &MemoryBudget) -> Self {
        let working_memory = Shares::new(budget.reservation_bytes_max(Kind::Handlers), usize::MAX, 0);
        Self { reads: Lane::new(budget), changes: Lane::new(budget), working_memory }
    }

    /// Admits a call whose request has `request_bytes`.
    ///
    /// # Errors
    /// Too many calls are in progress.
    pub(crate) fn admit(&self, call: Call, caller: Caller, request_bytes: usize) -> Result<Job, Error> {
        let admitted = if call.is_write() { &self.changes.admitted } else { &self.reads.admitted };
        let mut lease = admitted.lease(&caller.principal);
        if !lease.try_grow(request_bytes.max(admitted.user_bytes_max() / USER_CALLS_MAX)) {
            return Err(too_many_calls());
        }
        let (admission, working_memory) = (Mutex::new(lease), Arc::clone(&self.working_memory));
        Ok(Job { call, caller, forwarded_by: None, request_bytes, admission, working_memory })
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
        let turn = self.reads.enter(&job, has_room).await?;
        let job = Arc::new(job);
        run(Some(turn), move || {
            let memory = WorkingMemory::new(&node, &job);
            let answer = |context: &Context<'_>| schema_store::read(&state, &job.call, context);
            let mut response = Access::new(&node, &job.caller).with_context(false, &memory, answer);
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
        let turn = self.changes.enter(job, async {}).await?;
        let (node, job) = (Arc::clone(node), Arc::clone(job));
        run(Some(turn), move || decide(&node, &job, state, false)).await?
    }

    /// Decides without queueing, for the writer, which makes one change at a time.
    pub(crate) async fn decide_now(
        node: &Arc<Node>,
        job: &Arc<Job>,
        state: Arc<State>,
        read_only: bool,
    ) -> Result<Decided, Error> {
        let (node, job) = (Arc::clone(node), Arc::clone(job));
        run(None, move || decide(&node, &job, state, read_only)).await?
    }
}

fn decide(node: &Node, job: &Job, state: Arc<State>, read_only: bool) -> Result<Decided, Error> {
    let (access, memory) = (Access::for_change(node, &job.caller), WorkingMemory::new(node, job));
    let decision =
        access.with_context(read_only, &memory, |context| schema_store::decide(&state, &job.call, context));
    // Records wait for their turn to be written, and can be much larger than their request.
    let sizes = decision.records.iter().map(|it| it.key.len() + it.value.as_ref().map_or(0, Bytes::len));
    let bytes = job.request_bytes + decision.response.body.len() + sizes.sum::<usize>();
    let fits = decision.records.is_empty() || job.admission.lock().try_grow(bytes);
    let grant = access.finish(fits && !decision.records.is_empty());
    if fits { Ok(Decided { decision, state, grant }) } else { Err(too_many_calls()) }
}

/// # Errors
/// `work` panicked, or the broker is stopping.
async fn run<T: Send + 'static>(
    turn: Option<Turn>,
    work: impl FnOnce() -> T + Send + 'static,
) -> Result<T, Error> {
    let done = file_work::begin(Task::isolated("registry-call"), move || {
        // The thread owns the turn, so that a caller who disconnects does not free it early.
        let _turn = turn;
        work()
    });
    done.await.map_err(|_| Error::new(500, "internal error while handling the request: see the broker's log"))
}

#[cfg(test)]
mod tests {
    use std::net::Ipv4Addr;

    use futures_util::FutureExt as _;
    use security::Principal;

    use super::*;

    fn workers() -> Workers {
        Workers::new(&MemoryBudget::new(1 << 30, None))
    }

    fn admit(workers: &Workers, user: &str, method: &str, bytes: usize) -> Result<Job, Error> {
        let (principal, address) = (Arc::new(Principal::new("User", user)), Ipv4Addr::LOCALHOST.into());
        let caller = Caller { principal, address, client_id: "".into(), listener: "".into() };
        workers.admit(Call::parse(method, "/subjects/a/versions/1", Bytes::new()).unwrap(), caller, bytes)
    }

    #[test]
    fn waiting_changes_are_bounded_and_keep_neither_reads_nor_other_users_out() {
        let workers = workers();
        let mut jobs: Vec<Job> = std::iter::from_fn(|| admit(&workers, "a", "DELETE", 1).ok()).collect();
        assert_eq!(jobs.len(), USER_CALLS_MAX);
        assert_eq!(admit(&workers, "a", "DELETE", 1).unwrap_err().status(), 429);
        assert!(admit(&workers, "a", "GET", 1).is_ok() && admit(&workers, "b", "DELETE", 1).is_ok());
        jobs.pop();
        assert!(admit(&workers, "a", "DELETE", 2 * USER_BYTES_MAX / USER_CALLS_MAX).is_err());
        assert!(admit(&workers, "a", "DELETE", 1).is_ok());
    }

    #[tokio::test]
    async fn users_take_turns() {
        let workers = workers();
        let jobs = ["a", "a", "a", "b"].map(|user| admit(&workers, user, "GET", 1).unwrap());
        let [first, second, mut third, mut other] =
            jobs.each_ref().map(|job| Box::pin(workers.reads.enter(job, async {})));
        let (first, _second) = (first.await, second.await);
        assert!((&mut third).now_or_never().is_none() && (&mut other).now_or_never().is_none());
        drop(first);
        assert!((&mut third).now_or_never().is_none());
        assert!(other.await.is_ok());
    }

    #[tokio::test]
    async fn panic_fails_only_its_own_call() {
        let workers = workers();
        let job = admit(&workers, "a", "GET", 1).unwrap();
        for _ in 0..=RUNNING_MAX {
            let turn = workers.reads.enter(&job, async {}).await.ok();
            let failed: Result<(), Error> = run(turn, || panic!("a bug")).await;
            assert_eq!(failed.unwrap_err().status(), 500);
        }
        assert_eq!(workers.reads.running.available_permits(), RUNNING_MAX);
    }
}
