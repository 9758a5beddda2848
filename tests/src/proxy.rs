//! A proxy for one listener that can cut, delay and restore links per calling node.
//!
//! Nodes are identified by the client ID of their first request, so one proxy serves all links to its
//! listener. TLS and HTTP clients cannot be identified and count as [`UNIDENTIFIED`].

use std::collections::HashMap;
use std::io::{Read, Write};
use std::net::{Shutdown, SocketAddr, TcpListener, TcpStream};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard};
use std::thread;
use std::time::Duration;

/// The behaviour of a link.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Link {
    /// Nothing goes through, in either direction; connections stay open, as when a cable is pulled.
    pub is_cut: bool,
    /// Connections are closed when they open or send data, as if nothing were listening.
    pub is_refused: bool,
    /// Delay for each chunk of data.
    pub delay_ms: u64,
}

/// A fault-injecting proxy. Stops when it is dropped.
#[derive(Debug)]
pub struct Proxy {
    address: SocketAddr,
    shared: Arc<Shared>,
}

#[derive(Debug)]
struct Shared {
    target: Mutex<SocketAddr>,
    /// Links by the ID of the calling node.
    links: Mutex<HashMap<i32, Link>>,
    is_stopped: AtomicBool,
}

/// The ID of callers that do not identify themselves as a node.
pub const UNIDENTIFIED: i32 = -1;
/// The first byte of a TLS connection: the handshake record type.
const HANDSHAKE: u8 = 22;
/// Poll interval while a link is cut.
const POLL_INTERVAL: Duration = Duration::from_millis(10);
const CHUNK: usize = 64 << 10;

impl Proxy {
    /// Starts a proxy for `target`, which need not be listening yet.
    ///
    /// # Panics
    /// When no port is free.
    #[must_use]
    pub fn start(target: SocketAddr) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").expect("a free port");
        let address = listener.local_addr().expect("an address");
        let shared = Shared {
            target: Mutex::new(target),
            links: Mutex::default(),
            is_stopped: AtomicBool::new(false),
        };
        let shared = Arc::new(shared);
        let accepting = Arc::clone(&shared);
        thread::spawn(move || {
            for stream in listener.incoming().map_while(Result::ok) {
                if accepting.is_stopped.load(Ordering::Acquire) {
                    return;
                }
                let shared = Arc::clone(&accepting);
                thread::spawn(move || serve(&shared, stream));
            }
        });
        Self { address, shared }
    }

    #[must_use]
    pub fn address(&self) -> SocketAddr {
        self.address
    }

    /// New connections go to another listener from now on.
    pub fn set_target(&self, target: SocketAddr) {
        *self.shared.target() = target;
    }

    /// Sets the behaviour of the link from node `from`.
    pub fn set(&self, from: i32, link: Link) {
        self.shared.links().insert(from, link);
    }

    /// Restores all links.
    pub fn restore(&self) {
        self.shared.links().clear();
    }
}

impl Drop for Proxy {
    fn drop(&mut self) {
        self.shared.is_stopped.store(true, Ordering::Release);
        // Wakes the thread that accepts.
        drop(TcpStream::connect(self.address));
    }
}

impl Shared {
    fn target(&self) -> MutexGuard<'_, SocketAddr> {
        self.target.lock().unwrap_or_else(std::sync::PoisonError::into_inner)
    }

    fn links(&self) -> MutexGuard<'_, HashMap<i32, Link>> {
        self.links.lock().unwrap_or_else(std::sync::PoisonError::into_inner)
    }

    /// Waits until the link passes data. Returns false if it is refused or the proxy has stopped.
    fn pass(&self, from: i32) -> bool {
        let link = self.links().get(&from).copied().unwrap_or_default();
        if link.is_refused {
            return false;
        }
        thread::sleep(Duration::from_millis(link.delay_ms));
        while !self.is_stopped.load(Ordering::Acquire) {
            if !self.links().get(&from).is_some_and(|link| link.is_cut) {
                return true;
            }
            thread::sleep(POLL_INTERVAL);
        }
        false
    }
}

fn serve(shared: &Arc<Shared>, mut caller: TcpStream) {
    let Some((from, first)) = first_request(&mut caller) else { return };
    if !shared.pass(from) {
        return;
    }
    let target = *shared.target();
    let Ok(mut target) = TcpStream::connect(target) else { return };
    let (Ok(back), Ok(responses)) = (caller.try_clone(), target.try_clone()) else { return };
    if target.write_all(&first).is_err() {
        return;
    }
    let response_side = Arc::clone(shared);
    let responding = thread::spawn(move || copy(&response_side, from, responses, back));
    copy(shared, from, caller, target);
    drop(responding.join());
}

/// Copies data until one side closes, and then closes the other.
fn copy(shared: &Shared, from: i32, mut source: TcpStream, mut sink: TcpStream) {
    let mut chunk = vec![0; CHUNK];
    while let Ok(count @ 1..) = source.read(&mut chunk) {
        let data = chunk.get(..count).unwrap_or_default();
        if !shared.pass(from) || sink.write_all(data).is_err() {
            break;
        }
    }
    drop(source.shutdown(Shutdown::Both));
    drop(sink.shutdown(Shutdown::Both));
}

/// Returns the node ID in the first request's client ID, or [`UNIDENTIFIED`] if there is none, and the bytes read.
fn first_request(caller: &mut TcpStream) -> Option<(i32, Vec<u8>)> {
    let mut frame = vec![0; 4];
    caller.read_exact(&mut frame).ok()?;
    // No real frame starts like an HTTP method, since it would be over a gigabyte long.
    if frame.first().is_some_and(|first| *first == HANDSHAKE || first.is_ascii_uppercase()) {
        return Some((UNIDENTIFIED, frame));
    }
    let len = u32::from_be_bytes(frame.get(..4)?.try_into().ok()?);
    let mut rest = vec![0; usize::try_from(len).ok()?.min(CHUNK)];
    caller.read_exact(&mut rest).ok()?;
    // The client ID follows the API key, version and correlation ID.
    let len = usize::from(u16::from_be_bytes(rest.get(8..10)?.try_into().ok()?));
    let id = String::from_utf8_lossy(rest.get(10..10 + len).unwrap_or_default()).into_owned();
    frame.extend(rest);
    let digits = id.split(|c: char| !c.is_ascii_digit()).find(|part| !part.is_empty());
    Some((digits.and_then(|digits| digits.parse().ok()).unwrap_or(UNIDENTIFIED), frame))
}
