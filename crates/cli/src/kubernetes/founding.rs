//! Decides whether the first controller founds a cluster.
//!
//! An empty volume looks the same at the first start and after its loss. So every pod tells whoever connects to its founding port
//! whether it has data, and the first controller founds a cluster only when all pods say that they have none. A pod gets data only by
//! joining a cluster, so those answers stay true until the cluster is founded. All other pods only ever join.

use std::io::{self, Write as _};
use std::net::{SocketAddr, TcpListener};
use std::path::PathBuf;
use std::time::Duration;

use tokio::io::AsyncReadExt as _;
use tokio::task::JoinSet;

const TIMEOUT: Duration = Duration::from_secs(3);
const ACCEPT_PAUSE: Duration = Duration::from_millis(100);
const ANSWER_BYTES_MAX: u64 = 512;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Decision {
    Found,
    Join,
}

/// Returns whether all `dirs` are certainly missing or empty.
pub(super) fn is_empty(dirs: &[PathBuf]) -> bool {
    dirs.iter().all(|dir| match std::fs::read_dir(dir) {
        Ok(mut entries) => entries.next().is_none(),
        Err(error) => error.kind() == io::ErrorKind::NotFound,
    })
}

/// The answer names its pod, because a stale DNS record can lead to a pod of another cluster.
fn answer(host: &str, is_empty: bool) -> String {
    format!("{host} {}\n", if is_empty { "is empty" } else { "has data" })
}

/// Answers on `listener` from a thread of its own, until the process exits.
pub(super) fn serve(listener: TcpListener, host: String, dirs: Vec<PathBuf>) -> io::Result<()> {
    listener.set_nonblocking(false)?;
    let answer_all = move || {
        for connection in listener.incoming() {
            match connection {
                // One line fits in the socket's buffer, so no peer can block the thread.
                Ok(mut stream) => drop(stream.write_all(answer(&host, is_empty(&dirs)).as_bytes())),
                Err(_) => std::thread::sleep(ACCEPT_PAUSE),
            }
        }
    };
    std::thread::Builder::new().name("founding".to_owned()).spawn(answer_all).map(drop)
}

/// A pod to ask.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Peer {
    /// A pod that the chart lists.
    Listed(String, u16),
    /// An address of the headless Service.
    InDns(SocketAddr),
    /// Pods that cannot be enumerated, and the reason.
    Unknown(String),
}

/// Returns the pods that must all be empty. The chart's list has the pods that are not running, and DNS has those that the list
/// lacks, as after `kubectl scale`.
pub(super) fn peers(hosts: &str, in_dns: io::Result<Vec<SocketAddr>>, own: &str, port: u16) -> Vec<Peer> {
    let others = hosts.split_whitespace().filter(|host| *host != own);
    let mut peers: Vec<Peer> = others.map(|host| Peer::Listed(host.to_owned(), port)).collect();
    if !hosts.split_whitespace().any(|host| host == own) {
        peers.push(Peer::Unknown("the list of pods is incomplete".to_owned()));
    }
    match in_dns {
        Ok(addresses) => peers.extend(addresses.into_iter().map(Peer::InDns)),
        Err(error) => peers.push(Peer::Unknown(format!("the headless Service: {error}"))),
    }
    peers
}

/// Asks all `peers` at once. Their names are in `domain`.
///
/// # Errors
/// No pod is known to have data, but some did not answer.
pub(super) async fn decide(peers: Vec<Peer>, domain: &str) -> Result<Decision, String> {
    let mut requests = JoinSet::new();
    for peer in peers {
        requests.spawn(has_data(peer, domain.to_owned()));
    }
    let mut silent = Vec::new();
    while let Some(answered) = requests.join_next().await {
        match answered.map_err(|error| error.to_string())? {
            Ok(true) => return Ok(Decision::Join),
            Ok(false) => {}
            Err(reason) => silent.push(reason),
        }
    }
    silent.sort();
    if silent.is_empty() { Ok(Decision::Found) } else { Err(silent.join("; ")) }
}

async fn has_data(peer: Peer, domain: String) -> Result<bool, String> {
    let (host, port) = match &peer {
        Peer::Listed(host, port) => (host.clone(), *port),
        Peer::InDns(address) => (address.ip().to_string(), address.port()),
        Peer::Unknown(reason) => return Err(reason.clone()),
    };
    let line = read_answer(&host, port).await.map_err(|error| format!("{host}: {error}"))?;
    let name = line.split(' ').next().unwrap_or_default();
    let is_expected = match peer {
        Peer::InDns(_) => name.split_once('.').is_some_and(|(_, rest)| rest == domain),
        _ => name == host,
    };
    let is_empty = [true, false].into_iter().find(|is_empty| is_expected && line == answer(name, *is_empty));
    is_empty.map(|is_empty| !is_empty).ok_or_else(|| format!("{host}: the address leads to another pod"))
}

pub(super) async fn read_answer(host: &str, port: u16) -> io::Result<String> {
    let mut line = String::new();
    let read = async {
        transport::connect::connect(host, port).await?.take(ANSWER_BYTES_MAX).read_to_string(&mut line).await
    };
    tokio::time::timeout(TIMEOUT, read).await.map_err(|_| io::Error::from(io::ErrorKind::TimedOut))??;
    Ok(line)
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use super::*;

    const HOST: &str = "127.0.0.1";
    const DOMAIN: &str = "nodes.shop";

    fn listen(name: &str, dir: &Path) -> SocketAddr {
        let listener = TcpListener::bind((HOST, 0)).unwrap();
        let address = listener.local_addr().unwrap();
        serve(listener, name.to_owned(), vec![dir.to_owned()]).unwrap();
        address
    }

    fn listed(address: SocketAddr) -> Peer {
        Peer::Listed(HOST.to_owned(), address.port())
    }

    /// Repeats a decision that a slow machine has made time out, as a pod does.
    async fn decided(peers: &[Peer]) -> Result<Decision, String> {
        loop {
            let decision = decide(peers.to_vec(), DOMAIN).await;
            if !decision.as_ref().is_err_and(|reason| reason.contains("timed out")) {
                return decision;
            }
        }
    }

    #[tokio::test]
    async fn a_cluster_is_founded_only_while_every_pod_is_empty() {
        let dir = tempfile::tempdir().unwrap();
        let pods = [listen(HOST, &dir.path().join("missing")), listen(HOST, dir.path())].map(listed);
        assert_eq!(decided(&pods).await, Ok(Decision::Found));
        std::fs::write(dir.path().join("meta.properties"), "").unwrap();
        assert_eq!(decided(&pods).await, Ok(Decision::Join));
    }

    #[tokio::test]
    async fn a_pod_that_is_only_in_dns_counts() {
        let dir = tempfile::tempdir().unwrap();
        let pods =
            peers("a-0.nodes.shop", Ok(vec![listen("a-1.nodes.shop", dir.path())]), "a-0.nodes.shop", 1);
        assert_eq!(decided(&pods).await, Ok(Decision::Found));
        std::fs::write(dir.path().join("meta.properties"), "").unwrap();
        assert_eq!(decided(&pods).await, Ok(Decision::Join));
    }

    #[tokio::test]
    async fn an_incomplete_list_or_a_failed_lookup_prevents_founding() {
        assert_eq!(decided(&peers("a-0\n", Ok(Vec::new()), "a-0", 1)).await, Ok(Decision::Found));
        assert!(decided(&peers("", Ok(Vec::new()), "a-0", 1)).await.is_err());
        assert!(decided(&peers("a-0\n", Err(io::Error::other("no DNS")), "a-0", 1)).await.is_err());
    }

    #[tokio::test]
    async fn a_missing_answer_prevents_founding_but_not_joining() {
        let (empty, member) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
        std::fs::create_dir(member.path().join("orders-0")).unwrap();
        // A bound socket that does not listen refuses connections.
        let closed = tokio::net::TcpSocket::new_v4().unwrap();
        closed.bind(([127, 0, 0, 1], 0).into()).unwrap();
        let (down, foreign) = (closed.local_addr().unwrap(), listen("a-1.nodes.other", empty.path()));
        let unknown = Peer::Unknown("no DNS".to_owned());
        for silent in [listed(down), listed(foreign), Peer::InDns(down), Peer::InDns(foreign), unknown] {
            assert!(decided(&[listed(listen(HOST, empty.path())), silent.clone()]).await.is_err());
            assert_eq!(decided(&[silent, listed(listen(HOST, member.path()))]).await, Ok(Decision::Join));
        }
    }

    #[test]
    fn an_unreadable_directory_is_not_empty() {
        let file = tempfile::NamedTempFile::new().unwrap();
        assert!(!is_empty(&[file.path().to_owned()]));
    }
}
