//! The state of one simulation. Only the running thread has access to it.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::ffi::c_int;
use std::io;
use std::net::{Ipv4Addr, SocketAddrV4};
use std::sync::Arc;
use std::time::Duration;

use model::SeededRandom;

use crate::baton::Baton;

pub(crate) type ThreadId = usize;
pub(crate) type ProcessId = usize;
pub(crate) type MachineId = usize;
pub(crate) type Fd = c_int;
pub(crate) type Errno = c_int;
/// A timer's time, and a serial number that orders timers with the same time.
pub(crate) type TimerKey = (Duration, u64);
/// Reads a file at a position.
pub(crate) type Reader = Arc<dyn Fn(&mut [u8], u64) -> io::Result<usize> + Send + Sync>;

/// Virtual descriptors start here, above all real ones. They are never reused.
pub(crate) const FIRST_FD: Fd = 1 << 24;

pub(crate) struct State {
    /// Time since the start of the simulation.
    pub(crate) now: Duration,
    pub(crate) wall_clock_offset_ms: i64,
    pub(crate) random: SeededRandom,
    /// Source of `getrandom`. It is separate so that a program's use of it does not change the schedule.
    pub(crate) entropy: SeededRandom,
    pub(crate) timers: BTreeMap<TimerKey, Event>,
    serial: u64,

    pub(crate) threads: Vec<Thread>,
    pub(crate) ready: Vec<ThreadId>,
    /// Threads that wait until no other is ready.
    pub(crate) settling: VecDeque<ThreadId>,
    pub(crate) futexes: BTreeMap<usize, VecDeque<ThreadId>>,
    /// One in this many calls switches to another thread. 0 means none.
    pub(crate) preemption: usize,
    pub(crate) calls_since_idle: u64,

    pub(crate) processes: Vec<ProcessState>,
    pub(crate) machines: Vec<MachineState>,
    pub(crate) links: BTreeMap<(MachineId, MachineId), Link>,
    pub(crate) descriptors: BTreeMap<Fd, Descriptor>,
    pub(crate) epolls: Vec<Epoll>,
    /// A socket outlives its descriptor until its last data has left.
    pub(crate) sockets: BTreeMap<Fd, Socket>,
    pub(crate) listeners: BTreeMap<(MachineId, u16), Fd>,
    next_fd: Fd,
}

#[derive(Clone, Copy)]
pub(crate) enum Event {
    Timeout(ThreadId),
    Transmit(Fd),
    KeepAlive(Fd),
}

pub(crate) struct Thread {
    pub(crate) baton: &'static Baton,
    pub(crate) process: ProcessId,
    pub(crate) is_blocked: bool,
    pub(crate) timer: Option<TimerKey>,
    pub(crate) has_timed_out: bool,
    pub(crate) has_exited: bool,
    pub(crate) joiner: Option<ThreadId>,
}

pub(crate) struct ProcessState {
    pub(crate) machine: MachineId,
    pub(crate) status: Status,
    /// Threads that were woken during a pause.
    pub(crate) held: Vec<ThreadId>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Status {
    Running,
    Paused,
    Killed,
}

pub(crate) struct MachineState {
    pub(crate) name: String,
    pub(crate) address: Ipv4Addr,
    /// Its address before the last change.
    pub(crate) former_address: Ipv4Addr,
    pub(crate) resolver: Resolver,
    pub(crate) is_on: bool,
    pub(crate) next_port: u16,
    /// How far both of its clocks are ahead.
    pub(crate) skew_ms: i64,
    pub(crate) distance: Duration,
}

/// How a machine's look-ups of other machines' names behave.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Resolver {
    pub delay: Duration,
    /// No name server responds.
    pub fails: bool,
    /// The answer is the address that the machine had before its last change.
    pub is_stale: bool,
    /// The number of addresses before the right one, at which nothing responds.
    pub silent_addresses: u8,
}

/// What happens to the packets that one machine sends to another.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Link {
    /// Percentage of packets that are dropped, without notice.
    pub loss: u8,
    /// Added to the base latency.
    pub delay: Duration,
    /// The lowest and highest port to which a firewall drops all packets. The sender's own listeners still answer.
    pub blocked_ports: Option<(u16, u16)>,
    /// The firewall answers with a reset instead.
    pub rejects: bool,
}

pub(crate) struct Descriptor {
    pub(crate) kind: Kind,
    pub(crate) watch: Option<Watch>,
}

#[derive(Clone)]
pub(crate) enum Kind {
    Epoll(usize),
    Counter(u64),
    Socket,
    File(Reader),
}

/// A descriptor's registration with an epoll instance.
#[derive(Clone, Copy)]
pub(crate) struct Watch {
    pub(crate) epoll: usize,
    pub(crate) events: u32,
    pub(crate) token: u64,
}

#[derive(Default)]
pub(crate) struct Epoll {
    /// Descriptors whose state has changed since the last wait.
    pub(crate) changed: BTreeSet<Fd>,
    pub(crate) waiter: Option<ThreadId>,
}

pub(crate) struct Socket {
    pub(crate) process: ProcessId,
    pub(crate) machine: MachineId,
    pub(crate) local: SocketAddrV4,
    pub(crate) remote: SocketAddrV4,
    pub(crate) phase: Phase,
    /// Reported once, by the next call.
    pub(crate) error: Option<Errno>,
    pub(crate) inbound: VecDeque<u8>,
    pub(crate) outbound: VecDeque<u8>,
    /// What follows `outbound`, once the socket is shut down or closed.
    pub(crate) ending: Option<Ending>,
    pub(crate) has_peer_ended: bool,
    pub(crate) is_transmitting: bool,
    /// When the first of the current series of unacknowledged transmissions was made.
    pub(crate) stalled_since: Option<Duration>,
    /// `TCP_USER_TIMEOUT`
    pub(crate) timeout: Option<Duration>,
    /// All its packets are dropped, as by a firewall that has forgotten the connection.
    pub(crate) is_silenced: bool,
}

pub(crate) enum Phase {
    New,
    Listening { backlog: VecDeque<Fd> },
    Connecting,
    Connected { peer: Fd },
    Failed,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Ending {
    Finish,
    Reset,
}

impl State {
    pub(crate) fn new(seed: u64) -> Self {
        Self {
            now: Duration::ZERO,
            wall_clock_offset_ms: 0,
            random: SeededRandom::new(seed),
            entropy: SeededRandom::new(!seed),
            timers: BTreeMap::new(),
            serial: 0,
            threads: Vec::new(),
            ready: Vec::new(),
            settling: VecDeque::new(),
            futexes: BTreeMap::new(),
            preemption: 0,
            calls_since_idle: 0,
            processes: Vec::new(),
            machines: Vec::new(),
            links: BTreeMap::new(),
            descriptors: BTreeMap::new(),
            epolls: Vec::new(),
            sockets: BTreeMap::new(),
            listeners: BTreeMap::new(),
            next_fd: FIRST_FD,
        }
    }

    pub(crate) fn schedule(&mut self, at: Duration, event: Event) -> TimerKey {
        self.serial += 1;
        self.timers.insert((at, self.serial), event);
        (at, self.serial)
    }

    pub(crate) fn open(&mut self, kind: Kind) -> Fd {
        self.next_fd += 1;
        self.descriptors.insert(self.next_fd, Descriptor { kind, watch: None });
        self.next_fd
    }

    /// Makes a blocked thread ready, unless its process is paused or killed.
    pub(crate) fn wake(&mut self, id: ThreadId) {
        let thread = &mut self.threads[id];
        if !std::mem::take(&mut thread.is_blocked) {
            return;
        }
        if let Some(timer) = thread.timer.take() {
            self.timers.remove(&timer);
        }
        let process = &mut self.processes[thread.process];
        match process.status {
            Status::Running => self.ready.push(id),
            Status::Paused => process.held.push(id),
            Status::Killed => {}
        }
    }

    /// Reports a change of a descriptor to the epoll instance that watches it.
    pub(crate) fn notify(&mut self, fd: Fd) {
        let Some(watch) = self.descriptors.get(&fd).and_then(|descriptor| descriptor.watch) else { return };
        let epoll = &mut self.epolls[watch.epoll];
        epoll.changed.insert(fd);
        if let Some(waiter) = epoll.waiter.take() {
            self.wake(waiter);
        }
    }
}
