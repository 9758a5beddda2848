//! Detects the encoding of the input and converts it to UTF-8 while it is read.

use std::io::{self, BufRead, BufReader, Cursor, Read};

use clap::ValueEnum;

use super::records::invalid;

const BUFFER_BYTES: usize = 64 << 10;
/// Number of bytes from which the encoding is detected, if they are available at once.
const SAMPLE_BYTES: usize = 4 << 10;
const UTF_8_MARK: [u8; 3] = [0xef, 0xbb, 0xbf];
const UTF_16_MARKS: [(Encoding, [u8; 2]); 2] =
    [(Encoding::Utf16Le, [0xff, 0xfe]), (Encoding::Utf16Be, [0xfe, 0xff])];
/// The characters of Windows-1252 at 0x80 to 0x9f, where ISO-8859-1 has control codes that text does not use.
const WINDOWS_1252: &str = "€\u{81}‚ƒ„…†‡ˆ‰Š‹Œ\u{8d}Ž\u{8f}\u{90}‘’“”•–—˜™š›œ\u{9d}žŸ";

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(super) enum Encoding {
    #[value(name = "utf-8", alias = "utf8")]
    Utf8,
    #[value(name = "utf-16le", alias = "utf-16")]
    Utf16Le,
    #[value(name = "utf-16be")]
    Utf16Be,
    #[value(name = "iso-8859-1", alias = "latin1", alias = "windows-1252")]
    Latin1,
    Binary,
}

/// What is known about the input, which decides how much evidence a conversion needs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Content {
    /// CSV or JSON.
    Text,
    /// Lines from a file. A byte order mark is trusted.
    FileLines,
    /// Lines from stdin, which may be binary. They are converted only if an encoding is given.
    StdinLines,
    /// Records with another delimiter, which may be NUL.
    Delimited,
}

/// Returns the input without its byte order mark, converted to UTF-8 if it is in another encoding. Lines that are left unchanged
/// although they seem to need that come with a warning.
pub(super) fn decode(
    mut source: Box<dyn Read>,
    given: Option<Encoding>,
    content: Content,
) -> io::Result<(Box<dyn BufRead>, Option<&'static str>)> {
    let mut sample = Vec::new();
    let (encoding, mark_bytes) = if given == Some(Encoding::Binary) {
        (Encoding::Binary, 0)
    } else {
        sample = read_sample(&mut source)?;
        detect(&sample, given, content)?
    };
    let is_unchanged = given.is_none() && mark_bytes == 0;
    let is_lines = matches!(content, Content::FileLines | Content::StdinLines);
    let warning = if is_unchanged && is_lines { warning(&sample) } else { None };
    sample.drain(..mark_bytes);
    let source = BufReader::with_capacity(BUFFER_BYTES, Cursor::new(sample).chain(source));
    let source: Box<dyn BufRead> = Box::new(source);
    if matches!(encoding, Encoding::Utf8 | Encoding::Binary) {
        return Ok((source, warning));
    }
    let decoded = Cursor::default();
    let transcoder = Transcoder { source, encoding, undecoded: Vec::new(), decoded, is_invalid: false };
    Ok((Box::new(BufReader::with_capacity(BUFFER_BYTES, transcoder)), None))
}

/// Reads the first bytes. Waits for more only within a possible byte order mark, so that a slow pipe is not delayed.
fn read_sample(source: &mut Box<dyn Read>) -> io::Result<Vec<u8>> {
    let mut sample = vec![0; SAMPLE_BYTES];
    let mut filled = 0;
    loop {
        let read = source.read(&mut sample[filled..])?;
        filled += read;
        if read == 0 {
            // A terminal reports the end of its input only once.
            *source = Box::new(io::empty());
        } else if filled < 4 && matches!(sample[0], 0xef | 0xfe | 0xff) {
            continue;
        }
        sample.truncate(filled);
        return Ok(sample);
    }
}

/// Returns the encoding and the length of the byte order mark.
fn detect(sample: &[u8], given: Option<Encoding>, content: Content) -> io::Result<(Encoding, usize)> {
    if given.is_none() && content == Content::StdinLines {
        return Ok((Encoding::Utf8, 0));
    }
    let trusts_mark = given.is_some() || matches!(content, Content::Text | Content::FileLines);
    if sample.starts_with(&UTF_8_MARK) {
        return Ok((Encoding::Utf8, UTF_8_MARK.len()));
    }
    let is_utf_32 = sample.starts_with(&[0xff, 0xfe, 0, 0]);
    if (is_utf_32 && trusts_mark) || (sample.starts_with(&[0, 0, 0xfe, 0xff]) && content == Content::Text) {
        return Err(invalid("the input is UTF-32: convert it to UTF-8"));
    }
    for (encoding, mark) in UTF_16_MARKS {
        if let Some(rest) = sample.strip_prefix(&mark)
            && (trusts_mark || is_utf_16_text(rest, encoding, true))
        {
            return Ok((encoding, mark.len()));
        }
    }
    if let Some(given) = given {
        return Ok((given, 0));
    }
    let mut orders = UTF_16_MARKS.into_iter().map(|(encoding, _)| encoding);
    let unmarked =
        orders.find(|encoding| content == Content::Text && is_utf_16_text(sample, *encoding, false));
    Ok((unmarked.unwrap_or(Encoding::Utf8), 0))
}

/// Returns a warning if lines that are written unchanged start with a byte order mark, or look like UTF-16.
fn warning(sample: &[u8]) -> Option<&'static str> {
    if sample.starts_with(&UTF_8_MARK) {
        return Some(
            "the input starts with a byte order mark, which is written unchanged; pass --encoding utf-8 to drop it, or --encoding binary",
        );
    }
    let (encoding, _) = UTF_16_MARKS.into_iter().find(|(encoding, mark)| {
        let rest = sample.strip_prefix(mark);
        is_utf_16_text(rest.unwrap_or(sample), *encoding, rest.is_some())
    })?;
    Some(if encoding == Encoding::Utf16Le {
        "the input looks like UTF-16 and is written unchanged; pass --encoding utf-16le to convert it, or --encoding binary"
    } else {
        "the input looks like UTF-16 and is written unchanged; pass --encoding utf-16be to convert it, or --encoding binary"
    })
}

/// Returns whether `bytes` are UTF-16 without control codes, and either mostly ASCII or, after a mark, have a line end.
fn is_utf_16_text(bytes: &[u8], encoding: Encoding, is_marked: bool) -> bool {
    let units: Vec<u16> = units(bytes, encoding).collect();
    let is_control = |unit: &u16| *unit < 0x20 && !matches!(unit, 0x09 | 0x0a | 0x0d | 0x1e);
    let is_mostly_ascii = units.iter().filter(|unit| **unit < 0x7f).count() * 2 > units.len();
    let is_text = if is_marked {
        is_mostly_ascii || units.contains(&0x0a)
    } else {
        is_mostly_ascii && units.len() >= 4
    };
    is_text && !units.iter().any(is_control)
}

fn units(bytes: &[u8], encoding: Encoding) -> impl Iterator<Item = u16> {
    let unit = if encoding == Encoding::Utf16Le { u16::from_le_bytes } else { u16::from_be_bytes };
    bytes.as_chunks::<2>().0.iter().map(move |pair| unit(*pair))
}

struct Transcoder {
    source: Box<dyn BufRead>,
    encoding: Encoding,
    /// The start of a character whose end has not been read yet.
    undecoded: Vec<u8>,
    decoded: Cursor<Vec<u8>>,
    /// Whether invalid input follows `decoded`. The error is delayed, so that it is reported for the right line.
    is_invalid: bool,
}

impl Transcoder {
    /// Converts the next chunk. Returns false at the end of the input.
    fn refill(&mut self) -> io::Result<bool> {
        if self.is_invalid {
            return Err(invalid("the input is not valid UTF-16: if it is not text, pass --encoding binary"));
        }
        let chunk = self.source.fill_buf()?;
        let length = chunk.len();
        self.undecoded.extend_from_slice(chunk);
        self.source.consume(length);
        if length == 0 {
            self.is_invalid = !self.undecoded.is_empty();
            return Ok(self.is_invalid);
        }
        let mut text = String::with_capacity(length);
        if self.encoding == Encoding::Latin1 {
            text.extend(self.undecoded.drain(..).map(latin_1));
        } else {
            let mut units: Vec<u16> = units(&self.undecoded, self.encoding).collect();
            // A leading surrogate waits for its pair.
            units.pop_if(|unit| (0xd800..0xdc00).contains(unit));
            self.undecoded.drain(..units.len() * 2);
            for character in char::decode_utf16(units) {
                let Ok(character) = character else {
                    self.is_invalid = true;
                    break;
                };
                text.push(character);
            }
        }
        self.decoded = Cursor::new(text.into_bytes());
        Ok(true)
    }
}

impl Read for Transcoder {
    fn read(&mut self, out: &mut [u8]) -> io::Result<usize> {
        loop {
            let read = self.decoded.read(out)?;
            if read > 0 || out.is_empty() || !self.refill()? {
                return Ok(read);
            }
        }
    }
}

fn latin_1(byte: u8) -> char {
    let special = (0x80..0xa0).contains(&byte).then(|| WINDOWS_1252.chars().nth(usize::from(byte - 0x80)));
    special.flatten().unwrap_or(char::from(byte))
}
