use std::io::{self, IoSlice};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicI64, Ordering};
use std::sync::mpsc::{Receiver, Sender, channel};

use model::Offset;
use parking_lot::Mutex;
use platform::Errno;

use super::{FlushHandle, FlushTarget, Flusher};
use crate::fs::{File, Fs, Open};
use crate::sim_fs::SimFs;

#[derive(Debug, PartialEq)]
enum Event {
    Asked,
    Flushed(i64),
    Failed(String),
}

struct Target {
    files: Vec<Arc<dyn File>>,
    end: AtomicI64,
    events: Sender<Event>,
    /// The flusher waits for a token here, so that a test can hold a round.
    gate: Mutex<Option<Receiver<()>>>,
}

impl FlushTarget for Target {
    fn flush_handle(&self) -> FlushHandle {
        self.events.send(Event::Asked).unwrap();
        if let Some(gate) = &*self.gate.lock() {
            gate.recv().unwrap();
        }
        let up_to = Offset(self.end.load(Ordering::SeqCst));
        FlushHandle { files: self.files.clone(), dirs: vec![PathBuf::from("/data")], up_to }
    }

    fn settling_handle(&self) -> FlushHandle {
        self.flush_handle()
    }

    fn settled(&self, up_to: Offset) {
        self.flushed(up_to);
    }

    fn flushed(&self, up_to: Offset) {
        self.events.send(Event::Flushed(up_to.0)).unwrap();
    }

    fn failed(&self, error: &io::Error) {
        self.events.send(Event::Failed(error.to_string())).unwrap();
    }
}

fn setup() -> (SimFs, Flusher) {
    let fs = SimFs::new();
    fs.create_dir_all(Path::new("/data")).unwrap();
    fs.sync_all();
    (fs.clone(), Flusher::new(Arc::new(fs), PathBuf::from("/data"), Arc::default()))
}

fn file(fs: &SimFs, name: &str) -> Arc<dyn File> {
    let file = fs.open(&Path::new("/data").join(name), Open::CreateNew).unwrap();
    file.write_at(&[IoSlice::new(b"written")], 0).unwrap();
    file
}

fn target(files: Vec<Arc<dyn File>>) -> (Arc<Target>, Receiver<Event>) {
    let (events, received) = channel();
    (Arc::new(Target { files, end: AtomicI64::new(7), events, gate: Mutex::new(None) }), received)
}

#[test]
fn data_is_durable_when_the_target_is_notified() {
    let (fs, flusher) = setup();
    let (target, events) = target(vec![file(&fs, "a")]);
    flusher.request(target);
    assert_eq!((events.recv().unwrap(), events.recv().unwrap()), (Event::Asked, Event::Flushed(7)));
    for seed in 0..20 {
        let image = fs.crash(seed);
        assert_eq!(image.open(Path::new("/data/a"), Open::Read).unwrap().len().unwrap(), 7);
    }
}

#[test]
fn requests_during_a_round_are_one_request_of_the_next_round() {
    let (fs, flusher) = setup();
    let (slow, events) = target(vec![file(&fs, "a")]);
    let (open, gate) = channel();
    *slow.gate.lock() = Some(gate);
    flusher.request(Arc::clone(&slow) as Arc<dyn FlushTarget>);
    assert_eq!(events.recv().unwrap(), Event::Asked);
    for _ in 0..100 {
        flusher.request(Arc::clone(&slow) as Arc<dyn FlushTarget>);
    }
    open.send(()).unwrap();
    open.send(()).unwrap();
    assert_eq!(events.recv().unwrap(), Event::Flushed(7));
    assert_eq!(events.recv().unwrap(), Event::Asked);
    assert_eq!(events.recv().unwrap(), Event::Flushed(7));
    drop(flusher);
    assert!(events.try_recv().is_err());
}

#[test]
fn many_targets_share_a_round_and_a_shared_file_is_synced_once() {
    let (fs, flusher) = setup();
    let (first, first_events) = target(vec![]);
    let (open, gate) = channel();
    *first.gate.lock() = Some(gate);
    flusher.request(first);
    assert_eq!(first_events.recv().unwrap(), Event::Asked);
    let shared = file(&fs, "shared");
    let targets: Vec<_> =
        (0..20).map(|i| target(vec![file(&fs, &i.to_string()), Arc::clone(&shared)])).collect();
    targets.iter().for_each(|(target, _)| flusher.request(Arc::clone(target) as Arc<dyn FlushTarget>));
    open.send(()).unwrap();
    for (_, events) in &targets {
        assert_eq!((events.recv().unwrap(), events.recv().unwrap()), (Event::Asked, Event::Flushed(7)));
    }
    assert_eq!((flusher.rounds(), flusher.files_synced()), (2, 21));
}

#[test]
fn a_failed_sync_takes_the_directory_offline_for_ever_and_is_not_repeated() {
    let (fs, flusher) = setup();
    let (target, events) = target(vec![file(&fs, "a")]);
    fs.fail_sync(0, Errno::IO);
    flusher.request(Arc::clone(&target) as Arc<dyn FlushTarget>);
    assert_eq!(events.recv().unwrap(), Event::Asked);
    assert!(matches!(events.recv().unwrap(), Event::Failed(error) if error.contains("Input/output")));
    assert!(flusher.is_offline());
    let syncs = fs.counts().syncs;
    flusher.request(target);
    assert_eq!(events.recv().unwrap(), Event::Failed("the log directory is offline".into()));
    assert_eq!(fs.counts().syncs, syncs);
}

#[test]
fn a_serving_thread_can_take_the_directory_offline() {
    let (_, flusher) = setup();
    crate::fs::serving::while_serving(|| flusher.take_offline(&io::Error::other("a failed write")));
    assert!(flusher.is_offline());
}

#[test]
fn a_failed_sync_of_the_directory_counts_too() {
    let (fs, flusher) = setup();
    let (target, events) = target(vec![file(&fs, "a")]);
    fs.fail_sync(1, Errno::IO);
    flusher.request(target);
    assert_eq!(events.recv().unwrap(), Event::Asked);
    assert!(matches!(events.recv().unwrap(), Event::Failed(_)));
    assert!(flusher.is_offline());
}

#[test]
fn dropping_the_flusher_flushes_what_is_queued() {
    let (fs, flusher) = setup();
    let (target, events) = target(vec![file(&fs, "a")]);
    flusher.request(target);
    drop(flusher);
    assert_eq!((events.recv().unwrap(), events.recv().unwrap()), (Event::Asked, Event::Flushed(7)));
}

#[test]
fn a_panicking_target_takes_the_directory_offline_and_fails_the_others() {
    struct Panics;
    impl FlushTarget for Panics {
        fn flush_handle(&self) -> FlushHandle {
            panic!("in a test")
        }
        fn flushed(&self, _: Offset) {}
        fn settling_handle(&self) -> FlushHandle {
            panic!("in a test")
        }
        fn settled(&self, _: Offset) {}
        fn failed(&self, _: &io::Error) {
            panic!("again")
        }
    }
    let (fs, flusher) = setup();
    let (target, events) = target(vec![file(&fs, "a")]);
    flusher.request(Arc::new(Panics));
    while !flusher.is_offline() {
        std::thread::yield_now();
    }
    flusher.request(target);
    assert!(matches!(events.recv().unwrap(), Event::Failed(_)));
}
