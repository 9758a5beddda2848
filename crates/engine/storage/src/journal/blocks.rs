//! Writes frames as whole disk blocks, which lets them bypass the page cache and saves a third of the CPU time of a sync.
//!
//! ```text
//! │ block                   │ block                   │
//! │ earlier frames │ the frame        │ zeros         │
//! ```
//!
//! The part of the first block that belongs to earlier frames is rewritten unchanged, as the page cache would do.

use std::io::{self, IoSlice};

use crate::fs::File;

/// A buffer that grew beyond this for one large frame is freed afterwards.
const RETAINED_BYTES_MAX: usize = 1 << 20;

/// Writes a file sequentially from its start.
pub(super) struct BlockWriter {
    block_bytes: usize,
    position: u64,
    /// Contents of the current block before `position`.
    partial_block: Vec<u8>,
    /// Reused between frames: allocating and zeroing it would cost more than copying the records.
    buffer: Vec<u8>,
}

impl BlockWriter {
    pub(super) fn new(block_bytes: usize) -> Self {
        Self { block_bytes, position: 0, partial_block: Vec::new(), buffer: Vec::new() }
    }

    /// Returns the file position of the next frame.
    pub(super) fn position(&self) -> u64 {
        self.position
    }

    /// Continues at the start of another file.
    pub(super) fn rewind(&mut self) {
        self.position = 0;
        self.partial_block.clear();
    }

    /// Appends a frame, which `encode` builds in place: it gets `len_max` bytes of stale data and returns how many it has overwritten.
    ///
    /// The frame is not durable on return. After an error the next frame replaces this one.
    pub(super) fn append(
        &mut self,
        file: &dyn File,
        len_max: usize,
        encode: impl FnOnce(&mut [u8]) -> usize,
    ) -> io::Result<()> {
        let (block, start) = (self.block_bytes, self.partial_block.len());
        // One block more, to align the address.
        let capacity = (start + len_max).next_multiple_of(block) + block;
        if self.buffer.len() < capacity {
            self.buffer = vec![0; capacity];
        }
        let address = self.buffer.as_ptr().addr();
        let aligned = &mut self.buffer[address.next_multiple_of(block) - address..];
        aligned[..start].copy_from_slice(&self.partial_block);
        let end = start + encode(&mut aligned[start..start + len_max]);
        let blocks = &mut aligned[..end.next_multiple_of(block)];
        blocks[end..].fill(0);
        let written = file.write_at(&[IoSlice::new(blocks)], self.position - start as u64);
        if written.is_ok() {
            blocks[end - end % block..end].clone_into(&mut self.partial_block);
            self.position += (end - start) as u64;
        }
        if self.buffer.len() > RETAINED_BYTES_MAX {
            self.buffer = Vec::new();
        }
        written
    }
}
