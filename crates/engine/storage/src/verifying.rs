//! Lets readers of the same batches take turns, so that only the first one verifies them.

use std::ops::Range;

use model::Offset;
use parking_lot::{Condvar, Mutex};

/// The offsets of one log that are being verified. The ranges do not overlap, and there is at most one for each thread.
#[derive(Debug, Default)]
pub(crate) struct Verifying {
    ranges: Mutex<Vec<Range<Offset>>>,
    ended: Condvar,
}

/// Keeps other readers of its offsets waiting until it is dropped.
pub(crate) struct Turn<'a> {
    owner: &'a Verifying,
    offsets: &'a Range<Offset>,
}

impl Verifying {
    /// Blocks while another reader verifies one of `offsets`.
    pub(crate) fn wait_for_turn<'a>(&'a self, offsets: &'a Range<Offset>) -> Turn<'a> {
        let mut ranges = self.ranges.lock();
        while ranges.iter().any(|other| other.start < offsets.end && offsets.start < other.end) {
            self.ended.wait(&mut ranges);
        }
        ranges.push(offsets.clone());
        Turn { owner: self, offsets }
    }
}

impl Drop for Turn<'_> {
    fn drop(&mut self) {
        self.owner.ranges.lock().retain(|range| range != self.offsets);
        self.owner.ended.notify_all();
    }
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicBool, Ordering};
    use std::thread;

    use super::*;

    #[test]
    fn only_readers_of_the_same_offsets_wait_for_each_other() {
        let verifying = Verifying::default();
        let elsewhere = Offset(20)..Offset(30);
        let _unrelated = verifying.wait_for_turn(&elsewhere);
        let is_taken = AtomicBool::new(false);
        let read = |offsets: Range<Offset>| {
            for _ in 0..200 {
                let _turn = verifying.wait_for_turn(&offsets);
                assert!(!is_taken.swap(true, Ordering::SeqCst));
                thread::yield_now();
                is_taken.store(false, Ordering::SeqCst);
            }
        };
        thread::scope(|scope| {
            scope.spawn(|| read(Offset(0)..Offset(10)));
            read(Offset(9)..Offset(20));
        });
    }
}
