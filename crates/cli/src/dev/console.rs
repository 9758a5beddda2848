//! One console address for a development cluster. Every node serves a console on a free port, and this process
//! forwards each connection to the first node that accepts it.

use std::io;
use std::net::{Ipv4Addr, SocketAddr, TcpListener as StdListener};
use std::sync::Arc;
use std::time::Duration;

use logging::output::complain;
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::{Semaphore, watch};

const CONNECTIONS_MAX: usize = 256;
/// Pause after a failed `accept`, which usually means that the process is out of file descriptors.
const ACCEPT_BACKOFF: Duration = Duration::from_millis(100);

#[derive(Debug)]
pub(super) struct ConsoleForwarder {
    port: u16,
    /// The console ports of the running nodes, in order of preference.
    targets: watch::Sender<Vec<u16>>,
}

impl ConsoleForwarder {
    /// Listens on loopback, on a free port if `port` is in use.
    pub(super) fn start(port: u16) -> io::Result<Self> {
        let bind = |port| StdListener::bind((Ipv4Addr::LOCALHOST, port));
        let listener = bind(port).or_else(|_| bind(0))?;
        let bound = listener.local_addr()?.port();
        if port != 0 && bound != port {
            complain(&format!("warning: port {port} is in use; the console is on port {bound}"));
        }
        listener.set_nonblocking(true)?;
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
        let listener = {
            let _entered = runtime.enter();
            TcpListener::from_std(listener)?
        };
        let (targets, receiver) = watch::channel(Vec::new());
        std::thread::spawn(move || runtime.block_on(accept(listener, receiver)));
        Ok(Self { port: bound, targets })
    }

    pub(super) fn url(&self) -> String {
        format!("http://localhost:{}", self.port)
    }

    /// Sets the URLs of the nodes' consoles.
    pub(super) fn forward_to<'a>(&self, urls: impl Iterator<Item = &'a str>) {
        self.targets.send_replace(urls.filter_map(|url| url.rsplit_once(':')?.1.parse().ok()).collect());
    }
}

async fn accept(listener: TcpListener, targets: watch::Receiver<Vec<u16>>) {
    let slots = Arc::new(Semaphore::new(CONNECTIONS_MAX));
    while let Ok(slot) = Arc::clone(&slots).acquire_owned().await {
        let Ok((browser, _)) = listener.accept().await else {
            tokio::time::sleep(ACCEPT_BACKOFF).await;
            continue;
        };
        let ports = targets.borrow().clone();
        tokio::spawn(async move {
            // After an error the browser sees a closed connection, and the page retries.
            drop(forward(browser, ports).await);
            drop(slot);
        });
    }
}

async fn forward(mut browser: TcpStream, ports: Vec<u16>) -> io::Result<()> {
    let addresses: Vec<SocketAddr> =
        ports.into_iter().map(|port| (Ipv4Addr::LOCALHOST, port).into()).collect();
    let mut node = TcpStream::connect(addresses.as_slice()).await?;
    browser.set_nodelay(true)?;
    node.set_nodelay(true)?;
    tokio::io::copy_bidirectional(&mut browser, &mut node).await.map(drop)
}
