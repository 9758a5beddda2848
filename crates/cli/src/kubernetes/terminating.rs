//! Lets the preStop hooks of a StatefulSet find out that all its pods are being deleted, as after `kubectl scale --replicas=0`.
//!
//! Each hook answers on a port for as long as it runs. DNS cannot tell a deleted pod from one that waits to be scheduled, so a hook
//! must also have reached another hook: the deletion of a single pod never counts, whatever the state of the others.

use std::io;
use std::time::Duration;

use tokio::io::AsyncWriteExt as _;
use tokio::net::{TcpListener, lookup_host};
use tokio::task::JoinSet;

use super::founding::read_answer;

const BACKLOG: i32 = 128;
const ACCEPT_PAUSE: Duration = Duration::from_millis(100);
const LOOKUP_TIMEOUT: Duration = Duration::from_secs(3);
/// The texts of `EAI_NONAME` in glibc and musl. The standard library does not expose the code.
pub(super) const NO_SUCH_NAME: [&str; 2] = ["Name or service not known", "Name does not resolve"];

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum PodState {
    Terminating,
    /// DNS has no address for the pod.
    Absent,
    /// Includes pods that are unreachable, and those of a release without this protocol.
    MayBeRunning,
}

/// Returns whether DNS says that a name does not exist. A DNS outage does not count.
pub(super) fn is_missing_name(error: &io::Error) -> bool {
    NO_SUCH_NAME.iter().any(|text| error.to_string().ends_with(text))
}

/// The answer names its pod, because a stale DNS record can lead to another one.
fn answer(host: &str) -> String {
    format!("{host} is terminating\n")
}

/// Reports to each client that `host` is terminating. Returns only if it fails to listen.
pub(super) async fn announce(host: &str, port: u16) -> io::Result<()> {
    let listener = TcpListener::from_std(network::listener::open("", port, BACKLOG).await?)?;
    loop {
        match listener.accept().await {
            // One line fits in the socket's buffer, so no peer can block this.
            Ok((mut stream, _)) => drop(stream.write_all(answer(host).as_bytes()).await),
            Err(_) => tokio::time::sleep(ACCEPT_PAUSE).await,
        }
    }
}

/// Returns those of `hosts` that are in the same StatefulSet as the host `own`.
pub(super) fn siblings<'a>(hosts: &'a str, own: &str) -> Vec<&'a str> {
    fn stateful_set(host: &str) -> Option<&str> {
        Some(host.split_once('.')?.0.rsplit_once('-')?.0)
    }
    hosts.split_whitespace().filter(|host| *host != own && stateful_set(host) == stateful_set(own)).collect()
}

/// Asks all `hosts` at once.
pub(super) async fn states(hosts: &[&str], port: u16) -> Vec<PodState> {
    let requests: JoinSet<_> = hosts.iter().map(|host| state((*host).to_owned(), port)).collect();
    requests.join_all().await
}

async fn state(host: String, port: u16) -> PodState {
    // The final dot skips the search domains.
    let name = format!("{host}.");
    // Connecting would not reveal that the name is gone, because `transport` falls back to its last address.
    let looked_up = tokio::time::timeout(LOOKUP_TIMEOUT, lookup_host((&*name, port))).await;
    if looked_up.is_ok_and(|result| result.is_err_and(|error| is_missing_name(&error))) {
        return PodState::Absent;
    }
    match read_answer(&name, port).await {
        Ok(line) if line == answer(&host) => PodState::Terminating,
        _ => PodState::MayBeRunning,
    }
}

/// Returns when none of the other pods may stay, and at least one was seen terminating.
pub(super) async fn until_all_terminate(mut states: impl AsyncFnMut() -> Vec<PodState>, pause: Duration) {
    let mut has_seen_another = false;
    loop {
        let states = states().await;
        has_seen_another |= states.contains(&PodState::Terminating);
        if has_seen_another && !states.contains(&PodState::MayBeRunning) {
            return;
        }
        tokio::time::sleep(pause).await;
    }
}

#[cfg(test)]
mod tests {
    use super::PodState::{Absent, MayBeRunning, Terminating};
    use super::*;

    async fn ends_at_last(rounds: &[[PodState; 2]]) {
        let mut rounds = rounds.iter();
        until_all_terminate(async || rounds.next().unwrap().to_vec(), Duration::ZERO).await;
        assert_eq!(rounds.next(), None);
    }

    #[tokio::test]
    async fn the_wait_ends_only_when_no_pod_stays_and_another_was_deleted() {
        ends_at_last(&[[Terminating, MayBeRunning], [Terminating, Terminating]]).await;
        ends_at_last(&[[Absent, Absent], [Absent, MayBeRunning], [Absent, Terminating]]).await;
        ends_at_last(&[[MayBeRunning, Terminating], [MayBeRunning, Absent], [Absent, Absent]]).await;
    }

    #[test]
    fn brokers_and_dedicated_controllers_are_not_siblings() {
        let hosts = "a-0.a-nodes\na-1.a-nodes\na-controller-0.a-nodes\na-controller-1.a-nodes\n";
        assert_eq!(siblings(hosts, "a-0.a-nodes"), ["a-1.a-nodes"]);
        assert_eq!(siblings(hosts, "a-controller-1.a-nodes"), ["a-controller-0.a-nodes"]);
    }
}
