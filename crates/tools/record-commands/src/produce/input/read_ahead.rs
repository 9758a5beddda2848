//! Passes records from the reading thread to the writer, in chunks.
//!
//! Waking another thread for each record would cost more than sending it. A chunk is passed on before every read from the input,
//! so no record waits for a slow pipe.

use std::cell::RefCell;
use std::collections::VecDeque;
use std::io::{self, Read};
use std::rc::Rc;
use std::time::Duration;

use tokio::sync::mpsc;
use tokio::time::{Instant, timeout_at};

use super::InputRecord;
use crate::produce::position::Stop;
use crate::ui::Failure;

/// The size at which a chunk is passed on, however little input it came from.
const CHUNK_BYTES: usize = 256 << 10;
/// Limits of [`RecordReceiver::peek`]: the memory of the records, the time after the first one, and a pause of the input.
const PEEK_BYTES_MAX: usize = 16 << 20;
const PEEK_TIME_MAX: Duration = Duration::from_secs(2);
const PEEK_PAUSE_MAX: Duration = Duration::from_millis(250);

/// Some records, or `None` at the end of the input. A channel that closes without that has lost its reader.
type Message = Result<Option<Vec<InputRecord>>, Stop>;

/// Creates a channel that holds one chunk, besides the one being filled and the one being written.
pub(super) fn channel() -> (mpsc::Sender<Message>, RecordReceiver) {
    let (sender, receiver) = mpsc::channel(1);
    (sender, RecordReceiver { receiver, peeked: VecDeque::new(), chunk: Vec::new().into_iter() })
}

pub(in crate::produce) struct RecordReceiver {
    receiver: mpsc::Receiver<Message>,
    /// Messages that come before those in the channel.
    peeked: VecDeque<Message>,
    chunk: std::vec::IntoIter<InputRecord>,
}

impl RecordReceiver {
    pub(super) fn of_single(record: Result<InputRecord, Stop>) -> Self {
        let (sender, receiver) = channel();
        let (chunk, end) = match record {
            Ok(record) => (vec![record], Ok(None)),
            Err(stop) => (Vec::new(), Err(stop)),
        };
        drop(sender.try_send(end));
        Self { chunk: chunk.into_iter(), ..receiver }
    }

    /// Reads the start of the input, and passes each record to `inspect` without consuming it. Returns whether that was all.
    pub(in crate::produce) async fn peek(&mut self, mut inspect: impl FnMut(&InputRecord)) -> bool {
        self.chunk.as_slice().iter().for_each(&mut inspect);
        let mut bytes = 0;
        let mut next = self.receiver.recv().await;
        let deadline = Instant::now() + PEEK_TIME_MAX;
        while let Some(message) = next {
            self.peeked.push_back(message);
            let Some(Ok(Some(records))) = self.peeked.back() else { return true };
            records.iter().for_each(&mut inspect);
            bytes += records.iter().map(|record| size_of_val(record) + record.size_bytes()).sum::<usize>();
            if bytes >= PEEK_BYTES_MAX || Instant::now() >= deadline {
                break;
            }
            next = timeout_at(deadline.min(Instant::now() + PEEK_PAUSE_MAX), self.receiver.recv())
                .await
                .ok()
                .flatten();
        }
        false
    }

    /// Returns the next record, or `None` at the end of the input. Cancel safe.
    pub(in crate::produce) async fn next(&mut self) -> Result<Option<InputRecord>, Stop> {
        let lost =
            || Failure::new("STDIN", "internal error: reading the input stopped unexpectedly".to_owned());
        loop {
            if let Some(record) = self.chunk.next() {
                return Ok(Some(record));
            }
            let message = match self.peeked.pop_front() {
                Some(message) => message,
                None => self.receiver.recv().await.ok_or_else(lost)?,
            };
            let Some(chunk) = message? else { return Ok(None) };
            self.chunk = chunk.into_iter();
        }
    }
}

/// The reading thread's side. Clones share one chunk.
#[derive(Clone)]
pub(super) struct RecordSender(Rc<RefCell<Chunk>>);

struct Chunk {
    sender: mpsc::Sender<Message>,
    records: Vec<InputRecord>,
    bytes: usize,
}

impl RecordSender {
    pub(super) fn new(sender: mpsc::Sender<Message>) -> Self {
        Self(Rc::new(RefCell::new(Chunk { sender, records: Vec::new(), bytes: 0 })))
    }

    /// Returns false once the receiver is gone.
    pub(super) fn push(&self, record: InputRecord) -> bool {
        let mut chunk = self.0.borrow_mut();
        chunk.bytes += size_of_val(&record) + record.size_bytes();
        chunk.records.push(record);
        if chunk.bytes >= CHUNK_BYTES {
            chunk.flush();
        }
        !chunk.sender.is_closed()
    }

    /// Passes on the records that have been pushed.
    pub(super) fn flush(&self) {
        self.0.borrow_mut().flush();
    }

    /// Wraps the input, so that each read from it first passes on the chunk.
    pub(super) fn flushing(&self, source: Box<dyn Read>) -> Box<dyn Read> {
        Box::new(Flushing { source, sender: self.clone() })
    }

    pub(super) fn finish(self, result: Result<(), Stop>) {
        let mut chunk = self.0.borrow_mut();
        chunk.flush();
        drop(chunk.sender.blocking_send(result.map(|()| None)));
    }
}

impl Chunk {
    fn flush(&mut self) {
        if !self.records.is_empty() {
            let next = Vec::with_capacity(self.records.len().next_power_of_two());
            let records = std::mem::replace(&mut self.records, next);
            self.bytes = 0;
            drop(self.sender.blocking_send(Ok(Some(records))));
        }
    }
}

struct Flushing {
    source: Box<dyn Read>,
    sender: RecordSender,
}

impl Read for Flushing {
    fn read(&mut self, out: &mut [u8]) -> io::Result<usize> {
        self.sender.flush();
        self.source.read(out)
    }
}
