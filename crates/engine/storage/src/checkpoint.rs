//! The text checkpoint files of a log directory, in Kafka's format version 0, and the atomic replacement used
//! for all small text files.
//!
//! ```text
//! 0                      version
//! 3                      number of entries
//! #crc32c 0 1745298210   the checksum of the other entries
//! orders 0 4711          topic partition offset
//! orders 1 12
//! ```
//!
//! No topic can have the checksum's name. Apache Kafka and earlier versions ignore that entry and do not write it back, so its absence
//! shows that one of them wrote the file.

use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::io::{self, IoSlice};
use std::path::{Path, PathBuf};

use model::{Offset, TopicPartition};

use crate::fault::Fault;
use crate::fs::{Fs, Open};

/// Offsets up to which data was flushed; recovery after a crash starts there.
pub const RECOVERY_POINT_CHECKPOINT: &str = "recovery-point-offset-checkpoint";
/// Log start offsets that were advanced by deleting records and lie inside a segment.
pub const LOG_START_OFFSET_CHECKPOINT: &str = "log-start-offset-checkpoint";
/// High watermarks.
pub const REPLICATION_OFFSET_CHECKPOINT: &str = "replication-offset-checkpoint";

/// Offsets up to which logs are compacted.
pub const CLEANER_OFFSET_CHECKPOINT: &str = "cleaner-offset-checkpoint";

/// Size limit for a text file. A checkpoint of a million partitions is about 60 MiB, so a larger file is not
/// ours.
const TEXT_BYTES_MAX: usize = 256 << 20;
const READ_CHUNK_BYTES: usize = 64 << 10;
const CHECKSUM: &str = "#crc32c";

/// Offsets by partition, in the order in which they are written.
pub type Offsets = BTreeMap<TopicPartition, Offset>;

/// A small text file in a log directory could not be read, written or parsed.
#[derive(Debug, thiserror::Error)]
pub enum TextFileError {
    #[error("{}: {source}", path.display())]
    Io { path: PathBuf, source: io::Error },
    /// `line` counts from 1; 0 stands for the file as a whole.
    #[error("{}:{line}: {reason}", path.display())]
    Malformed { path: PathBuf, line: usize, reason: String },
}

impl TextFileError {
    pub(crate) fn io(path: &Path, source: io::Error) -> Self {
        Self::Io { path: path.to_owned(), source }
    }

    /// Classifies the error as a disk fault.
    pub(crate) fn fault(&self) -> Fault {
        match self {
            Self::Io { source, .. } => Fault::of(source),
            Self::Malformed { .. } => Fault::Other,
        }
    }

    pub(crate) fn malformed(path: &Path, line: usize, reason: impl Into<String>) -> Self {
        Self::Malformed { path: path.to_owned(), line, reason: reason.into() }
    }
}

/// Keeps the operating system's error, by which a full disk differs from a failed one.
impl From<TextFileError> for io::Error {
    fn from(error: TextFileError) -> Self {
        match error {
            TextFileError::Io { source, .. } => source,
            malformed @ TextFileError::Malformed { .. } => Self::new(io::ErrorKind::InvalidData, malformed),
        }
    }
}

/// Treats a torn file as absent. An I/O error proves nothing.
pub(crate) fn unless_malformed<T>(
    loaded: Result<Option<T>, TextFileError>,
) -> Result<Option<T>, TextFileError> {
    if matches!(loaded, Err(TextFileError::Malformed { .. })) { Ok(None) } else { loaded }
}

/// Reads the checkpoint at `path`. A missing file counts as empty.
///
/// # Errors
/// The file cannot be read, or a line is not in Kafka's format. The error names the file and the line.
pub fn load_offsets(fs: &dyn Fs, path: &Path) -> Result<Offsets, TextFileError> {
    Ok(load_checkpoint(fs, path)?.map_or_default(|(offsets, _)| offsets))
}

/// Like [`load_offsets`], but also returns whether the file has a checksum. Returns `None` if it is missing or empty.
pub(crate) fn load_checkpoint(fs: &dyn Fs, path: &Path) -> Result<Option<(Offsets, bool)>, TextFileError> {
    let Some(text) = load_text(fs, path)?.filter(|text| !text.is_empty()) else { return Ok(None) };
    let mut offsets = parse_offsets(path, &text)?;
    let checksum = offsets.remove(&TopicPartition::new(CHECKSUM, 0));
    if checksum.is_some_and(|it| it.0 != i64::from(crc32c::crc32c(format_entries(&offsets).as_bytes()))) {
        return Err(TextFileError::malformed(path, 0, "wrong checksum"));
    }
    Ok(Some((offsets, checksum.is_some())))
}

/// Replaces the checkpoint at `path`. The new checkpoint is durable when this returns.
///
/// # Errors
/// Any step failed; the old checkpoint is then still in place.
pub fn store_offsets(fs: &dyn Fs, path: &Path, offsets: &Offsets) -> Result<(), TextFileError> {
    store_text(fs, path, &format_offsets(offsets))
}

fn format_offsets(offsets: &Offsets) -> String {
    let entries = format_entries(offsets);
    format!("0\n{}\n{CHECKSUM} 0 {}\n{entries}", offsets.len() + 1, crc32c::crc32c(entries.as_bytes()))
}

fn format_entries(offsets: &Offsets) -> String {
    let mut text = String::new();
    for (partition, offset) in offsets {
        // Writing to a String cannot fail.
        let _ = writeln!(text, "{} {} {}", partition.topic, partition.partition, offset.0);
    }
    text
}

fn parse_offsets(path: &Path, text: &str) -> Result<Offsets, TextFileError> {
    let mut lines = (1..).zip(text.lines());
    let malformed = |line, reason: String| TextFileError::malformed(path, line, reason);
    match lines.next() {
        Some((_, version)) if version.trim() == "0" => {}
        Some((line, version)) => return Err(malformed(line, format!("unknown version `{version}`"))),
        // An empty file has no entries, as in Kafka.
        None => return Ok(Offsets::new()),
    }
    let (line, count) = lines.next().ok_or_else(|| malformed(2, "expected the number of entries".into()))?;
    let count: usize =
        count.trim().parse().map_err(|_| malformed(line, format!("invalid entry count `{count}`")))?;
    let mut offsets = Offsets::new();
    let mut seen = 0;
    for (line, entry) in lines.filter(|(_, entry)| !entry.trim().is_empty()) {
        let (partition, offset) = parse_entry(entry)
            .ok_or_else(|| malformed(line, format!("expected `topic partition offset`, found `{entry}`")))?;
        offsets.insert(partition, offset);
        seen += 1;
    }
    if seen != count {
        return Err(malformed(2, format!("expected {count} entries, found {seen}")));
    }
    Ok(offsets)
}

fn parse_entry(entry: &str) -> Option<(TopicPartition, Offset)> {
    let mut words = entry.split_ascii_whitespace();
    let topic = words.next()?.into();
    let partition: i32 = words.next()?.parse().ok()?;
    let offset = words.next()?.parse().ok()?;
    (partition >= 0 && words.next().is_none())
        .then_some((TopicPartition { topic, partition }, Offset(offset)))
}

/// A value, or `-` if it is unknown.
pub(crate) struct Word<T>(pub(crate) Option<T>);

impl<T: std::fmt::Display> std::fmt::Display for Word<T> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match &self.0 {
            Some(value) => value.fmt(f),
            None => f.write_str("-"),
        }
    }
}

/// Appends a line with the checksum of `text`. For files that only Ottla reads.
pub(crate) fn with_checksum(text: String) -> String {
    let line = format!("{CHECKSUM} {}\n", crc32c::crc32c(text.as_bytes()));
    text + &line
}

/// Reverses [`with_checksum`]. Returns `None` if the checksum is wrong or missing.
pub(crate) fn without_checksum(file: &str) -> Option<&str> {
    let (text, line) = file.split_at(file.rfind(CHECKSUM)?);
    (line == format!("{CHECKSUM} {}\n", crc32c::crc32c(text.as_bytes()))).then_some(text)
}

/// Reads a file that holds the result of [`with_checksum`], and returns the original text. Returns `None` if the file does not exist.
pub(crate) fn load_checked(fs: &dyn Fs, path: &Path) -> Result<Option<String>, TextFileError> {
    let Some(file) = load_text(fs, path)? else { return Ok(None) };
    let text = without_checksum(&file).ok_or_else(|| TextFileError::malformed(path, 0, "wrong checksum"))?;
    Ok(Some(text.to_owned()))
}

/// Returns whether two texts have the same length and differ in one byte, as after a flipped bit.
pub(crate) fn differs_in_one_byte(text: &[u8], other: &[u8]) -> bool {
    text.len() == other.len() && text.iter().zip(other).filter(|(a, b)| a != b).count() == 1
}

/// Returns the contents of `path`, or `None` if the file does not exist.
pub(crate) fn load_text(fs: &dyn Fs, path: &Path) -> Result<Option<String>, TextFileError> {
    let file = match fs.open(path, Open::Read) {
        Ok(file) => file,
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
        Err(error) => return Err(TextFileError::io(path, error)),
    };
    let mut bytes = Vec::new();
    let mut chunk = vec![0; READ_CHUNK_BYTES];
    loop {
        let read = file.read_at(&mut chunk, bytes.len() as u64).map_err(|e| TextFileError::io(path, e))?;
        if bytes.len() + read > TEXT_BYTES_MAX {
            return Err(TextFileError::malformed(path, 0, "the file is too large"));
        }
        bytes.extend_from_slice(chunk.get(..read).unwrap_or_default());
        if read < chunk.len() {
            break;
        }
    }
    plain_text::decode(&bytes)
        .map(|text| Some(text.into_owned()))
        .map_err(|_| TextFileError::malformed(path, 0, "the file is not valid UTF-8"))
}

/// Atomically replaces the file at `path` with `text`: writes and syncs a temporary file, renames it, and
/// syncs the directory.
pub fn store_text(fs: &dyn Fs, path: &Path, text: &str) -> Result<(), TextFileError> {
    let temporary = with_suffix(path, ".tmp");
    let failed = |error| TextFileError::io(path, error);
    match fs.remove_file(&temporary) {
        Err(error) if error.kind() != io::ErrorKind::NotFound => return Err(failed(error)),
        _ => {}
    }
    let file = fs.open(&temporary, Open::CreateNew).map_err(failed)?;
    file.write_at(&[IoSlice::new(text.as_bytes())], 0).map_err(failed)?;
    file.sync_data().map_err(failed)?;
    fs.rename(&temporary, path).map_err(failed)?;
    match path.parent() {
        Some(dir) => fs.sync_dir(dir).map_err(failed),
        None => Ok(()),
    }
}

/// Returns `path` with `suffix` appended to its file name.
pub(crate) fn with_suffix(path: &Path, suffix: &str) -> PathBuf {
    let mut name = path.as_os_str().to_owned();
    name.push(suffix);
    PathBuf::from(name)
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use model::{Offset, TopicPartition};

    use super::{Offsets, RECOVERY_POINT_CHECKPOINT, load_offsets, parse_offsets, store_offsets};
    use crate::fs::{Fs, Open};
    use crate::sim_fs::SimFs;

    fn partition(topic: &str, partition: i32) -> TopicPartition {
        TopicPartition { topic: topic.into(), partition }
    }

    fn two() -> Offsets {
        Offsets::from([(partition("orders", 0), Offset(4711)), (partition("orders", 1), Offset(12))])
    }

    #[test]
    fn format_matches_kafka() {
        assert_eq!(super::format_offsets(&two()), "0\n3\n#crc32c 0 2435583382\norders 0 4711\norders 1 12\n");
    }

    #[test]
    fn stored_checkpoint_survives_a_crash() {
        let fs = SimFs::new();
        let dir = Path::new("/data");
        fs.create_dir_all(dir).unwrap();
        fs.sync_all();
        let path = dir.join(RECOVERY_POINT_CHECKPOINT);
        assert!(load_offsets(&fs, &path).unwrap().is_empty());
        store_offsets(&fs, &path, &Offsets::new()).unwrap();
        store_offsets(&fs, &path, &two()).unwrap();
        for seed in 0..50 {
            assert_eq!(load_offsets(&fs.crash(seed), &path).unwrap(), two());
        }
    }

    #[test]
    fn a_crash_or_a_full_disk_leaves_the_old_checkpoint_or_the_new_one() {
        let dir = Path::new("/data");
        let path = dir.join("checkpoint");
        for failing in 0..12 {
            let fs = SimFs::new();
            fs.create_dir_all(dir).unwrap();
            store_offsets(&fs, &path, &two()).unwrap();
            fs.sync_all();
            fs.fail_operation(failing, platform::Errno::NOSPC);
            let stored = store_offsets(&fs, &path, &Offsets::new());
            for seed in 0..50 {
                let read = load_offsets(&fs.crash(seed), &path).unwrap();
                assert!(read.is_empty() || read == two());
                assert!(read.is_empty() || stored.is_err(), "a stored checkpoint is durable");
            }
        }
    }

    #[test]
    fn leftover_temporary_file_is_overwritten() {
        let fs = SimFs::new();
        fs.create_dir_all(Path::new("/data")).unwrap();
        fs.open(Path::new("/data/checkpoint.tmp"), Open::CreateNew).unwrap();
        store_offsets(&fs, Path::new("/data/checkpoint"), &two()).unwrap();
        assert_eq!(load_offsets(&fs, Path::new("/data/checkpoint")).unwrap(), two());
    }

    #[test]
    fn empty_file_has_no_entries() {
        assert!(parse_offsets(Path::new("/d/c"), "").unwrap().is_empty());
    }

    #[test]
    fn parse_errors_name_file_and_line() {
        let message = |text| parse_offsets(Path::new("/d/c"), text).unwrap_err().to_string();
        assert_eq!(message("1\n0\n"), "/d/c:1: unknown version `1`");
        assert_eq!(message("0\n"), "/d/c:2: expected the number of entries");
        assert_eq!(message("0\nx\n"), "/d/c:2: invalid entry count `x`");
        assert_eq!(message("0\n1\nt 0\n"), "/d/c:3: expected `topic partition offset`, found `t 0`");
        assert_eq!(message("0\n1\nt -1 5\n"), "/d/c:3: expected `topic partition offset`, found `t -1 5`");
        assert_eq!(message("0\n2\nt 0 5\n"), "/d/c:2: expected 2 entries, found 1");
        assert_eq!(
            message("0\n99999999999999999999\n"),
            "/d/c:2: invalid entry count `99999999999999999999`"
        );
    }
}
