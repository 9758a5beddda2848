//! Non-blocking output to stdout and stderr.
//!
//! Output problems never stall the program. A closed pipe, a stalled reader or a full disk loses lines, but
//! never fails or delays a task.
//!
//! ```text
//! any thread ──whole lines──▶ waiting (bounded) ──one thread for each stream──▶ stdout, stderr
//! ```

use std::io::{self, IsTerminal, Write};
use std::process::ExitCode;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use parking_lot::{Condvar, Mutex};

/// Buffer limit for a slow reader. Further lines are dropped and counted.
const WAITING_BYTES_MAX: usize = 8 << 20;
/// Capacity that a buffer keeps between writes.
const KEPT_BYTES: usize = 64 << 10;
/// Longest wait at exit for the last lines to be written.
const FINISH_TIMEOUT: Duration = Duration::from_secs(1);
/// Delay before a write is retried. Another process may have made the terminal non-blocking, so that writes
/// fail while it is full.
const RETRY_DELAY: Duration = Duration::from_millis(10);

static STDOUT: OnceLock<Output> = OnceLock::new();
static STDERR: OnceLock<Output> = OnceLock::new();

/// Returns the writer for stdout. Writes to it never fail or block.
pub fn stdout() -> Output {
    STDOUT.get_or_init(|| Output::start(|bytes| Ok(platform::file::write(io::stdout(), bytes)?))).clone()
}

/// Like [`stdout`], for stderr.
pub fn stderr() -> Output {
    STDERR.get_or_init(|| Output::start(|bytes| Ok(platform::file::write(io::stderr(), bytes)?))).clone()
}

/// Returns the bytes of log lines that wait for a slow reader. Lines are dropped beyond 8 MiB, so a writer
/// that must not lose any waits while this is high.
pub fn backlog_bytes() -> usize {
    let outputs = [&STDOUT, &STDERR].into_iter().filter_map(OnceLock::get);
    outputs.map(|output| output.shared.state.lock().waiting.len()).sum()
}

/// Waits until all buffered lines are written, or a timeout expires.
pub fn finish() {
    [&STDOUT, &STDERR].into_iter().filter_map(OnceLock::get).for_each(Output::finish);
}

/// Writes a command's result to stdout and waits for the write. A reader that exits early (`| head`) is not a
/// failure, but a full disk is.
pub fn answer(text: &str) -> ExitCode {
    let mut out = io::stdout().lock();
    match out.write_all(text.as_bytes()).and_then(|()| out.flush()) {
        Err(error) if error.kind() != io::ErrorKind::BrokenPipe => {
            complain(&format!("error: cannot write to stdout: {error}"));
            ExitCode::FAILURE
        }
        _ => ExitCode::SUCCESS,
    }
}

/// Writes a line to stderr, after any buffered log lines.
pub fn complain(line: &str) {
    finish();
    drop(io::stderr().write_all(format!("{line}\n").as_bytes()));
}

/// Returns whether [`stdout`] is a terminal.
pub fn is_terminal() -> bool {
    io::stdout().is_terminal()
}

/// A stream that buffers lines and writes them in the background.
#[derive(Clone, Debug)]
pub struct Output {
    shared: Arc<Shared>,
}

#[derive(Debug, Default)]
struct Shared {
    state: Mutex<State>,
    changed: Condvar,
}

#[derive(Debug, Default)]
struct State {
    /// Whole lines.
    waiting: Vec<u8>,
    is_writing: bool,
    lost_lines: usize,
}

impl Output {
    /// `write` behaves like [`Write::write`], and may block.
    fn start(write: impl FnMut(&[u8]) -> io::Result<usize> + Send + 'static) -> Self {
        let output = Self { shared: Arc::default() };
        let shared = Arc::clone(&output.shared);
        // If the spawn fails, there is no log. The broker needs more threads, so it then fails to start and
        // says why.
        drop(std::thread::Builder::new().name("log".to_owned()).spawn(move || shared.run(write)));
        output
    }

    fn finish(&self) {
        let mut state = self.shared.state.lock();
        let is_busy = |state: &mut State| state.is_writing || !state.waiting.is_empty();
        self.shared.changed.wait_while_for(&mut state, is_busy, FINISH_TIMEOUT);
    }
}

impl Write for Output {
    /// Buffers `lines`, which must be whole lines. Never fails.
    fn write(&mut self, lines: &[u8]) -> io::Result<usize> {
        let mut state = self.shared.state.lock();
        if state.waiting.len() + lines.len() > WAITING_BYTES_MAX {
            state.lost_lines += line_count(lines);
        } else {
            state.waiting.extend_from_slice(lines);
            self.shared.changed.notify_all();
        }
        Ok(lines.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

impl Shared {
    /// Writes buffered lines. Never returns.
    fn run(&self, mut write: impl FnMut(&[u8]) -> io::Result<usize>) {
        let (mut lines, mut is_torn) = (Vec::new(), false);
        loop {
            let mut state = self.state.lock();
            state.is_writing = false;
            self.changed.notify_all();
            self.changed.wait_while(&mut state, |state| state.waiting.is_empty());
            std::mem::swap(&mut state.waiting, &mut lines);
            state.is_writing = true;
            drop(state);
            if is_torn {
                lines.insert(0, b'\n');
            }
            let written = write_all(&mut write, &lines);
            let lost = line_count(lines.get(written..).unwrap_or_default());
            is_torn = if written == 0 { is_torn } else { lines.get(written - 1) != Some(&b'\n') };
            lines.clear();
            lines.shrink_to(KEPT_BYTES);
            self.account(lost);
        }
    }

    /// Counts lost lines, and logs the total once writes succeed again.
    fn account(&self, lost: usize) {
        let mut state = self.state.lock();
        state.lost_lines += lost;
        let lost_lines = if lost == 0 { std::mem::take(&mut state.lost_lines) } else { 0 };
        drop(state);
        if lost_lines > 0 {
            tracing::warn!(
                lost_lines,
                "log lines were dropped because the log output was full, slow or closed"
            );
        }
    }
}

/// Returns the number of bytes written before any error.
fn write_all(write: &mut impl FnMut(&[u8]) -> io::Result<usize>, bytes: &[u8]) -> usize {
    let mut written = 0;
    while let Some(rest) = bytes.get(written..).filter(|rest| !rest.is_empty()) {
        match write(rest) {
            Ok(0) => break,
            Ok(more) => written += more,
            Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
            Err(error) if error.kind() == io::ErrorKind::WouldBlock => std::thread::sleep(RETRY_DELAY),
            Err(_) => break,
        }
    }
    written
}

fn line_count(bytes: &[u8]) -> usize {
    bytes.iter().filter(|byte| **byte == b'\n').count()
}

#[cfg(test)]
mod tests {
    use std::sync::mpsc::channel;

    use super::*;

    #[test]
    fn closed_reader_does_not_fail_writes() {
        let (reader, mut writer) = io::pipe().unwrap();
        drop(reader);
        let mut output = Output::start(move |bytes| writer.write(bytes));
        for _ in 0..3 {
            output.write_all(b"a line\n").unwrap();
            output.finish();
        }
        assert_eq!(output.shared.state.lock().lost_lines, 3);
    }

    #[test]
    fn stalled_reader_drops_lines_without_blocking() {
        let (go_on, wait) = channel::<()>();
        let mut output = Output::start(move |bytes| {
            let _ = wait.recv();
            Ok(bytes.len())
        });
        let line = [&[b'x'; 1023][..], b"\n"].concat();
        (0..3 * WAITING_BYTES_MAX / line.len()).for_each(|_| output.write_all(&line).unwrap());
        let state = output.shared.state.lock();
        assert!(
            state.waiting.len() <= WAITING_BYTES_MAX && state.lost_lines >= WAITING_BYTES_MAX / line.len()
        );
        drop(state);
        drop(go_on);
        output.finish();
        assert!(output.shared.state.lock().waiting.is_empty());
    }

    #[test]
    fn output_resumes_on_a_new_line_after_a_full_disk() {
        let (sender, written) = channel();
        let mut room = [Ok(3), Err(io::ErrorKind::StorageFull), Err(io::ErrorKind::WouldBlock)].into_iter();
        let mut output = Output::start(move |bytes| {
            let taken = room.next().unwrap_or(Ok(bytes.len()))?;
            sender.send(bytes[..taken].to_vec()).unwrap();
            Ok(taken)
        });
        for line in ["first\n", "second\n"] {
            output.write_all(line.as_bytes()).unwrap();
            output.finish();
        }
        assert_eq!(written.try_iter().flatten().collect::<Vec<u8>>(), b"fir\nsecond\n");
    }
}
