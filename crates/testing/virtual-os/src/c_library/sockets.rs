//! Sockets and name resolution. No call reaches the real network.

use std::ffi::{CStr, c_char, c_int};
use std::net::{Ipv4Addr, SocketAddrV4};
use std::time::Duration;

use libc::{addrinfo, sockaddr_in, socklen_t};

use super::{buffer, data, is_virtual};
use crate::state::{Fd, Phase};

#[repr(C)]
struct Resolved {
    info: addrinfo,
    address: sockaddr_in,
}

replace! {
    fn socket(domain: c_int, kind: c_int, protocol: c_int) -> Fd, |caller| if true => {
        let mut state = caller.enter();
        let process = state.threads[caller.thread].process;
        if domain == libc::AF_INET { Ok(state.open_socket(process)) } else { Err(libc::EAFNOSUPPORT) }
    };
    fn bind(fd: Fd, address: *const sockaddr_in, len: socklen_t) -> c_int, |caller| if is_virtual(fd) => {
        caller.enter().bind(fd, decode(&*address)).map(|()| 0)
    };
    fn listen(fd: Fd, backlog: c_int) -> c_int, |caller| if is_virtual(fd) => caller.enter().listen(fd).map(|()| 0);
    fn connect(fd: Fd, address: *const sockaddr_in, len: socklen_t) -> c_int, |caller| if is_virtual(fd) => {
        caller.enter().connect(fd, decode(&*address)).map(|()| 0)
    };
    fn accept4(fd: Fd, address: *mut sockaddr_in, len: *mut socklen_t, flags: c_int) -> Fd, |caller| if is_virtual(fd) => {
        let mut state = caller.enter();
        let accepted = state.accept(fd)?;
        store(state.socket(accepted)?.remote, address, len);
        Ok(accepted)
    };
    fn getsockname(fd: Fd, address: *mut sockaddr_in, len: *mut socklen_t) -> c_int, |caller| if is_virtual(fd) => {
        store(caller.state().socket(fd)?.local, address, len);
        Ok(0)
    };
    fn getpeername(fd: Fd, address: *mut sockaddr_in, len: *mut socklen_t) -> c_int, |caller| if is_virtual(fd) => {
        let mut state = caller.state();
        let socket = state.socket(fd)?;
        store(socket.remote, address, len);
        if matches!(socket.phase, Phase::Connected { .. }) { Ok(0) } else { Err(libc::ENOTCONN) }
    };
    fn getsockopt(fd: Fd, level: c_int, name: c_int, value: *mut c_int, len: *mut socklen_t) -> c_int, |caller| if is_virtual(fd) => {
        if (level, name) != (libc::SOL_SOCKET, libc::SO_ERROR) {
            return Err(libc::ENOPROTOOPT);
        }
        *value = caller.state().socket(fd)?.error.take().unwrap_or(0);
        Ok(0)
    };
    fn setsockopt(fd: Fd, level: c_int, name: c_int, value: *const c_int, len: socklen_t) -> c_int, |caller| if is_virtual(fd) => {
        let mut state = caller.state();
        match (level, name) {
            (libc::IPPROTO_TCP, libc::TCP_USER_TIMEOUT) if *value > 0 => {
                state.socket(fd)?.timeout = Some(Duration::from_millis((*value).unsigned_abs().into()));
            }
            (libc::SOL_SOCKET, libc::SO_KEEPALIVE) if *value != 0 => state.keep_alive(fd),
            _ => {}
        }
        Ok(0)
    };
    fn recv(fd: Fd, bytes: *mut u8, len: usize, flags: c_int) -> isize, |caller| if is_virtual(fd) => {
        caller.enter().receive(fd, buffer(bytes, len), flags & libc::MSG_PEEK != 0).map(usize::cast_signed)
    };
    fn send(fd: Fd, bytes: *const u8, len: usize, flags: c_int) -> isize, |caller| if is_virtual(fd) => {
        caller.enter().send(fd, data(bytes, len)).map(usize::cast_signed)
    };
    fn shutdown(fd: Fd, how: c_int) -> c_int, |caller| if is_virtual(fd) => caller.enter().shut_down(fd).map(|()| 0);
    fn getaddrinfo(name: *const c_char, service: *const c_char, hints: *const addrinfo, found: *mut *mut addrinfo) -> c_int,
    |caller| if true => {
        let state = caller.enter();
        let (delay, answer) = state.resolve(state.machine_of(caller.thread), &CStr::from_ptr(name).to_string_lossy());
        let until = state.now + delay;
        drop(if delay.is_zero() { state } else { caller.block(state, Some(until)).0 });
        let addresses = match answer {
            Ok(addresses) => addresses,
            Err(code) => return Ok(code),
        };
        *found = std::ptr::null_mut();
        for address in addresses.into_iter().rev() {
            let resolved = Box::leak(Box::new(Resolved { info: std::mem::zeroed(), address: encode(SocketAddrV4::new(address, 0)) }));
            resolved.info.ai_family = libc::AF_INET;
            resolved.info.ai_socktype = libc::SOCK_STREAM;
            resolved.info.ai_addrlen = size_of::<sockaddr_in>() as socklen_t;
            resolved.info.ai_addr = (&raw mut resolved.address).cast();
            resolved.info.ai_next = *found;
            *found = std::ptr::from_mut(resolved).cast();
        }
        Ok(0)
    };
    fn getnameinfo(address: usize, len: socklen_t, name: usize, name_len: socklen_t, service: usize, service_len: socklen_t, flags: c_int) -> c_int,
    |_| if true => Ok(libc::EAI_NONAME);
    fn gethostname(name: *mut u8, len: usize) -> c_int, |caller| if true => {
        let state = caller.state();
        let own = [state.machines[state.machine_of(caller.thread)].name.as_bytes(), b"\0"].concat();
        buffer(name, len).get_mut(..own.len()).ok_or(libc::ENAMETOOLONG)?.copy_from_slice(&own);
        Ok(0)
    };
}

#[unsafe(no_mangle)]
unsafe extern "C" fn freeaddrinfo(mut found: *mut addrinfo) {
    if crate::scheduler::Caller::current().is_none() {
        return unsafe { original!(freeaddrinfo(*mut addrinfo) -> ())(found) };
    }
    while !found.is_null() {
        found = unsafe { Box::from_raw(found.cast::<Resolved>()) }.info.ai_next;
    }
}

fn decode(address: &sockaddr_in) -> SocketAddrV4 {
    let ip = Ipv4Addr::from_bits(u32::from_be(address.sin_addr.s_addr));
    SocketAddrV4::new(ip, u16::from_be(address.sin_port))
}

fn encode(address: SocketAddrV4) -> sockaddr_in {
    sockaddr_in {
        sin_family: libc::AF_INET as libc::sa_family_t,
        sin_port: address.port().to_be(),
        sin_addr: libc::in_addr { s_addr: address.ip().to_bits().to_be() },
        sin_zero: [0; 8],
    }
}

unsafe fn store(address: SocketAddrV4, to: *mut sockaddr_in, len: *mut socklen_t) {
    if !to.is_null() {
        unsafe { (*to, *len) = (encode(address), size_of::<sockaddr_in>() as socklen_t) };
    }
}
