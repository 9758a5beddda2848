//! Turns bytes into text. A byte order mark decides, then the encoding that the user named, and otherwise the text is UTF-8.

use std::borrow::Cow;
use std::{fmt, io};

pub use encoding_rs::Encoding;
use encoding_rs::{Decoder, DecoderResult, UTF_8};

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
        let (text, _) = encoding.decode_without_bom_handling(bytes);
        let valid = text.split(char::REPLACEMENT_CHARACTER).next().unwrap_or_default();
        TextError { line: 1 + line_ends(valid.as_bytes()), encoding }
    })
}

/// Reads and [decodes](decode) a file.
///
/// # Errors
/// The file cannot be read, or has a [`TextError`].
pub fn read(path: impl AsRef<std::path::Path>) -> io::Result<String> {
    Ok(decode(&std::fs::read(path)?)?.into_owned())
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
