//! Decompresses stored batches for requests that need single records: lookups by time, and share fetches in key order.
//!
//! A tiny request can point at a batch that decompresses to many megabytes. Such batches are decompressed one at a time in the whole process,
//! and never on a thread that serves connections.

use model::batch::{BATCH_HEADER_LEN, BatchHeader};
use model::compression::{Compression, CompressionError, DECOMPRESSED_BYTES_MAX, decompress};
use model::record::Records;
use parking_lot::Mutex;

use crate::fs::serving::run_blocking;

/// Batches that decompress to at most this size skip the lock.
const SMALL_BYTES_MAX: usize = 1 << 20;

static LARGE_BATCH_TURN: Mutex<()> = Mutex::new(());

/// Passes the records of `batch` to `visit`.
///
/// # Errors
/// The batch cannot be decompressed, or the error of `visit`.
pub fn with_records<T>(
    header: &BatchHeader,
    batch: &[u8],
    visit: impl FnOnce(Records<'_>) -> Result<T, String>,
) -> Result<T, String> {
    let stored = batch.get(BATCH_HEADER_LEN..).unwrap_or_default();
    let codec = header.attributes.compression().map_err(|error| error.to_string())?;
    if codec == Compression::None {
        return visit(Records::new(stored, header.records_count));
    }
    let mut plain = Vec::new();
    match decompress(codec, stored, SMALL_BYTES_MAX, &mut plain) {
        Ok(()) => visit(Records::new(&plain, header.records_count)),
        Err(CompressionError::TooLarge { .. }) => run_blocking(|| {
            let _turn = LARGE_BATCH_TURN.lock();
            // Declared after the guard, so that it is freed before the lock is released.
            let mut plain = plain;
            decompress(codec, stored, DECOMPRESSED_BYTES_MAX, &mut plain)
                .map_err(|error| error.to_string())?;
            visit(Records::new(&plain, header.records_count))
        }),
        Err(error) => Err(error.to_string()),
    }
}

#[cfg(test)]
mod tests {
    use model::BatchBuilder;

    use super::*;
    use crate::fs::serving::{is_serving, while_serving};

    #[test]
    fn only_a_large_batch_leaves_the_serving_thread() {
        for (len, stays) in [(SMALL_BYTES_MAX / 2, true), (2 * SMALL_BYTES_MAX, false)] {
            let mut batch = BatchBuilder::new().with_compression(Compression::Lz4, None);
            batch.push(0, None, Some(&vec![7; len]), &[] as &[(&str, Option<&[u8]>)]);
            let batch = batch.build();
            let visit = |mut records: Records<'_>| {
                assert!(stays || LARGE_BATCH_TURN.is_locked());
                Ok((records.next().unwrap().unwrap().value.unwrap().len(), is_serving()))
            };
            let header = BatchHeader::parse(&batch).unwrap();
            assert_eq!(while_serving(|| with_records(&header, &batch, visit)), Ok((len, stays)));
        }
    }
}
