//! Recomputes the checksums of mutated data, which would otherwise be rejected before it is parsed.

use model::batch::crc;
use model::{BATCH_HEADER_LEN, LOG_OVERHEAD};

const BATCH_LENGTH_AT: usize = 8;
const BATCH_CRC_AT: usize = 17;
const SNAPSHOT_CRC_AT: usize = 2;
const FRAME_LENGTH_AT: usize = 4;
const FRAME_CRC_AT: usize = 8;
const FRAME_HEADER_LEN: usize = 24;
pub(crate) const SECTOR_LEN: usize = 512;
/// Position of the topic name's length in a journal tail.
const TAIL_TOPIC_AT: usize = 28;

/// Makes `batch` a single batch by setting its length and CRC. It must have a complete header.
pub(crate) fn fix_batch(batch: &mut [u8]) {
    let length = (batch.len() - LOG_OVERHEAD) as u32;
    batch[BATCH_LENGTH_AT..LOG_OVERHEAD].copy_from_slice(&length.to_be_bytes());
    fix_crc(batch, BATCH_CRC_AT);
}

/// Fixes consecutive batches, up to the first one with an impossible length.
pub(crate) fn fix_batches(mut bytes: &mut [u8]) {
    while let Some(length) = number::<4>(bytes, BATCH_LENGTH_AT)
        && LOG_OVERHEAD + length >= BATCH_HEADER_LEN
        && let Some((batch, rest)) = bytes.split_at_mut_checked(LOG_OVERHEAD + length)
    {
        fix_crc(batch, BATCH_CRC_AT);
        bytes = rest;
    }
}

pub(crate) fn fix_snapshot(bytes: &mut [u8]) {
    fix_crc(bytes, SNAPSHOT_CRC_AT);
}

/// Fixes the frames of a flush journal and the batches in them.
pub(crate) fn fix_journal(bytes: &mut [u8]) {
    let mut at = 0;
    while let Some(length) = number::<4>(bytes, at + FRAME_LENGTH_AT)
        && length >= FRAME_HEADER_LEN
        && let Some(frame) = bytes.get_mut(at..at + length)
    {
        fix_tails(&mut frame[FRAME_HEADER_LEN..]);
        fix_crc(frame, FRAME_CRC_AT);
        at += length.next_multiple_of(SECTOR_LEN);
    }
}

fn fix_tails(mut tails: &mut [u8]) {
    while let Some(topic_len) = number::<2>(tails, TAIL_TOPIC_AT)
        && let length_at = TAIL_TOPIC_AT + 2 + topic_len
        && let Some(length) = number::<4>(tails, length_at)
        && let Some((tail, rest)) = tails.split_at_mut_checked(length_at + 4 + length)
    {
        fix_batches(&mut tail[length_at + 4..]);
        tails = rest;
    }
}

/// Writes at `at` the CRC-32C of all bytes that follow the field.
fn fix_crc(bytes: &mut [u8], at: usize) {
    if let Some((head, covered)) = bytes.split_at_mut_checked(at + 4) {
        head[at..].copy_from_slice(&crc(covered).to_be_bytes());
    }
}

/// Reads a big-endian number of `N` bytes.
fn number<const N: usize>(bytes: &[u8], at: usize) -> Option<usize> {
    Some(bytes.get(at..at + N)?.iter().fold(0, |number, byte| number << 8 | usize::from(*byte)))
}
