//! The encoding of failed jobs and their edits in tagged fields, as `docs/development/formats.md` describes it.
//!
//! Every number is a zigzag varint. A range is its distance from the end of the previous one, and its length.

use std::ops::Range;

use bytes::Bytes;
use model::Millis;
use varint::{read_zigzag, write_zigzag};

use super::{Edit, EditKind, Edits, FailedJobs, Failure, FailureCause, Redriven};
use crate::share::OffsetRanges;

const FINISHED: i64 = 4;
const FORGOTTEN: i64 = 5;
const DELETED: i64 = 6;
/// The delivery count is added to it.
const REDRIVEN: i64 = 16;

impl FailedJobs {
    #[must_use]
    pub fn encode(&self) -> Bytes {
        let mut out = Vec::new();
        let ids = [self.load_id, self.previous_load_id, self.sequence].map(u64::cast_signed);
        put(&ids, &mut out);
        put(&[self.deleted_before], &mut out);
        put_ranges(&self.failed, |failure| (failure.cause as i64, failure.at), &mut out);
        put_ranges(&self.redriven, |redriven| (redriven.delivery_count.into(), redriven.at), &mut out);
        out.into()
    }

    /// Returns `None` if the bytes are malformed.
    #[must_use]
    pub fn decode(mut bytes: &[u8]) -> Option<Self> {
        let input = &mut bytes;
        Some(Self {
            load_id: take(input)?.cast_unsigned(),
            previous_load_id: take(input)?.cast_unsigned(),
            sequence: take(input)?.cast_unsigned(),
            deleted_before: take(input)?,
            failed: take_ranges(input, |id, at| Some(Failure { cause: cause(id)?, at }))?,
            redriven: take_ranges(input, |count, at| {
                Some(Redriven { delivery_count: delivery_count(count)?, at })
            })?,
        })
    }
}

impl Edits {
    #[must_use]
    pub fn encode(&self) -> Bytes {
        let mut out = Vec::new();
        put(
            &[self.load_id.cast_signed(), self.sequence.cast_signed(), self.at.0, self.list.len() as i64],
            &mut out,
        );
        let mut end = 0;
        for Edit { offsets, kind } in &self.list {
            let kind = match *kind {
                EditKind::Failed(cause) => cause as i64,
                EditKind::Finished => FINISHED,
                EditKind::Forgotten => FORGOTTEN,
                EditKind::Deleted => DELETED,
                EditKind::Redriven { delivery_count } => REDRIVEN + i64::from(delivery_count),
            };
            put(&[offsets.start - end, offsets.end - offsets.start, kind], &mut out);
            end = offsets.end;
        }
        out.into()
    }

    /// Returns `None` if the bytes are malformed.
    #[must_use]
    pub fn decode(mut bytes: &[u8]) -> Option<Self> {
        let input = &mut bytes;
        let mut edits = Self {
            load_id: take(input)?.cast_unsigned(),
            sequence: take(input)?.cast_unsigned(),
            at: Millis(take(input)?),
            list: Vec::new(),
        };
        for _ in 0..take(input)? {
            let offsets = take_range(input, edits.list.last().map_or(0, |edit| edit.offsets.end))?;
            let kind = match take(input)? {
                FINISHED => EditKind::Finished,
                FORGOTTEN => EditKind::Forgotten,
                DELETED => EditKind::Deleted,
                id @ REDRIVEN.. => EditKind::Redriven { delivery_count: delivery_count(id - REDRIVEN)? },
                id => EditKind::Failed(cause(id)?),
            };
            edits.list.push(Edit { offsets, kind });
        }
        Some(edits)
    }
}

fn cause(id: i64) -> Option<FailureCause> {
    use FailureCause::{DeliveryLimit, Expired, Mixed, Rejected};
    [Rejected, DeliveryLimit, Expired, Mixed].into_iter().find(|cause| *cause as i64 == id)
}

/// The next delivery must not overflow the count.
fn delivery_count(count: i64) -> Option<i16> {
    i16::try_from(count).ok().filter(|count| (0..i16::MAX).contains(count))
}

fn put(numbers: &[i64], out: &mut Vec<u8>) {
    numbers.iter().for_each(|number| write_zigzag(*number, out));
}

fn take(input: &mut &[u8]) -> Option<i64> {
    read_zigzag(input).ok()
}

fn take_range(input: &mut &[u8], previous_end: i64) -> Option<Range<i64>> {
    let start = previous_end.checked_add(take(input)?)?;
    let end = start.checked_add(take(input)?)?;
    (0 <= start && start < end).then_some(start..end)
}

fn put_ranges<T: Copy>(ranges: &OffsetRanges<T>, parts: impl Fn(T) -> (i64, Millis), out: &mut Vec<u8>) {
    put(&[ranges.len() as i64], out);
    let mut end = 0;
    let mut time = 0;
    for (range, value) in ranges.iter() {
        let (number, at) = parts(value);
        put(&[range.start - end, range.end - range.start, number, at.0.wrapping_sub(time)], out);
        end = range.end;
        time = at.0;
    }
}

fn take_ranges<T>(input: &mut &[u8], value: impl Fn(i64, Millis) -> Option<T>) -> Option<OffsetRanges<T>> {
    let mut end = 0;
    let mut time: i64 = 0;
    let ranges = (0..take(input)?).map(|_| {
        let range = take_range(input, end).filter(|range| range.start >= end)?;
        let number = take(input)?;
        time = time.wrapping_add(take(input)?);
        end = range.end;
        Some((range, value(number, Millis(time))?))
    });
    ranges.collect()
}
