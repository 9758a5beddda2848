//! The record, in a log directory, that one of its journal's files exists. Without it, a file that is lost, cut or on a disk that is not
//! mounted would pass for an empty journal.
//!
//! A receipt is durable after its file has grown, and before a frame is written there. It is removed before its file.

use std::io;
use std::path::{Path, PathBuf};

use crate::checkpoint::{load_checked, store_text, unless_malformed, with_checksum};
use crate::fs::Fs;

#[derive(Debug)]
pub(super) struct Receipt {
    pub(super) path: PathBuf,
    /// The journal's first generation. It is random, so it tells this journal from one that another process left.
    pub(super) generation: u64,
}

impl Receipt {
    pub(super) fn path_of(log_dir: &Path, file_name: &str) -> PathBuf {
        log_dir.join(format!("{file_name}.receipt"))
    }

    pub(super) fn store(&self, fs: &dyn Fs, len: u64) -> io::Result<()> {
        store_text(fs, &self.path, &with_checksum(format!("{} {len}\n", self.generation))).map_err(Into::into)
    }

    /// Returns the receipt and its file's length, unless it is missing or damaged.
    pub(super) fn load(fs: &dyn Fs, path: PathBuf) -> io::Result<Option<(Self, u64)>> {
        let text = unless_malformed(load_checked(fs, &path))?.unwrap_or_default();
        let mut numbers = text.split_whitespace().map_while(|word| word.parse().ok());
        Ok(numbers.next().zip(numbers.next()).map(|(generation, len)| (Self { path, generation }, len)))
    }

    pub(super) fn covers(&self, generation: u64) -> bool {
        generation.wrapping_sub(self.generation) <= u32::MAX.into()
    }
}
