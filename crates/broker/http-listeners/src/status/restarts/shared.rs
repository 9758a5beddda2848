//! Bounds the work that callers of a check can cause, without giving any of them a result from before its request.

use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::sync::Semaphore;
use tokio::time::{Instant, sleep_until};

use super::verdict::Verdict;

/// Minimum time between the starts of two evaluations.
const INTERVAL: Duration = Duration::from_millis(100);

#[derive(Debug)]
pub(super) struct SharedCheck {
    turn: Semaphore,
    /// When the last evaluation began, and its result unless its caller disconnected.
    last: Mutex<Option<(Instant, Option<Arc<Verdict>>)>>,
}

impl Default for SharedCheck {
    fn default() -> Self {
        Self { turn: Semaphore::new(1), last: Mutex::default() }
    }
}

impl SharedCheck {
    /// Returns the result of an evaluation that began after this call: `evaluation`, or that of another caller.
    pub(super) async fn run(&self, evaluation: impl Future<Output = Verdict>) -> Arc<Verdict> {
        let asked = Instant::now();
        let _turn = self.turn.acquire().await;
        let last = self.last.lock().clone();
        match last {
            Some((began, Some(verdict))) if began > asked => return verdict,
            Some((began, _)) => sleep_until(began + INTERVAL).await,
            None => {}
        }
        let began = Instant::now();
        *self.last.lock() = Some((began, None));
        let verdict = Arc::new(evaluation.await);
        *self.last.lock() = Some((began, Some(Arc::clone(&verdict))));
        verdict
    }
}

#[cfg(test)]
mod tests {
    use futures_util::future::join_all;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn waiting_callers_share_one_evaluation_and_none_gets_an_earlier_one() {
        let (check, start) = (SharedCheck::default(), Instant::now());
        let earlier = check.run(async { Verdict::default() }).await;
        let verdicts = join_all((0..50).map(|_| check.run(async { Verdict::default() }))).await;
        assert!(verdicts.iter().all(|verdict| Arc::ptr_eq(verdict, &verdicts[0])));
        assert!(!Arc::ptr_eq(&earlier, &verdicts[0]));
        assert_eq!(start.elapsed(), INTERVAL);
    }
}
