//! Frames as whole blocks of the disk, which need no page cache: that spares a third of the CPU of a sync.
//!
//! ```text
//! │ block                   │ block                   │
//! │ frames before │ the frame         │ zeros         │
//! ```
//!
//! What the first block has of the frames before is written again as it was, as the page cache would do it.

use std::io::{self, IoSlice};

use crate::fs::{self, File};

pub(super) const BLOCK_BYTES: usize = if cfg!(test) { 1024 } else { fs::BLOCK_BYTES };

/// Writes a file from its beginning.
#[derive(Default)]
pub(super) struct BlockWriter {
    position: u64,
    /// What the block has before `position`.
    begun: Vec<u8>,
}

impl BlockWriter {
    /// Where the next frame begins.
    pub(super) fn position(&self) -> u64 {
        self.position
    }

    /// Not durable when it returns. After an error the next frame takes the place of this one.
    pub(super) fn append(&mut self, file: &dyn File, frame: &[u8]) -> io::Result<()> {
        let len = self.begun.len() + frame.len();
        let blocks_len = len.next_multiple_of(BLOCK_BYTES);
        let mut memory = vec![0; blocks_len + BLOCK_BYTES];
        let address = memory.as_ptr().addr();
        let blocks = &mut memory[address.next_multiple_of(BLOCK_BYTES) - address..][..blocks_len];
        blocks[..self.begun.len()].copy_from_slice(&self.begun);
        blocks[self.begun.len()..len].copy_from_slice(frame);
        file.write_at(&[IoSlice::new(blocks)], self.position - self.begun.len() as u64)?;
        blocks[len - len % BLOCK_BYTES..len].clone_into(&mut self.begun);
        self.position += frame.len() as u64;
        Ok(())
    }
}
