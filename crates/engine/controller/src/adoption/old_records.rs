//! Detects partitions with records in the formats from before Apache Kafka 0.11. Kafka still reads these from
//! disk; Ottla does not.

use std::path::{Path, PathBuf};

use storage::fs::{Fs, Open};

use super::name_list::named;

/// Length of the header up to and including the magic byte, in both batches and legacy messages.
const HEADER_BYTES: usize = 17;
const LENGTH_AT: usize = 8;
const MAGIC: u8 = 2;

/// Returns an obstacle message if any partition has records in an old format.
pub(super) fn old_records(fs: &dyn Fs, log_dirs: &[PathBuf]) -> Option<String> {
    let partitions = with_old_records(fs, log_dirs);
    let named = named(&partitions);
    (!partitions.is_empty()).then(|| {
        format!("partitions have records in a format from before Apache Kafka 0.11, which cannot be read here: {named}")
    })
}

/// Returns the directory names of such partitions. Old-format records are the oldest in a log, so checking
/// its first record is enough.
fn with_old_records(fs: &dyn Fs, log_dirs: &[PathBuf]) -> Vec<String> {
    let mut found = Vec::new();
    for dir in log_dirs {
        // An unreadable directory is offline and does not matter here.
        let names = fs.read_dir(dir).unwrap_or_default();
        let is_log =
            |name: &String| name.rsplit_once('-').is_some_and(|(_, number)| number.parse::<u32>().is_ok());
        found.extend(names.into_iter().filter(is_log).filter(|name| is_old(fs, &dir.join(name))));
    }
    found.sort_unstable();
    found
}

fn is_old(fs: &dyn Fs, log: &Path) -> bool {
    let mut names = fs.read_dir(log).unwrap_or_default();
    names.retain(|name| name.ends_with(".log"));
    let Some(first) = names.iter().min() else { return false };
    let mut header = [0; HEADER_BYTES];
    let read = fs.open(&log.join(first), Open::Read).and_then(|file| file.read_at(&mut header, 0));
    let is_written = header[LENGTH_AT..LENGTH_AT + 4] != [0; 4];
    read.is_ok_and(|read| read == HEADER_BYTES) && is_written && header[HEADER_BYTES - 1] < MAGIC
}
