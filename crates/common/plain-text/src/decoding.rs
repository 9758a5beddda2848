//! Decodes files and streams.

use std::borrow::Cow;
use std::{fmt, io};

use encoding_rs::{Decoder, DecoderResult, Encoding, UTF_8};

const BUFFER_BYTES: usize = 64 << 10;

/// Bytes that are not valid in their encoding.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct TextError {
    /// Starts at 1.
    pub line: u64,
    pub encoding: &'static Encoding,
}

impl fmt::Display for TextError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "line {} is not valid {}", self.line, self.encoding.name())
    }
}

impl std::error::Error for TextError {}

impl From<TextError> for io::Error {
    fn from(error: TextError) -> Self {
        Self::new(io::ErrorKind::InvalidData, error)
    }
}

/// Decodes a whole file, without its byte order mark.
///
/// # Errors
/// The file is not UTF-8, nor in the encoding of its mark.
pub fn decode(bytes: &[u8]) -> Result<Cow<'_, str>, TextError> {
    let (encoding, mark_bytes) = Encoding::for_bom(bytes).unwrap_or((UTF_8, 0));
    let bytes = &bytes[mark_bytes..];
    encoding.decode_without_bom_handling_and_without_replacement(bytes).ok_or_else(|| {
        let mut reader = Reader::new(bytes, Some(encoding));
        drop(io::copy(&mut reader, &mut io::sink()));
        TextError { line: reader.line, encoding }
    })
}

/// Like [`decode`], with U+FFFD for invalid bytes. For files such as PEM, in which only ASCII has a meaning.
#[must_use]
pub fn decode_lossy(bytes: &[u8]) -> Cow<'_, str> {
    UTF_8.decode(bytes).0
}

fn line_ends(text: &[u8]) -> u64 {
    text.iter().filter(|byte| **byte == b'\n').count() as u64
}

/// Converts a stream to UTF-8. It returns all the text before an invalid byte, and then fails with a [`TextError`].
pub struct Reader<R> {
    input: R,
    decoder: Decoder,
    text: Box<[u8]>,
    /// The part of `text` that has not been consumed.
    unread: std::ops::Range<usize>,
    line: u64,
    /// How the stream ends, once that is known.
    end: Option<Result<(), TextError>>,
}

impl<R: io::BufRead> Reader<R> {
    pub fn new(input: R, encoding: Option<&'static Encoding>) -> Self {
        let decoder = encoding.unwrap_or(UTF_8).new_decoder();
        Self { input, decoder, text: vec![0; BUFFER_BYTES].into(), unread: 0..0, line: 1, end: None }
    }
}

impl<R: io::BufRead> io::BufRead for Reader<R> {
    fn fill_buf(&mut self) -> io::Result<&[u8]> {
        while self.unread.is_empty() {
            if let Some(end) = self.end {
                end?;
                break;
            }
            let bytes = self.input.fill_buf()?;
            let is_last = bytes.is_empty();
            let (result, read, written) =
                self.decoder.decode_to_utf8_without_replacement(bytes, &mut self.text, is_last);
            self.input.consume(read);
            self.unread = 0..written;
            self.line += line_ends(&self.text[..written]);
            self.end = match result {
                DecoderResult::Malformed(..) => {
                    Some(Err(TextError { line: self.line, encoding: self.decoder.encoding() }))
                }
                DecoderResult::InputEmpty if is_last => Some(Ok(())),
                DecoderResult::InputEmpty | DecoderResult::OutputFull => None,
            };
        }
        Ok(&self.text[self.unread.clone()])
    }

    fn consume(&mut self, count: usize) {
        self.unread.start = self.unread.end.min(self.unread.start + count);
    }
}

impl<R: io::BufRead> io::Read for Reader<R> {
    fn read(&mut self, out: &mut [u8]) -> io::Result<usize> {
        let count = io::BufRead::fill_buf(self)?.read(out)?;
        io::BufRead::consume(self, count);
        Ok(count)
    }
}

impl<R> fmt::Debug for Reader<R> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Reader").field("line", &self.line).finish_non_exhaustive()
    }
}

#[cfg(test)]
mod tests {
    use std::io::{BufReader, Read as _};

    use super::*;

    #[test]
    fn a_mark_decides_and_is_dropped() {
        let text = "\u{feff}Süd 😀\n";
        let utf_16 = |unit: fn(u16) -> [u8; 2]| text.encode_utf16().flat_map(unit).collect::<Vec<u8>>();
        for bytes in [text.into(), utf_16(u16::to_le_bytes), utf_16(u16::to_be_bytes)] {
            assert_eq!(decode(&bytes).unwrap(), "Süd 😀\n");
            let mut read = String::new();
            let one_by_one = BufReader::with_capacity(1, &bytes[..]);
            Reader::new(one_by_one, Some(encoding_rs::WINDOWS_1252)).read_to_string(&mut read).unwrap();
            assert_eq!(read, "Süd 😀\n");
        }
    }

    #[test]
    fn an_error_names_its_line_and_follows_the_valid_text() {
        let bytes = b"\xef\xbf\xbd\nb\nS\xfcd\n";
        assert_eq!(decode(bytes).unwrap_err().to_string(), "line 3 is not valid UTF-8");
        let mut read = Vec::new();
        assert!(Reader::new(&bytes[..], None).read_to_end(&mut read).is_err());
        assert_eq!(read, "\u{fffd}\nb\nS".as_bytes());
        assert_eq!(decode(b"\xff\xfea\0\n\0b").unwrap_err().to_string(), "line 2 is not valid UTF-16LE");
    }
}
