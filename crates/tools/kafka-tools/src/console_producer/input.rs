//! Reads lines from standard input. A blocking read cannot be cancelled, so it runs on its own thread, which
//! ends with the process.

use std::io::{self, Read};
use std::thread;

use tokio::sync::mpsc;

const CHUNK_BYTES: usize = 64 << 10;
const CHUNKS_WAITING: usize = 4;

/// A line reader. Lines end with `\n`, `\r\n` or `\r`, and the last one needs no terminator.
#[derive(Debug)]
pub(super) struct Input {
    chunks: mpsc::Receiver<Vec<u8>>,
    buffer: Vec<u8>,
    /// Start of the next line in `buffer`.
    start: usize,
    /// Position up to which `buffer` has been searched for a terminator.
    searched: usize,
    /// Whether the last line ended with `\r`, so that a following `\n` belongs to it.
    is_after_return: bool,
}

impl Input {
    pub(super) fn stdin() -> Self {
        Self::new(|| io::stdin().lock())
    }

    fn new<R: Read>(open: impl FnOnce() -> R + Send + 'static) -> Self {
        let (sender, chunks) = mpsc::channel(CHUNKS_WAITING);
        thread::spawn(move || {
            let mut source = open();
            let mut chunk = vec![0; CHUNK_BYTES];
            loop {
                match source.read(&mut chunk) {
                    Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
                    // Treat a read error as end of input.
                    Ok(0) | Err(_) => return,
                    Ok(read) if sender.blocking_send(chunk[..read].to_vec()).is_err() => return,
                    Ok(_) => {}
                }
            }
        });
        Self { chunks, buffer: Vec::new(), start: 0, searched: 0, is_after_return: false }
    }

    /// Returns the next line, or `None` at end of input. Cancel-safe.
    pub(super) async fn line(&mut self) -> Option<Vec<u8>> {
        loop {
            if let Some(line) = self.complete_line() {
                return Some(line);
            }
            match self.chunks.recv().await {
                Some(chunk) => {
                    self.buffer.drain(..self.start);
                    (self.searched, self.start) = (self.searched - self.start, 0);
                    self.buffer.extend_from_slice(&chunk);
                }
                None => {
                    let rest = self.buffer.split_off(self.start);
                    (self.searched, self.start) = (0, 0);
                    self.buffer.clear();
                    return (!rest.is_empty()).then_some(rest);
                }
            }
        }
    }

    fn complete_line(&mut self) -> Option<Vec<u8>> {
        if self.is_after_return && self.start < self.buffer.len() {
            self.start += usize::from(self.buffer[self.start] == b'\n');
            self.searched = self.start;
            self.is_after_return = false;
        }
        let rest = &self.buffer[self.searched..];
        let Some(index) = rest.iter().position(|byte| matches!(byte, b'\n' | b'\r')) else {
            self.searched = self.buffer.len();
            return None;
        };
        let end = self.searched + index;
        let line = self.buffer[self.start..end].to_vec();
        self.is_after_return = self.buffer[end] == b'\r';
        (self.start, self.searched) = (end + 1, end + 1);
        Some(line)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A reader that returns one byte at a time.
    struct OneByteReader(&'static [u8]);

    impl Read for OneByteReader {
        fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
            let count = self.0.len().min(1);
            buffer[..count].copy_from_slice(&self.0[..count]);
            self.0 = &self.0[count..];
            Ok(count)
        }
    }

    #[tokio::test]
    async fn lines_end_as_in_java() {
        const TEXT: &[u8] = b"one\r\n\r\ntwo\rthree\n\nlast";
        for mut input in [Input::new(|| TEXT), Input::new(|| OneByteReader(TEXT))] {
            let mut lines = Vec::new();
            while let Some(line) = input.line().await {
                lines.push(String::from_utf8(line).unwrap());
            }
            assert_eq!(lines, ["one", "", "two", "three", "", "last"]);
            assert_eq!(input.line().await, None);
        }
    }
}
