//! Reads that use a file's memory map where they can, and a positioned read otherwise.
//!
//! The positioned read also repeats every invalid view, so callers see the errors and short reads that `pread` reports.

use std::io;

use super::{File, Viewed, read_exact_at};

/// Longer copies are split: a view has to fit into one map, and some kernels run no other thread during a system call.
const COPY_BYTES: usize = 128 << 10;

/// Applies `inspect` to `len` mapped bytes at `at`. Returns `None` if they have to be read instead.
pub(crate) fn try_inspect<T>(
    file: &dyn File,
    at: u64,
    len: usize,
    inspect: impl Fn(&[u8]) -> T,
) -> Option<T> {
    let mut result = None;
    let viewed = file.view(at, len, &mut |bytes| result = Some(inspect(bytes)));
    result.filter(|_| viewed == Viewed::Valid)
}

/// Applies `inspect` to `len` bytes at `at`, without copying them if they are mapped. It may run twice, and must have no
/// side effects.
///
/// # Errors
/// `UnexpectedEof` if the file ends before the range does, or the error of the read.
pub(crate) fn inspect<T>(
    file: &dyn File,
    at: u64,
    len: usize,
    inspect: impl Fn(&[u8]) -> T,
) -> io::Result<T> {
    if let Some(result) = try_inspect(file, at, len, &inspect) {
        return Ok(result);
    }
    let mut bytes = vec![0; len];
    read_exact_at(file, &mut bytes, at)?;
    Ok(inspect(&bytes))
}

/// Fills `buffer` from the map. Returns false if the bytes have to be read instead.
pub(crate) fn try_copy(file: &dyn File, buffer: &mut [u8], at: u64) -> bool {
    let mut pieces = buffer.chunks_mut(COPY_BYTES).zip((at..).step_by(COPY_BYTES));
    pieces.all(|(piece, at)| {
        file.view(at, piece.len(), &mut |bytes| piece.copy_from_slice(bytes)) == Viewed::Valid
    })
}

/// Fills `buffer` from `at` as far as the file reaches, and returns the number of bytes.
///
/// # Errors
/// The error of the read.
pub(crate) fn copy_at(file: &dyn File, buffer: &mut [u8], at: u64) -> io::Result<usize> {
    if try_copy(file, buffer, at) { Ok(buffer.len()) } else { file.read_at(buffer, at) }
}

/// Fills all of `buffer` from `at`, a piece at a time.
///
/// # Errors
/// `UnexpectedEof` if the file ends before the range does, or the error of the read.
pub fn copy_exact_at(file: &dyn File, buffer: &mut [u8], at: u64) -> io::Result<()> {
    for (piece, at) in buffer.chunks_mut(COPY_BYTES).zip((at..).step_by(COPY_BYTES)) {
        if !try_copy(file, piece, at) {
            read_exact_at(file, piece, at)?;
        }
    }
    Ok(())
}

/// Appends `len` bytes at `at` to `out`.
///
/// # Errors
/// `UnexpectedEof` if the file ends before the range does, or the error of the read. `out` is unchanged then.
pub(crate) fn append_to(file: &dyn File, at: u64, len: usize, out: &mut Vec<u8>) -> io::Result<()> {
    let start = out.len();
    out.reserve(len);
    for done in (0..len).step_by(COPY_BYTES) {
        let (at, len) = (at + done as u64, COPY_BYTES.min(len - done));
        if file.view(at, len, &mut |bytes| out.extend_from_slice(bytes)) != Viewed::Valid {
            out.resize(start + done + len, 0);
            let piece = out.get_mut(start + done..).unwrap_or_default();
            read_exact_at(file, piece, at).inspect_err(|_| out.truncate(start))?;
        }
    }
    Ok(())
}
