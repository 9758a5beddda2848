//! Estimates the memory that parsing needs, without allocating.
//!
//! The size of a text says little: a long comment takes a few times its size, and an array of zeros 85 times. The weights are fitted
//! to the peak memory of registering schemas of twenty extreme shapes. The worst shapes take up to twice the estimate.

use crate::protobuf;
use crate::source::{Format, Source};

const SCHEMA_BYTES: usize = 4096;
const BYTES_PER_TEXT_BYTE: usize = 4;
const JSON_VALUE_BYTES: usize = 250;
const JSON_OBJECT_BYTES: usize = 300;
const PROTOBUF_TOKEN_BYTES: usize = 800;
/// `descriptor.proto`, which `confluent/meta.proto` imports too.
const DESCRIPTOR_PROTO_BYTES: usize = 1 << 20;

/// Returns the peak memory of parsing a schema. About half of it stays in use. Compiled patterns are not included.
#[must_use]
pub fn of_schema(source: Source<'_>) -> usize {
    let texts = source.dependencies.iter().map(|dependency| &*dependency.text).chain([source.text]);
    if source.format != Format::Protobuf {
        return SCHEMA_BYTES + texts.map(|text| of_json(text.as_bytes())).sum::<usize>();
    }
    let of_file =
        |text: &str| text.len() * BYTES_PER_TEXT_BYTE + protobuf::token_count(text) * PROTOBUF_TOKEN_BYTES;
    let file_bytes: usize = texts.clone().map(of_file).sum();
    let has_options =
        texts.clone().any(|text| text.contains("/descriptor.proto") || text.contains("confluent/meta.proto"));
    SCHEMA_BYTES + file_bytes + if has_options { DESCRIPTOR_PROTO_BYTES } else { 0 }
}

/// Returns the peak memory of parsing JSON into a tree, and that into a schema.
#[must_use]
pub fn of_json(text: &[u8]) -> usize {
    let (mut total, mut is_in_string) = (text.len() * BYTES_PER_TEXT_BYTE, false);
    // Avro allows comments, in which a quote starts no string. So after a comment, everything counts.
    let mut has_comment = false;
    let mut bytes = text.iter();
    while let Some(byte) = bytes.next() {
        match byte {
            b'"' => is_in_string = !is_in_string && !has_comment,
            b'\\' if is_in_string => _ = bytes.next(),
            _ if is_in_string => {}
            b'/' => has_comment = true,
            b'{' => total += JSON_VALUE_BYTES + JSON_OBJECT_BYTES,
            b'[' | b',' | b':' => total += JSON_VALUE_BYTES,
            _ => {}
        }
    }
    total
}

#[test]
fn values_count_and_the_contents_of_strings_do_not() {
    let zeros = "0,".repeat(1000);
    let per_byte = |text: String| of_json(text.as_bytes()) / text.len();
    assert!(per_byte(format!("[{zeros}0]")) > 85);
    assert!(per_byte(format!("/* \" */ [{zeros}0]")) > 85);
    assert_eq!(per_byte(format!(r#""\"{zeros}""#)), BYTES_PER_TEXT_BYTE);
}
