//! Starts a simulation, and injects faults into it. All functions but [`run`] panic outside a simulation.

use std::io;
use std::os::fd::{FromRawFd as _, OwnedFd};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use crate::host::{self, Signal};
use crate::scheduler::Caller;
use crate::state::{Kind, Link, MachineId, Phase, ProcessId, Resolver, State, Status};

/// Runs `main` in a new simulation, on a machine named `main`. Time stops when it returns, and the threads that are left never
/// run again. They are not freed either.
///
/// Nothing else may run in the process meanwhile, not even another test. If an outside thread holds the lock of a static variable,
/// the simulation does not see it released, and reports a deadlock.
///
/// # Panics
/// If `main` does.
pub fn run<T: Send + 'static>(seed: u64, main: impl FnOnce() -> T + Send + 'static) -> T {
    let mut state = State::new(seed);
    let machine = state.add_machine("main");
    let process = state.add_process(machine);
    let thread = state.add_thread(process);
    state.ready.clear();
    let caller = Caller { simulation: Box::leak(Box::new(Mutex::new(state))), thread };
    let result = Arc::new((Mutex::new(None), Signal::default()));
    let shared = Arc::clone(&result);
    // A channel would allocate only if it had to wait. Addresses must not depend on which of the two threads is faster.
    let [started, released]: &[Signal; 2] = Box::leak(Box::default());
    std::thread::spawn(move || {
        started.give();
        host::stay_on_this_cpu();
        released.take();
        caller.begin();
        // A thread that starts inside the simulation has drawn no hash seeds from the real system.
        let outcome = std::thread::spawn(main).join();
        *shared.0.lock().unwrap_or_else(std::sync::PoisonError::into_inner) = Some(outcome);
        shared.1.give();
        released.take();
    });
    started.take();
    released.give();
    result.1.take();
    match result.0.lock().ok().and_then(|mut outcome| outcome.take()) {
        Some(Ok(value)) => value,
        Some(Err(panic)) => std::panic::resume_unwind(panic),
        None => unreachable!("the outcome is stored before the signal is given"),
    }
}

fn caller() -> Caller {
    Caller::current().unwrap_or_else(|| unreachable!("this thread is not in a simulation"))
}

/// Returns the time since the start. Unlike the clocks, it never switches threads.
#[must_use]
pub fn elapsed() -> Duration {
    caller().state().now
}

/// Returns the process of the calling thread, or `None` outside a simulation.
#[must_use]
pub fn current_process() -> Option<Process> {
    Caller::current().map(|caller| Process(caller.state().threads[caller.thread].process))
}

/// Makes one in `rarity` system calls switch threads although the caller could continue. With 0, the default, none does.
pub fn set_preemption(rarity: usize) {
    caller().state().preemption = rarity;
}

/// Steps the wall clocks of all machines.
pub fn step_wall_clock(by_ms: i64) {
    caller().state().wall_clock_offset_ms += by_ms;
}

/// Waits until all other threads wait. Simulated time passes only for their work.
pub fn settle() {
    drop(caller().settle());
}

/// Returns a descriptor for `pread` and `sendfile`, whose contents come from `read_at`.
pub fn open_file(read_at: impl Fn(&mut [u8], u64) -> io::Result<usize> + Send + Sync + 'static) -> OwnedFd {
    let fd = caller().state().open(Kind::File(Arc::new(read_at)));
    #[allow(unsafe_code)]
    // SAFETY: the descriptor is new, and `close` accepts virtual ones.
    unsafe {
        OwnedFd::from_raw_fd(fd)
    }
}

/// A machine with a host name and one IPv4 address.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Machine(MachineId);

impl Machine {
    #[must_use]
    pub fn new(name: &str) -> Self {
        Self(caller().state().add_machine(name))
    }

    #[must_use]
    pub fn named(name: &str) -> Option<Self> {
        caller().state().machines.iter().position(|machine| machine.name == name).map(Self)
    }

    #[must_use]
    pub fn name(self) -> String {
        caller().state().machines[self.0].name.clone()
    }

    /// Starts a process, and switches the machine on if it is off. The process remains until it is killed, even if `main` returns.
    pub fn spawn(self, main: impl FnOnce() + Send + 'static) -> Process {
        let caller = caller();
        let mut state = caller.state();
        let process = state.add_process(self.0);
        // A thread belongs to the process of the thread that starts it. Starting one never switches threads.
        let own = std::mem::replace(&mut state.threads[caller.thread].process, process);
        drop(state);
        std::thread::spawn(main);
        caller.state().threads[caller.thread].process = own;
        Process(process)
    }

    /// Kills the machine's processes without telling their peers. It then answers nothing.
    pub fn power_off(self) {
        caller().settle().power_off(self.0);
    }

    /// Switches the machine on, so that it refuses connections.
    pub fn power_on(self) {
        caller().state().machines[self.0].is_on = true;
    }

    /// Sets how far the machine's clocks are ahead. No process may be running on it: the monotonic clock moves too, so that code which compares
    /// the two in a static variable does not take another machine's reading for a step.
    pub fn set_clock_skew(self, skew_ms: i64) {
        caller().state().machines[self.0].skew_ms = skew_ms;
    }

    /// Delays the packets between two machines by the smaller of their distances, whatever their link.
    pub fn set_distance(self, distance: Duration) {
        caller().state().machines[self.0].distance = distance;
    }

    /// Sets what happens to packets from this machine to `other`.
    pub fn set_link(self, other: Self, link: Link) {
        caller().state().links.insert((self.0, other.0), link);
    }

    pub fn set_resolver(self, resolver: Resolver) {
        caller().state().machines[self.0].resolver = resolver;
    }

    /// Drops all further packets of the connections that are open between two machines. New connections work.
    pub fn silence_connections(self, other: Self) {
        let mut state = caller().state();
        for (from, to) in [(self.0, other.0), (other.0, self.0)] {
            let address = state.machines[to].address;
            let sockets =
                state.sockets.values_mut().filter(|it| it.machine == from && *it.remote.ip() == address);
            sockets
                .filter(|it| matches!(it.phase, Phase::Connected { .. }))
                .for_each(|it| it.is_silenced = true);
        }
    }

    /// Exchanges the addresses of two machines, both of which should be off. Their names follow them.
    pub fn swap_addresses(self, other: Self) {
        let mut state = caller().state();
        let (own, theirs) = (state.machines[self.0].address, state.machines[other.0].address);
        (state.machines[self.0].address, state.machines[other.0].address) = (theirs, own);
        (state.machines[self.0].former_address, state.machines[other.0].former_address) = (own, theirs);
    }
}

/// A group of threads and their sockets. All processes share one address space, and so their static variables.
///
/// A process is stopped only while all threads wait, so that none of them holds the short lock of such a variable.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Process(ProcessId);

impl Process {
    #[must_use]
    pub fn machine(self) -> Machine {
        Machine(caller().state().processes[self.0].machine)
    }

    /// Like SIGKILL: no destructor runs, and the sockets are closed.
    pub fn kill(self) {
        caller().settle().kill(self.0);
    }

    /// Like SIGSTOP: the machine still accepts connections and data.
    pub fn pause(self) {
        let process = &mut caller().settle().processes[self.0];
        if process.status == Status::Running {
            process.status = Status::Paused;
        }
    }

    pub fn resume(self) {
        let state = &mut *caller().state();
        let process = &mut state.processes[self.0];
        if process.status == Status::Paused {
            process.status = Status::Running;
            state.ready.append(&mut process.held);
        }
    }

    #[must_use]
    pub fn open_sockets(self) -> usize {
        caller().state().sockets_of(self.0).len()
    }
}
