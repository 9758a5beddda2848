//! Verifies the batches of a segment file, and finds where intact ones resume after damage.
//!
//! The checksum covers neither a batch's offset nor its leader epoch, so those are compared with its neighbours', and the offset with
//! the gap index. A gap is damage, unless the extent allows it.

use std::collections::BTreeMap;
use std::io;
use std::ops::Range;

use model::batch::{BATCH_HEADER_LEN, CRC_FROM, MAGIC};
use model::{BatchHeader, LeaderEpoch, Offset};

use crate::batch_cursor::BatchCursor;
use crate::damage::Damage;
use crate::extent::Extent;
use crate::fault::Fault;
use crate::fs::File;
use crate::fs::mapped_reads::try_inspect;
use crate::pace::Pace;

/// The alignment for direct I/O.
const BLOCK_BYTES: usize = 4096;
const WINDOW_BYTES_MAX: usize = 1 << 20;
/// The longest range that always lies within one map.
const VIEW_BYTES_MAX: u64 = 2 << 20;
/// Stands for the bytes of a block that the disk cannot read.
const UNREADABLE: u8 = 0xa5;
/// The position of the magic byte in a batch.
const MAGIC_AT: u64 = 16;

/// The error of each block that the disk could not read, by its position.
type BadBlocks = BTreeMap<u64, io::Error>;
type Read = fn(&dyn File, &mut [u8], u64, &mut BadBlocks) -> io::Result<usize>;
/// The position of a batch, and the end offset and leader epoch of the previous one.
type Progress = (u64, Offset, Option<LeaderEpoch>);

/// Returns the damaged ranges. The result is incomplete if `pace` stops the scan.
pub(crate) fn verify(file: &dyn File, extent: &Extent, pace: Option<&dyn Pace>) -> io::Result<Vec<Damage>> {
    run(Scan::new(Source::File(file, read_around_errors), extent, pace), start_of(extent), &mut |_| {})
}

/// Like [`verify`], for bytes that are about to be served from the page cache. Calls `visit` with the header of each intact batch.
///
/// A map only ever confirms batches. From the first one that it cannot confirm, the file is read.
pub(crate) fn verify_mapped(
    file: &dyn File,
    extent: &Extent,
    visit: &mut dyn FnMut(&BatchHeader),
) -> io::Result<Vec<Damage>> {
    let mut progress = start_of(extent);
    while progress.0 < extent.positions.end {
        let (at, ..) = progress;
        let len = (extent.positions.end - at).min(VIEW_BYTES_MAX) as usize;
        let view = || try_inspect(file, at, len, |bytes| intact_prefix(bytes, extent, progress));
        let viewed = view().or_else(|| file.try_load(at, len).then(view)?);
        let Some((headers, end)) = viewed.filter(|(headers, _)| !headers.is_empty()) else { break };
        // The gap index is another file, so it is read outside the view.
        let check = |position, header| {
            extent.check_base_offset(position, header).map(|()| position + header.size() as u64)
        };
        if headers.iter().try_fold(at, check).is_err() {
            break;
        }
        headers.iter().for_each(&mut *visit);
        progress = end;
    }
    run(Scan::new(Source::File(file, read_around_errors), extent, None), progress, visit)
}

/// Returns the headers of the intact batches with which `bytes`, the file's contents at `progress`, begin, and the progress after them.
fn intact_prefix(bytes: &[u8], extent: &Extent, progress: Progress) -> (Vec<BatchHeader>, Progress) {
    let (mut position, mut next, mut epoch) = progress;
    let window = position..position + bytes.len() as u64;
    let mut scan = Scan { window, ..Scan::new(Source::Mapped(bytes), extent, None) };
    let mut headers = Vec::new();
    while position < scan.window.end
        && next < extent.offsets.end
        && let Ok(Ok(header)) = scan.check(position, next, epoch)
        && !extent.cursor_at(next).lacks_batches_before(&header)
    {
        (position, next) = (position + header.size() as u64, header.next_offset());
        epoch = Some(header.partition_leader_epoch);
        headers.push(header);
    }
    (headers, (position, next, epoch))
}

/// Like [`verify`], but visits the intact batches, and fails if the disk cannot read a block.
/// Such an error may pass, so it is no reason to cut a log.
pub(crate) fn verify_readable(
    file: &dyn File,
    extent: &Extent,
    visit: &mut dyn FnMut(&BatchHeader),
) -> io::Result<Vec<Damage>> {
    let source = Source::File(file, |file, buffer, at, _| file.read_at(buffer, at));
    run(Scan::new(source, extent, None), start_of(extent), visit)
}

fn start_of(extent: &Extent) -> Progress {
    (extent.positions.start, extent.offsets.start, None)
}

fn run(
    mut scan: Scan<'_>,
    progress: Progress,
    visit: &mut dyn FnMut(&BatchHeader),
) -> io::Result<Vec<Damage>> {
    let (&Extent { segment, ref positions, ref offsets, contiguous_from, known_end, .. }, pace) =
        (scan.extent, scan.pace);
    let ((mut position, mut next, mut epoch), mut found) = (progress, Vec::new());
    while position < positions.end && next < offsets.end && !pace.is_some_and(Pace::is_stopping) {
        let checked = match scan.check(position, next, epoch)? {
            Ok(header)
                if scan.extent.cursor_at(next).lacks_batches_before(&header)
                    && !scan.is_confirmed(position, &header)? =>
            {
                Err(format!("base offset {}, expected {next}", header.base_offset))
            }
            Ok(header) => scan.extent.check_base_offset(position, &header).map(|()| header),
            Err(reason) => Err(reason),
        };
        match checked {
            Ok(header) => {
                visit(&header);
                if scan.extent.cursor_at(next).lacks_batches_before(&header) {
                    found.push(Damage::missing(segment, next..header.base_offset, position));
                }
                (position, next) = (position + header.size() as u64, header.next_offset());
                epoch = Some(header.partition_leader_epoch);
            }
            Err(reason) => {
                let is_missing = scan.bytes(position, 1)?.is_empty();
                let (end, to) = scan.resume_after(position, next)?;
                let read_error = scan.read_error_in(position..end);
                found.push(Damage {
                    from: next,
                    to,
                    is_unreadable: read_error.is_some(),
                    reason: read_error.unwrap_or(reason),
                    has_no_copy: false,
                    is_missing,
                    segment,
                    positions: position..end,
                });
                (position, next, epoch) = (end, to, None);
            }
        }
    }
    if position == positions.end && next < offsets.end && (offsets.end > contiguous_from || next < known_end)
    {
        found.push(Damage::missing(segment, next..offsets.end, position));
    }
    Ok(found)
}

#[derive(Clone, Copy)]
enum Source<'a> {
    File(&'a dyn File, Read),
    /// The bytes of the scan's window. Access to any others fails.
    Mapped(&'a [u8]),
}

struct Scan<'a> {
    source: Source<'a>,
    extent: &'a Extent,
    pace: Option<&'a dyn Pace>,
    /// Allocated by the first read.
    buffer: Vec<u8>,
    /// The part of the file that is mapped, or that the aligned part of `buffer` holds.
    window: Range<u64>,
    bad_blocks: BadBlocks,
}

impl<'a> Scan<'a> {
    fn new(source: Source<'a>, extent: &'a Extent, pace: Option<&'a dyn Pace>) -> Self {
        Self { source, extent, pace, buffer: Vec::new(), window: 0..0, bad_blocks: BadBlocks::new() }
    }

    /// Describes the first failed read at these positions. It explains their damage better than the bytes that stand in for the block.
    fn read_error_in(&self, positions: Range<u64>) -> Option<String> {
        let first_block = positions.start - positions.start % BLOCK_BYTES as u64;
        let (at, error) =
            self.bad_blocks.range(first_block..).next().filter(|(at, _)| **at < positions.end)?;
        Some(format!("failed to read the block at position {at}: {error}"))
    }

    /// Returns the header of the batch at `position`, or what is wrong with it. The previous batch ended at `next`, in `epoch`.
    fn check(
        &mut self,
        position: u64,
        next: Offset,
        epoch: Option<LeaderEpoch>,
    ) -> io::Result<Result<BatchHeader, String>> {
        let header = match self.header(position, next)? {
            Ok(header) => header,
            Err(reason) => return Ok(Err(reason)),
        };
        let end = position + header.size() as u64;
        if matches!(self.source, Source::Mapped(_)) && end > self.window.end {
            // The checksum of the first part would be wasted.
            return Err(io::ErrorKind::UnexpectedEof.into());
        }
        if let Err(reason) = self.check_crc(position, &header)? {
            return Ok(Err(reason));
        }
        let own_epoch = header.partition_leader_epoch;
        let Extent { epochs, epochs_below, contiguous_from, .. } = self.extent;
        let expected =
            epochs.epoch_for_offset(header.last_offset()).filter(|_| header.last_offset() < *epochs_below);
        // Another program may have written the earlier batches, and not have recorded their epochs. But none is newer than its record.
        let must_match = header.base_offset >= *contiguous_from || epoch == expected;
        if let Some(expected) = expected.filter(|it| own_epoch > *it || own_epoch < *it && must_match) {
            return Ok(Err(format!("leader epoch {own_epoch}, expected {expected}")));
        }
        if header.base_offset == next && (epoch == Some(own_epoch) || expected == Some(own_epoch)) {
            return Ok(Ok(header));
        }
        Ok(match self.header(end, next)? {
            Ok(after) if header.base_offset > next && after.base_offset < header.next_offset() => Err(
                format!("base offset {}, but the next batch has {}", header.base_offset, after.base_offset),
            ),
            Ok(after)
                if expected != Some(own_epoch)
                    && is_out_of_order(epoch, own_epoch, after.partition_leader_epoch) =>
            {
                Err(format!(
                    "leader epoch {own_epoch}, but the next batch has {}",
                    after.partition_leader_epoch
                ))
            }
            _ => Ok(header),
        })
    }

    fn check_crc(&mut self, position: u64, header: &BatchHeader) -> io::Result<Result<(), String>> {
        let end = position + header.size() as u64;
        let (mut crc, mut at) = (0, position + CRC_FROM as u64);
        while at < end {
            let bytes = self.bytes(at, 1)?;
            let bytes = &bytes[..(end - at).min(bytes.len() as u64) as usize];
            if bytes.is_empty() {
                return Ok(Err("the file ends within the batch".to_owned()));
            }
            (crc, at) = (crc32c::crc32c_append(crc, bytes), at + bytes.len() as u64);
        }
        if crc != header.crc {
            return Ok(Err("wrong checksum".to_owned()));
        }
        Ok(Ok(()))
    }

    /// Returns the position of the following batch, if it overlaps the one at `position` and either may have the wrong offset.
    ///
    /// Say a compacted log has the batches 0-2, 12-14, 11-13 and 20-22. The second may have moved up from 8, or the third down from 15.
    /// If the third has moved, a repair of only the second would replace it with another replica's offsets 3 to 10, which hold no records.
    fn disputed_neighbour(&mut self, position: u64, next: Offset) -> io::Result<Option<u64>> {
        let Ok(header) = self.header(position, next)? else { return Ok(None) };
        let end = position + header.size() as u64;
        let Ok(after) = self.header(end, next)? else { return Ok(None) };
        let is_disputed = header.base_offset <= self.extent.contiguous_from
            && after.base_offset < header.next_offset()
            && self.check_crc(position, &header)?.is_ok()
            && !self.is_confirmed(end, &after)?;
        Ok(is_disputed.then_some(end))
    }

    /// Returns whether the batch at `position` ends where the next one begins, or the extent ends. Otherwise its offset may be wrong.
    fn is_confirmed(&mut self, position: u64, header: &BatchHeader) -> io::Result<bool> {
        let end = header.next_offset();
        Ok(end == self.extent.offsets.end
            || self.header(position + header.size() as u64, end)?.is_ok_and(|it| it.base_offset == end))
    }

    /// Returns the header at `position` if it can belong to a batch from offset `next` on.
    fn header(&mut self, position: u64, next: Offset) -> io::Result<Result<BatchHeader, String>> {
        // A batch after a gap can be intact, so the callers judge gaps.
        let mut cursor = BatchCursor::within(next..self.extent.offsets.end);
        let bytes_left = self.extent.positions.end.saturating_sub(position);
        Ok(cursor.next(self.bytes(position, BATCH_HEADER_LEN)?, bytes_left))
    }

    /// Returns the position and offset of the first intact batch after the damaged one at `position`, or the end of the extent.
    fn resume_after(&mut self, position: u64, next: Offset) -> io::Result<(u64, Offset)> {
        let position = self.disputed_neighbour(position, next)?.unwrap_or(position);
        let (later, end) = (Offset(next.0 + 1), (self.extent.positions.end, self.extent.offsets.end));
        // Records may contain batches themselves, so prefer the place that the header leads to, if the offsets agree.
        if let Ok(header) = BatchHeader::parse(self.bytes(position, BATCH_HEADER_LEN)?) {
            let claimed = (position + header.size() as u64, header.next_offset());
            if claimed == end
                || self.intact_at(claimed.0, later)?.is_some_and(|it| it.base_offset == claimed.1)
            {
                return Ok(claimed);
            }
        }
        let mut from = position + BATCH_HEADER_LEN as u64;
        while from + MAGIC_AT < end.0 && !self.pace.is_some_and(Pace::is_stopping) {
            let bytes = self.bytes(from, BATCH_HEADER_LEN)?.get(MAGIC_AT as usize..).unwrap_or_default();
            match bytes.iter().position(|byte| byte.cast_signed() == MAGIC) {
                None if bytes.is_empty() => break,
                None => from += bytes.len() as u64,
                Some(distance) => {
                    from += distance as u64;
                    if let Some(header) = self.intact_at(from, later)? {
                        return Ok((from, header.base_offset));
                    }
                    from += 1;
                }
            }
        }
        Ok(end)
    }

    fn intact_at(&mut self, position: u64, next: Offset) -> io::Result<Option<BatchHeader>> {
        let offsets = next..self.extent.offsets.end;
        let is_plausible = position < self.extent.positions.end
            && BatchHeader::parse(self.bytes(position, BATCH_HEADER_LEN)?)
                .is_ok_and(|it| offsets.contains(&it.base_offset));
        Ok(if is_plausible { self.check(position, next, None)?.ok() } else { None })
    }

    /// Returns the bytes from `position` on: at least `wanted`, unless the file ends first.
    fn bytes(&mut self, position: u64, wanted: usize) -> io::Result<&[u8]> {
        let positions = &self.extent.positions;
        let wanted_end = (position + wanted as u64).min(positions.end);
        let is_in_window = position >= self.window.start && wanted_end <= self.window.end;
        let (file, read) = match self.source {
            Source::File(file, read) => (file, read),
            Source::Mapped(bytes) if is_in_window => {
                return Ok(bytes.get((position - self.window.start) as usize..).unwrap_or_default());
            }
            Source::Mapped(_) => return Err(io::ErrorKind::UnexpectedEof.into()),
        };
        if self.buffer.is_empty() {
            let window_bytes = (positions.end - positions.start).min(WINDOW_BYTES_MAX as u64) as usize;
            self.buffer = vec![0; window_bytes.next_multiple_of(BLOCK_BYTES) + 3 * BLOCK_BYTES];
        }
        let address = self.buffer.as_ptr().addr();
        let len = self.buffer.len() - BLOCK_BYTES;
        let aligned = &mut self.buffer[address.next_multiple_of(BLOCK_BYTES) - address..][..len];
        if !is_in_window {
            let start = position - position % BLOCK_BYTES as u64;
            let left = self.extent.positions.end.saturating_sub(start).min(len as u64) as usize;
            let read =
                read(file, &mut aligned[..left.next_multiple_of(BLOCK_BYTES)], start, &mut self.bad_blocks)?;
            self.pace.inspect(|pace| pace.did_io(read as u64));
            self.window = start..start + read as u64;
        }
        let in_window = |at: u64| at.saturating_sub(self.window.start) as usize;
        Ok(aligned.get(in_window(position)..in_window(self.window.end)).unwrap_or_default())
    }
}

/// Returns whether the `own` epoch of a batch is out of order, and those of its neighbours are not.
fn is_out_of_order(before: Option<LeaderEpoch>, own: LeaderEpoch, after: LeaderEpoch) -> bool {
    before <= Some(after) && (Some(own) < before || own > after)
}

/// Reads like `File::read_at`. Blocks with a medium error are damage like any other, which a rewrite repairs.
fn read_around_errors(file: &dyn File, buffer: &mut [u8], at: u64, bad: &mut BadBlocks) -> io::Result<usize> {
    match file.read_at(buffer, at) {
        Err(error) if Fault::of(&error) == Fault::Broken && buffer.len() > BLOCK_BYTES => {
            let blocks = buffer.chunks_mut(BLOCK_BYTES).zip((at..).step_by(BLOCK_BYTES));
            blocks.map(|(block, at)| read_around_errors(file, block, at, bad)).sum()
        }
        Err(error) if Fault::of(&error) == Fault::Broken => {
            buffer.fill(UNREADABLE);
            bad.insert(at, error);
            Ok(buffer.len())
        }
        read => read,
    }
}

#[cfg(test)]
mod tests;
