//! Retries of one group's writes to one partition of its dead-letter topic.
//!
//! A record that waits for its dead letter holds back the share partition's start offset, and soon the whole queue. So the timeout
//! belongs to the partition's outage and not to each letter: once writes have failed for [`OUTAGE_MAX`], all waiting letters are
//! dropped together, and new ones are dropped at the next failure until a write succeeds.

use std::time::Duration;

use backoff::Backoff;
use model::{ApiError, ErrorCode};
use node::topic_writer;
use parking_lot::Mutex;
use tokio::sync::Semaphore;
use tokio::time::{Instant, sleep};

/// Time for which writes must fail before letters are dropped. A failure this long after the previous one starts a new outage.
const OUTAGE_MAX: Duration = Duration::from_secs(30);
/// Number of batches that are written or retried at a time.
const WRITERS_MAX: usize = 4;
const BACKOFF: Backoff = Backoff::new(Duration::from_millis(50), Duration::from_secs(2));

#[derive(Debug)]
pub(super) struct Destination {
    writers: Semaphore,
    /// `None` after a successful write.
    outage: Mutex<Option<Outage>>,
}

#[derive(Debug)]
struct Outage {
    first_failure: Instant,
    last_failure: Instant,
    error: ApiError,
}

impl Default for Destination {
    fn default() -> Self {
        Self { writers: Semaphore::new(WRITERS_MAX), outage: Mutex::new(None) }
    }
}

impl Destination {
    /// Calls `attempt` until it succeeds. A backlog alone never drops a letter: only a failure after this call began does.
    ///
    /// # Errors
    /// The last attempt's error, if it is not retriable or the outage has lasted too long.
    pub(super) async fn write<T, F>(&self, attempt: impl Fn() -> F) -> Result<T, ApiError>
    where
        F: Future<Output = Result<T, ApiError>>,
    {
        let queued_at = Instant::now();
        let _writer = self.writers.acquire().await;
        self.check_outage(queued_at)?;
        let (mut backoff, mut first_failure) = (BACKOFF, None);
        loop {
            let error = match attempt().await {
                Ok(written) => {
                    *self.outage.lock() = None;
                    return Ok(written);
                }
                Err(error) if is_retriable(error.code) => error,
                Err(error) => return Err(error),
            };
            let now = Instant::now();
            self.record_failure(now, &error);
            self.check_outage(queued_at)?;
            // Other batches may succeed, and end the outage, while this one keeps failing.
            if now - *first_failure.get_or_insert(now) >= OUTAGE_MAX {
                return Err(error);
            }
            sleep(backoff.next_pause()).await;
        }
    }

    fn record_failure(&self, now: Instant, error: &ApiError) {
        let mut outage = self.outage.lock();
        let ongoing = outage.as_ref().filter(|outage| now - outage.last_failure < OUTAGE_MAX);
        let first_failure = ongoing.map_or(now, |outage| outage.first_failure);
        *outage = Some(Outage { first_failure, last_failure: now, error: error.clone() });
    }

    /// Fails if the outage has lasted too long and was confirmed after `queued_at`.
    fn check_outage(&self, queued_at: Instant) -> Result<(), ApiError> {
        match &*self.outage.lock() {
            Some(outage)
                if outage.last_failure > queued_at
                    && outage.last_failure - outage.first_failure >= OUTAGE_MAX =>
            {
                Err(outage.error.clone())
            }
            _ => Ok(()),
        }
    }
}

/// Includes errors after which the batch may have been written: a duplicate letter is better than a lost one.
fn is_retriable(error: ErrorCode) -> bool {
    topic_writer::is_transient(error)
        || matches!(
            error,
            ErrorCode::RequestTimedOut
                | ErrorCode::NotEnoughReplicasAfterAppend
                | ErrorCode::KafkaStorageError
        )
}

#[cfg(test)]
mod tests {
    use futures_util::future::join_all;

    use super::*;

    /// Writes `count` letters at once. Each attempt takes `attempt_ms`, and fails during the first `outage_s` seconds. Returns how many
    /// letters were written, and the elapsed seconds.
    async fn write(destination: &Destination, count: usize, attempt_ms: u64, outage_s: u64) -> (usize, u64) {
        let start = Instant::now();
        let attempt = || async {
            sleep(Duration::from_millis(attempt_ms)).await;
            if start.elapsed().as_secs() < outage_s {
                Err(ErrorCode::LeaderNotAvailable.into())
            } else {
                Ok(())
            }
        };
        let results = join_all((0..count).map(|_| destination.write(attempt))).await;
        (results.iter().flatten().count(), start.elapsed().as_secs())
    }

    #[tokio::test(start_paused = true)]
    async fn a_partition_without_a_leader_stalls_the_queue_once_however_many_records_are_rejected() {
        let destination = Destination::default();
        let (written, seconds) = write(&destination, 1_000, 1, u64::MAX).await;
        assert!(written == 0 && (30..=32).contains(&seconds), "{written} in {seconds} s");
        assert_eq!(write(&destination, 1_000, 1, u64::MAX).await, (0, 0));
        assert_eq!(write(&destination, 1_000, 1, 0).await, (1_000, 0), "the leader is back");
        assert_eq!(write(&destination, 1_000, 1, 20).await.0, 1_000, "a new outage gets the full time");
    }

    #[tokio::test(start_paused = true)]
    async fn attempts_that_time_out_do_not_add_up() {
        assert_eq!(write(&Destination::default(), 1_000, 15_000, u64::MAX).await, (0, 45));
    }

    #[tokio::test(start_paused = true)]
    async fn an_old_outage_does_not_shorten_the_next_one() {
        let destination = Destination::default();
        assert_eq!(write(&destination, 1, 1, u64::MAX).await.0, 0);
        sleep(OUTAGE_MAX).await;
        assert_eq!(write(&destination, 10, 1, 20).await.0, 10);
    }

    #[tokio::test(start_paused = true)]
    async fn a_long_backlog_drops_nothing() {
        assert_eq!(write(&Destination::default(), 400, 1_000, 0).await, (400, 100));
    }
}
