//! The flush journal with many logs and power losses: every record reported as durable is recovered at its
//! offset.

use std::collections::HashMap;

use model::batch::Batches;
use model::{LeaderEpoch, TopicPartition};

use super::*;
use crate::log::tests::batches::BatchOf;

const PARTITIONS: i32 = 6;

/// A seeded, deterministic random number generator.
pub(super) struct Dice(pub(super) u64);

impl Dice {
    pub(super) fn below(&mut self, bound: u64) -> u64 {
        self.0 = self.0.wrapping_mul(0x5851_f42d_4c95_7f2d).wrapping_add(0x1405_7b7e_f767_814f);
        (self.0 >> 33) % bound
    }
}

/// The expected contents of a log, as one mark per record.
#[derive(Clone, Default)]
struct Expected {
    topic_id: u128,
    epoch: i32,
    marks: Vec<i64>,
}

struct World {
    fs: SimFs,
    logs: LogManager,
    dice: Dice,
    expected: HashMap<TopicPartition, Expected>,
    next_mark: i64,
    /// Crashes after which the journal was not empty.
    journals_left: usize,
}

fn config() -> LogConfig {
    LogConfig { flush_messages: 1, segment_bytes: 2_000, ..LogConfig::default() }
}

impl World {
    fn new(seed: u64) -> Self {
        let fs = SimFs::new();
        boot(&fs, seed);
        let logs = open(&fs, &["/a"]);
        let expected = (0..PARTITIONS).map(|index| (partition("t", index), Expected::default()));
        let expected = expected.collect();
        Self { fs, logs, dice: Dice(seed), expected, next_mark: 0, journals_left: 0 }
    }

    fn any(&mut self) -> (TopicPartition, Arc<super::super::ManagedLog>) {
        let tp = partition("t", self.dice.below(PARTITIONS as u64) as i32);
        let log = self.open_log(&tp);
        (tp, log)
    }

    fn open_log(&self, tp: &TopicPartition) -> Arc<super::super::ManagedLog> {
        self.logs.get_or_create(tp, id(self.expected[tp].topic_id + 7), config(), NOW).unwrap()
    }

    fn append(&mut self) {
        let (tp, log) = self.any();
        let expected = self.expected.get_mut(&tp).unwrap();
        for _ in 0..=self.dice.below(3) {
            let batch = BatchOf { first_timestamp: self.next_mark, ..BatchOf::default() };
            let appended =
                log.lock().unwrap().append_as_leader(&batch.valid(), LeaderEpoch(expected.epoch), NOW);
            assert_eq!(appended.unwrap().base_offset.0, expected.marks.len() as i64);
            expected.marks.push(self.next_mark);
            self.next_mark += 1;
        }
        log.request_flush();
    }

    /// Appends to every log and waits until all are durable. The flusher is held until all are queued, so
    /// they share a round.
    fn append_to_all(&mut self) {
        let logs: Vec<_> = self.expected.keys().map(|tp| (tp.clone(), self.open_log(tp))).collect();
        let held = logs[0].1.lock().unwrap();
        logs[0].1.request_flush();
        for (tp, log) in &logs[1..] {
            let expected = self.expected.get_mut(tp).unwrap();
            let batch = BatchOf { first_timestamp: self.next_mark, ..BatchOf::default() };
            let epoch = LeaderEpoch(expected.epoch);
            log.lock().unwrap().append_as_leader(&batch.valid(), epoch, NOW).unwrap();
            expected.marks.push(self.next_mark);
            self.next_mark += 1;
            log.request_flush();
        }
        drop(held);
        let is_durable = |log: &super::super::ManagedLog| {
            let log = log.lock().unwrap();
            log.durable_end() == log.log_end_offset()
        };
        while !logs[1..].iter().all(|(_, log)| is_durable(log)) {
            std::thread::yield_now();
        }
    }

    /// Truncates a log, as a follower does after a leader change.
    fn truncate(&mut self) {
        let (tp, log) = self.any();
        let expected = self.expected.get_mut(&tp).unwrap();
        expected.epoch += 1;
        let to = self.dice.below(expected.marks.len() as u64 + 1);
        expected.marks.truncate(to as usize);
        log.truncate_to(Offset(to as i64)).unwrap();
    }

    fn delete(&mut self) {
        let (tp, _) = self.any();
        delete(&self.logs, &tp);
        let topic_id = self.expected[&tp].topic_id + 1;
        self.expected.insert(tp, Expected { topic_id, ..Expected::default() });
    }

    /// Cuts the power and reopens all logs. Records that were not durable may be lost, and the contents at
    /// their offsets are then unspecified.
    fn crash(&mut self) {
        let durable: HashMap<TopicPartition, Offset> = self
            .expected
            .keys()
            .map(|tp| (tp.clone(), self.open_log(tp).lock().unwrap().durable_end()))
            .collect();
        let image = if self.dice.below(5) == 0 {
            self.fs.crash_of_process()
        } else {
            let seed = self.dice.below(u64::from(u32::MAX));
            let image = self.fs.crash(seed);
            boot(&image, seed + 1_000);
            image
        };
        self.journals_left += usize::from(image.exists(Path::new("/a/.flush-journal.0")));
        self.logs = open(&image, &["/a"]);
        self.fs = image;
        assert!(self.logs.partitions().iter().all(|tp| &*tp.topic == "t"), "the journal is no partition");
        let partitions: Vec<TopicPartition> = self.expected.keys().cloned().collect();
        for tp in partitions {
            let log = self.open_log(&tp);
            let found = marks(&log);
            let expected = self.expected.get_mut(&tp).unwrap();
            let durable = durable[&tp].0 as usize;
            assert!(found.len() >= durable, "{tp}: {} of {durable} durable records", found.len());
            assert_eq!(found[..durable], expected.marks[..durable], "{tp}");
            expected.marks = found;
            expected.epoch += 1;
        }
    }
}

/// Simulates a reboot, which gives the kernel a new boot ID.
pub(crate) fn boot(fs: &SimFs, number: u64) {
    let path = Path::new(platform::host::BOOT_ID_PATH);
    fs.create_dir_all(path.parent().unwrap()).unwrap();
    let file = fs.open(path, Open::CreateNew).or_else(|_| fs.open(path, Open::Write)).unwrap();
    file.write_at(&[std::io::IoSlice::new(format!("{number:020}").as_bytes())], 0).unwrap();
    fs.sync_all();
}

fn marks(log: &super::super::ManagedLog) -> Vec<i64> {
    let log = log.lock().unwrap();
    let (mut marks, mut next) = (Vec::new(), Offset(0));
    while next < log.log_end_offset() {
        let read = log.read(next, log.log_end_offset(), 1 << 20, true).unwrap();
        let mut bytes = Vec::new();
        read.slice.unwrap().read_to(&mut bytes).unwrap();
        for batch in Batches::new(&bytes) {
            let (header, _) = batch.unwrap();
            assert_eq!(header.base_offset.0, marks.len() as i64);
            marks.push(header.max_timestamp);
        }
        next = read.next_offset;
    }
    marks
}

#[test]
fn durable_records_survive_power_loss_in_journal_or_log() {
    let mut journals_left = 0;
    for seed in 0..60 {
        let mut world = World::new(seed);
        for _ in 0..400 {
            match world.dice.below(200) {
                0..=1 => world.crash(),
                2..=6 => world.truncate(),
                7 => world.delete(),
                8..=12 => world.logs.write_checkpoints(),
                _ => world.append(),
            }
        }
        // The second round writes past the offset that is known to be durable.
        (0..2).for_each(|_| world.append_to_all());
        world.crash();
        journals_left += world.journals_left;
    }
    assert!(journals_left > 0, "the journal was not used");
}

#[test]
fn after_a_clean_stop_there_is_no_journal() {
    let mut world = World::new(1);
    (0..300).for_each(|_| world.append());
    world.logs.close(1);
    assert_eq!(names_like(&world.fs, "/a", "journal"), Vec::<String>::new());
    let logs = open(&world.fs.crash(1), &["/a"]);
    for (tp, expected) in &world.expected {
        let log = logs.get_or_create(tp, id(7), config(), NOW).unwrap();
        assert_eq!(marks(&log), expected.marks);
    }
}
