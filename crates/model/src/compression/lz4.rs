//! LZ4: a single frame of independent blocks.
//!
//! Kafka's consumers cannot read a second frame, a skippable frame or linked blocks, so the broker must
//! reject them too. This module parses the frame itself, because a streaming decoder mistakes the end of the
//! input for the end of a frame and allocates whatever block size the frame declares.
//!
//! ```text
//! 04 22 4d 18 | flags | block size code << 4 | content size u64 if flagged | dictionary id u32 if flagged
//!             | second byte of the XXH32 of the descriptor
//! { length u32, top bit: not compressed | block | XXH32 of the block if flagged }…
//! 00 00 00 00 | XXH32 of the content if flagged
//! ```
//! Numbers are little-endian.

use std::io::Write;

use lz4_flex::block::{DecompressError, decompress_into};
use lz4_flex::frame::{BlockMode, BlockSize, FrameEncoder, FrameInfo};
use twox_hash::XxHash32;

use super::output::Output;
use super::{Compression, CompressionError};

const MAGIC: u32 = 0x184d_2204;
/// Maximum number of output bytes per byte of a compressed block.
const RATIO_MAX: usize = 255;
/// A block does not state its decompressed size. It first gets this much room, or [`GROWTH`] times its own size.
const FIRST_TRY_BYTES: usize = 64 << 10;
/// The factor by which that room grows while it is too small.
const GROWTH: usize = 8;

pub(super) fn decompress(input: &[u8], output: &mut Output<'_>) -> Result<(), CompressionError> {
    let mut input = Input { rest: input };
    decompress_frame(&mut input, output)?;
    if input.rest.is_empty() { Ok(()) } else { Err(output.corrupt("trailing bytes after the frame")) }
}

fn decompress_frame(input: &mut Input<'_>, output: &mut Output<'_>) -> Result<(), CompressionError> {
    let cut_short = output.corrupt("the frame is truncated");
    let magic = input.take_u32().ok_or_else(|| cut_short.clone())?;
    if magic != MAGIC {
        return Err(output.corrupt("invalid frame magic number"));
    }
    let descriptor = Descriptor::take(input).map_err(|reason| output.corrupt(reason))?;
    loop {
        let word = input.take_u32().ok_or_else(|| cut_short.clone())?;
        if word == 0 {
            break;
        }
        let length = (word & 0x7fff_ffff) as usize;
        if length > descriptor.block_bytes_max {
            return Err(output.corrupt("a block is larger than the frame allows"));
        }
        let block = input.take(length).ok_or_else(|| cut_short.clone())?;
        if descriptor.has_block_checksums && input.take_u32() != Some(XxHash32::oneshot(0, block)) {
            return Err(output.corrupt("the checksum of a block is wrong"));
        }
        if word >> 31 == 0 {
            decompress_block(block, descriptor.block_bytes_max, output)?;
        } else {
            output.extend(block)?;
        }
    }
    let content = &*output.bytes;
    if descriptor.content_bytes.is_some_and(|bytes| bytes != content.len() as u64) {
        return Err(output.corrupt("the content size differs from the size in the frame header"));
    }
    if descriptor.has_content_checksum && input.take_u32() != Some(XxHash32::oneshot(0, content)) {
        return Err(output.corrupt("the checksum of the content is wrong"));
    }
    Ok(())
}

/// Decompresses one block and appends it to the output.
fn decompress_block(
    block: &[u8],
    block_bytes_max: usize,
    output: &mut Output<'_>,
) -> Result<(), CompressionError> {
    let filled = output.bytes.len();
    let size_max = block_bytes_max.min(block.len() * RATIO_MAX);
    let room = output.room();
    let limit = size_max.min(room);
    // Go's clients declare blocks of 4 MiB for any batch, and clearing that much costs more than decompressing.
    let mut size = limit.min(FIRST_TRY_BYTES.max(block.len() * GROWTH));
    loop {
        output.bytes.resize(filled + size, 0);
        match decompress_into(block, &mut output.bytes[filled..]) {
            Ok(written) => {
                output.bytes.truncate(filled + written);
                return Ok(());
            }
            Err(DecompressError::OutputTooSmall { .. }) if size < limit => size = limit.min(size * GROWTH),
            Err(DecompressError::OutputTooSmall { .. }) if room < size_max => return Err(output.too_large()),
            Err(error) => return Err(output.corrupt(&error)),
        }
    }
}

/// The options declared in a frame's header.
struct Descriptor {
    block_bytes_max: usize,
    has_block_checksums: bool,
    has_content_checksum: bool,
    content_bytes: Option<u64>,
}

impl Descriptor {
    fn take(input: &mut Input<'_>) -> Result<Self, &'static str> {
        const CUT_SHORT: &str = "the frame is truncated";
        let start = input.rest;
        let &[flags, block_size] = input.take(2).and_then(|bytes| bytes.first_chunk()).ok_or(CUT_SHORT)?;
        if flags >> 6 != 1 || flags & 0b10 != 0 || block_size & 0x8f != 0 {
            return Err("the version or a reserved bit is unknown");
        }
        if flags & 0b1 != 0 {
            return Err("dictionaries are not supported");
        }
        if flags & 0b10_0000 == 0 {
            return Err("linked blocks are not supported");
        }
        let block_bytes_max = match block_size >> 4 {
            code @ 4..=7 => 1 << (8 + 2 * code),
            _ => return Err("the block size is unknown"),
        };
        let content_bytes = match flags & 0b1000 {
            0 => None,
            _ => Some(u64::from_le_bytes(*input.take(8).and_then(|b| b.first_chunk()).ok_or(CUT_SHORT)?)),
        };
        let descriptor = &start[..start.len() - input.rest.len()];
        let [checksum] = input.take(1).and_then(|bytes| bytes.first_chunk()).ok_or(CUT_SHORT)?;
        if *checksum != (XxHash32::oneshot(0, descriptor) >> 8) as u8 {
            return Err("the checksum of the frame's descriptor is wrong");
        }
        Ok(Self {
            block_bytes_max,
            has_block_checksums: flags & 0b1_0000 != 0,
            has_content_checksum: flags & 0b100 != 0,
            content_bytes,
        })
    }
}

struct Input<'a> {
    rest: &'a [u8],
}

impl<'a> Input<'a> {
    fn take(&mut self, length: usize) -> Option<&'a [u8]> {
        let (taken, rest) = self.rest.split_at_checked(length)?;
        self.rest = rest;
        Some(taken)
    }

    fn take_u32(&mut self) -> Option<u32> {
        self.take(4)?.first_chunk().map(|bytes| u32::from_le_bytes(*bytes))
    }
}

/// Compresses into independent 64 KiB blocks. Checksums are omitted because the batch has its own CRC.
pub(super) fn compress(input: &[u8]) -> Result<Vec<u8>, CompressionError> {
    let info = FrameInfo::new().block_size(BlockSize::Max64KB).block_mode(BlockMode::Independent);
    let mut encoder = FrameEncoder::with_frame_info(info, Vec::with_capacity(input.len() / 2));
    let failed = |reason: String| CompressionError::Failed { codec: Compression::Lz4, reason };
    encoder.write_all(input).map_err(|error| failed(error.to_string()))?;
    encoder.finish().map_err(|error| failed(error.to_string()))
}
