//! Tests which files a flush round syncs and writes, and that skipping the others never loses a record.

use model::LeaderEpoch;
use platform::Errno;

use super::*;
use crate::log::tests::batches::BatchOf;
use crate::log_manager::ManagedLog;

const SEGMENT: &str = "/a/t-0/00000000000000000000.log";

/// A single log in which every batch has an index entry.
struct Busy {
    fs: SimFs,
    logs: LogManager,
    log: Arc<ManagedLog>,
}

impl Busy {
    /// Creates the log with its files already durable.
    fn new() -> Self {
        let busy = Self::on(SimFs::new());
        busy.append(10);
        busy.flush();
        busy
    }

    fn on(fs: SimFs) -> Self {
        fs.set_flushes_manually(true);
        let logs = open(&fs, &["/a"]);
        let config = LogConfig { flush_messages: 1, index_interval_bytes: 1, ..LogConfig::default() };
        let log = logs.get_or_create(&partition("t", 0), id(7), config, NOW).unwrap();
        Self { fs, logs, log }
    }

    fn append(&self, value_len: usize) {
        self.append_at(value_len, NOW);
    }

    fn append_at(&self, value_len: usize, now: Millis) {
        let mut log = self.log.lock().unwrap();
        let batch = BatchOf { value_len, first_timestamp: log.log_end_offset().0, ..BatchOf::default() };
        let epoch = log.latest_epoch().unwrap_or(LeaderEpoch(0));
        log.append_as_leader(&batch.valid(), epoch, now).unwrap();
    }

    /// Flushes and returns the number of files synced in the foreground, which is 0 if the log was just
    /// settled.
    fn flush(&self) -> u64 {
        self.log.request_flush();
        let flusher = self.log.dir().flusher();
        let mut round = flusher.begin_round().unwrap();
        let before = flusher.files_synced();
        round.sync();
        round.end();
        flusher.files_synced() - before
    }

    /// Appends a record, and begins its round.
    fn begin_frame(&self) -> crate::flush::FlushRound {
        self.append(10);
        self.log.request_flush();
        self.log.dir().flusher().begin_round().unwrap()
    }

    fn durable_end(&self) -> Offset {
        self.log.lock().unwrap().durable_end()
    }

    fn assert_outlives_power_cuts(&self) {
        let end = self.log.lock().unwrap().log_end_offset();
        assert_eq!(self.log.lock().unwrap().durable_end(), end);
        for seed in 0..8 {
            let after = Self::on(self.fs.crash(seed));
            let log = after.log.lock().unwrap();
            assert_eq!((log.log_end_offset(), after.logs.is_restored()), (end, false), "seed {seed}");
            for offset in (0..end.0).step_by(7) {
                assert_eq!(log.read(Offset(offset), end, 1, true).unwrap().next_offset, Offset(offset + 1));
            }
        }
    }

    /// Returns the number of bytes after the last batch.
    fn zeros(&self) -> u64 {
        self.file_len(SEGMENT) - self.log.lock().unwrap().size_bytes()
    }

    fn file_len(&self, path: &str) -> u64 {
        self.fs.file_len(Path::new(path)).unwrap_or(0)
    }
}

#[test]
fn a_round_that_finds_all_durable_syncs_nothing() {
    let busy = Busy::new();
    busy.append(10);
    assert_eq!([busy.flush(), busy.flush()], [1, 0]);
    busy.assert_outlives_power_cuts();
    busy.append(10);
    assert_eq!(busy.flush(), 1);
    busy.assert_outlives_power_cuts();
}

#[test]
fn flush_does_not_wait_for_grown_indexes() {
    let busy = Busy::new();
    for _ in 0..2 {
        busy.log.store_offsets().unwrap();
        let index_len = || busy.file_len("/a/t-0/00000000000000000000.index");
        let before = index_len();
        while index_len() == before {
            busy.append(10);
            assert!(busy.flush() <= 1);
        }
        busy.assert_outlives_power_cuts();
    }
}

#[test]
fn journal_of_one_log_stays_small_and_complete_across_rotations() {
    let busy = Busy::new();
    for _ in 0..40 {
        busy.append(10);
        assert!(busy.flush() <= 1);
        busy.assert_outlives_power_cuts();
    }
    for path in ["/a/.flush-journal.0", "/a/.flush-journal.1"] {
        assert!((1..=4 << 10).contains(&busy.file_len(path)), "{path}: {}", busy.file_len(path));
    }
}

#[test]
fn frames_of_varying_size_survive_power_cuts_and_one_too_large_for_the_journal_is_synced_in_the_log() {
    let busy = Busy::new();
    // Frames take one block or several, also where the journal switches files.
    let varying = (0..30).map(|round| 10 + round * 337 % 1_500);
    for value_len in varying.chain([3_000, 10, 20 << 10, 10, 6_000, 10]) {
        busy.append(value_len);
        busy.flush();
        busy.assert_outlives_power_cuts();
    }
}

#[test]
fn a_log_whose_tail_cannot_be_read_is_synced_itself() {
    let busy = Busy::new();
    busy.append(10);
    busy.log.lock().unwrap().forget_newest();
    busy.log.request_flush();
    let file = busy.fs.open(Path::new(SEGMENT), Open::Write).unwrap();
    file.set_len(file.len().unwrap() - 1).unwrap();
    let mut round = busy.log.dir().flusher().begin_round().unwrap();
    round.sync();
    round.end();
    // Only a sync of the log's own file advances the recovery point.
    assert_eq!(busy.log.lock().unwrap().recovery_point(), Offset(2));
}

#[test]
fn the_journal_and_readers_do_not_read_back_a_small_batch() {
    let busy = Busy::new();
    busy.append(100);
    let reads = busy.fs.counts().reads;
    assert_eq!(busy.flush(), 1);
    let slice = busy.log.lock().unwrap().read(Offset(1), Offset(2), 1 << 20, true).unwrap().slice.unwrap();
    let (mut from_memory, mut from_file) = (Vec::new(), Vec::new());
    slice.read_unmapped_to(&mut from_memory).unwrap();
    assert_eq!(busy.fs.counts().reads, reads);
    slice.read_to(&mut from_file).unwrap();
    assert_eq!(from_memory, from_file);
}

#[test]
fn overlapping_frames_are_acknowledged_in_order_whatever_the_order_of_their_writes() {
    for order in [[0, 1, 2], [0, 2, 1], [1, 0, 2], [1, 2, 0], [2, 0, 1], [2, 1, 0]] {
        let busy = Busy::new();
        // Enough for the frames to switch files, at a different point in each order.
        for _ in 0..6 {
            let start = busy.durable_end();
            let mut rounds = [(); 3].map(|()| Some(busy.begin_frame()));
            for index in order {
                let mut round = rounds[index].take().unwrap();
                round.sync();
                round.end();
                let ended = rounds.iter().take_while(|round| round.is_none()).count();
                let expected = Offset(start.0 + i64::try_from(ended).unwrap());
                // After a switch of files, a sync of the log itself can overtake the frames.
                let was_synced = busy.log.lock().unwrap().recovery_point() > start;
                assert!(
                    busy.durable_end() == expected || was_synced && busy.durable_end() > expected,
                    "{order:?}"
                );
                for seed in 0..8 {
                    let after = Busy::on(busy.fs.crash(seed));
                    assert!(
                        after.durable_end() >= busy.durable_end() && !after.logs.is_restored(),
                        "{order:?}"
                    );
                }
            }
        }
    }
}

#[test]
fn a_frame_that_follows_a_failed_one_acknowledges_nothing() {
    let busy = Busy::new();
    busy.append(10);
    busy.flush();
    let [mut failed, mut next] = [busy.begin_frame(), busy.begin_frame()];
    busy.fs.fail_write(0, Errno::NOSPC);
    failed.sync();
    next.sync();
    // The log's own sync, which would make up for the failure, is held up behind another one.
    let other = busy.logs.get_or_create(&partition("other", 0), id(8), LogConfig::default(), NOW).unwrap();
    other.request_flush();
    let direct = busy.log.dir().flusher().begin_round().unwrap();
    [failed, next, direct].into_iter().for_each(crate::flush::FlushRound::end);
    assert_eq!(busy.durable_end(), Offset(2));
    for _ in 0..12 {
        busy.flush();
        busy.assert_outlives_power_cuts();
        busy.append(10);
    }
}

#[test]
fn records_that_arrive_during_a_direct_round_are_journaled_and_durable_when_it_ends() {
    for truncates in [false, true] {
        let busy = Busy::new();
        busy.append(10);
        busy.flush();
        busy.append(60 << 10);
        let mut direct = busy.begin_frame();
        for mut frame in [busy.begin_frame(), busy.begin_frame()] {
            frame.sync();
            frame.end();
        }
        assert_eq!(busy.durable_end(), Offset(2), "the frames have a gap before them");
        for seed in 0..8 {
            let after = Busy::on(busy.fs.crash(seed));
            assert!(after.durable_end() >= Offset(2) && !after.logs.is_restored());
        }
        if truncates {
            busy.log.truncate_to(Offset(4)).unwrap();
            (0..2).for_each(|_| busy.append(20));
        }
        direct.sync();
        direct.end();
        if truncates {
            assert_eq!(busy.durable_end(), Offset(4), "the frames have other records");
            busy.flush();
        } else {
            let flusher = busy.log.dir().flusher();
            assert!(flusher.begin_round().is_none(), "no second direct round is needed");
            let bypasses: Vec<_> = flusher.bypasses().filter(|(_, count)| *count > 0).collect();
            assert_eq!(bypasses, [("full", 1), ("files", 1)]);
        }
        busy.assert_outlives_power_cuts();
    }
}

#[test]
fn a_frame_that_ends_while_its_predecessor_is_reported_does_not_overtake_it() {
    let busy = Busy::new();
    busy.append(10);
    busy.flush();
    let [mut first, mut second] = [busy.begin_frame(), busy.begin_frame()];
    first.sync();
    second.sync();
    let flusher = busy.log.dir().flusher();
    std::thread::scope(|scope| {
        let locked = busy.log.lock().unwrap();
        scope.spawn(|| first.end());
        while !flusher.is_reporting() {
            std::thread::yield_now();
        }
        // This would wait for the log too, if it reported the frame itself.
        second.end();
        drop(locked);
    });
    assert_eq!(flusher.bypasses().find(|(reason, _)| *reason == "refused"), Some(("refused", 0)));
    busy.assert_outlives_power_cuts();
}

#[test]
fn a_frame_that_was_in_flight_during_a_truncation_acknowledges_nothing() {
    let busy = Busy::new();
    let mut round = busy.begin_frame();
    busy.log.truncate_to(Offset(1)).unwrap();
    busy.append(20);
    round.sync();
    round.end();
    assert_eq!(busy.durable_end(), Offset(1));
    busy.flush();
    busy.assert_outlives_power_cuts();
}

#[test]
fn a_damaged_frame_makes_the_directory_count_as_restored_until_it_has_registered() {
    let busy = Busy::new();
    for _ in 0..3 {
        busy.append(10);
        busy.flush();
    }
    let image = busy.fs.only_synced();
    image.flip_bits(Path::new("/a/.flush-journal.0"), 1024 + 100, 1).unwrap();
    let after = Busy::on(image);
    assert_eq!((after.logs.is_restored(), after.durable_end()), (true, Offset(2)));
    assert!(Busy::on(after.fs.only_synced()).logs.is_restored(), "the journal is gone by now");
}

#[test]
fn large_batches_are_written_once() {
    let busy = Busy::new();
    for _ in 0..20 {
        busy.append(60 << 10);
        busy.flush();
        let recovery_point = busy.log.lock().unwrap().recovery_point();
        assert_eq!(recovery_point, busy.durable_end());
    }
    assert_eq!(crate::journal::load(&busy.fs, Path::new("/a")).unwrap().0.len(), 0);
    assert!(busy.zeros() < 8 << 10);
    busy.assert_outlives_power_cuts();
}

#[test]
fn log_is_padded_only_while_busy() {
    let ends: [fn(&Busy); 3] = [
        |busy| (0..2).for_each(|_| busy.logs.write_checkpoints()),
        |busy| busy.logs.close(1),
        |busy| assert_eq!(busy.log.truncate_to(Offset(2)).unwrap(), Offset(2)),
    ];
    for end in ends {
        let busy = Busy::new();
        assert_eq!(busy.zeros(), 0);
        (0..3).for_each(|_| busy.append(3_001));
        assert!(busy.zeros() > 64);
        let killed = Busy::on(busy.fs.crash_of_process());
        assert_eq!((killed.zeros(), killed.log.lock().unwrap().log_end_offset()), (0, Offset(4)));
        busy.flush();
        busy.assert_outlives_power_cuts();
        end(&busy);
        assert_eq!(busy.zeros(), 0);
    }
}

#[test]
fn slow_log_is_not_padded_and_loses_earlier_padding() {
    let busy = Busy::new();
    let mut seconds = 10..;
    let mut trickle = || busy.append_at(100, Millis(seconds.next().unwrap() * 1_000));
    for _ in 0..100 {
        trickle();
        assert_eq!(busy.zeros(), 0);
    }
    busy.append_at(3_001, Millis(1_000_000));
    assert!(busy.zeros() > 64);
    for _ in 0..2 {
        trickle();
        busy.logs.write_checkpoints();
    }
    assert_eq!(busy.zeros(), 0);
}

/// Apache Kafka's `FileLogInputStream.nextBatch` throws if a length is smaller than the smallest record.
#[test]
fn padding_looks_like_a_partial_batch_to_kafka() {
    let busy = Busy::new();
    let mut ends_seen = 0;
    // The last appends come slowly and land in the padding of the earlier ones.
    for (value_len, now) in (0..300).map(|len| (len, NOW)).chain([(10, Millis(10_000)), (10, Millis(20_000))])
    {
        busy.append_at(value_len, now);
        let (file, mut rest) = (busy.fs.open(Path::new(SEGMENT), Open::Read).unwrap(), [0; 18]);
        let end = busy.log.lock().unwrap().size_bytes();
        // Kafka ignores a remainder shorter than this.
        if file.read_at(&mut rest, end).unwrap() == rest.len() {
            assert_eq!(i32::from_be_bytes(rest[8..12].try_into().unwrap()), i32::MAX, "at {end}");
            ends_seen += 1;
        }
    }
    assert!(ends_seen > 200, "{ends_seen}");
    let killed = Busy::on(busy.fs.crash_of_process());
    assert_eq!((killed.zeros(), killed.log.lock().unwrap().log_end_offset()), (0, Offset(303)));
}

#[test]
fn appends_use_space_that_is_too_small_to_preallocate() {
    let busy = Busy::new();
    busy.append(5_000);
    busy.fs.set_capacity(Some(busy.fs.used_bytes() + 2_000));
    busy.append(1_500);
    assert!(busy.zeros() < 12 + 64, "the end mark, and the rest of a page");
    busy.flush();
    busy.fs.set_capacity(None);
    busy.assert_outlives_power_cuts();
}

#[test]
fn unwritable_journal_is_bypassed_unless_the_disk_failed() {
    for (errno, is_broken) in [(Errno::NOSPC, false), (Errno::IO, true)] {
        let busy = Busy::new();
        busy.append(10);
        busy.flush();
        busy.append(10);
        busy.fs.fail_write(0, errno);
        busy.flush();
        assert_eq!(busy.log.dir().is_offline(), is_broken);
        if is_broken {
            assert_eq!(busy.log.lock().unwrap().durable_end(), Offset(2));
        } else {
            busy.append(10);
            busy.flush();
            busy.assert_outlives_power_cuts();
        }
    }
}

#[test]
fn a_journal_that_cannot_be_synced_makes_nothing_durable() {
    let busy = Busy::new();
    busy.append(10);
    busy.flush();
    busy.append(10);
    busy.fs.fail_sync(0, Errno::IO);
    assert_eq!([busy.flush(), busy.flush()], [0, 0]);
    assert!(busy.log.dir().is_offline());
    assert_eq!(busy.log.lock().unwrap().durable_end(), Offset(2));
}

#[test]
fn a_frame_takes_one_sync_while_the_journal_grows() {
    let fs = SimFs::new();
    fs.set_journal_sizes(crate::fs::JournalSizes::FULL);
    let busy = Busy::on(fs);
    busy.append(10);
    busy.flush();
    let lens = || ["/a/.flush-journal.0", "/a/.flush-journal.1"].map(|path| busy.file_len(path));
    assert_eq!(lens(), [1 << 20; 2], "both files are ready before the first frame");
    for _ in 0..100 {
        busy.append(24 << 10);
        let mut round = busy.begin_frame();
        let (lens_before, syncs) = (lens(), busy.fs.counts().syncs);
        round.sync();
        assert!(lens() == lens_before && busy.fs.counts().syncs - syncs <= 1);
        round.end();
    }
    assert_eq!(lens(), [4 << 20; 2]);
}

#[test]
fn a_journal_that_cannot_grow_leaves_the_space_to_the_logs() {
    let fs = SimFs::new();
    fs.set_journal_sizes(crate::fs::JournalSizes::FULL);
    let busy = Busy::on(fs);
    busy.fs.set_capacity(Some(busy.fs.used_bytes() + 700_000));
    for _ in 0..3 {
        busy.append(10);
        busy.flush();
    }
    assert_eq!((busy.file_len("/a/.flush-journal.0"), busy.durable_end()), (0, Offset(3)));
    busy.assert_outlives_power_cuts();
}

#[test]
fn a_gathered_round_syncs_the_longest_tails_and_journals_the_others() {
    const VALUE_LENS: [usize; 5] = [200, 1000, 220, 800, 240];
    let open_all = |busy: &Busy| {
        let config = || LogConfig { flush_messages: 1, ..LogConfig::default() };
        [0, 1, 2, 3, 4]
            .map(|index| busy.logs.get_or_create(&partition("wide", index), id(8), config(), NOW).unwrap())
    };
    let fs = SimFs::new();
    // A tail can repeat a record that was settled meanwhile. Two small records must still be a small tail.
    fs.set_journal_sizes(crate::fs::JournalSizes { large_tail: 256, ..crate::fs::JournalSizes::TINY });
    let busy = Busy::on(fs);
    busy.append(10);
    busy.flush();
    let (logs, flusher) = (open_all(&busy), busy.log.dir().flusher());
    let begin_round = || {
        for (log, value_len) in logs.iter().zip(VALUE_LENS) {
            let batch = BatchOf { value_len, ..BatchOf::default() };
            log.lock().unwrap().append_as_leader(&batch.valid(), LeaderEpoch(0), NOW).unwrap();
            log.request_flush();
        }
        flusher.begin_round().unwrap()
    };
    flusher.begin_gathering();
    for end in (1..12).map(Offset) {
        let mut round = begin_round();
        round.sync();
        busy.append(10);
        busy.log.request_flush();
        // The record needs no frame if its log has just been settled.
        if let Some(mut small) = flusher.begin_round() {
            small.sync();
            small.end();
        }
        assert_eq!(busy.durable_end(), Offset(end.0 + 1), "a small record does not wait for the round");
        round.end();
        if end == Offset(2) {
            let are_synced = logs.each_ref().map(|log| log.lock().unwrap().recovery_point() == end);
            assert_eq!(are_synced, [false, true, false, true, false]);
        }
        assert_eq!(logs.each_ref().map(|log| log.lock().unwrap().durable_end()), [end; 5]);
        for image in (0..4).map(|seed| busy.fs.crash(seed)).chain([busy.fs.only_synced()]) {
            let after = Busy::on(image);
            assert_eq!(open_all(&after).map(|log| log.lock().unwrap().log_end_offset()), [end; 5]);
        }
    }
}

#[test]
fn a_batch_of_a_few_kib_bypasses_the_journal_only_while_rounds_are_gathered() {
    let fs = SimFs::new();
    fs.set_journal_sizes(crate::fs::JournalSizes::FULL);
    let busy = Busy::on(fs);
    let flusher = busy.log.dir().flusher();
    let bypasses_after = |value_len| {
        busy.append(value_len);
        busy.flush();
        flusher.bypasses().find(|(reason, _)| *reason == "busy_disk").unwrap().1
    };
    assert_eq!([10, 10, 3_500].map(bypasses_after), [0, 0, 0]);
    flusher.begin_gathering();
    assert_eq!([1_000, 3_500].map(bypasses_after), [0, 1]);
}

#[test]
fn waiting_logs_are_settled_with_one_sync() {
    let fs = SimFs::new();
    fs.set_file_system_sync_min(256);
    let busy = Busy::on(fs);
    let flusher = busy.log.dir().flusher();
    let open_log =
        |index| busy.logs.get_or_create(&partition("wide", index), id(8), LogConfig::default(), NOW).unwrap();
    let logs: Vec<_> = (0..64).map(open_log).collect();
    for end in [Offset(1), Offset(2)] {
        for log in &logs {
            log.lock().unwrap().append_as_leader(&BatchOf::default().valid(), LeaderEpoch(0), NOW).unwrap();
            flusher.request_sync(Arc::clone(log) as _);
        }
        let syncs = busy.fs.counts().syncs;
        assert!(flusher.begin_round().is_none());
        assert_eq!(busy.fs.counts().syncs - syncs, 1);
        assert!(logs.iter().all(|log| log.lock().unwrap().recovery_point() == end));
    }
}
