use super::*;

fn round_trip(codec: Compression, input: &[u8]) {
    let compressed = compress(codec, None, input).unwrap();
    let mut out = Vec::new();
    decompress(codec, &compressed, input.len(), &mut out).unwrap();
    assert_eq!(out, input, "{codec}");
    if let Some(limit_bytes) = input.len().checked_sub(1) {
        let error = decompress(codec, &compressed, limit_bytes, &mut out);
        assert_eq!(error, Err(CompressionError::TooLarge { limit_bytes }), "{codec}");
        assert!(out.len() <= limit_bytes);
    }
}

/// Generates text that compresses to about a third of its size.
fn text(bytes: usize) -> Vec<u8> {
    let mut state = 1u32;
    let words = std::iter::repeat_with(|| {
        state = state.wrapping_mul(1_664_525).wrapping_add(1_013_904_223);
        format!("{{\"id\":{},\"name\":\"n{}\"}}", state >> 20, state >> 28)
    });
    words.flat_map(String::into_bytes).take(bytes).collect()
}

#[test]
fn every_codec_round_trips() {
    for codec in Compression::ALL {
        for bytes in [1, 100, 32 * 1024, 32 * 1024 + 1, 64 * 1024, 300_000] {
            round_trip(codec, &text(bytes));
            round_trip(codec, &vec![0; bytes]);
        }
        let empty = compress(codec, None, &[]).unwrap();
        let mut out = vec![1, 2, 3];
        decompress(codec, &empty, 0, &mut out).unwrap();
        assert_eq!(out, [], "{codec}");
    }
}

fn decompressed(codec: Compression, input: &[u8]) -> Result<Vec<u8>, CompressionError> {
    let mut out = Vec::new();
    decompress(codec, input, 1 << 20, &mut out).map(|()| out)
}

#[test]
fn concatenated_gzip_members_and_zstd_frames_are_read() {
    for codec in [Compression::Gzip, Compression::Zstd] {
        let parts = [text(70_000), Vec::new(), text(10)];
        let compressed: Vec<u8> =
            parts.iter().flat_map(|part| compress(codec, None, part).unwrap()).collect();
        assert_eq!(decompressed(codec, &compressed).unwrap(), parts.concat(), "{codec}");
    }
    let skippable = &[0x50, 0x2a, 0x4d, 0x18, 2, 0, 0, 0, 9, 9][..];
    let frame = compress(Compression::Zstd, None, b"frame").unwrap();
    let compressed = [skippable, &frame, skippable].concat();
    assert_eq!(decompressed(Compression::Zstd, &compressed).unwrap(), b"frame");
}

#[test]
fn snappy_reads_raw_framed_and_concatenated_input() {
    let input = text(100_000);
    let raw = snap::raw::Encoder::new().compress_vec(&input).unwrap();
    assert_eq!(decompressed(Compression::Snappy, &raw).unwrap(), input);
    let framed = compress(Compression::Snappy, None, &input).unwrap();
    assert_eq!(framed[..16], *b"\x82SNAPPY\0\0\0\0\x01\0\0\0\x01");
    let appended = [framed.clone(), framed].concat();
    assert_eq!(decompressed(Compression::Snappy, &appended).unwrap(), [input.clone(), input].concat());
}

#[test]
fn block_sizes_match_the_java_client() {
    let input = text(100_000);
    let mut blocks = &compress(Compression::Snappy, None, &input).unwrap()[16..];
    let mut sizes = Vec::new();
    while let Some((length, rest)) = blocks.split_first_chunk() {
        let (block, rest) = rest.split_at(u32::from_be_bytes(*length) as usize);
        sizes.push(snap::raw::decompress_len(block).unwrap());
        blocks = rest;
    }
    assert_eq!(sizes, [32_768, 32_768, 32_768, 1_696]);
    // Version 1, independent 64 KiB blocks, no checksums and no content size.
    let lz4 = compress(Compression::Lz4, None, &input).unwrap();
    assert_eq!(lz4[..7], [0x04, 0x22, 0x4d, 0x18, 0x60, 0x40, 0x82]);
}

#[test]
fn decompression_bomb_stops_at_the_limit() {
    let zeros = vec![0; 32 << 20];
    for codec in [Compression::Gzip, Compression::Snappy, Compression::Lz4, Compression::Zstd] {
        let bomb = compress(codec, None, &zeros).unwrap();
        let mut out = Vec::new();
        let limit_bytes = 100_000;
        let result = decompress(codec, &bomb, limit_bytes, &mut out);
        assert_eq!(result, Err(CompressionError::TooLarge { limit_bytes }), "{codec}");
        assert!(out.capacity() <= 2 * limit_bytes, "{codec}: memory of {}", out.capacity());
    }
}

#[test]
fn compression_levels_match_kafka_configs() {
    let input = text(20_000);
    for (codec, level_min, level_max) in
        [(Compression::Gzip, 1, 9), (Compression::Lz4, 1, 17), (Compression::Zstd, -131_072, 22)]
    {
        for level in [level_min, level_max] {
            let compressed = compress(codec, Some(level), &input).unwrap();
            assert_eq!(decompressed(codec, &compressed).unwrap(), input, "{codec} {level}");
        }
        for level in [level_min - 1, level_max + 1] {
            assert_eq!(compress(codec, Some(level), &input), Err(CompressionError::Level { codec, level }));
        }
    }
    assert!(Compression::Gzip.has_level(-1));
}

/// A Java producer at level 22 writes frames of unknown content size, which declare a 128 MiB window.
#[test]
fn the_largest_window_of_a_java_producer_is_read() {
    let mut encoder = ::zstd::stream::write::Encoder::new(Vec::new(), 22).unwrap();
    std::io::Write::write_all(&mut encoder, b"small").unwrap();
    let compressed = encoder.finish().unwrap();
    assert_eq!(decompressed(Compression::Zstd, &compressed).unwrap(), b"small");
}

/// Compresses like the Java client: with a window of 2 MiB, and without the content size.
fn zstd_stream(input: &[u8]) -> Vec<u8> {
    ::zstd::stream::encode_all(input, 3).unwrap()
}

#[test]
fn a_reused_zstd_decoder_behaves_like_a_new_one() {
    pool::set_limit(64 << 20);
    let input = text(450_000).repeat(2);
    let valid = zstd_stream(&input);
    // Declares a window of 128 KiB, although the second half refers to the first.
    let mut invalid = valid.clone();
    invalid[5] = 0x38;
    for _ in 0..2 {
        assert!(decompress(Compression::Zstd, &valid, 1000, &mut Vec::new()).is_err());
        assert!(decompressed(Compression::Zstd, &valid).unwrap() == input);
        assert!(!decompressed(Compression::Zstd, &invalid).is_ok_and(|out| out == input));
    }
}

#[test]
fn the_size_of_a_zstd_frame_is_estimated_from_its_headers() {
    let estimate = |frame: &[u8]| estimate_decompressed_bytes(Compression::Zstd, frame);
    for bytes in [1, 15_000, 900_000] {
        let input = text(bytes);
        for frame in [zstd_stream(&input), compress(Compression::Zstd, None, &input).unwrap()] {
            let estimated = estimate(&frame).unwrap();
            assert!(estimated.abs_diff(bytes) <= bytes.min(128 << 10), "{estimated} for {bytes}");
            assert_eq!((estimate(&frame[..frame.len() - 1]), estimate(&frame.repeat(2))), (None, None));
        }
    }
}

/// Compresses as Go's clients do, which declare blocks of 4 MiB.
fn lz4_with_large_blocks(input: &[u8]) -> Vec<u8> {
    use lz4_flex::frame::{BlockSize, FrameEncoder, FrameInfo};
    let info = FrameInfo::new().block_size(BlockSize::Max4MB);
    let mut encoder = FrameEncoder::with_frame_info(info, Vec::new());
    std::io::Write::write_all(&mut encoder, input).unwrap();
    encoder.finish().unwrap()
}

#[test]
fn an_lz4_block_gets_room_by_its_own_size() {
    let mut out = Vec::new();
    decompress(Compression::Lz4, &lz4_with_large_blocks(&text(16 << 10)), 8 << 20, &mut out).unwrap();
    assert_eq!(out, text(16 << 10));
    assert!(out.capacity() <= 64 << 10, "{}", out.capacity());

    let zeros = vec![0; 3 << 20];
    let compressed = lz4_with_large_blocks(&zeros);
    decompress(Compression::Lz4, &compressed, zeros.len(), &mut out).unwrap();
    assert_eq!(out, zeros);
    let limit_bytes = zeros.len() - 1;
    let error = decompress(Compression::Lz4, &compressed, limit_bytes, &mut out);
    assert_eq!(error, Err(CompressionError::TooLarge { limit_bytes }));
}
