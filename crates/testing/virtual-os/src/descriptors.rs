//! Edge-triggered epoll, and what all kinds of descriptors have in common.

use crate::state::{Epoll, Errno, Fd, Kind, State, Watch};

impl State {
    pub(crate) fn kind(&self, fd: Fd) -> Result<Kind, Errno> {
        self.descriptors.get(&fd).map(|descriptor| descriptor.kind.clone()).ok_or(libc::EBADF)
    }

    /// Returns what the descriptor referred to. A file must not be dropped while the state is locked.
    pub(crate) fn close(&mut self, fd: Fd) -> Option<Kind> {
        let kind = self.descriptors.remove(&fd)?.kind;
        if matches!(kind, Kind::Socket) {
            self.close_socket(fd);
        }
        Some(kind)
    }

    pub(crate) fn open_epoll(&mut self) -> Fd {
        self.epolls.push(Epoll::default());
        self.open(Kind::Epoll(self.epolls.len() - 1))
    }

    pub(crate) fn epoll(&self, fd: Fd) -> Result<usize, Errno> {
        if let Kind::Epoll(epoll) = self.kind(fd)? { Ok(epoll) } else { Err(libc::EINVAL) }
    }

    /// Real descriptors, such as the pipe on which tokio receives signals, are never reported as ready.
    pub(crate) fn watch(&mut self, fd: Fd, watch: Option<Watch>) {
        if let Some(descriptor) = self.descriptors.get_mut(&fd) {
            descriptor.watch = watch;
            self.notify(fd);
        }
    }

    /// Takes up to `count` events.
    pub(crate) fn take_events(&mut self, epoll: usize, count: usize) -> Vec<libc::epoll_event> {
        let mut events = Vec::new();
        while events.len() < count
            && let Some(fd) = self.epolls[epoll].changed.pop_first()
        {
            let Some(descriptor) = self.descriptors.get(&fd) else { continue };
            let Some(watch) = descriptor.watch else { continue };
            let ready = match descriptor.kind {
                Kind::Counter(count) if count > 0 => libc::EPOLLIN,
                _ => self.sockets.get(&fd).map_or(0, |socket| socket.readiness()),
            };
            let ready = ready as u32 & (watch.events | (libc::EPOLLERR | libc::EPOLLHUP) as u32);
            if ready != 0 {
                events.push(libc::epoll_event { events: ready, u64: watch.token });
            }
        }
        events
    }

    /// Writes to a socket or an eventfd.
    pub(crate) fn write(&mut self, fd: Fd, bytes: &[u8]) -> Result<usize, Errno> {
        match &mut self.descriptors.get_mut(&fd).ok_or(libc::EBADF)?.kind {
            Kind::Counter(count) => {
                *count += u64::from_ne_bytes(bytes.try_into().map_err(|_| libc::EINVAL)?);
                self.notify(fd);
                Ok(bytes.len())
            }
            _ => self.send(fd, bytes),
        }
    }
}
