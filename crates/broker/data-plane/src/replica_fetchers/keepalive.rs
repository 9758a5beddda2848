//! Keeps a leader from taking a slow follower for one that cannot reach it.
//!
//! A leader soon drops a silent follower from its ISRs. A fetcher is also silent while it receives a large response, waits for
//! its disk, or backs off. During that time, empty fetches go to the leader on a second connection, so that only
//! `replica.lag.time.max.ms` applies.

use std::sync::Weak;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use replication::fetcher::Mailbox;

use super::endpoint::PeerEndpoint;
use super::link_health::LinkHealth;

const INTERVAL: Duration = Duration::from_secs(1);

/// Pings the leader after each interval in which the fetcher got no response. `partition_count` is the number of partitions
/// that the fetcher follows; the task ends when that is dropped.
pub(super) async fn run(
    mut endpoint: PeerEndpoint,
    mailbox: &Mailbox,
    partition_count: Weak<AtomicUsize>,
    health: &LinkHealth,
) {
    while let Some(is_stalled) = watch_interval(mailbox, &partition_count).await {
        health.note_silence(is_stalled.then_some(INTERVAL));
        if is_stalled {
            health.note_ping(endpoint.ping().await.err().map(|error| error.reason));
        } else {
            endpoint.disconnect();
            health.note_ping(None);
        }
    }
}

/// Waits for one interval, and returns whether the fetcher has partitions but got no response. Returns `None` if it is stopped.
async fn watch_interval(mailbox: &Mailbox, partition_count: &Weak<AtomicUsize>) -> Option<bool> {
    let answered = mailbox.answered.get();
    tokio::time::sleep(INTERVAL).await;
    Some(partition_count.upgrade()?.load(Ordering::Relaxed) > 0 && mailbox.answered.get() == answered)
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn only_a_stalled_fetcher_with_partitions_pings() {
        let (mailbox, count) = (Mailbox::default(), Arc::new(AtomicUsize::new(1)));
        let weak = Arc::downgrade(&count);
        assert_eq!(watch_interval(&mailbox, &weak).await, Some(true));
        let (is_stalled, ()) =
            tokio::join!(watch_interval(&mailbox, &weak), async { mailbox.answered.add(1) });
        assert_eq!(is_stalled, Some(false));
        count.store(0, Ordering::Relaxed);
        assert_eq!(watch_interval(&mailbox, &weak).await, Some(false));
        drop(count);
        assert_eq!(watch_interval(&mailbox, &weak).await, None);
    }
}
