//! A node's disk: storage's `SimFs`, whose operations here take time, so that faults can strike between them.

mod queue;

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::io::{self, IoSlice};
use std::os::fd::{AsFd as _, BorrowedFd, OwnedFd};
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, OnceLock};
use std::thread::sleep;
use std::time::Duration;

use model::batch::check_crc;
use model::{BatchHeader, Batches, Millis, Offset};
use parking_lot::{Mutex, MutexGuard};
use platform::Errno;
use platform::host::BOOT_ID_PATH;
use storage::checkpoint::load_offsets;
use storage::fs::serving::{allow_blocking, is_serving};
use storage::fs::{BackgroundWrite, File, FileCache, Fs, JournalSizes, Open, Viewed, WriteCounter};
use storage::sim_fs::SimFs;
use tokio::sync::oneshot;
use virtual_os::elapsed;

use crate::alarms::{self, Cause};
use crate::random::{one_in, pick};
use queue::Queue;

/// Without a fault.
const SYNC_TIME_MAX: Duration = Duration::from_millis(8);
const HANG_POLL: Duration = Duration::from_millis(200);

/// The operations that occur in rare sequences, such as a checkpoint, a truncation or a deletion.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Operation {
    Create,
    Remove,
    Rename,
    Resize,
    SyncDir,
    SyncFile,
    /// The first write to a segment, right after the last one to the previous segment. If it is awaited, it reaches the disk first.
    Roll,
}

/// How a process can write its journal's frames.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum DurableWrites {
    /// With a write and a sync, as without direct I/O.
    Synced,
    /// Each by a thread that waits for it.
    Blocking,
    /// Also in the background, as with io_uring.
    Background,
}

/// One process's view of the disk.
#[derive(Clone)]
pub(crate) struct Disk {
    pub(crate) fs: SimFs,
    /// Differs between a disk and a copy of its files.
    identity: u64,
    writes: DurableWrites,
    timing: Arc<Mutex<Timing>>,
    pub(crate) queue: Arc<Queue>,
    has_failed_sync: Arc<AtomicBool>,
    /// The arguments of `fail_reads`, while that fault lasts.
    read_errors: Arc<Mutex<Option<(String, u32)>>>,
    appends: Arc<Mutex<Appends>>,
}

/// By a log's directory, the batches that a process has written since it last cut the log.
pub(crate) type Appends = BTreeMap<PathBuf, Appended>;

#[derive(Clone)]
pub(crate) struct Appended {
    /// Changes whenever the log is cut, or a fault changes the disk's speed.
    pub(crate) since: Duration,
    pub(crate) end: Offset,
    /// When a batch was last written after an offset gap, as a follower does that copies a compacted log.
    pub(crate) last_gap: Option<Duration>,
    last_write: Duration,
    /// The segment with the last batch, and the position after it.
    place: (PathBuf, u64),
}

struct Timing {
    sync_time: Duration,
    /// The time of a write to a segment.
    write_time: Duration,
    /// The next write to a file that ends in this panics.
    panics_at: Option<&'static str>,
    /// The process is paused.
    is_idle: bool,
    /// From this time on, no operation is still delayed by a fault that has ended.
    prompt_from: Duration,
    /// Operations below this path do not return.
    hung_below: Option<&'static str>,
    /// Writes below this path fail.
    broken_below: Option<&'static str>,
    /// Reports when an operation has been made so many more times.
    trigger: Option<(Operation, u32, oneshot::Sender<()>)>,
}

impl Disk {
    pub(crate) fn new() -> Self {
        let fs = if one_in(4) { SimFs::with_descriptor_limit(128) } else { SimFs::new() };
        Self::of(fs, || if one_in(2) { JournalSizes::FULL } else { JournalSizes::TINY })
    }

    /// Returns a disk for runs that judge latency. With a tiny journal or few descriptors, every record waits for the syncs of other logs.
    pub(crate) fn of_real_size() -> Self {
        Self::of(SimFs::new(), || JournalSizes::FULL)
    }

    fn of(fs: SimFs, journal_sizes: fn() -> JournalSizes) -> Self {
        // Rare, because it would hide a missing sync.
        if one_in(6) {
            fs.set_file_system_sync_min(8);
        }
        fs.set_journal_sizes(journal_sizes());
        fs.set_reserve(256 << 10);
        Self::over(fs, rand::random()).with_new_boot_id()
    }

    fn over(fs: SimFs, identity: u64) -> Self {
        use DurableWrites::{Background, Blocking, Synced};
        let sync_time = rand::random_range(SYNC_TIME_MAX / 40..SYNC_TIME_MAX);
        Self {
            fs,
            identity,
            writes: pick(&[Synced, Blocking, Background, Background]),
            timing: Arc::new(Mutex::new(Timing {
                sync_time,
                write_time: Duration::ZERO,
                panics_at: None,
                is_idle: false,
                prompt_from: Duration::ZERO,
                hung_below: None,
                broken_below: None,
                trigger: None,
            })),
            queue: Arc::new(Queue::new()),
            has_failed_sync: Arc::default(),
            read_errors: Arc::default(),
            appends: Arc::default(),
        }
    }

    fn with_new_boot_id(self) -> Self {
        let path = Path::new(BOOT_ID_PATH);
        self.fs.create_dir_all(path.parent().unwrap()).unwrap();
        let file = self.fs.open(path, Open::Write).or_else(|_| self.fs.open(path, Open::CreateNew)).unwrap();
        file.write_at(&[IoSlice::new(format!("{:016x}", rand::random::<u64>()).as_bytes())], 0).unwrap();
        self
    }

    pub(crate) fn after_kill(&self) -> Self {
        Self::over(self.fs.crash_of_process(), self.identity)
    }

    pub(crate) fn after_power_cut(&self) -> Self {
        let fs = if one_in(2) { self.fs.only_synced() } else { self.fs.crash(rand::random()) };
        Self::over(fs, self.identity).with_new_boot_id()
    }

    /// Returns the restored logs whose segments a power cut has changed before their first checkpoint, each with the first offset that
    /// differs. They are recovered as copies again, and a copy cannot tell a torn write from damage.
    pub(crate) fn torn_copies(&self, before: &Self) -> BTreeMap<String, Offset> {
        let mut torn = BTreeMap::new();
        for list in self.paths().iter().filter(|path| path.ends_with(".unverified-copied")) {
            let before = before.after_kill();
            for log in load_offsets(&self.fs, list).unwrap_or_default().keys().map(ToString::to_string) {
                let dir = list.with_file_name(&log);
                let kept: BTreeSet<_> = self.batches_in(&dir).into_iter().map(|it| it.base_offset).collect();
                let written = before.batches_in(&dir).into_iter().map(|it| it.base_offset);
                torn.extend(
                    written.filter(|offset| !kept.contains(offset)).min().map(|offset| (log, offset)),
                );
            }
        }
        torn
    }

    /// Returns the intact batches of the segments in a log's directory, up to the first defect of each.
    fn batches_in(&self, dir: &Path) -> Vec<BatchHeader> {
        let names = self.fs.read_dir(dir).unwrap_or_default();
        let segments = names.iter().filter(|name| name.ends_with(".log"));
        let mut headers = Vec::new();
        for bytes in segments.filter_map(|name| read_file(&self.fs, &dir.join(name))) {
            let intact = Batches::new(&bytes).map_while(Result::ok).take_while(|it| check_crc(it.1).is_ok());
            headers.extend(intact.map(|(header, _)| header));
        }
        headers
    }

    /// Returns a backup of the files.
    pub(crate) fn copy(&self) -> Self {
        let fs = self.fs.crash_of_process();
        fs.sync_all();
        Self::over(fs.crash(0), rand::random()).with_new_boot_id()
    }

    /// Returns whether a file's sync has given this process an I/O error. As on Linux, a failed write-back is reported by the
    /// file's next sync, even if that comes from a later process, long after the fault.
    pub(crate) fn has_failed_sync(&self) -> bool {
        self.has_failed_sync.load(Ordering::Relaxed)
    }

    /// Makes this process fail one in `count` reads of the files and directories that end in `suffix`. The data stays intact.
    pub(crate) fn fail_reads(&self, suffix: String, count: u32) {
        *self.read_errors.lock() = Some((suffix, count));
    }

    /// Returns the paths of all files and directories.
    pub(crate) fn paths(&self) -> Vec<PathBuf> {
        let mut paths = vec![PathBuf::from("/disk")];
        let mut listed = 0;
        while let Some(dir) = paths.get(listed).cloned() {
            paths.extend(self.fs.read_dir(&dir).unwrap_or_default().iter().map(|name| dir.join(name)));
            listed += 1;
        }
        paths
    }

    pub(crate) fn heal(&self) {
        self.fs.heal();
        *self.read_errors.lock() = None;
    }

    fn begin_read(&self, path: &Path) -> io::Result<()> {
        let fails =
            |(suffix, count): &(String, u32)| path.to_string_lossy().ends_with(suffix) && one_in(*count);
        if path == Path::new(BOOT_ID_PATH) || !self.read_errors.lock().as_ref().is_some_and(fails) {
            return Ok(());
        }
        tracing::debug!("a read of {} fails", path.display());
        Err(Errno::IO.into())
    }

    pub(crate) fn set_sync_time(&self, time: Duration) {
        self.disturb().sync_time = time;
    }

    pub(crate) fn set_write_time(&self, time: Duration) {
        self.disturb().write_time = time;
    }

    /// Stands in for a bug of the code that makes the next write to a file that ends in `suffix`.
    pub(crate) fn panic_at_write_of(&self, suffix: &'static str) {
        self.timing.lock().panics_at = Some(suffix);
    }

    /// Returns the size of a segment's batches.
    pub(crate) fn written_bytes(&self, segment: &Path) -> u64 {
        let bytes = read_file(&self.fs, segment).unwrap();
        Batches::new(&bytes).map_while(Result::ok).map(|(_, batch)| batch.len() as u64).sum()
    }

    pub(crate) fn set_hung(&self, below: Option<&'static str>) {
        self.disturb().hung_below = below;
    }

    pub(crate) fn fail_writes(&self, below: &'static str) {
        self.disturb().broken_below = Some(below);
    }

    pub(crate) fn set_idle(&self, is_idle: bool) {
        self.disturb().is_idle = is_idle;
    }

    fn disturb(&self) -> MutexGuard<'_, Timing> {
        self.appends.lock().values_mut().for_each(|appended| appended.since = elapsed());
        let mut timing = self.timing.lock();
        timing.prompt_from =
            timing.prompt_from.max(elapsed() + 2 * timing.sync_time + Duration::from_secs(1));
        timing
    }

    /// Returns nothing while a fault delays the syncs.
    pub(crate) fn appends(&self) -> Appends {
        let timing = self.timing.lock();
        let is_healthy = timing.sync_time <= SYNC_TIME_MAX && timing.hung_below.is_none() && !timing.is_idle;
        if is_healthy && timing.prompt_from <= elapsed() {
            self.appends.lock().clone()
        } else {
            Appends::new()
        }
    }

    pub(crate) fn has_appended_to(&self, log: &Path) -> bool {
        self.appends.lock().contains_key(log)
    }

    fn write(&self, path: &Path, file: &dyn File, parts: &[IoSlice<'_>], at: u64) -> io::Result<()> {
        let log = log_of_segment(path).filter(|log| {
            at == 0
                && self.appends.lock().get(*log).is_some_and(|it| elapsed() < it.last_write + SYNC_TIME_MAX)
        });
        let bug = self.timing.lock().panics_at.take_if(|suffix| path.to_string_lossy().ends_with(*suffix));
        assert!(bug.is_none(), "{}", crate::history::STAGED_PANIC);
        let write_time = self.timing.lock().write_time;
        if !write_time.is_zero() && log_of_segment(path).is_some() {
            sleep(write_time);
        }
        self.fs.set_time(Millis(client::now_ms()));
        self.note_write(path, parts, at);
        file.write_at(parts, at)?;
        self.queue.add_dirty(path, parts.iter().map(|part| part.len() as u64).sum());
        if let Some(log) = log
            && self
                .timing
                .lock()
                .trigger
                .as_ref()
                .is_some_and(|it| it.0 == Operation::Roll && !it.2.is_closed())
        {
            self.perform(
                Operation::Roll,
                allow_blocking(|| file.sync_data().and_then(|()| self.fs.sync_dir(log))),
            )?;
        }
        Ok(())
    }

    fn note_write(&self, path: &Path, parts: &[IoSlice<'_>], at: u64) {
        let Some(dir) = log_of_segment(path) else { return };
        let bytes = parts.iter().map(|part| &**part).collect::<Vec<_>>().concat();
        let batches: Vec<_> = Batches::new(&bytes).map_while(Result::ok).collect();
        let Some((last, _)) = batches.last() else { return };
        let place = (path.to_owned(), at + batches.iter().map(|(_, batch)| batch.len() as u64).sum::<u64>());
        let mut appends = self.appends.lock();
        let known = appends.get(dir);
        // A repair writes old batches.
        if known.is_none_or(|known| known.end < last.next_offset()) {
            let since = known.map_or_else(elapsed, |known| known.since);
            let mut end = known.map(|known| known.end);
            let has_gap = batches.iter().any(|(header, _)| {
                end.replace(header.next_offset()).is_some_and(|end| end < header.base_offset)
            });
            let last_gap = if has_gap { Some(elapsed()) } else { known.and_then(|known| known.last_gap) };
            appends.insert(
                dir.to_owned(),
                Appended { since, end: last.next_offset(), last_gap, last_write: elapsed(), place },
            );
        }
    }

    /// Forgets the appends that are lost if only `len` bytes remain of a segment or a log's directory.
    fn note_cut(&self, path: &Path, len: u64) {
        let is_cut = |dir: &PathBuf, it: &Appended| dir == path || it.place.0 == path && len < it.place.1;
        self.appends.lock().retain(|dir, appended| !is_cut(dir, appended));
    }

    fn is_hung(&self, path: &Path) -> bool {
        self.timing.lock().hung_below.is_some_and(|dir| path.starts_with(dir))
    }

    fn wait_while_hung(&self, path: &Path) {
        while self.is_hung(path) {
            sleep(HANG_POLL);
        }
    }

    /// Resolves just after the `count`th such operation from now, while the thread that made it still waits.
    pub(crate) fn after(&self, operation: Operation, count: u32) -> oneshot::Receiver<()> {
        let (sender, receiver) = oneshot::channel();
        self.timing.lock().trigger = Some((operation, count, sender));
        receiver
    }

    /// The operation takes effect halfway through its time, if it takes any.
    fn timed<T>(&self, operation: Operation, path: &Path, work: impl FnOnce() -> T) -> T {
        self.wait_while_hung(path);
        let half = self.half_time(operation);
        if half.is_zero() {
            return work();
        }
        sleep(half);
        let result = self.perform(operation, work);
        sleep(half + Duration::from_micros(20));
        result
    }

    /// Sends `bytes` through the queue, unless this disk takes no time.
    fn write_out(&self, path: &Path, bytes: u64) {
        self.wait_while_hung(path);
        if !self.timing.lock().sync_time.is_zero() {
            self.queue.write(bytes);
        }
    }

    fn half_time(&self, operation: Operation) -> Duration {
        let is_sync = matches!(operation, Operation::SyncDir | Operation::SyncFile);
        self.timing.lock().sync_time.mul_f64(rand::random::<f64>()) / if is_sync { 1 } else { 20 }
    }

    fn perform<T>(&self, operation: Operation, work: impl FnOnce() -> T) -> T {
        self.fs.set_time(Millis(client::now_ms()));
        let result = work();
        let is_due = |(awaited, count, _): &mut (Operation, u32, _)| {
            *count -= u32::from(*awaited == operation);
            *count == 0
        };
        let due = self.timing.lock().trigger.take_if(is_due);
        if let Some((.., sender)) = due {
            sender.send(()).unwrap_or_default();
        }
        result
    }

    fn note_sync(&self, result: io::Result<()>) -> io::Result<()> {
        if result.as_ref().is_err_and(|error| Errno::from_io_error(error) == Some(Errno::IO)) {
            self.has_failed_sync.store(true, Ordering::Relaxed);
            alarms::expect(virtual_os::current_process().unwrap().machine(), Cause::Errors);
        }
        result
    }

    /// Performs a write as io_uring does. Each takes its own time, during which a power cut can tear it.
    async fn write_in_background(self, path: PathBuf, file: Arc<dyn File>, write: BackgroundWrite) {
        // io_uring cancels a write when the thread that submitted it exits.
        if one_in(200) {
            return write.complete(Err(Errno::CANCELED.into()));
        }
        while self.is_hung(&path) {
            tokio::time::sleep(HANG_POLL).await;
        }
        let ((blocks, at), half) = (write.blocks(), self.half_time(Operation::SyncFile));
        let begun = file.write_at(&[IoSlice::new(blocks)], at);
        for wait in self.queue.waits(blocks.len() as u64) {
            tokio::time::sleep(wait).await;
        }
        tokio::time::sleep(half).await;
        let finish =
            || self.perform(Operation::SyncFile, || begun.and_then(|()| file.write_durably(blocks, at)));
        let result = self.note_sync(allow_blocking(finish)());
        tokio::time::sleep(half).await;
        write.complete(result);
    }
}

/// By node, the disk of its latest process.
static DISKS: Mutex<BTreeMap<i32, Disk>> = Mutex::new(BTreeMap::new());

pub(crate) fn remember(node: i32, disk: &Disk) {
    DISKS.lock().insert(node, disk.clone());
}

/// Returns the batches of a log, such as `orders-0`, in the files of a node's latest process.
pub(crate) fn stored_batches(node: i32, log: &str) -> Vec<BatchHeader> {
    let disk = DISKS.lock()[&node].clone();
    let dirs = disk.paths().into_iter().filter(|path| path.ends_with(log));
    dirs.flat_map(|dir| disk.batches_in(&dir)).collect()
}

pub(crate) fn log_of_segment(path: &Path) -> Option<&Path> {
    path.parent().filter(|_| path.extension().is_some_and(|it| it == "log"))
}

pub(crate) fn read_file(fs: &SimFs, path: &Path) -> Option<Vec<u8>> {
    let mut bytes = vec![0; fs.file_len(path).ok()? as usize];
    fs.open(path, Open::Read).ok()?.read_at(&mut bytes, 0).ok()?;
    Some(bytes)
}

impl fmt::Debug for Disk {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Disk")
    }
}

impl Fs for Disk {
    fn open(&self, path: &Path, how: Open) -> io::Result<Arc<dyn File>> {
        let open = || self.fs.open(path, how);
        let file = if how == Open::CreateNew { self.timed(Operation::Create, path, open) } else { open() }?;
        Ok(Arc::new(DiskFile {
            disk: self.clone(),
            path: path.to_owned(),
            file,
            descriptor: OnceLock::new(),
        }))
    }
    fn read_dir(&self, path: &Path) -> io::Result<Vec<String>> {
        self.begin_read(path)?;
        self.fs.read_dir(path).map(crate::random::shuffled)
    }
    fn create_dir_all(&self, path: &Path) -> io::Result<()> {
        self.timed(Operation::Create, path, || self.fs.create_dir_all(path))
    }
    fn remove_file(&self, path: &Path) -> io::Result<()> {
        self.note_cut(path, 0);
        self.timed(Operation::Remove, path, || self.fs.remove_file(path))
    }
    fn remove_dir_all(&self, path: &Path) -> io::Result<()> {
        self.note_cut(path, 0);
        self.timed(Operation::Remove, path, || self.fs.remove_dir_all(path))
    }
    fn rename(&self, from: &Path, to: &Path) -> io::Result<()> {
        // A segment that retention has renamed leaves the log's end where it is.
        self.note_cut(from, u64::MAX);
        self.timed(Operation::Rename, from, || self.fs.rename(from, to))
    }
    fn exchange(&self, one: &Path, other: &Path) -> io::Result<()> {
        self.timed(Operation::Rename, one, || self.fs.exchange(one, other))
    }
    fn sync_dir(&self, path: &Path) -> io::Result<()> {
        self.timed(Operation::SyncDir, path, || self.fs.sync_dir(path))
    }
    fn exists(&self, path: &Path) -> bool {
        self.fs.exists(path)
    }
    fn file_len(&self, path: &Path) -> io::Result<u64> {
        self.fs.file_len(path)
    }
    fn modified(&self, path: &Path) -> io::Result<Millis> {
        self.fs.modified(path)
    }
    fn file_identities(&self, path: &Path) -> Vec<String> {
        self.fs.exists(path).then(|| self.identity.to_string()).into_iter().collect()
    }
    fn write_counter(&self, _: &Path) -> Option<Arc<dyn WriteCounter>> {
        Some(Arc::clone(&self.queue) as _)
    }
    fn now(&self) -> Duration {
        platform::clock::precise()
    }
    fn journal_sizes(&self) -> JournalSizes {
        self.fs.journal_sizes()
    }
    fn file_cache(&self) -> &FileCache {
        self.fs.file_cache()
    }
    fn reserve_bytes(&self) -> u64 {
        self.fs.reserve_bytes()
    }
}

#[derive(Debug)]
struct DiskFile {
    disk: Disk,
    path: PathBuf,
    file: Arc<dyn File>,
    descriptor: OnceLock<OwnedFd>,
}

impl DiskFile {
    /// Writes up to `bytes_max` of the file's dirty bytes.
    fn write_back(&self, bytes_max: u64) {
        self.disk.write_out(&self.path, self.disk.queue.take_dirty(&self.path, bytes_max));
    }
}

impl File for DiskFile {
    fn write_at(&self, parts: &[IoSlice<'_>], at: u64) -> io::Result<()> {
        self.disk.wait_while_hung(&self.path);
        if self.disk.timing.lock().broken_below.is_some_and(|dir| self.path.starts_with(dir)) {
            return Err(Errno::IO.into());
        }
        self.disk.write(&self.path, &*self.file, parts, at)
    }
    fn read_at(&self, buffer: &mut [u8], at: u64) -> io::Result<usize> {
        self.disk.begin_read(&self.path)?;
        self.file.read_at(buffer, at)
    }
    fn len(&self) -> io::Result<u64> {
        self.file.len()
    }
    fn set_len(&self, len: u64) -> io::Result<()> {
        self.disk.note_cut(&self.path, len);
        self.disk.timed(Operation::Resize, &self.path, || self.file.set_len(len))
    }
    fn allocate_zeroed(&self, from: u64, to: u64) -> io::Result<()> {
        self.file.allocate_zeroed(from, to)
    }
    fn begin_write_back(&self, from: u64, to: u64) {
        self.write_back(to.saturating_sub(from));
    }
    fn sync_data(&self) -> io::Result<()> {
        self.write_back(u64::MAX);
        self.disk.note_sync(self.disk.timed(Operation::SyncFile, &self.path, || self.file.sync_data()))
    }
    fn write_durably(&self, blocks: &[u8], at: u64) -> io::Result<()> {
        if self.disk.writes == DurableWrites::Synced {
            return Err(io::ErrorKind::Unsupported.into());
        }
        // Until the second call, a power cut can tear the write.
        let write = || {
            self.write_back(blocks.len() as u64);
            self.disk.timed(Operation::SyncFile, &self.path, || self.file.write_durably(blocks, at))
        };
        self.disk.note_sync(self.write_at(&[IoSlice::new(blocks)], at).and_then(|()| write()))
    }
    fn begin_write(&self, write: BackgroundWrite) -> Result<(), BackgroundWrite> {
        if self.disk.writes != DurableWrites::Background || !is_serving() {
            return Err(write);
        }
        tokio::spawn(self.disk.clone().write_in_background(self.path.clone(), Arc::clone(&self.file), write));
        Ok(())
    }
    fn file_system_sync_min(&self) -> Option<usize> {
        self.file.file_system_sync_min()
    }
    fn sync_file_system(&self) -> io::Result<()> {
        self.disk.write_out(&self.path, self.disk.queue.take_all_dirty());
        self.disk.timed(Operation::SyncFile, &self.path, || self.file.sync_file_system())
    }
    fn file_system_id(&self) -> Option<u64> {
        self.file.file_system_id()
    }
    fn large_page_bytes(&self) -> Option<u64> {
        self.file.large_page_bytes()
    }
    fn set_inode_marker(&self) {
        self.file.set_inode_marker();
    }
    fn has_inode_marker(&self) -> bool {
        self.file.has_inode_marker()
    }
    fn as_fd(&self) -> Option<BorrowedFd<'_>> {
        let file = Arc::clone(&self.file);
        Some(
            self.descriptor
                .get_or_init(|| virtual_os::open_file(move |buffer, at| file.read_at(buffer, at)))
                .as_fd(),
        )
    }
    fn is_cached(&self, from: u64, to: u64) -> bool {
        self.file.is_cached(from, to)
    }
    fn view(&self, at: u64, len: usize, visit: &mut dyn FnMut(&[u8])) -> Viewed {
        self.file.view(at, len, visit)
    }
}
