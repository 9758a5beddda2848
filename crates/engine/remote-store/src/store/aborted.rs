//! Finds the aborted transactions among records that were read.
//!
//! An index entry is in the segment of its marker, which may be many segments after the records:
//!
//! ```text
//! segments      ├─────── 1 ───────┼─────── 2 ───────┼─────── 3 ───────┤
//! transaction           begun ──────────────────────────── aborted
//!                         └ is read here                      └ its entry is here
//! ```
//!
//! Each read within a long transaction must therefore consult all segments up to its end. It needs little
//! from each, so that part is cached separately from their indexes.

use std::collections::VecDeque;
use std::sync::Arc;

use model::{Offset, Uuid};
use storage::AbortedTxn;

use super::{Inner, RemoteRead};
use crate::cache::Found;
use crate::error::RemoteError;
use crate::remote_log::Piece;
use crate::topic_id_partition::TopicIdPartition;

/// Maximum number of later segments that are consulted concurrently.
const CONCURRENT_SEGMENTS_MAX: usize = 16;
/// Approximate size of a cache entry, excluding its transactions.
const ENTRY_BYTES: usize = 256;

/// Identifies a piece of a log: segment ID, start offset and end offset.
pub(super) type PieceKey = (Uuid, Offset, Offset);

impl Inner {
    /// Adds to `read` the aborted transactions whose markers are in the `later` pieces.
    pub(super) async fn find_aborted(
        self: &Arc<Self>,
        partition: &TopicIdPartition,
        later: &[Piece],
        from: Offset,
        read: &mut RemoteRead,
    ) -> Result<(), RemoteError> {
        let mut later = later.iter().filter(has_aborted);
        let (mut in_flight, mut at_once) = (VecDeque::new(), 1);
        while !read.is_aborted_complete {
            let next = later.by_ref().take(at_once - in_flight.len());
            in_flight.extend(next.map(|piece| (piece, self.spanning_aborts(partition, piece))));
            let Some((piece, aborted)) = in_flight.pop_front() else { break };
            add(&aborted.wait().await?, piece, from, read);
            at_once = (2 * at_once).min(CONCURRENT_SEGMENTS_MAX);
        }
        read.aborted.sort_unstable_by_key(|it| it.first_offset);
        Ok(())
    }

    /// Prefetches the aborted transactions of the first two pieces in `later` that have any: one for the
    /// current reader, and one for when it reaches that piece.
    pub(super) fn prefetch_aborted(self: &Arc<Self>, partition: &TopicIdPartition, later: &[Piece]) {
        for piece in later.iter().filter(has_aborted).take(2) {
            drop(self.spanning_aborts(partition, piece));
        }
    }

    /// Returns the piece's aborted transactions that matter to readers of earlier offsets.
    fn spanning_aborts(
        self: &Arc<Self>,
        partition: &TopicIdPartition,
        piece: &Piece,
    ) -> Found<Arc<[AbortedTxn]>> {
        let key = (piece.segment.id, piece.start, piece.end);
        self.spanning_aborts.get_or_load(&key, || {
            let (inner, partition, piece) = (Arc::clone(self), partition.clone(), piece.clone());
            async move {
                let indexes = match inner.indexes.get(&piece.segment.id) {
                    Some(indexes) => indexes,
                    None => {
                        let _permit = inner.reads.acquire().await;
                        Arc::new(inner.load_indexes(&partition, &piece.segment).await?)
                    }
                };
                let aborted = retain_spanning(&indexes.aborted, &piece);
                let bytes = ENTRY_BYTES + size_of_val(&*aborted);
                Ok((aborted, bytes))
            }
        })
    }
}

fn has_aborted(piece: &&Piece) -> bool {
    !piece.segment.is_txn_index_empty
}

fn is_of(piece: &Piece, aborted: &AbortedTxn) -> bool {
    (piece.start..piece.end).contains(&aborted.last_offset)
}

/// Keeps the transactions that began before the piece, and the last one, which has the highest last stable
/// offset.
fn retain_spanning(aborted: &[AbortedTxn], piece: &Piece) -> Arc<[AbortedTxn]> {
    let mut of_piece = aborted.iter().filter(|it| is_of(piece, it)).copied().peekable();
    let mut kept = Vec::new();
    while let Some(it) = of_piece.next() {
        if it.first_offset < piece.start || of_piece.peek().is_none() {
            kept.push(it);
        }
    }
    kept.into()
}

/// Adds the transactions that overlap the records in `read`.
pub(super) fn add(aborted: &[AbortedTxn], piece: &Piece, from: Offset, read: &mut RemoteRead) {
    for it in aborted.iter().filter(|it| is_of(piece, it)) {
        if it.last_offset >= from && it.first_offset < read.next_offset {
            read.aborted.push(*it);
        }
        // All transactions that began before `next_offset` had ended by this entry.
        if it.last_stable_offset >= read.next_offset {
            read.is_aborted_complete = true;
            break;
        }
    }
}
