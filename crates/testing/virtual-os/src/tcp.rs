//! Non-blocking TCP sockets over IPv4.
//!
//! A socket's data waits in its own buffer until a transmission moves it to the peer's. If that or its acknowledgement is lost, the
//! socket tries again with Linux's backoff, so a connection stays silent for a while after the network is repaired.

use std::collections::VecDeque;
use std::net::{Ipv4Addr, SocketAddrV4};
use std::time::Duration;

use crate::state::{Ending, Errno, Event, Fd, Kind, MachineId, Phase, ProcessId, Socket, State};

const BUFFER_BYTES: usize = 256 << 10;
const RETRY_DELAY_MIN: Duration = Duration::from_millis(200);
const RETRY_DELAY_MAX: Duration = Duration::from_secs(120);
const CONNECT_TIMEOUT: Duration = Duration::from_secs(127);
const TIMEOUT: Duration = Duration::from_secs(15 * 60);
/// One in this many transmissions carries only a part of the data.
const SPLIT_RARITY: usize = 8;
const UNBOUND: SocketAddrV4 = SocketAddrV4::new(Ipv4Addr::UNSPECIFIED, 0);

impl Socket {
    /// Returns the epoll events that apply.
    pub(crate) fn readiness(&self) -> i32 {
        let when = |condition: bool, events: i32| if condition { events } else { 0 };
        match &self.phase {
            Phase::New | Phase::Connecting => 0,
            Phase::Listening { backlog } => when(!backlog.is_empty(), libc::EPOLLIN),
            Phase::Connected { .. } => {
                when(!self.inbound.is_empty(), libc::EPOLLIN)
                    | when(self.has_peer_ended, libc::EPOLLIN | libc::EPOLLRDHUP)
                    | when(self.outbound.len() < BUFFER_BYTES, libc::EPOLLOUT)
            }
            Phase::Failed => {
                let all = libc::EPOLLIN | libc::EPOLLOUT | libc::EPOLLRDHUP | libc::EPOLLHUP;
                all | when(self.error.is_some(), libc::EPOLLERR)
            }
        }
    }
}

impl State {
    pub(crate) fn open_socket(&mut self, process: ProcessId) -> Fd {
        let fd = self.open(Kind::Socket);
        let socket = Socket {
            process,
            machine: self.processes[process].machine,
            local: UNBOUND,
            remote: UNBOUND,
            phase: Phase::New,
            error: None,
            inbound: VecDeque::new(),
            outbound: VecDeque::new(),
            ending: None,
            has_peer_ended: false,
            is_transmitting: false,
            stalled_since: None,
            timeout: None,
            is_silenced: false,
        };
        self.sockets.insert(fd, socket);
        fd
    }

    pub(crate) fn socket(&mut self, fd: Fd) -> Result<&mut Socket, Errno> {
        self.sockets.get_mut(&fd).ok_or(libc::ENOTSOCK)
    }

    pub(crate) fn bind(&mut self, fd: Fd, mut address: SocketAddrV4) -> Result<(), Errno> {
        let machine = self.socket(fd)?.machine;
        if address.port() == 0 {
            address.set_port(self.ephemeral_port(machine));
        }
        if self.listeners.contains_key(&(machine, address.port())) {
            return Err(libc::EADDRINUSE);
        }
        self.socket(fd)?.local = address;
        Ok(())
    }

    pub(crate) fn listen(&mut self, fd: Fd) -> Result<(), Errno> {
        let socket = self.socket(fd)?;
        socket.phase = Phase::Listening { backlog: VecDeque::new() };
        let key = (socket.machine, socket.local.port());
        self.listeners.insert(key, fd);
        Ok(())
    }

    pub(crate) fn accept(&mut self, fd: Fd) -> Result<Fd, Errno> {
        let Phase::Listening { backlog } = &mut self.socket(fd)?.phase else { return Err(libc::EINVAL) };
        backlog.pop_front().ok_or(libc::EAGAIN)
    }

    pub(crate) fn connect(&mut self, fd: Fd, remote: SocketAddrV4) -> Result<(), Errno> {
        let machine = self.socket(fd)?.machine;
        let own = if remote.ip().is_loopback() { *remote.ip() } else { self.machines[machine].address };
        let local = SocketAddrV4::new(own, self.ephemeral_port(machine));
        let socket = self.socket(fd)?;
        (socket.local, socket.remote, socket.phase) = (local, remote, Phase::Connecting);
        self.transmit_soon(fd);
        Err(libc::EINPROGRESS)
    }

    pub(crate) fn send(&mut self, fd: Fd, bytes: &[u8]) -> Result<usize, Errno> {
        let socket = self.socket(fd)?;
        if !matches!(socket.phase, Phase::Connected { .. }) || socket.ending.is_some() {
            return Err(socket.error.take().unwrap_or(libc::EPIPE));
        }
        let len = bytes.len().min(BUFFER_BYTES - socket.outbound.len());
        if len == 0 && !bytes.is_empty() {
            return Err(libc::EAGAIN);
        }
        socket.outbound.extend(&bytes[..len]);
        self.transmit_soon(fd);
        Ok(len)
    }

    pub(crate) fn receive(&mut self, fd: Fd, buffer: &mut [u8], is_peek: bool) -> Result<usize, Errno> {
        let socket = self.socket(fd)?;
        if socket.inbound.is_empty() {
            let has_ended = socket.has_peer_ended || matches!(socket.phase, Phase::Failed);
            return socket.error.take().map_or(if has_ended { Ok(0) } else { Err(libc::EAGAIN) }, Err);
        }
        let len = buffer.len().min(socket.inbound.len());
        buffer[..len].copy_from_slice(&socket.inbound.make_contiguous()[..len]);
        if !is_peek {
            socket.inbound.drain(..len);
        }
        Ok(len)
    }

    pub(crate) fn shut_down(&mut self, fd: Fd) -> Result<(), Errno> {
        self.socket(fd)?.ending.get_or_insert(Ending::Finish);
        self.transmit_soon(fd);
        Ok(())
    }

    pub(crate) fn close_socket(&mut self, fd: Fd) {
        let Some(socket) = self.sockets.get_mut(&fd) else { return };
        if let Phase::Connected { .. } = socket.phase {
            socket.ending = Some(if socket.inbound.is_empty() { Ending::Finish } else { Ending::Reset });
            self.transmit_soon(fd);
        } else if let Some(Socket { phase: Phase::Listening { backlog }, machine, local, .. }) =
            self.sockets.remove(&fd)
        {
            self.listeners.remove(&(machine, local.port()));
            backlog.into_iter().for_each(|accepted| drop(self.close(accepted)));
        }
    }

    /// Probes the peer now and then, at half the socket's timeout.
    pub(crate) fn keep_alive(&mut self, fd: Fd) {
        let Some(timeout) = self.sockets.get(&fd).and_then(|socket| socket.timeout) else { return };
        self.transmit_soon(fd);
        self.schedule(self.now + timeout / 2, Event::KeepAlive(fd));
    }

    fn transmit_soon(&mut self, fd: Fd) {
        let Some(socket) = self.sockets.get(&fd).filter(|socket| !socket.is_transmitting) else { return };
        let latency = self.latency(socket.machine, *socket.remote.ip());
        self.transmit_after(fd, latency);
    }

    fn transmit_after(&mut self, fd: Fd, delay: Duration) {
        if let Some(socket) = self.sockets.get_mut(&fd) {
            socket.is_transmitting = true;
            self.schedule(self.now + delay, Event::Transmit(fd));
        }
    }

    /// Sends whatever the socket has to send. With nothing, it is a probe.
    pub(crate) fn transmit(&mut self, fd: Fd) {
        let Some(socket) = self.sockets.get_mut(&fd) else { return };
        socket.is_transmitting = false;
        let (from, address, is_silenced) = (socket.machine, *socket.remote.ip(), socket.is_silenced);
        let (is_retry, ports) = (socket.stalled_since.is_some(), (socket.local.port(), socket.remote.port()));
        let peer = match socket.phase {
            Phase::Connected { peer } => Some(peer),
            Phase::Connecting => None,
            Phase::New | Phase::Listening { .. } | Phase::Failed => return,
        };
        let reset = peer.map_or(libc::ECONNREFUSED, |_| libc::ECONNRESET);
        if self.is_rejected(from, address, ports.1) {
            return self.fail(fd, reset);
        }
        let reached =
            self.machine_at(from, address).filter(|to| !is_silenced && self.passes(from, *to, ports.1));
        let answering = reached.filter(|to| self.passes(*to, from, ports.0));
        let is_accepted = match (peer, answering) {
            (None, Some(to)) => self.establish(fd, to),
            // Without acknowledgements, only the first data arrives.
            (Some(peer), _) if answering.is_some() || reached.is_some() && !is_retry => {
                self.deliver(fd, peer)
            }
            _ => false,
        };
        match (answering, is_accepted) {
            (None, _) => self.retry(fd),
            (Some(_), false) => self.fail(fd, reset),
            (Some(_), true) => self.acknowledged(fd),
        }
    }

    /// Returns whether a listener has accepted the connection.
    fn establish(&mut self, fd: Fd, to: MachineId) -> bool {
        let Socket { local, remote, .. } = self.sockets[&fd];
        let Some(&listener) = self.listeners.get(&(to, remote.port())) else { return false };
        let accepted = self.open_socket(self.sockets[&listener].process);
        for (end, peer, addresses) in [(fd, accepted, (local, remote)), (accepted, fd, (remote, local))] {
            if let Some(socket) = self.sockets.get_mut(&end) {
                ((socket.local, socket.remote), socket.phase) = (addresses, Phase::Connected { peer });
            }
        }
        if let Ok(Socket { phase: Phase::Listening { backlog }, .. }) = self.socket(listener) {
            backlog.push_back(accepted);
        }
        self.notify(listener);
        self.notify(fd);
        true
    }

    /// Moves data to the peer. Returns false if the peer answers with a reset.
    fn deliver(&mut self, fd: Fd, peer: Fd) -> bool {
        let receiver = self.sockets.get(&peer).filter(|socket| !matches!(socket.phase, Phase::Failed));
        let Some(room) = receiver.map(|socket| BUFFER_BYTES - socket.inbound.len()) else { return false };
        let queued = self.sockets[&fd].outbound.len();
        if queued > 0 && !self.descriptors.contains_key(&peer) {
            return false;
        }
        let mut len = queued.min(room);
        if len > 1 && self.random.one_in(SPLIT_RARITY) {
            len = 1 + self.random.below(len);
        }
        let Ok(sender) = self.socket(fd) else { return false };
        let data: Vec<u8> = sender.outbound.drain(..len).collect();
        let ending = sender.ending.filter(|_| len == queued);
        let Ok(receiver) = self.socket(peer) else { return false };
        receiver.inbound.extend(&data);
        receiver.has_peer_ended |= ending == Some(Ending::Finish);
        if ending == Some(Ending::Reset) {
            self.fail(peer, libc::ECONNRESET);
        } else if len > 0 || ending.is_some() {
            self.notify(peer);
        }
        if queued == BUFFER_BYTES {
            self.notify(fd);
        }
        true
    }

    fn acknowledged(&mut self, fd: Fd) {
        let Ok(socket) = self.socket(fd) else { return };
        socket.stalled_since = None;
        let (Phase::Connected { peer }, is_drained) = (&socket.phase, socket.outbound.is_empty()) else {
            return;
        };
        let peer = *peer;
        if is_drained {
            if !self.descriptors.contains_key(&fd) {
                self.sockets.remove(&fd);
            }
        } else if self.sockets.get(&peer).is_some_and(|peer| peer.inbound.len() == BUFFER_BYTES) {
            self.transmit_after(fd, RETRY_DELAY_MIN);
        } else {
            self.transmit_soon(fd);
        }
    }

    fn retry(&mut self, fd: Fd) {
        let now = self.now;
        let Ok(socket) = self.socket(fd) else { return };
        let stalled_for = now - *socket.stalled_since.get_or_insert(now);
        let (first_delay, timeout) = match socket.phase {
            Phase::Connecting => (Duration::from_secs(1), CONNECT_TIMEOUT),
            _ => (RETRY_DELAY_MIN, socket.timeout.unwrap_or(TIMEOUT)),
        };
        match timeout.checked_sub(stalled_for).filter(|left| !left.is_zero()) {
            Some(left) => self.transmit_after(fd, (stalled_for + first_delay).min(RETRY_DELAY_MAX).min(left)),
            None => self.fail(fd, libc::ETIMEDOUT),
        }
    }

    fn fail(&mut self, fd: Fd, error: Errno) {
        if !self.descriptors.contains_key(&fd) {
            self.sockets.remove(&fd);
        } else if let Ok(socket) = self.socket(fd) {
            (socket.phase, socket.error) = (Phase::Failed, Some(error));
            self.notify(fd);
        }
    }
}
