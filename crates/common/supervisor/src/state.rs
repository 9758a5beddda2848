//! A node's record of its panics and of its fatal error.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, OnceLock};

use parking_lot::Mutex;
use tokio::sync::watch;
use tokio::time::Instant;

thread_local! {
    static CURRENT: RefCell<Arc<Supervisor>> = RefCell::default();
}

/// The consequence of a task's panic.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Policy {
    /// The node stops.
    Critical,
    /// The task runs again after a pause.
    Restarted,
    /// Only the task ends.
    Isolated,
}

impl Policy {
    pub const ALL: [Self; 3] = [Self::Critical, Self::Restarted, Self::Isolated];

    /// Returns the name in logs and metric labels.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::Critical => "critical",
            Self::Restarted => "restarted",
            Self::Isolated => "isolated",
        }
    }
}

/// The panics of all tasks with the same name and policy.
#[derive(Clone, Copy, Debug)]
pub struct Panics {
    pub task: &'static str,
    pub policy: Policy,
    pub count: u64,
    pub last_at: Instant,
}

/// Collects the failures of one node. Several nodes can share a process, so each thread refers to the supervisor of its node,
/// as it does to its tokio runtime.
#[derive(Debug, Default)]
pub struct Supervisor {
    id: OnceLock<u64>,
    panics: Mutex<BTreeMap<(Policy, &'static str), Panics>>,
    failure: watch::Sender<Option<String>>,
}

impl Supervisor {
    /// Returns the supervisor of this thread's node. A thread outside any node has one of its own.
    #[must_use]
    pub fn current() -> Arc<Self> {
        CURRENT.with_borrow(Arc::clone)
    }

    /// Returns a number that no other supervisor of this process has.
    #[must_use]
    pub fn id(&self) -> u64 {
        static NEXT: AtomicU64 = AtomicU64::new(0);
        *self.id.get_or_init(|| NEXT.fetch_add(1, Ordering::Relaxed))
    }

    /// Makes this the current thread's supervisor. Threads that a [`Task`](crate::Task) starts inherit it. The threads of a runtime
    /// must call this when they start.
    pub fn adopt_thread(self: &Arc<Self>) {
        CURRENT.set(Arc::clone(self));
    }

    /// Records a fatal error, which stops the node. Only the first reason is kept.
    pub fn fail(&self, reason: String) {
        self.failure.send_if_modified(|failure| {
            let is_first = failure.is_none();
            failure.get_or_insert(reason);
            is_first
        });
    }

    /// Returns the reason of the fatal error, if there was one.
    #[must_use]
    pub fn failure(&self) -> Option<String> {
        self.failure.borrow().clone()
    }

    /// Waits for a fatal error and returns its reason.
    pub async fn failed(&self) -> String {
        let mut failure = self.failure.subscribe();
        let failed = failure.wait_for(Option::is_some).await.ok().and_then(|reason| reason.clone());
        failed.unwrap_or_default()
    }

    /// Returns the tasks that have panicked, those with the gravest policy first.
    #[must_use]
    pub fn panics(&self) -> Vec<Panics> {
        self.panics.lock().values().copied().collect()
    }

    /// Returns the number of panics in tasks with this policy.
    #[must_use]
    pub fn panic_count(&self, policy: Policy) -> u64 {
        self.panics.lock().values().filter(|panics| panics.policy == policy).map(|panics| panics.count).sum()
    }

    pub(crate) fn record_panic(&self, task: &'static str, policy: Policy, message: &str) {
        tracing::error!(task, policy = policy.name(), panic = message, "internal error: a task panicked");
        let last_at = Instant::now();
        self.panics
            .lock()
            .entry((policy, task))
            .and_modify(|panics| *panics = Panics { count: panics.count + 1, last_at, ..*panics })
            .or_insert(Panics { task, policy, count: 1, last_at });
        if policy == Policy::Critical {
            self.fail(format!("internal error: task {task} panicked: {message}"));
        }
    }
}
