//! Bounds the memory of records in responses that are being sent.
//!
//! Records on disk are sent from their files. Records from remote storage stay in memory until the client has
//! read the last byte, which a slow client can delay. They hold a reservation for that time, from a limit
//! shared by all clients:
//!
//! - A response gets at most an eighth of the free memory, so slow readers get less and less, and some is
//!   left for others.
//! - If not even one batch fits, readers wait their turn.

use std::ops::ControlFlow;
use std::sync::Arc;

use bytes::Bytes;
use network::memory::{Account, Kind, MemoryBudget, Reservation};
use storage::log::LogSlice;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

/// One response gets at most the free memory divided by this.
const SHARE: usize = 8;

#[derive(Debug)]
pub struct ResponseMemory {
    /// One permit per byte.
    free: Arc<Semaphore>,
    bytes_max: usize,
    /// Reports the use to the memory budget.
    account: Arc<Account>,
}

/// Reserved memory that a reader has waited for.
pub type MemoryPermit = OwnedSemaphorePermit;

/// Records in a response. Dropping them releases the reservation.
struct ReservedBytes {
    bytes: Box<[u8]>,
    _memory_permit: Option<MemoryPermit>,
    _reported: Reservation,
}

impl AsRef<[u8]> for ReservedBytes {
    fn as_ref(&self) -> &[u8] {
        &self.bytes
    }
}

impl ResponseMemory {
    pub fn new(budget: &Arc<MemoryBudget>) -> Self {
        let bytes_max = budget.share_bytes(Kind::RemoteReads);
        Self { free: Arc::new(Semaphore::new(bytes_max)), bytes_max, account: Account::new(budget) }
    }

    /// Returns as many leading batches of `slice` as a response may add when it already holds
    /// `response_bytes`. A file-backed slice is returned unchanged. `memory_permit` is consumed or released.
    ///
    /// # Errors
    /// Not enough memory is free. The value is the number of bytes that the first batch needs.
    pub fn hold(
        &self,
        slice: &LogSlice,
        response_bytes: usize,
        memory_permit: &mut Option<MemoryPermit>,
    ) -> Result<LogSlice, usize> {
        let Some(bytes) = slice.in_memory() else { return Ok(slice.clone()) };
        let had_bytes = memory_permit.as_ref().map_or(0, MemoryPermit::num_permits);
        let free = self.free.available_permits() + had_bytes + response_bytes;
        let share = (free / SHARE).saturating_sub(response_bytes);
        let len = whole_batches(slice, share);
        // A batch larger than the whole limit is sent on its own.
        let needed = len.min(self.bytes_max);
        let had = memory_permit.take();
        if response_bytes > 0 && len > share {
            return Err(needed);
        }
        let mut memory_permit = self.take(needed.saturating_sub(had_bytes)).ok_or(needed)?;
        if let Some(mut had) = had {
            drop(had.split(had_bytes.saturating_sub(needed)));
            memory_permit.merge(had);
        }
        Ok(self.held(bytes.get(..len).unwrap_or_default(), Some(memory_permit)))
    }

    /// Like [`Self::hold`], for records that their reader has already acquired. Keeps all of them, even
    /// beyond the limit; other limits bound their size.
    pub fn hold_all(&self, slice: LogSlice) -> LogSlice {
        match slice.in_memory() {
            Some(bytes) => self.held(&bytes, self.take(bytes.len().min(self.free.available_permits()))),
            None => slice,
        }
    }

    /// Waits, in FIFO order, to reserve `bytes`.
    pub fn memory_permit(&self, bytes: usize) -> impl Future<Output = MemoryPermit> + Send + use<> {
        let (free, bytes) = (Arc::clone(&self.free), u32::try_from(bytes).unwrap_or(u32::MAX));
        async move {
            match free.acquire_many_owned(bytes).await {
                Ok(memory_permit) => memory_permit,
                // The semaphore is never closed.
                Err(_) => std::future::pending().await,
            }
        }
    }

    fn take(&self, bytes: usize) -> Option<MemoryPermit> {
        Arc::clone(&self.free).try_acquire_many_owned(u32::try_from(bytes).ok()?).ok()
    }

    /// Copies `bytes`: they may be a small slice of a large download, and would keep all of it in memory.
    fn held(&self, bytes: &[u8], memory_permit: Option<MemoryPermit>) -> LogSlice {
        let reported = self.account.reservation(Kind::RemoteReads).with_allocated(bytes.len());
        LogSlice::of_bytes(Bytes::from_owner(ReservedBytes {
            bytes: bytes.into(),
            _memory_permit: memory_permit,
            _reported: reported,
        }))
    }
}

/// Returns the length of the whole batches that fit into `bytes_max`, but at least up to the first that has records.
fn whole_batches(slice: &LogSlice, bytes_max: usize) -> usize {
    if slice.len() <= bytes_max {
        return slice.len();
    }
    let (mut len, mut has_records) = (0, false);
    let visited = slice.visit_headers(|position, header| {
        let end = position + header.size();
        if has_records && end > bytes_max {
            return ControlFlow::Break(());
        }
        len = end;
        has_records |= header.records_count > 0;
        ControlFlow::Continue(())
    });
    if visited.is_ok() { len } else { slice.len() }
}

#[cfg(test)]
mod tests {
    use model::{BatchBuilder, Offset};

    use super::*;

    const MIB: usize = 1 << 20;
    const BYTES_MAX: usize = 64 * MIB;

    fn memory() -> ResponseMemory {
        ResponseMemory::new(&MemoryBudget::new(8 * BYTES_MAX, None))
    }

    /// Returns ten batches of slightly more than 1 MiB each.
    fn ten() -> LogSlice {
        let value = vec![0; MIB];
        let batches = (0..10).map(|offset| {
            let mut batch = BatchBuilder::new().with_base_offset(Offset(offset));
            batch.push(0, None, Some(&value), &[] as &[(&str, Option<&[u8]>)]);
            batch.build().to_vec()
        });
        LogSlice::of_bytes(batches.collect::<Vec<_>>().concat().into())
    }

    #[test]
    fn unread_responses_are_bounded_and_later_ones_shrink() {
        let (memory, slice) = (memory(), ten());
        let mut responses = Vec::new();
        while let Ok(held) = memory.hold(&slice, 0, &mut None) {
            assert!(slice.in_memory().unwrap().starts_with(&held.in_memory().unwrap()));
            assert!(responses.last().is_none_or(|last: &LogSlice| held.len() <= last.len()));
            responses.push(held);
        }
        let bytes = responses.iter().map(LogSlice::len).sum::<usize>();
        assert!(bytes <= BYTES_MAX && bytes > BYTES_MAX - 2 * MIB && responses.len() > 20);
        drop(responses);
        assert_eq!(memory.free.available_permits(), BYTES_MAX);
    }

    #[test]
    fn multi_partition_response_is_limited_to_its_share() {
        let (memory, slice) = (memory(), ten());
        let (mut responses, mut bytes) = (Vec::new(), 0);
        while let Ok(held) = memory.hold(&slice, bytes, &mut None) {
            bytes += held.len();
            responses.push(held);
        }
        assert!(bytes <= BYTES_MAX / SHARE && bytes > BYTES_MAX / SHARE - 2 * MIB);
    }

    #[tokio::test]
    async fn waiters_get_memory_in_fifo_order() {
        let (memory, slice) = (memory(), ten());
        let mut responses = Vec::new();
        let needed = loop {
            match memory.hold(&slice, 0, &mut None) {
                Ok(held) => responses.push(held),
                Err(needed) => break needed,
            }
        };
        let waiting = tokio::spawn(memory.memory_permit(needed));
        tokio::task::yield_now().await;
        responses.pop();
        assert!(memory.hold(&slice, 0, &mut None).is_err(), "it is not this one's turn");
        let mut memory_permit = Some(waiting.await.unwrap());
        assert_eq!(memory.hold(&slice, 0, &mut memory_permit).unwrap().len(), needed);
        assert!(memory_permit.is_none());
    }

    #[test]
    fn batch_larger_than_the_limit_is_sent_alone() {
        let mut batch = BatchBuilder::new();
        batch.push(0, None, Some(&vec![0; BYTES_MAX]), &[] as &[(&str, Option<&[u8]>)]);
        let (memory, slice) = (memory(), LogSlice::of_bytes(batch.build()));
        let held = memory.hold(&slice, 0, &mut None).unwrap();
        assert_eq!(held.len(), slice.len());
        assert!(memory.hold(&slice, 0, &mut None).is_err());
    }
}
