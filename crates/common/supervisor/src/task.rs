//! The ways to run supervised work.

use std::future::poll_fn;
use std::io;
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::pin::Pin;
use std::task::Poll;
use std::thread;

use tokio::runtime::Handle;
use tokio::task::{JoinHandle, JoinSet};

use crate::state::{Policy, Supervisor};

/// Tasks are boxed, so that all with the same output share the runtime's task code. A task type for every future adds much to
/// the code that must be compiled.
type Boxed<'a, T> = Pin<Box<dyn Future<Output = T> + Send + 'a>>;

/// The name and the failure policy of some work. The `spawn` methods report a panic, and then pass it on to the join handle.
#[derive(Clone, Copy, Debug)]
pub struct Task {
    name: &'static str,
    policy: Policy,
}

impl Task {
    /// Describes work whose panic stops the node.
    #[must_use]
    pub const fn critical(name: &'static str) -> Self {
        Self { name, policy: Policy::Critical }
    }

    /// Describes one run of periodic work, which the caller repeats even after a panic. For a loop, use
    /// [`spawn_restarting`](crate::spawn_restarting).
    #[must_use]
    pub const fn restarted(name: &'static str) -> Self {
        Self { name, policy: Policy::Restarted }
    }

    /// Describes work for one connection, request or attempt. Its panic must leave nothing behind that others wait for.
    #[must_use]
    pub const fn isolated(name: &'static str) -> Self {
        Self { name, policy: Policy::Isolated }
    }

    /// Spawns `future` on the current runtime.
    pub fn spawn<T: Send + 'static>(self, future: impl Future<Output = T> + Send + 'static) -> JoinHandle<T> {
        tokio::spawn(self.supervise_future(Box::pin(future)))
    }

    /// Spawns `future` on `runtime`.
    pub fn spawn_on(self, runtime: &Handle, future: impl Future<Output = ()> + Send + 'static) {
        runtime.spawn(self.supervise_future(Box::pin(future)));
    }

    /// Spawns `future` as a member of `set`.
    pub fn spawn_in<T: Send + 'static>(
        self,
        set: &mut JoinSet<T>,
        future: impl Future<Output = T> + Send + 'static,
    ) {
        set.spawn(self.supervise_future(Box::pin(future)));
    }

    /// Runs `work` on the current runtime's blocking pool.
    pub fn spawn_blocking<T: Send + 'static>(
        self,
        work: impl FnOnce() -> T + Send + 'static,
    ) -> JoinHandle<T> {
        let work: Box<dyn FnOnce() -> T + Send> = Box::new(work);
        tokio::task::spawn_blocking(self.supervise(work))
    }

    /// Runs `work` on a new thread, which has the task's name.
    ///
    /// # Errors
    /// The system refuses another thread.
    pub fn spawn_thread(
        self,
        builder: thread::Builder,
        work: impl FnOnce() + Send + 'static,
    ) -> io::Result<thread::JoinHandle<()>> {
        builder.name(self.name.to_owned()).spawn(self.supervise(work))
    }

    /// Like [`Self::spawn_thread`], in `scope`. The scope panics at its end if `work` did.
    ///
    /// # Errors
    /// The system refuses another thread.
    pub fn spawn_scoped<'scope>(
        self,
        scope: &'scope thread::Scope<'scope, '_>,
        work: impl FnOnce() + Send + 'scope,
    ) -> io::Result<()> {
        thread::Builder::new().name(self.name.to_owned()).spawn_scoped(scope, self.supervise(work)).map(drop)
    }

    /// Runs `work` on this thread. Returns `None` after a panic.
    pub fn catch<T>(self, work: impl FnOnce() -> T) -> Option<T> {
        self.report(work).ok()
    }

    /// Runs `future` as a part of the current task. Returns `None` after a panic.
    pub fn catch_async<'a, T>(
        self,
        future: impl Future<Output = T> + Send + 'a,
    ) -> impl Future<Output = Option<T>> + Send + 'a
    where
        T: 'a,
    {
        let mut future: Boxed<'a, T> = Box::pin(future);
        poll_fn(move |context| {
            self.catch(|| future.as_mut().poll(context)).map_or(Poll::Ready(None), |poll| poll.map(Some))
        })
    }

    fn supervise_future<T>(self, mut future: Boxed<'static, T>) -> impl Future<Output = T> + Send {
        poll_fn(move |context| {
            self.report(|| future.as_mut().poll(context)).unwrap_or_else(|panic| resume_unwind(panic))
        })
    }

    /// Wraps `work` for another thread, which then belongs to this thread's node.
    fn supervise<T>(self, work: impl FnOnce() -> T) -> impl FnOnce() -> T {
        let supervisor = Supervisor::current();
        move || {
            supervisor.adopt_thread();
            self.report(work).unwrap_or_else(|panic| resume_unwind(panic))
        }
    }

    fn report<T>(self, work: impl FnOnce() -> T) -> thread::Result<T> {
        catch_unwind(AssertUnwindSafe(work)).inspect_err(|panic| {
            let formatted = panic.downcast_ref::<String>().map(String::as_str);
            let message = formatted.or_else(|| panic.downcast_ref::<&str>().copied());
            Supervisor::current().record_panic(self.name, self.policy, message.unwrap_or("no message"));
        })
    }
}
