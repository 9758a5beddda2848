//! epoll, eventfd, and the calls that take any kind of descriptor.

use std::ffi::{c_int, c_uint, c_ulong};
use std::time::Duration;

use libc::{epoll_event, iovec, off_t};

use super::{buffer, data, is_virtual};
use crate::scheduler::Caller;
use crate::state::{Errno, Fd, Kind, Watch};

/// Limit for one call to `sendfile`.
const SENT_BYTES_MAX: usize = 64 << 10;

replace! {
    fn epoll_create1(flags: c_int) -> Fd, |caller| if true => Ok(caller.state().open_epoll());
    fn eventfd(count: c_uint, flags: c_int) -> Fd, |caller| if true => Ok(caller.state().open(Kind::Counter(count.into())));
    fn epoll_ctl(epoll: Fd, operation: c_int, fd: Fd, event: *mut epoll_event) -> c_int, |caller| if is_virtual(epoll) => {
        let mut state = caller.enter();
        let epoll = state.epoll(epoll)?;
        let event = event.as_ref().filter(|_| operation != libc::EPOLL_CTL_DEL);
        state.watch(fd, event.map(|event| Watch { epoll, events: event.events, token: event.u64 }));
        Ok(0)
    };
    fn epoll_wait(epoll: Fd, events: *mut epoll_event, count: c_int, timeout_ms: c_int) -> c_int, |caller| if is_virtual(epoll) => {
        let ready = wait(caller, epoll, count as usize, u64::try_from(timeout_ms).ok().map(Duration::from_millis))?;
        events.copy_from_nonoverlapping(ready.as_ptr(), ready.len());
        Ok(ready.len() as c_int)
    };
    fn close(fd: Fd) -> c_int, |caller| if is_virtual(fd) => {
        let closed = caller.state().close(fd);
        closed.map(|_| 0).ok_or(libc::EBADF)
    };
    // All descriptors are non-blocking, and every file lock is granted.
    fn fcntl(fd: Fd, command: c_int, argument: usize) -> c_int, |caller| if is_virtual(fd) => {
        let mut state = caller.state();
        match (command, state.kind(fd)?) {
            (libc::F_DUPFD_CLOEXEC, epoll @ Kind::Epoll(_)) => Ok(state.open(epoll)),
            (libc::F_DUPFD_CLOEXEC | libc::F_DUPFD, _) => Err(libc::ENOSYS),
            (libc::F_GETFL, _) => Ok(libc::O_NONBLOCK),
            _ => Ok(0),
        }
    };
    fn flock(fd: Fd, operation: c_int) -> c_int, |_| if is_virtual(fd) => Ok(0);
    fn ioctl(fd: Fd, request: c_ulong, argument: *mut c_int) -> c_int, |caller| if is_virtual(fd) => {
        if request == libc::TIOCOUTQ {
            *argument = caller.state().socket(fd)?.outbound.len() as c_int;
        }
        Ok(0)
    };
    fn read(fd: Fd, bytes: *mut libc::c_void, len: usize) -> isize, |caller| if is_virtual(fd) => {
        caller.enter().receive(fd, buffer(bytes.cast(), len), false).map(usize::cast_signed)
    };
    fn write(fd: Fd, bytes: *const libc::c_void, len: usize) -> isize, |caller| if is_virtual(fd) => {
        caller.enter().write(fd, data(bytes.cast(), len)).map(usize::cast_signed)
    };
    fn writev(fd: Fd, parts: *const iovec, count: c_int) -> isize, |caller| if is_virtual(fd) => {
        let parts = (0..count as usize).map(|index| *parts.add(index));
        let parts: Vec<&[u8]> = parts.map(|part| data(part.iov_base.cast(), part.iov_len)).collect();
        caller.enter().write(fd, &parts.concat()).map(usize::cast_signed)
    };
    fn pread64(fd: Fd, bytes: *mut u8, len: usize, at: off_t) -> isize, |caller| if is_virtual(fd) => {
        read_file(caller, fd, buffer(bytes, len), at).map(usize::cast_signed)
    };
    fn sendfile64(socket: Fd, file: Fd, at: *mut off_t, len: usize) -> isize, |caller| if is_virtual(socket) => {
        let mut bytes = vec![0; len.min(SENT_BYTES_MAX)];
        let len = read_file(caller, file, &mut bytes, *at)?;
        let sent = caller.enter().send(socket, &bytes[..len])?;
        *at += sent as off_t;
        Ok(sent.cast_signed())
    };
}

fn wait(caller: Caller, fd: Fd, count: usize, timeout: Option<Duration>) -> Result<Vec<epoll_event>, Errno> {
    let mut state = caller.enter();
    let (epoll, deadline) = (state.epoll(fd)?, timeout.map(|timeout| state.now + timeout));
    loop {
        let events = state.take_events(epoll, count);
        if !events.is_empty() || deadline.is_some_and(|deadline| deadline <= state.now) {
            return Ok(events);
        }
        state.epolls[epoll].waiter = Some(caller.thread);
        (state, _) = caller.block(state, deadline);
        state.epolls[epoll].waiter = None;
    }
}

fn read_file(caller: Caller, fd: Fd, buffer: &mut [u8], at: off_t) -> Result<usize, Errno> {
    let Kind::File(reader) = caller.state().kind(fd)? else { return Err(libc::ESPIPE) };
    reader(buffer, at.unsigned_abs()).map_err(|error| error.raw_os_error().unwrap_or(libc::EIO))
}
