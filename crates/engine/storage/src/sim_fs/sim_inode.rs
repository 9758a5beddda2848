//! One simulated file: its durable contents, its visible contents, and the changes between the two.

use std::io;

use model::{Millis, clamp};
use platform::Errno;

/// The unit that a disk writes atomically. Longer writes can tear.
const SECTOR_BYTES: u64 = 512;
const PAGE_BYTES: u64 = 4096;

/// The visible and the durable contents of a file.
#[derive(Clone, Debug, Default)]
pub(super) struct SimInode {
    durable: Vec<u8>,
    now: Vec<u8>,
    unsynced: Vec<Change>,
    /// A sync has failed. As on Linux, its data stays readable but is not written later, unless its page is
    /// modified again.
    has_lost: bool,
    /// The data was lost in a write-back, and no sync of this file has reported it yet.
    has_unreported_error: bool,
    pub(super) modified: Millis,
    /// See `File::set_inode_marker`.
    pub(super) has_inode_marker: bool,
}

#[derive(Clone, Debug)]
enum Change {
    Write { at: u64, bytes: Vec<u8> },
    Zero { from: u64, to: u64 },
    Resize { len: u64 },
}

impl SimInode {
    pub(super) fn contents(&self) -> &[u8] {
        &self.now
    }

    pub(super) fn write(&mut self, at: u64, bytes: Vec<u8>) {
        self.change(Change::Write { at, bytes });
    }

    pub(super) fn zero(&mut self, from: u64, to: u64) {
        self.change(Change::Zero { from, to });
    }

    pub(super) fn resize(&mut self, len: u64) {
        self.change(Change::Resize { len });
    }

    fn change(&mut self, change: Change) {
        change.apply(&mut self.now, |_| true);
        self.unsynced.push(if self.has_lost { self.whole_pages(change) } else { change });
    }

    /// Extends a write to whole pages, using their current contents.
    fn whole_pages(&self, change: Change) -> Change {
        let Change::Write { at, .. } = change else { return change };
        let from = at / PAGE_BYTES * PAGE_BYTES;
        let to = change.end().next_multiple_of(PAGE_BYTES).min(self.now.len() as u64);
        Change::Write { at: from, bytes: self.now[from as usize..to as usize].to_vec() }
    }

    pub(super) fn sync(&mut self) {
        for change in self.unsynced.drain(..) {
            change.apply(&mut self.durable, |_| true);
        }
    }

    /// Makes the writes that begin at `position` durable, and no others.
    pub(super) fn sync_writes_at(&mut self, position: u64) {
        let is_chosen = |change: &mut Change| matches!(change, Change::Write { at, .. } if *at == position);
        for change in self.unsynced.extract_if(.., is_chosen) {
            change.apply(&mut self.durable, |_| true);
        }
    }

    /// Like `sync`, but reports a failed write-back, once.
    pub(super) fn sync_or_report(&mut self) -> io::Result<()> {
        if std::mem::take(&mut self.has_unreported_error) {
            return Err(Errno::IO.into());
        }
        self.sync();
        Ok(())
    }

    pub(super) fn fail_write_back(&mut self) {
        if !self.unsynced.is_empty() {
            self.fail_sync();
            self.has_unreported_error = true;
        }
    }

    pub(super) fn flip_bits(&mut self, at: usize, mask: u8) {
        for byte in [&mut self.durable, &mut self.now].into_iter().filter_map(|bytes| bytes.get_mut(at)) {
            *byte ^= mask;
        }
    }

    pub(super) fn fail_sync(&mut self) {
        self.has_lost = true;
        self.has_inode_marker = false;
        self.unsynced.retain(|change| matches!(change, Change::Resize { .. }));
    }

    /// Returns a state in which a power loss could leave the file, chosen by `dice`.
    ///
    /// Every sector holds what it held after some number of the unsynced changes, so writes may be lost, torn or
    /// reordered. The length is that after some number of them; bytes cut off by a shrink that survived are zero
    /// where the file grew again.
    pub(super) fn crash(&self, dice: Dice) -> Self {
        let changes = self.unsynced.len() as u64;
        let kind = dice.roll(0, 0) % 6;
        let common = dice.roll(1, 0) % (changes + 1);
        let survivors = |sector: u64| match kind {
            0 => 0,
            1 => changes,
            // Changes survive in order, and the last one is torn.
            2 => common + dice.roll(2, sector) % 2,
            3 => dice.roll(2, sector) % (changes + 1),
            4 => dice.roll(2, sector / (PAGE_BYTES / SECTOR_BYTES)) % (changes + 1),
            // All but a few holes.
            _ if dice.roll(2, sector).is_multiple_of(8) => 0,
            _ => changes,
        };
        let resized = match kind {
            0 => 0,
            1 | 5 => changes,
            2 => (common + 1).min(changes),
            _ => dice.roll(3, 0) % (changes + 1),
        };
        let mut bytes = self.durable.clone();
        let mut len = bytes.len() as u64;
        for (index, change) in (0..).zip(&self.unsynced) {
            let kept = index < resized;
            match change {
                Change::Resize { len: cut } if kept => {
                    len = *cut;
                    let cut = clamp::size(*cut);
                    bytes.get_mut(cut..).unwrap_or_default().fill(0);
                }
                Change::Resize { .. } => {}
                Change::Write { .. } | Change::Zero { .. } => {
                    if kept {
                        len = len.max(change.end());
                    }
                    change.apply(&mut bytes, |sector| index < survivors(sector));
                }
            }
        }
        set_len(&mut bytes, clamp::size(len));
        Self {
            now: bytes.clone(),
            durable: bytes,
            unsynced: Vec::new(),
            has_lost: false,
            has_unreported_error: false,
            modified: self.modified,
            has_inode_marker: false,
        }
    }
}

/// Like `Vec::resize`, which writes one byte at a time in a debug build.
fn set_len(bytes: &mut Vec<u8>, len: usize) {
    bytes.truncate(len);
    bytes.extend_from_slice(&vec![0; len - bytes.len()]);
}

impl Change {
    fn end(&self) -> u64 {
        match self {
            Self::Write { at, bytes } => at + bytes.len() as u64,
            Self::Zero { to, .. } => *to,
            Self::Resize { len } => *len,
        }
    }

    /// Applies the change to the sectors that are `kept`.
    fn apply(&self, file: &mut Vec<u8>, kept: impl Fn(u64) -> bool) {
        let (start, bytes) = match self {
            Self::Write { at, bytes } => (*at, Some(bytes)),
            Self::Zero { from, .. } => (*from, None),
            Self::Resize { len } => {
                set_len(file, clamp::size(*len));
                return;
            }
        };
        let end = self.end();
        let mut at = start;
        while at < end {
            let sector = at / SECTOR_BYTES;
            let next = end.min((sector + 1) * SECTOR_BYTES);
            if kept(sector) {
                let (from, to) = (at as usize, next as usize);
                if file.len() < to {
                    set_len(file, to);
                }
                match bytes {
                    Some(bytes) => {
                        file[from..to].copy_from_slice(&bytes[from - start as usize..to - start as usize]);
                    }
                    None => file[from..to].fill(0),
                }
            }
            at = next;
        }
    }
}

/// Randomness derived from a seed, so that a crash image is reproducible.
#[derive(Clone, Copy, Debug)]
pub(super) struct Dice(pub(super) u64);

impl Dice {
    /// Always rolls 0, so that no unsynced change survives.
    pub(super) const LOSING: Self = Self(u64::MAX);

    pub(super) fn roll(self, purpose: u64, item: u64) -> u64 {
        if self.0 == Self::LOSING.0 { 0 } else { mix(mix(mix(self.0) ^ purpose) ^ item) }
    }

    /// Derives an independent generator for one part.
    pub(super) fn of(self, part: u64) -> Self {
        if self.0 == Self::LOSING.0 { self } else { Self(self.roll(u64::MAX, part)) }
    }
}

fn mix(seed: u64) -> u64 {
    model::SeededRandom::new(seed).next_u64()
}

#[cfg(test)]
mod tests {
    use super::{Dice, SimInode};

    fn images(file: &SimInode) -> std::collections::BTreeSet<Vec<u8>> {
        (0..2000).map(|seed| file.crash(Dice(seed)).now).collect()
    }

    #[test]
    fn synced_data_survives_and_unsynced_data_may_tear() {
        let mut file = SimInode::default();
        file.write(0, vec![1; 512]);
        file.sync();
        file.write(512, vec![2; 1024]);
        let images = images(&file);
        assert!(images.iter().all(|image| image[..512] == [1; 512]));
        let tails: Vec<Vec<u8>> =
            images.iter().map(|image| image[512..].chunks(512).map(|sector| sector[0]).collect()).collect();
        for expected in [&[][..], &[0, 0], &[2, 0], &[0, 2], &[2, 2]] {
            assert!(tails.iter().any(|tail| tail == expected), "{expected:?} in {tails:?}");
        }
    }

    #[test]
    fn a_sector_is_never_torn() {
        let mut file = SimInode::default();
        file.write(0, vec![1; 512]);
        file.write(100, vec![2; 100]);
        for image in images(&file).iter().filter(|image| !image.is_empty()) {
            assert!(
                matches!((image[0], image[100], image[199]), (0, 0, 0) | (1, 1, 1) | (1, 2, 2)),
                "{image:?}"
            );
        }
    }

    #[test]
    fn a_shrunk_file_is_long_or_short_and_zero_where_it_grew_again() {
        let mut file = SimInode::default();
        file.write(0, vec![1; 1024]);
        file.sync();
        file.resize(512);
        file.resize(1024);
        for image in images(&file) {
            assert_eq!(image[..512], [1; 512]);
            assert!(image[512..].iter().all(|byte| *byte == image[512]), "old data or zeros");
        }
        file.sync();
        assert_eq!(file.crash(Dice(1)).now[512..], [0; 512]);
    }

    #[test]
    fn after_a_failed_sync_the_next_one_writes_only_what_changed_since() {
        let mut file = SimInode::default();
        file.write(0, vec![1; 8192]);
        file.fail_sync();
        file.sync();
        assert!(images(&file).contains(&vec![]));
        assert_eq!(file.contents(), [1; 8192]);
        file.write(5000, vec![2; 8]);
        file.sync();
        for image in images(&file) {
            assert_eq!((image[0], image[4096], image[5000]), (0, 1, 2));
        }
    }
}
