//! Loads and removes the journal left by an earlier process.
//!
//! Frames are written concurrently, so a power cut can leave intact ones after a torn one. Every intact frame holds batches that its logs
//! really had, so all are replayed. A missing frame is *damaged* if a later one states that it was durable; otherwise it was in flight, and
//! nothing in it was acknowledged. Damage to the last frames before a crash therefore cannot be told from a torn write.

use std::collections::HashMap;
use std::io;
use std::path::{Path, PathBuf};

use bytes::Bytes;
use model::TopicPartition;

use super::FILE_NAMES;
use super::frame::{Decoded, JournaledTail, decode, first_generation};
use crate::fs::{Fs, Open, read_exact_at, remove_if_exists};

/// Journaled tails by partition, in write order.
pub(crate) type RecoveredTails = HashMap<TopicPartition, Vec<JournaledTail>>;

/// Reads both files. Returns their tails, and the number of damaged frames.
///
/// # Errors
/// A file exists but cannot be read.
pub(crate) fn load(fs: &dyn Fs, dir: &Path) -> io::Result<(RecoveredTails, usize)> {
    let mut files = Vec::new();
    for name in FILE_NAMES {
        files.extend(read(fs, &dir.join(name))?);
    }
    let (frames, damaged) = needed_frames(files);
    let mut recovered = RecoveredTails::new();
    for tail in frames.into_iter().flat_map(|(_, tails)| tails) {
        recovered.entry(tail.partition.clone()).or_default().push(tail);
    }
    Ok((recovered, damaged))
}

/// Returns `None` if the file does not exist.
pub(super) fn read(fs: &dyn Fs, path: &Path) -> io::Result<Option<Bytes>> {
    let file = match fs.open(path, Open::Read) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
        opened => opened?,
    };
    let mut bytes = vec![0; file.len()?.min(fs.journal_sizes().file_max) as usize];
    read_exact_at(&*file, &mut bytes, 0)?;
    Ok(Some(bytes.into()))
}

/// Returns the frames of the newest generation, preceded by those of the previous one unless that was settled. Also returns the number of
/// damaged frames among them.
fn needed_frames(files: Vec<Bytes>) -> (Vec<Decoded>, usize) {
    // A record in a stale frame could imitate a frame, but not at the start of a file, and its producer does not know the generation.
    let known = files.iter().filter_map(first_generation).max();
    let is_plausible = |generation: u64| known.is_none_or(|known| known.abs_diff(generation) <= 2);
    let mut frames: Vec<Decoded> = files.into_iter().flat_map(|file| decode(file, is_plausible)).collect();
    frames.sort_by_key(|(stamp, _)| (stamp.generation, stamp.number));
    let Some(last) = frames.last().map(|(stamp, _)| *stamp) else { return (frames, 0) };
    let previous = last.generation.checked_sub(1).filter(|_| last.needed_before.is_some());
    frames.retain(|(stamp, _)| stamp.generation == last.generation || Some(stamp.generation) == previous);
    let damaged = |generation: Option<u64>, durable: u32| {
        let stamps = || frames.iter().map(|(stamp, _)| stamp).filter(|it| Some(it.generation) == generation);
        let durable = stamps().map(|stamp| stamp.durable).fold(durable, u32::max);
        (durable as usize).saturating_sub(stamps().filter(|stamp| stamp.number < durable).count())
    };
    let damaged = damaged(Some(last.generation), 0) + damaged(previous, last.needed_before.unwrap_or(0));
    (frames, damaged)
}

/// Durably removes those of these files in `dir` that exist.
pub(super) fn remove(fs: &dyn Fs, dir: &Path, paths: &[PathBuf]) -> io::Result<()> {
    if !paths.iter().any(|path| fs.exists(path)) {
        return Ok(());
    }
    paths.iter().try_for_each(|path| remove_if_exists(fs, path))?;
    fs.sync_dir(dir)
}

#[cfg(test)]
mod tests {
    use super::super::frame::Stamp;
    use super::super::frame::tests::frame;
    use super::*;

    /// Builds a file from the generation, number, `durable`, `needed_before` and text of each frame. Frames without a text are torn.
    fn file(frames: &[(u64, u32, u32, Option<u32>, &'static str)]) -> Bytes {
        let encode = |&(generation, number, durable, needed_before, text)| {
            let mut bytes = frame(Stamp { generation, number, durable, needed_before }, &[text]);
            bytes[40] ^= u8::from(text.is_empty());
            bytes
        };
        frames.iter().flat_map(encode).collect()
    }

    fn read(files: &[Bytes]) -> (String, usize) {
        let (frames, damaged) = needed_frames(files.to_vec());
        let bytes = frames.into_iter().flat_map(|(_, tails)| tails).flat_map(|tail| tail.batches);
        (String::from_utf8(bytes.collect()).unwrap(), damaged)
    }

    #[test]
    fn a_missing_frame_is_damaged_only_if_a_later_one_knew_it_durable() {
        let with = |durable| file(&[(4, 0, 0, None, "a"), (4, 1, 1, None, ""), (4, 2, durable, None, "c")]);
        assert_eq!(read(&[with(1)]), ("ac".into(), 0));
        assert_eq!(read(&[with(2)]), ("ac".into(), 1));
        assert_eq!(read(&[file(&[(4, 0, 0, None, ""), (4, 1, 1, None, "b")])]), ("b".into(), 1));
        assert_eq!(read(&[vec![0; 4096].into()]), (String::new(), 0));
    }

    #[test]
    fn the_previous_file_counts_until_a_frame_releases_it() {
        let previous = file(&[(4, 0, 0, None, "a"), (4, 1, 1, None, "")]);
        let with = |needed_before| [file(&[(5, 0, 0, needed_before, "c")]), previous.clone()];
        assert_eq!(read(&with(Some(1))), ("ac".into(), 0));
        assert_eq!(read(&with(Some(2))), ("ac".into(), 1));
        assert_eq!(read(&with(None)), ("c".into(), 0));
    }

    #[test]
    fn stale_frames_and_imitations_are_ignored() {
        // The first frame of generation 6 was lost in flight.
        let reused = file(&[
            (4, 0, 0, None, "x"),
            (6, 1, 0, Some(1), "b"),
            (4, 2, 2, None, "y"),
            (99, 0, 9, None, "z"),
        ]);
        assert_eq!(read(&[reused, file(&[(5, 0, 0, None, "a")])]), ("ab".into(), 0));
    }
}
