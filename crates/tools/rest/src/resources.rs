//! The memory and CPU time that all callers share.

use std::num::NonZeroUsize;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use supervisor::Task;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tokio::time::timeout;

use crate::failure::Failure;
use crate::host::Host;

/// How long a request waits for the memory of others.
const WAIT_MAX: Duration = Duration::from_secs(10);
/// Reads in progress. Each has connections of its own.
const READS_MAX: usize = 256;
/// Schemas that are fetched and parsed at a time.
const SCHEMA_LOADS_MAX: usize = 8;
/// Input of this size is converted on the serving thread, because that is quicker than a handover.
const INLINE_BYTES_MAX: usize = 32 << 10;

pub(crate) struct Resources {
    host: Arc<dyn Host>,
    bytes_max: usize,
    /// One permit for each byte that requests may still reserve.
    free: Arc<Semaphore>,
    /// No reservation counts for more than half of the whole. Larger ones take turns.
    oversized: Arc<Semaphore>,
    /// The bytes that requests hold while they wait for a reservation.
    waiting_bytes: AtomicUsize,
    /// One permit for each byte that cached schemas may still take.
    free_for_caches: Arc<Semaphore>,
    jobs: Arc<Semaphore>,
    pub(crate) reads: Semaphore,
    pub(crate) schema_loads: Semaphore,
}

/// Memory that is held until this is dropped.
#[derive(Default)]
pub(crate) struct Reservation {
    permit: Option<OwnedSemaphorePermit>,
    oversized: Option<OwnedSemaphorePermit>,
    of_host: Option<Box<dyn Send + Sync>>,
}

/// Counts bytes as waiting until it is dropped.
struct Waiting<'a>(&'a AtomicUsize, usize);

impl Drop for Waiting<'_> {
    fn drop(&mut self) {
        self.0.fetch_sub(self.1, Ordering::Relaxed);
    }
}

impl Resources {
    pub(crate) fn new(host: Arc<dyn Host>) -> Self {
        let bytes_max = host.memory_bytes_max().min(u32::MAX as usize);
        let cores = std::thread::available_parallelism().map_or(1, NonZeroUsize::get);
        Self {
            host,
            bytes_max,
            free: Arc::new(Semaphore::new(bytes_max)),
            oversized: Arc::new(Semaphore::new(1)),
            waiting_bytes: AtomicUsize::new(0),
            free_for_caches: Arc::new(Semaphore::new(bytes_max / 2)),
            jobs: Arc::new(Semaphore::new((cores / 2).max(2))),
            reads: Semaphore::new(READS_MAX),
            schema_loads: Semaphore::new(SCHEMA_LOADS_MAX),
        }
    }

    /// Waits for memory. Fails with status 503 if that takes too long.
    pub(crate) async fn reserve(&self, bytes: usize) -> Result<Reservation, Failure> {
        self.reserve_holding(bytes, 0).await
    }

    /// Like [`Self::reserve`], for a request that already has `held_bytes` outside any reservation. Their sum is bounded, so this
    /// can fail at once.
    pub(crate) async fn reserve_holding(
        &self,
        bytes: usize,
        held_bytes: usize,
    ) -> Result<Reservation, Failure> {
        let counted = bytes.min(self.bytes_max / 2);
        let permits = u32::try_from(counted).unwrap_or(u32::MAX);
        let (permit, oversized) =
            match (bytes == counted).then(|| Arc::clone(&self.free).try_acquire_many_owned(permits)) {
                Some(Ok(permit)) => (permit, None),
                _ => Box::pin(self.wait(permits, bytes > counted, held_bytes)).await.ok_or_else(|| {
                    Failure::unavailable(
                        "not enough memory for this request; try again, or raise ottla.memory.budget.bytes",
                    )
                })?,
            };
        Ok(Reservation { permit: Some(permit), oversized, of_host: Some(self.host.count_memory(counted)) })
    }

    async fn wait(
        &self,
        permits: u32,
        is_oversized: bool,
        held_bytes: usize,
    ) -> Option<(OwnedSemaphorePermit, Option<OwnedSemaphorePermit>)> {
        let before = self.waiting_bytes.fetch_add(held_bytes, Ordering::Relaxed);
        let _waiting = Waiting(&self.waiting_bytes, held_bytes);
        if before > 0 && held_bytes > 0 && before + held_bytes > self.bytes_max {
            return None;
        }
        let acquire = async {
            let turn = if is_oversized {
                Some(Arc::clone(&self.oversized).acquire_owned().await.ok()?)
            } else {
                None
            };
            Some((Arc::clone(&self.free).acquire_many_owned(permits).await.ok()?, turn))
        };
        timeout(WAIT_MAX, acquire).await.ok()?
    }

    /// Changes the size of a reservation. To grow, it is released first, so that two requests cannot wait for each other.
    pub(crate) async fn resize(
        &self,
        memory: &mut Reservation,
        bytes: usize,
        held_bytes: usize,
    ) -> Result<(), Failure> {
        let counted = memory.permit.as_ref().map_or(0, OwnedSemaphorePermit::num_permits);
        if bytes <= counted {
            memory.oversized = None;
            if counted - bytes > INLINE_BYTES_MAX {
                memory.of_host = Some(self.host.count_memory(bytes));
                drop(memory.permit.as_mut().and_then(|permit| permit.split(counted - bytes)));
            }
        } else if memory.oversized.is_none() {
            *memory = Reservation::default();
            *memory = self.reserve_holding(bytes, held_bytes).await?;
        }
        Ok(())
    }

    /// Takes memory for a cache, if it is free.
    pub(crate) fn try_reserve_for_cache(&self, bytes: usize) -> Option<Reservation> {
        let permit =
            Arc::clone(&self.free_for_caches).try_acquire_many_owned(u32::try_from(bytes).ok()?).ok()?;
        Some(Reservation {
            permit: Some(permit),
            oversized: None,
            of_host: Some(self.host.count_memory(bytes)),
        })
    }

    /// Runs CPU-heavy work on the blocking pool. The limit on memory bounds the queue. Fails only if `job` panics.
    pub(crate) async fn compute<T: Send + 'static>(
        &self,
        job: impl FnOnce() -> T + Send + 'static,
    ) -> Result<T, Failure> {
        let turn = Arc::clone(&self.jobs).acquire_owned().await;
        let done = Task::isolated("rest-job").spawn_blocking(move || (job(), turn).0);
        done.await.map_err(|error| Failure::of_status(500, format!("internal error: {error}")))
    }

    /// Runs work whose cost is proportional to `bytes`, at once if that is little.
    pub(crate) async fn convert<T: Send + 'static>(
        &self,
        bytes: usize,
        job: impl FnOnce() -> T + Send + 'static,
    ) -> Result<T, Failure> {
        if bytes <= INLINE_BYTES_MAX { Ok(job()) } else { Box::pin(self.compute(job)).await }
    }
}

#[cfg(test)]
mod tests {
    use futures_util::FutureExt as _;

    use super::*;
    use crate::host::Unreachable;

    const MIB: usize = 1 << 20;

    #[tokio::test(start_paused = true)]
    async fn requests_wait_for_memory_only_while_few_bytes_are_waiting() {
        let resources = Resources::new(Arc::new(Unreachable(2 * MIB)));
        let mut first = resources.reserve(MIB).await.unwrap();
        let _second = resources.reserve(MIB).await.unwrap();
        assert_eq!(resources.reserve(1).await.err().unwrap().status, 503);
        let mut waiting = Box::pin(resources.reserve_holding(MIB / 2, 2 * MIB));
        assert!(waiting.as_mut().now_or_never().is_none());
        assert!(resources.reserve_holding(1, 1).now_or_never().unwrap().is_err());
        resources.resize(&mut first, MIB / 2, 0).await.unwrap();
        assert!(waiting.await.is_ok());
    }

    #[tokio::test]
    async fn oversized_requests_take_turns_and_leave_room_for_others() {
        let resources = Resources::new(Arc::new(Unreachable(2 * MIB)));
        let first = resources.reserve(100 * MIB).await.unwrap();
        let mut second = Box::pin(resources.reserve(100 * MIB));
        assert!(second.as_mut().now_or_never().is_none());
        assert!(resources.reserve(MIB).now_or_never().unwrap().is_ok());
        drop(first);
        assert!(second.await.is_ok());
    }
}
