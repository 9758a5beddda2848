//! Runs one thread at a time, chosen at random among those that are ready.
//!
//! The threads are real, so that they have their own stacks and thread-local variables. All but one wait for their baton. A thread
//! passes it on only inside a call to the C library.

use std::cell::Cell;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use crate::baton::Baton;
use crate::state::{Event, ProcessId, State, Status, Thread, ThreadId};

/// The time that each call takes, so that a loop that polls the clock ends.
const CALL_TIME: Duration = Duration::from_micros(1);
/// So many calls without a moment in which all threads wait mean that one of them spins.
const CALLS_WITHOUT_IDLING_MAX: u64 = 3_000_000;

pub(crate) type Guard = MutexGuard<'static, State>;

thread_local! {
    static CURRENT: Cell<Option<Caller>> = const { Cell::new(None) };
}

/// A thread of a simulation.
#[derive(Clone, Copy)]
pub(crate) struct Caller {
    /// Never contended.
    pub(crate) simulation: &'static Mutex<State>,
    pub(crate) thread: ThreadId,
}

impl Caller {
    /// Returns the calling thread, if it belongs to a simulation.
    pub(crate) fn current() -> Option<Self> {
        CURRENT.get()
    }

    pub(crate) fn state(self) -> Guard {
        self.simulation.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Begins a call, before which another thread may run.
    pub(crate) fn enter(self) -> Guard {
        let mut state = self.state();
        state.now += CALL_TIME;
        state.calls_since_idle += 1;
        if state.calls_since_idle > CALLS_WITHOUT_IDLING_MAX {
            state.calls_since_idle = 0;
            drop(state);
            unreachable!("a thread spins: {CALLS_WITHOUT_IDLING_MAX} system calls without waiting");
        }
        let preemption = state.preemption;
        if preemption > 0 && state.random.one_in(preemption) { self.yield_now(state) } else { state }
    }

    pub(crate) fn yield_now(self, mut state: Guard) -> Guard {
        state.ready.push(self.thread);
        self.switch(state)
    }

    /// Waits to be woken, or for `deadline`. Returns whether that has passed.
    pub(crate) fn block(self, mut state: Guard, deadline: Option<Duration>) -> (Guard, bool) {
        let timer = deadline.map(|at| state.schedule(at, Event::Timeout(self.thread)));
        let thread = &mut state.threads[self.thread];
        (thread.is_blocked, thread.has_timed_out, thread.timer) = (true, false, timer);
        let state = self.switch(state);
        let has_timed_out = state.threads[self.thread].has_timed_out;
        (state, has_timed_out)
    }

    /// Waits until all other threads wait.
    pub(crate) fn settle(self) -> Guard {
        let mut state = self.state();
        state.settling.push_back(self.thread);
        self.switch(state)
    }

    fn switch(self, mut state: Guard) -> Guard {
        let next = state.next_thread();
        if next == self.thread {
            return state;
        }
        let (own, theirs) = (state.threads[self.thread].baton, state.threads[next].baton);
        drop(state);
        own.pass_to(theirs);
        self.state()
    }

    /// Makes the calling thread this one. It must have the baton.
    pub(crate) fn begin(self) {
        CURRENT.set(Some(self));
    }

    /// Passes the baton on for the last time. The real thread never ends, because it would free memory while others run.
    pub(crate) fn exit(self) {
        let mut state = self.state();
        state.threads[self.thread].has_exited = true;
        if let Some(joiner) = state.threads[self.thread].joiner {
            state.wake(joiner);
        }
        drop(self.switch(state));
    }

    /// Waits at a futex. Returns whether `deadline` has passed.
    pub(crate) fn wait_at(self, mut state: Guard, address: usize, deadline: Option<Duration>) -> bool {
        state.futexes.entry(address).or_default().push_back(self.thread);
        let (mut state, has_timed_out) = self.block(state, deadline);
        if has_timed_out {
            state.remove_waiters(address, |id| id == self.thread);
        }
        has_timed_out
    }
}

impl State {
    /// Adds a thread that is ready to run.
    pub(crate) fn add_thread(&mut self, process: ProcessId) -> ThreadId {
        self.threads.push(Thread {
            baton: Box::leak(Box::<Baton>::default()),
            process,
            is_blocked: false,
            timer: None,
            has_timed_out: false,
            has_exited: false,
            joiner: None,
        });
        self.ready.push(self.threads.len() - 1);
        self.threads.len() - 1
    }

    /// Wakes up to `count` threads that wait at a futex, and returns their number.
    pub(crate) fn wake_at(&mut self, address: usize, count: usize) -> usize {
        let is_waiting = |id: &ThreadId| {
            let thread = &self.threads[*id];
            thread.is_blocked && self.processes[thread.process].status != Status::Killed
        };
        let waiters = self.futexes.get(&address).into_iter().flatten().copied();
        let woken: Vec<ThreadId> = waiters.filter(is_waiting).take(count).collect();
        self.remove_waiters(address, |id| woken.contains(&id));
        woken.iter().for_each(|id| self.wake(*id));
        woken.len()
    }

    fn remove_waiters(&mut self, address: usize, is_removed: impl Fn(ThreadId) -> bool) {
        let Some(waiters) = self.futexes.get_mut(&address) else { return };
        waiters.retain(|id| !is_removed(*id));
        if waiters.is_empty() {
            self.futexes.remove(&address);
        }
    }

    /// Chooses the thread to run. While none is ready, time advances to the next timer.
    fn next_thread(&mut self) -> ThreadId {
        loop {
            while let Some(due) = self.timers.first_entry().filter(|first| first.key().0 <= self.now) {
                match due.remove() {
                    Event::Timeout(id) => {
                        self.threads[id].has_timed_out = true;
                        self.wake(id);
                    }
                    Event::Transmit(fd) => self.transmit(fd),
                    Event::KeepAlive(fd) => self.keep_alive(fd),
                }
            }
            if !self.ready.is_empty() {
                let index = self.random.below(self.ready.len());
                return self.ready.swap_remove(index);
            }
            self.calls_since_idle = 0;
            if let Some(id) = self.settling.pop_front() {
                return id;
            }
            let Some(((at, _), _)) = self.timers.first_key_value() else {
                // A panic would need the state, to read the clock.
                eprintln!("deadlock: all threads of the simulation wait without a timeout");
                std::process::abort();
            };
            self.now = *at;
        }
    }
}
