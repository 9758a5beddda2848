//! The encoding of a journal frame, which holds one flush round.
//!
//! ```text
//! frame    │ magic 4 │ length 4 │ CRC-32C of the rest 4 │ number 4 │ generation 8 │ tails │ trailer │
//! tail     │ topic id 16 │ partition 4 │ from 8 │ length of the topic 2 │ topic │ length 4 │ batches │
//! trailer  │ durable 4 │ needed before 4 │ is released 1 │ zeros 21 │ length 4 │ epochs │ zeros up to the next block │
//! ```
//!
//! The trailer reads as a tail with an empty topic name, so versions that predate it skip it. It has 4 bytes for each tail: the leader
//! epoch of the record before `from`, or −1. [`Stamp`] explains its other fields, which earlier versions left zero.
//!
//! Integers are big-endian. A frame fills whole blocks, so a write torn by a power loss cannot damage another frame. Earlier versions
//! ended a frame within a sector, and began the next one at the following sector.

use std::io;
use std::ops::Range;

use bytes::{Buf, BufMut, Bytes};
use model::{LeaderEpoch, Offset, TopicPartition, Uuid};

use crate::flush_target::Tail;
use crate::fs::serving::try_nonblocking;

const MAGIC: u32 = 0x4f54_4a31;
const HEADER_LEN: usize = 24;
const CHECKED_FROM: usize = 12;
const SECTOR_LEN: usize = 512;
const TAIL_HEADER_LEN: usize = 34;
const EPOCH_LEN: usize = 4;
/// The bytes of a frame besides its tails and padding.
pub(super) const OVERHEAD_LEN: usize = HEADER_LEN + TAIL_HEADER_LEN;

/// A frame's place in the journal, and what was durable when it was built. From that, recovery can tell a damaged frame from one that
/// was still in flight.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Stamp {
    pub(super) generation: u64,
    pub(super) number: u32,
    /// The number of frames at the start of this generation that were durable.
    pub(super) durable: u32,
    /// The same for the previous generation. `None` if all its logs were settled, so that its file may be overwritten.
    pub(super) needed_before: Option<u32>,
}

/// A tail read back from the journal.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct JournaledTail {
    pub(crate) partition: TopicPartition,
    pub(crate) topic_id: Uuid,
    /// First offset of the tail. All earlier records were durable in the log's own files or in an earlier
    /// tail.
    pub(crate) from: Offset,
    /// Leader epoch of the record before `from`, if known. It identifies the records that the tail continues.
    pub(crate) epoch_before: Option<LeaderEpoch>,
    pub(crate) batches: Bytes,
}

impl JournaledTail {
    /// Pairs each of a log's `tails`, which are in write order, with the lowest start of a later one. Its batches from there on were truncated.
    pub(crate) fn with_truncations<'a>(
        tails: impl DoubleEndedIterator<Item = &'a Self>,
    ) -> Vec<(&'a Self, Offset)> {
        let (mut paired, mut truncated_from) = (Vec::new(), Offset(i64::MAX));
        for tail in tails.rev() {
            paired.push((tail, truncated_from));
            truncated_from = truncated_from.min(tail.from);
        }
        paired.reverse();
        paired
    }
}

/// Returns the bytes that a tail with `len` bytes of batches takes in a frame.
pub(crate) fn encoded_len(topic: &str, len: usize) -> usize {
    TAIL_HEADER_LEN + topic.len() + len + EPOCH_LEN
}

/// Returns `len` bytes of `buffer` whose address is a multiple of `block`, as direct I/O needs. A buffer that is too small is replaced.
pub(super) fn aligned(buffer: &mut Vec<u8>, len: usize, block: usize) -> Range<usize> {
    if buffer.len() < len + block {
        *buffer = vec![0; len + block];
    }
    let start = buffer.as_ptr().addr().next_multiple_of(block) - buffer.as_ptr().addr();
    start..start + len
}

/// Builds a frame in a buffer that holds stale data.
pub(super) struct FrameWriter<'a> {
    buffer: &'a mut [u8],
    len: usize,
    /// The tails' epochs are collected at the end of the buffer, last first.
    tail_count: usize,
}

impl<'a> FrameWriter<'a> {
    /// `buffer` must have whole blocks, and room for [`OVERHEAD_LEN`] and the [`encoded_len`] of all tails that will be added.
    pub(super) fn new(buffer: &'a mut [u8]) -> Self {
        Self { buffer, len: HEADER_LEN, tail_count: 0 }
    }

    /// Adds a tail. A serving thread reads it only from memory. After an error the frame is unchanged.
    pub(super) fn add(&mut self, tail: &Tail) -> io::Result<()> {
        let topic = &*tail.partition.topic;
        let too_long = |_| io::Error::from(io::ErrorKind::InvalidInput);
        let len = encoded_len(topic, tail.batches.len()) - EPOCH_LEN;
        let mut rest = &mut self.buffer[self.len..][..len];
        rest.put_u128(tail.topic_id.as_u128());
        rest.put_i32(tail.partition.partition);
        rest.put_i64(tail.id.from.0);
        rest.put_u16(u16::try_from(topic.len()).map_err(too_long)?);
        rest.put_slice(topic.as_bytes());
        rest.put_u32(u32::try_from(tail.batches.len()).map_err(too_long)?);
        try_nonblocking(|| tail.batches.read_exact(rest)).ok_or(io::ErrorKind::WouldBlock)??;
        self.len += len;
        self.tail_count += 1;
        let at = self.buffer.len() - self.tail_count * EPOCH_LEN;
        (&mut self.buffer[at..]).put_i32(tail.epoch_before.unwrap_or(LeaderEpoch::NONE).0);
        Ok(())
    }

    /// Writes the trailer and the header, and returns the frame's length.
    pub(super) fn finish(self, stamp: Stamp, block: usize) -> usize {
        let (epochs_at, epochs_len) = (self.len + TAIL_HEADER_LEN, self.tail_count * EPOCH_LEN);
        let len = (epochs_at + epochs_len).next_multiple_of(block);
        self.buffer.copy_within(self.buffer.len() - epochs_len.., epochs_at);
        let (epochs, padding) = self.buffer[epochs_at..len].split_at_mut(epochs_len);
        epochs.as_chunks_mut::<EPOCH_LEN>().0.reverse();
        padding.fill(0);
        let trailer = &mut self.buffer[self.len..epochs_at];
        trailer.fill(0);
        let (mut fields, mut length) = trailer.split_at_mut(TAIL_HEADER_LEN - size_of::<u32>());
        fields.put_u32(stamp.durable);
        fields.put_u32(stamp.needed_before.unwrap_or(0));
        fields.put_u8(stamp.needed_before.is_none().into());
        // The journal limits frames to a few MiB.
        length.put_u32(u32::try_from(len - epochs_at).unwrap_or(u32::MAX));
        let (mut header, checked) = self.buffer[..len].split_at_mut(CHECKED_FROM);
        let mut numbers = &mut *checked;
        numbers.put_u32(stamp.number);
        numbers.put_u64(stamp.generation);
        header.put_u32(MAGIC);
        header.put_u32(u32::try_from(len).unwrap_or(u32::MAX));
        header.put_u32(crc32c::crc32c(checked));
        len
    }
}

/// An intact frame.
pub(super) type Decoded = (Stamp, Vec<JournaledTail>);

/// Returns the generation of the frame at the start of `file`, if that is intact.
pub(super) fn first_generation(file: &Bytes) -> Option<u64> {
    decode_frame(file, |_| true).map(|((stamp, _), _)| stamp.generation)
}

/// Returns all intact frames of a file whose generation `is_wanted`, wherever they are.
pub(super) fn decode(mut file: Bytes, is_wanted: impl Fn(u64) -> bool) -> Vec<Decoded> {
    let mut frames = Vec::new();
    while !file.is_empty() {
        let (frame, len) = decode_frame(&file, &is_wanted).unzip();
        frames.extend(frame);
        file.advance(len.unwrap_or(1).next_multiple_of(SECTOR_LEN).min(file.len()));
    }
    frames
}

/// Decodes the frame at the start of `bytes`, and returns it with its length.
fn decode_frame(bytes: &Bytes, is_wanted: impl Fn(u64) -> bool) -> Option<(Decoded, usize)> {
    let mut header = bytes.get(..HEADER_LEN)?;
    let (magic, len, checksum) = (header.get_u32(), header.get_u32() as usize, header.get_u32());
    let (number, generation) = (header.get_u32(), header.get_u64());
    let is_ours = magic == MAGIC && is_wanted(generation) && len >= HEADER_LEN && len <= bytes.len();
    if !is_ours || crc32c::crc32c(&bytes[CHECKED_FROM..len]) != checksum {
        return None;
    }
    let mut stamp = Stamp { generation, number, durable: 0, needed_before: Some(0) };
    let tails = decode_tails(bytes.slice(HEADER_LEN..len), &mut stamp)?;
    Some(((stamp, tails), len))
}

fn decode_tails(mut frame: Bytes, stamp: &mut Stamp) -> Option<Vec<JournaledTail>> {
    let mut tails: Vec<JournaledTail> = Vec::new();
    while !frame.is_empty() {
        if frame.len() < TAIL_HEADER_LEN {
            return None;
        }
        let (topic_id, partition, from) = (frame.get_u128(), frame.get_i32(), frame.get_i64());
        let topic_len = usize::from(frame.get_u16());
        if frame.len() < topic_len + 4 {
            return None;
        }
        let topic = frame.split_to(topic_len);
        let len = frame.get_u32() as usize;
        if frame.len() < len {
            return None;
        }
        let batches = frame.split_to(len);
        if topic.is_empty() {
            let mut fields = &topic_id.to_be_bytes()[..];
            stamp.durable = fields.get_u32();
            let needed_before = fields.get_u32();
            stamp.needed_before = (fields.get_u8() == 0).then_some(needed_before);
            for (tail, epoch) in tails.iter_mut().zip(batches.as_chunks::<EPOCH_LEN>().0) {
                tail.epoch_before =
                    Some(LeaderEpoch(i32::from_be_bytes(*epoch))).filter(|it| *it != LeaderEpoch::NONE);
            }
            continue;
        }
        tails.push(JournaledTail {
            partition: TopicPartition::new(std::str::from_utf8(&topic).ok()?, partition),
            topic_id: Uuid::from_u128(topic_id),
            from: Offset(from),
            epoch_before: None,
            batches,
        });
    }
    Some(tails)
}

#[cfg(test)]
pub(super) mod tests {
    use super::*;
    use crate::flush_target::TailId;
    use crate::reader::LogSlice;

    pub(in crate::journal) fn frame(stamp: Stamp, texts: &[&'static str]) -> Vec<u8> {
        let mut buffer = vec![0xee; 2 * SECTOR_LEN];
        let mut frame = FrameWriter::new(&mut buffer);
        for (text, epoch) in texts.iter().zip(8..) {
            let tail = Tail {
                partition: TopicPartition::new("orders", 3),
                topic_id: Uuid::from_u128(7),
                id: TailId { from: Offset(5), ..TailId::default() },
                epoch_before: Some(LeaderEpoch(epoch)),
                batches: LogSlice::of_bytes(Bytes::from_static(text.as_bytes())),
            };
            frame.add(&tail).unwrap();
            let empty_file = std::sync::Arc::new(crate::fs::in_memory::InMemory(Bytes::new()));
            assert!(frame.add(&Tail { batches: LogSlice::new(empty_file, 0, 1), ..tail }).is_err());
        }
        let len = frame.finish(stamp, SECTOR_LEN);
        assert_eq!(len, SECTOR_LEN);
        buffer.truncate(len);
        buffer
    }

    /// A journal that an older version left after a crash must stay readable, and older versions must read this one's.
    #[test]
    fn the_encoding_is_stable_and_contains_no_stale_bytes() {
        let checked = [
            &[0, 0, 0, 2][..],
            &[0, 0, 0, 0, 0, 0, 0, 9],
            &7u128.to_be_bytes(),
            &[0, 0, 0, 3],
            &[0, 0, 0, 0, 0, 0, 0, 5],
            b"\0\x06orders",
            b"\0\0\0\x03abc",
        ];
        let framed = |checked: &[u8]| {
            let len = u32::try_from(CHECKED_FROM + checked.len()).unwrap().to_be_bytes();
            let mut frame = [&b"OTJ1"[..], &len, &crc32c::crc32c(checked).to_be_bytes(), checked].concat();
            frame.resize(SECTOR_LEN, 0);
            frame
        };
        let without_epochs = checked.concat();
        let with_epochs = [&without_epochs[..], &[0; 30], &[0, 0, 0, 4], &[0, 0, 0, 8]].concat();
        let trailer =
            [&[0, 0, 0, 1, 0, 0, 0, 6, 0][..], &[0; 21], &411u32.to_be_bytes(), &[0, 0, 0, 8], &[0; 407]];
        let with_stamp = [without_epochs.clone(), trailer.concat()].concat();
        let old = Stamp { generation: 9, number: 2, durable: 0, needed_before: Some(0) };
        let stamp = Stamp { durable: 1, needed_before: Some(6), ..old };
        assert_eq!(frame(stamp, &["abc"]), framed(&with_stamp));
        let epoch = Some(LeaderEpoch(8));
        for (checked, expected) in
            [(without_epochs, (old, None)), (with_epochs, (old, epoch)), (with_stamp, (stamp, epoch))]
        {
            let [(stamp, tails)] = &decode(framed(&checked).into(), |_| true)[..] else {
                panic!("not one frame")
            };
            let found: Vec<_> =
                tails.iter().map(|tail| (&tail.batches[..], (*stamp, tail.epoch_before))).collect();
            assert_eq!(found, [(&b"abc"[..], expected)]);
        }
    }

    #[test]
    fn each_tail_keeps_its_epoch() {
        let frames = decode(frame(Stamp::default(), &["a", "b", "c"]).into(), |_| true);
        let epochs: Vec<_> = frames[0].1.iter().map(|tail| tail.epoch_before.unwrap().0).collect();
        assert_eq!((frames[0].0, epochs), (Stamp::default(), vec![8, 9, 10]));
    }

    #[test]
    fn decoding_arbitrary_bytes_never_fails() {
        let good = frame(Stamp::default(), &["some bytes", ""]);
        for cut in 0..good.len() {
            assert_eq!(decode(good[..cut].to_vec().into(), |_| true), []);
        }
        // Bypass the checksum, as if it matched by chance.
        for at in HEADER_LEN..160 {
            let mut bytes = good[HEADER_LEN..].to_vec();
            bytes[at - HEADER_LEN] = 0xff;
            drop(decode_tails(bytes.into(), &mut Stamp::default()));
        }
    }
}
