//! The mishaps that strike a disk in the middle of a step.

use std::io::IoSlice;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use parking_lot::Mutex;
use storage::fs::serving::run_blocking;
use storage::fs::{Fs, Open};
use storage::sim_fs::SimFs;

use super::script::Stop;

/// See the steps `StopWithin`, `FailWithin`, `RefuseWithin` and `Probe`.
#[derive(Clone, Copy)]
pub(super) enum Mishap {
    Stop(Stop, u64),
    /// Fails a write, or with `is_any` any change.
    FullDisk {
        after: u64,
        is_any: bool,
    },
    Probe(u32),
}

#[derive(Default)]
pub(super) struct Images {
    /// The disk as it was when the replica stopped.
    pub(super) stopped: Option<SimFs>,
    /// The disks that a crash after each change could have left.
    pub(super) probed: Vec<SimFs>,
}

/// Observes a disk during one step.
pub(super) struct Watch {
    fs: SimFs,
    writes_before: u64,
    images: Arc<Mutex<Images>>,
}

impl Watch {
    pub(super) fn begin(fs: &SimFs, mishap: Option<Mishap>, starts: i64) -> Self {
        let watch = Self { fs: fs.clone(), writes_before: fs.counts().writes, images: Arc::default() };
        let images = Arc::clone(&watch.images);
        let seen = AtomicU64::new(0);
        match mishap {
            Some(Mishap::Stop(stop, changes)) => fs.observe(move |fs| {
                if seen.fetch_add(1, Ordering::Relaxed) == changes {
                    images.lock().stopped = Some(image(fs, stop, starts));
                }
            }),
            Some(Mishap::Probe(steps)) => fs.observe(move |fs| {
                let seed = seen.fetch_add(1, Ordering::Relaxed) + u64::from(steps) + fs.counts().writes;
                let mut images = images.lock();
                images.probed.push(image(fs, Stop::PowerCut(seed as u8), starts));
                images.probed.extend(seed.is_multiple_of(4).then(|| image(fs, Stop::Kill, starts)));
            }),
            Some(Mishap::FullDisk { after, is_any: false }) => fs.fail_write(after, platform::Errno::NOSPC),
            Some(Mishap::FullDisk { after, is_any: true }) => {
                fs.fail_operation(after, platform::Errno::NOSPC);
            }
            None => {}
        }
        watch
    }

    /// Uses up the mishap, unless the step has written nothing.
    pub(super) fn end(self, mishap: &mut Option<Mishap>) -> Images {
        let images = std::mem::take(&mut *self.images.lock());
        if self.fs.counts().writes != self.writes_before || images.stopped.is_some() {
            *mishap = match *mishap {
                Some(Mishap::Probe(steps @ 2..)) => Some(Mishap::Probe(steps - 1)),
                _ => None,
            };
        }
        images
    }
}

impl Drop for Watch {
    fn drop(&mut self) {
        self.fs.observe(|_| {});
        self.fs.heal();
    }
}

/// Returns the disk after a stop of the process that began with the replica's `starts`th start.
pub(super) fn image(fs: &SimFs, stop: Stop, starts: i64) -> SimFs {
    let image = match stop {
        Stop::Kill => fs.crash_of_process(),
        Stop::Clean => fs.crash(0),
        Stop::PowerCut(seed) => fs.crash(seed.into()),
    };
    image.heal();
    image.fail_read(None);
    if stop != Stop::Kill {
        // An append can be what changes the disk.
        run_blocking(|| reboot(&image, starts + 1));
    }
    image
}

/// Changes the machine's boot id, by which recovery tells a power cut from a kill.
pub(super) fn reboot(fs: &SimFs, number: i64) {
    let path = Path::new(platform::host::BOOT_ID_PATH);
    fs.create_dir_all(path.parent().unwrap()).unwrap();
    let file = fs.open(path, Open::CreateNew).or_else(|_| fs.open(path, Open::Write)).unwrap();
    file.write_at(&[IoSlice::new(format!("{number:020}").as_bytes())], 0).unwrap();
    fs.sync_all();
}
