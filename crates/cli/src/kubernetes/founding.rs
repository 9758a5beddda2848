//! Decides whether the first controller founds a cluster.
//!
//! An empty volume looks the same at the first start and after its loss. So every pod tells whoever connects to its founding port
//! whether it has data, and the first controller founds a cluster only when all pods say that they have none. A pod gets data only by
//! joining a cluster, so those answers stay true until the cluster is founded. All other pods only ever join.

use std::io::{self, Write as _};
use std::net::TcpListener;
use std::path::PathBuf;
use std::time::Duration;

use tokio::io::AsyncReadExt as _;
use tokio::net::TcpStream;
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

/// Asks all other pods at once.
///
/// # Errors
/// No pod is known to have data, but some did not answer.
pub(super) async fn decide(others: &[(String, u16)]) -> Result<Decision, String> {
    let mut questions = JoinSet::new();
    for (host, port) in others.iter().cloned() {
        questions
            .spawn(async move { has_data(&host, port).await.map_err(|error| format!("{host}: {error}")) });
    }
    let mut silent = Vec::new();
    while let Some(answered) = questions.join_next().await {
        match answered.map_err(|error| error.to_string())? {
            Ok(true) => return Ok(Decision::Join),
            Ok(false) => {}
            Err(reason) => silent.push(reason),
        }
    }
    silent.sort();
    if silent.is_empty() { Ok(Decision::Found) } else { Err(silent.join("; ")) }
}

async fn has_data(host: &str, port: u16) -> io::Result<bool> {
    let mut line = String::new();
    let ask = async {
        TcpStream::connect((host, port)).await?.take(ANSWER_BYTES_MAX).read_to_string(&mut line).await
    };
    tokio::time::timeout(TIMEOUT, ask).await.map_err(|_| io::Error::from(io::ErrorKind::TimedOut))??;
    let is_empty = [true, false].into_iter().find(|is_empty| line == answer(host, *is_empty));
    is_empty.map(|is_empty| !is_empty).ok_or_else(|| io::Error::other("the name leads to another pod"))
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use super::*;

    const HOST: &str = "127.0.0.1";

    fn pod(name: &str, dir: &Path) -> (String, u16) {
        let listener = TcpListener::bind((HOST, 0)).unwrap();
        let port = listener.local_addr().unwrap().port();
        serve(listener, name.to_owned(), vec![dir.to_owned()]).unwrap();
        (HOST.to_owned(), port)
    }

    #[tokio::test]
    async fn a_cluster_is_founded_only_while_every_pod_is_empty() {
        let dir = tempfile::tempdir().unwrap();
        let pods = [pod(HOST, &dir.path().join("missing")), pod(HOST, dir.path())];
        assert_eq!(decide(&[]).await, Ok(Decision::Found));
        assert_eq!(decide(&pods).await, Ok(Decision::Found));
        std::fs::write(dir.path().join("meta.properties"), "").unwrap();
        assert_eq!(decide(&pods).await, Ok(Decision::Join));
    }

    #[tokio::test]
    async fn a_missing_answer_prevents_founding_but_not_joining() {
        let (empty, member) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
        std::fs::create_dir(member.path().join("orders-0")).unwrap();
        // A bound socket that does not listen refuses connections.
        let closed = tokio::net::TcpSocket::new_v4().unwrap();
        closed.bind(([127, 0, 0, 1], 0).into()).unwrap();
        let down = (HOST.to_owned(), closed.local_addr().unwrap().port());
        for silent in [down, pod("another-pod", empty.path())] {
            assert!(decide(&[pod(HOST, empty.path()), silent.clone()]).await.is_err());
            assert_eq!(decide(&[silent, pod(HOST, member.path())]).await, Ok(Decision::Join));
        }
    }

    #[test]
    fn an_unreadable_directory_is_not_empty() {
        let file = tempfile::NamedTempFile::new().unwrap();
        assert!(!is_empty(&[file.path().to_owned()]));
    }
}
