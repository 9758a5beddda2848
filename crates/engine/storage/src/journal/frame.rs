//! The encoding of a journal frame, which holds one flush round.
//!
//! ```text
//! frame  │ magic 4 │ length 4 │ CRC-32C of the rest 4 │ number 4 │ generation 8 │ tails │ zeros up to the next sector │
//! tail   │ topic id 16 │ partition 4 │ from 8 │ length of the topic 2 │ topic │ length 4 │ batches │
//! ```
//!
//! The last tail has an empty topic name, so versions that predate it skip it. In place of batches it holds 4 bytes for each
//! other tail: the leader epoch of the record before `from`, or −1.
//!
//! Integers are big-endian, and `length` excludes the frame's trailing zeros. A frame shares no sector with
//! its predecessor, so a write torn by a power loss cannot damage durable data.

use std::io;

use bytes::{Buf, BufMut, Bytes};
use model::{LeaderEpoch, Offset, TopicPartition, Uuid};

use super::Tail;
use crate::fs::read_exact_at;

const MAGIC: u32 = 0x4f54_4a31;
const HEADER_LEN: usize = 24;
const CHECKED_FROM: usize = 12;
const SECTOR_LEN: usize = 512;
const TAIL_HEADER_LEN: usize = 34;
const EPOCH_LEN: usize = 4;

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

/// Returns the bytes that `tail` takes in a frame.
pub(super) fn encoded_len(tail: &Tail) -> usize {
    TAIL_HEADER_LEN + tail.partition.topic.len() + tail.len + EPOCH_LEN
}

/// Returns the bytes that a frame takes in the file, given the `encoded_len` of its tails.
pub(super) fn padded_len(tails_len: usize) -> usize {
    (HEADER_LEN + tails_len + TAIL_HEADER_LEN).next_multiple_of(SECTOR_LEN)
}

/// Builds a frame in a buffer that holds stale data.
pub(super) struct FrameWriter<'a> {
    buffer: &'a mut [u8],
    len: usize,
    epochs: Vec<LeaderEpoch>,
}

impl<'a> FrameWriter<'a> {
    /// `buffer` must hold the `padded_len` of all tails that will be added.
    pub(super) fn new(buffer: &'a mut [u8]) -> Self {
        Self { buffer, len: HEADER_LEN, epochs: Vec::new() }
    }

    /// Adds a tail, reading its batches from the log's file. After an error the frame is unchanged.
    pub(super) fn add(&mut self, tail: &Tail) -> io::Result<()> {
        let topic = tail.partition.topic.as_bytes();
        let too_long = |_| io::Error::from(io::ErrorKind::InvalidInput);
        let len = encoded_len(tail) - EPOCH_LEN;
        let mut rest = &mut self.buffer[self.len..][..len];
        rest.put_u128(tail.topic_id.as_u128());
        rest.put_i32(tail.partition.partition);
        rest.put_i64(tail.from.0);
        rest.put_u16(u16::try_from(topic.len()).map_err(too_long)?);
        rest.put_slice(topic);
        rest.put_u32(u32::try_from(tail.len).map_err(too_long)?);
        read_exact_at(&*tail.file, rest, tail.position)?;
        self.len += len;
        self.epochs.push(tail.epoch_before.unwrap_or(LeaderEpoch::NONE));
        Ok(())
    }

    fn add_epochs(&mut self) {
        let len = self.epochs.len() * EPOCH_LEN;
        let mut rest = &mut self.buffer[self.len..];
        rest.put_bytes(0, TAIL_HEADER_LEN - size_of::<u32>());
        rest.put_u32(u32::try_from(len).unwrap_or(u32::MAX));
        self.epochs.iter().for_each(|epoch| rest.put_i32(epoch.0));
        self.len += TAIL_HEADER_LEN + len;
    }

    /// Writes the epochs, the header and the padding, and returns the padded length.
    pub(super) fn finish(mut self, generation: u64, number: u32) -> usize {
        self.add_epochs();
        let padded_len = self.len.next_multiple_of(SECTOR_LEN);
        self.buffer[self.len..padded_len].fill(0);
        let (mut header, checked) = self.buffer[..self.len].split_at_mut(CHECKED_FROM);
        let mut numbers = &mut *checked;
        numbers.put_u32(number);
        numbers.put_u64(generation);
        header.put_u32(MAGIC);
        // The journal limits frames to a few MiB.
        header.put_u32(u32::try_from(self.len).unwrap_or(u32::MAX));
        header.put_u32(crc32c::crc32c(checked));
        padded_len
    }
}

/// Decodes a file's consecutive frames from number 0 on, as long as they have the same generation. Anything
/// after them is a torn write or left over from an older generation.
pub(super) fn decode(mut file: Bytes) -> (u64, Vec<JournaledTail>) {
    let (mut generation, mut tails) = (0, Vec::new());
    for number in 0.. {
        let Some((of_frame, frame)) = take_frame(&mut file, number) else { break };
        if number > 0 && of_frame != generation {
            break;
        }
        generation = of_frame;
        let Some(of_frame) = decode_tails(frame) else { break };
        tails.extend(of_frame);
    }
    (generation, tails)
}

/// Consumes the next frame if it is intact and has this number. Returns its generation and encoded tails.
fn take_frame(file: &mut Bytes, number: u32) -> Option<(u64, Bytes)> {
    let mut header = file.get(..HEADER_LEN)?;
    let (magic, len, checksum) = (header.get_u32(), header.get_u32() as usize, header.get_u32());
    let (of_frame, generation) = (header.get_u32(), header.get_u64());
    let is_ours = magic == MAGIC && of_frame == number && len >= HEADER_LEN && len <= file.len();
    if !is_ours || crc32c::crc32c(&file[CHECKED_FROM..len]) != checksum {
        return None;
    }
    let tails = file.slice(HEADER_LEN..len);
    file.advance(len.next_multiple_of(SECTOR_LEN).min(file.len()));
    Some((generation, tails))
}

fn decode_tails(mut frame: Bytes) -> Option<Vec<JournaledTail>> {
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
            for (tail, mut epoch) in tails.iter_mut().zip(batches.chunks_exact(EPOCH_LEN)) {
                tail.epoch_before = Some(LeaderEpoch(epoch.get_i32())).filter(|it| *it != LeaderEpoch::NONE);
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
mod tests {
    use std::path::Path;

    use super::*;
    use crate::fs::{Fs, Open};
    use crate::sim_fs::SimFs;

    fn frame(generation: u64, number: u32, texts: &[&'static str]) -> Vec<u8> {
        let mut buffer = vec![0xee; 2 * SECTOR_LEN];
        let mut frame = FrameWriter::new(&mut buffer);
        for text in texts {
            let file = SimFs::new().open(Path::new("/any"), Open::CreateNew).unwrap();
            file.write_at(&[io::IoSlice::new(text.as_bytes())], 0).unwrap();
            let tail = Tail {
                partition: TopicPartition::new("orders", 3),
                topic_id: Uuid::from_u128(7),
                from: Offset(5),
                epoch_before: Some(LeaderEpoch(8)),
                file,
                position: 0,
                len: text.len(),
                last_batch_len: text.len(),
            };
            frame.add(&tail).unwrap();
            assert!(frame.add(&Tail { len: text.len() + 1, ..tail }).is_err(), "the file is shorter");
        }
        let len = frame.finish(generation, number);
        assert_eq!(len, SECTOR_LEN);
        buffer.truncate(len);
        buffer
    }

    /// A journal that an older version left after a crash must stay readable.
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
        assert_eq!(frame(9, 2, &["abc"]), framed(&with_epochs));
        for (checked, epoch) in [(without_epochs, None), (with_epochs, Some(LeaderEpoch(8)))] {
            let (_, tails) = take_frame(&mut framed(&checked).into(), 2).unwrap();
            let tails = decode_tails(tails).unwrap();
            let found: Vec<_> = tails.iter().map(|tail| (&tail.batches[..], tail.epoch_before)).collect();
            assert_eq!(found, [(&b"abc"[..], epoch)]);
        }
    }

    fn read(file: Vec<u8>) -> (u64, Vec<String>) {
        let (generation, tails) = decode(file.into());
        let text = |tail: JournaledTail| {
            assert_eq!((tail.partition, tail.from), (TopicPartition::new("orders", 3), Offset(5)));
            String::from_utf8(tail.batches.to_vec()).unwrap()
        };
        (generation, tails.into_iter().map(text).collect())
    }

    #[test]
    fn frames_of_one_generation_are_read_up_to_the_first_that_is_not_whole() {
        let mut file = [frame(4, 0, &["a", "bc"]), frame(4, 1, &["d"]), frame(3, 2, &["old"])].concat();
        assert_eq!(read(file.clone()), (4, vec!["a".into(), "bc".into(), "d".into()]));
        file[SECTOR_LEN + 40] ^= 1;
        assert_eq!(read(file).1, ["a", "bc"]);
        assert_eq!(read(frame(4, 1, &["not the first"])).1, [""; 0]);
        assert_eq!(read(vec![0; 4096]), (0, vec![]));
    }

    #[test]
    fn decoding_arbitrary_bytes_never_fails() {
        let good = frame(1, 0, &["some bytes", ""]);
        for cut in 0..good.len() {
            drop(decode(good[..cut].to_vec().into()));
        }
        // Bypass the checksum, as if it matched by chance.
        for at in HEADER_LEN..100 {
            let mut bytes = good[HEADER_LEN..].to_vec();
            bytes[at - HEADER_LEN] = 0xff;
            drop(decode_tails(bytes.into()));
        }
    }
}
