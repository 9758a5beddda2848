//! Converts the input to UTF-8 while it is read. A byte order mark decides its encoding, then `--encoding`, and otherwise it is UTF-8.

use std::io::{self, BufRead, BufReader, Cursor, Read};

const BUFFER_BYTES: usize = 64 << 10;
const MARK_BYTES_MAX: usize = 3;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Encoding {
    Text(&'static plain_text::Encoding),
    Binary,
}

impl Encoding {
    pub(super) fn parse(name: &str) -> Result<Self, &'static str> {
        if name.eq_ignore_ascii_case("binary") {
            return Ok(Self::Binary);
        }
        plain_text::Encoding::for_label_no_replacement(name.as_bytes())
            .map(Self::Text)
            .ok_or("expected binary, or a name such as utf-8, utf-16le, windows-1252 or shift_jis")
    }
}

/// Returns the input without its byte order mark. UTF-8 is not checked here but in each record, so that an invalid one can be skipped.
pub(super) fn decode(mut source: Box<dyn Read>, given: Option<Encoding>) -> io::Result<Box<dyn BufRead>> {
    let given = match given {
        Some(Encoding::Binary) => return Ok(Box::new(BufReader::with_capacity(BUFFER_BYTES, source))),
        Some(Encoding::Text(encoding)) => Some(encoding),
        None => None,
    };
    let mut start = read_start(&mut source)?;
    let marked = plain_text::Encoding::for_bom(&start);
    start.drain(..marked.map_or(0, |(_, mark_bytes)| mark_bytes));
    let source = BufReader::with_capacity(BUFFER_BYTES, Cursor::new(start).chain(source));
    Ok(match marked.map(|(encoding, _)| encoding).or(given).filter(|encoding| encoding.name() != "UTF-8") {
        None => Box::new(source),
        encoding => Box::new(plain_text::Reader::new(source, encoding)),
    })
}

/// Reads the first bytes. Waits for more only within a possible byte order mark, so that a slow pipe is not delayed.
fn read_start(source: &mut Box<dyn Read>) -> io::Result<Vec<u8>> {
    let mut start = vec![0; BUFFER_BYTES];
    let mut filled = 0;
    loop {
        let read = source.read(&mut start[filled..])?;
        filled += read;
        if read == 0 {
            // A terminal reports the end of its input only once.
            *source = Box::new(io::empty());
        } else if filled < MARK_BYTES_MAX && !start[0].is_ascii() {
            continue;
        }
        start.truncate(filled);
        return Ok(start);
    }
}
