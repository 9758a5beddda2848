//! Edits to the files of a log directory.
//!
//! ```text
//! edit  │ file 1 │ operation 1 │ position 2 │ length 1 │ data │
//! ```
//!
//! Checksums are recomputed after an edit, unless the operation's high bit is set.

use std::io::IoSlice;
use std::path::{Path, PathBuf};

use storage::fs::{Fs, Open};
use storage::sim_fs::SimFs;

use crate::checksums::{SECTOR_LEN, fix_batches, fix_journal, fix_snapshot};

const EDITS_MAX: usize = 8;
const KEEP_CHECKSUMS: u8 = 0x80;

/// Applies the edits in `input` and returns the paths of the edited files.
pub(super) fn apply_all<'a>(fs: &SimFs, files: &'a [PathBuf], mut input: &[u8]) -> Vec<&'a Path> {
    let mut edited = Vec::new();
    while edited.len() < EDITS_MAX
        && let Some((&[file, operation, high, low, length], rest)) = input.split_first_chunk()
    {
        let data;
        (data, input) = rest.split_at(usize::from(length).min(rest.len()));
        let path = &files[usize::from(file) % files.len()];
        apply(fs, path, operation, u16::from_be_bytes([high, low]).into(), data);
        edited.push(path.as_path());
    }
    edited
}

fn apply(fs: &SimFs, path: &Path, operation: u8, position: usize, data: &[u8]) {
    let Some(mut bytes) = load(fs, path) else { return };
    // Preallocated space would attract most edits.
    let sectors = bytes.chunks(SECTOR_LEN).take_while(|sector| **sector != [0; SECTOR_LEN]).count();
    let at = position % (bytes.len().min(sectors * SECTOR_LEN) + 1);
    let end = bytes.len().min(at + data.len());
    match operation & 7 {
        0 => drop(bytes.splice(at..end, data.iter().copied())),
        1 => {
            let number = boundary(operation >> 3 & 15);
            drop(bytes.splice(at..bytes.len().min(at + number.len()), number));
        }
        2 => bytes[at..end].iter_mut().zip(data).for_each(|(byte, add)| *byte = byte.wrapping_add(*add)),
        3 => drop(bytes.splice(at..at, data.iter().copied())),
        4 => drop(bytes.drain(at..end)),
        5 => bytes.truncate(at),
        6 => bytes = data.to_vec(),
        _ => return fs.remove_file(path).unwrap(),
    }
    if operation & KEEP_CHECKSUMS == 0 {
        match path.extension().and_then(|extension| extension.to_str()) {
            Some("log") => fix_batches(&mut bytes),
            Some("snapshot") => fix_snapshot(&mut bytes),
            _ if path.to_string_lossy().contains("journal") => fix_journal(&mut bytes),
            _ => {}
        }
    }
    store(fs, path, &bytes);
}

/// Returns a big-endian number of four or eight bytes that is close to a limit.
fn boundary(choice: u8) -> Vec<u8> {
    let wide = [0, -1, i64::MIN, i64::MAX, i64::MAX - 1, i64::MAX - 3, 1 << 31, 1 << 32];
    let narrow = [0, 1, -1, -2, i32::MIN, i32::MAX, i32::MAX - 1, 1 << 16];
    let index = usize::from(choice % 8);
    if choice < 8 { wide[index].to_be_bytes().to_vec() } else { narrow[index].to_be_bytes().to_vec() }
}

fn load(fs: &SimFs, path: &Path) -> Option<Vec<u8>> {
    let file = fs.open(path, Open::Read).ok()?;
    let mut bytes = vec![0; file.len().unwrap() as usize];
    storage::fs::read_exact_at(&*file, &mut bytes, 0).unwrap();
    Some(bytes)
}

/// Replaces a file's contents, creating the file if necessary.
pub(super) fn store(fs: &SimFs, path: &Path, bytes: &[u8]) {
    let file = fs.open(path, Open::Write).or_else(|_| fs.open(path, Open::CreateNew)).unwrap();
    file.write_at(&[IoSlice::new(bytes)], 0).unwrap();
    file.set_len(bytes.len() as u64).unwrap();
}
