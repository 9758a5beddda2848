//! Looks up host names, and bridges failures of the name servers.
//!
//! - A name has one look-up at a time, on a thread of its own. It outlives a caller that gives up, so the retry finds its result.
//! - A result, good or bad, is reused for a second.
//! - While a look-up is slow or fails, the last good answer is used.

use std::collections::BTreeMap;
use std::net::{IpAddr, SocketAddr, ToSocketAddrs as _};
use std::time::Duration;
use std::{io, thread};

use parking_lot::Mutex;
use supervisor::{Supervisor, Task};
use tokio::sync::watch;
use tokio::time::{Instant, timeout_at};

/// Minimum time between the starts of two look-ups of a name.
const REUSED_FOR: Duration = Duration::from_secs(1);
/// Time after which the last good answer replaces a look-up in progress.
const SLOW_AFTER: Duration = Duration::from_millis(100);
/// Time for which look-ups must have failed before the last good answer is dropped.
const STALE_MAX: Duration = Duration::from_secs(3_600);
const NAMES_MAX: usize = 4_096;
const ADDRESSES_MAX: usize = 16;

type Answer = Result<Vec<SocketAddr>, String>;
type LookUp = fn(&str) -> Answer;

/// By node and name. Nodes can share a process, and one that stops must not leave others waiting for its look-up.
static NAMES: Mutex<BTreeMap<(u64, String), Name>> = Mutex::new(BTreeMap::new());

#[derive(Clone)]
struct Name {
    /// The result of the latest look-up, once it has one.
    latest: watch::Receiver<Option<Answer>>,
    began: Instant,
    /// The last good answer before the latest look-up, and when the look-up after that answer began.
    last_good: Option<(Vec<SocketAddr>, Instant)>,
}

/// Returns the addresses of `host`, in the order in which to try them. There is at least one.
///
/// # Errors
/// The name does not resolve, and has not resolved before.
pub async fn resolve(host: &str, port: u16) -> io::Result<Vec<SocketAddr>> {
    if let Ok(address) = host.parse::<IpAddr>() {
        return Ok(vec![(address, port).into()]);
    }
    let answer = resolve_with(host, ask_system).await;
    let mut addresses =
        answer.map_err(|cause| io::Error::other(format!("failed to look up {host}: {cause}")))?;
    addresses.iter_mut().for_each(|address| address.set_port(port));
    Ok(addresses)
}

async fn resolve_with(host: &str, look_up: LookUp) -> Answer {
    let Name { mut latest, began, last_good } = refreshed(host, look_up);
    let answered = async {
        let answer = latest.wait_for(Option::is_some).await.ok().and_then(|answer| answer.clone());
        answer.unwrap_or_else(|| Err("failed to start a thread".to_owned()))
    };
    let Some((last_good, _)) = last_good else { return answered.await };
    Ok(timeout_at(began + SLOW_AFTER, answered).await.ok().and_then(Result::ok).unwrap_or(last_good))
}

/// Returns a copy of the name's state, after starting a look-up if one is due.
fn refreshed(host: &str, look_up: LookUp) -> Name {
    let now = Instant::now();
    let key = (Supervisor::current().id(), host.to_owned());
    let mut names = NAMES.lock();
    let mut last_good = None;
    if let Some(name) = names.get(&key) {
        let is_running = name.latest.has_changed().is_ok() && name.latest.borrow().is_none();
        if is_running || now < name.began + REUSED_FOR {
            return name.clone();
        }
        last_good = match &*name.latest.borrow() {
            Some(Ok(addresses)) => Some((addresses.clone(), now)),
            _ => name.last_good.clone().filter(|(_, since)| now < *since + STALE_MAX),
        };
    } else if names.len() >= NAMES_MAX {
        let oldest = names.iter().min_by_key(|(_, name)| name.began).map(|(key, _)| key.clone());
        oldest.and_then(|oldest| names.remove(&oldest));
    }
    let (sender, latest) = watch::channel(None);
    let name = Name { latest, began: now, last_good };
    names.insert(key, name.clone());
    drop(names);
    let host = host.to_owned();
    let work = move || drop(sender.send(Some(look_up(&host))));
    // A failure drops the sender, which the callers notice.
    drop(Task::isolated("resolver").spawn_thread(thread::Builder::new(), work));
    name
}

fn ask_system(host: &str) -> Answer {
    match (host, 0).to_socket_addrs() {
        Ok(found) if found.len() > 0 => Ok(interleaved(found.collect())),
        Ok(_) => Err("it has no address".to_owned()),
        Err(error) => {
            Err(error.to_string().trim_start_matches("failed to lookup address information: ").to_owned())
        }
    }
}

/// Alternates between IPv4 and IPv6, because a broken family usually breaks all its addresses.
fn interleaved(addresses: Vec<SocketAddr>) -> Vec<SocketAddr> {
    let starts_with_ipv4 = addresses.first().is_some_and(SocketAddr::is_ipv4);
    let (preferred, others): (Vec<_>, Vec<_>) =
        addresses.into_iter().partition(|address| address.is_ipv4() == starts_with_ipv4);
    let pairs = (0..ADDRESSES_MAX).flat_map(|index| [preferred.get(index), others.get(index)]);
    pairs.flatten().copied().take(ADDRESSES_MAX).collect()
}

#[cfg(test)]
mod tests {
    use std::sync::Barrier;

    use futures_util::FutureExt as _;
    use tokio::time::advance;

    use super::*;

    fn at(last: u8) -> Vec<SocketAddr> {
        vec![([192, 0, 2, last], 0).into()]
    }

    /// Lets the look-up end first, because the paused clock would not wait for its thread.
    async fn resolved(host: &str, look_up: LookUp) -> Answer {
        drop(refreshed(host, look_up).latest.wait_for(Option::is_some).await);
        resolve_with(host, look_up).await
    }

    #[tokio::test(start_paused = true)]
    async fn the_last_good_answer_bridges_failures_for_a_limited_time() {
        let fails: LookUp = |_| Err("no name server".to_owned());
        assert!(resolved("bridged", fails).await.is_err());
        assert!(resolved("bridged", |_| unreachable!("the failure is reused")).await == fails(""));
        advance(REUSED_FOR).await;
        assert_eq!(resolved("bridged", |_| Ok(at(1))).await, Ok(at(1)));
        advance(REUSED_FOR).await;
        assert_eq!(resolved("bridged", |_| Ok(at(2))).await, Ok(at(2)));
        advance(2 * STALE_MAX).await;
        assert_eq!(resolved("bridged", fails).await, Ok(at(2)));
        advance(STALE_MAX).await;
        assert!(resolved("bridged", fails).await.is_err());
    }

    #[tokio::test(start_paused = true)]
    async fn a_slow_look_up_outlives_its_caller_and_delays_only_the_first_connection() {
        static RESPONSE: Barrier = Barrier::new(2);
        let slow: LookUp = |_| {
            RESPONSE.wait();
            Ok(at(1))
        };
        assert_eq!(resolve_with("slow", slow).now_or_never(), None);
        advance(5 * REUSED_FOR).await;
        let mut running = refreshed("slow", |_| unreachable!("one is in progress")).latest;
        RESPONSE.wait();
        drop(running.wait_for(Option::is_some).await);
        let began = Instant::now();
        assert_eq!(resolve_with("slow", slow).await, Ok(at(1)));
        assert_eq!(began.elapsed(), SLOW_AFTER);
        RESPONSE.wait();
    }

    #[test]
    fn the_families_alternate() {
        let [a, b, c] = ["[2001:db8::1]:0", "[2001:db8::2]:0", "192.0.2.1:0"].map(|it| it.parse().unwrap());
        assert_eq!(interleaved(vec![a, b, c]), [a, c, b]);
    }
}
