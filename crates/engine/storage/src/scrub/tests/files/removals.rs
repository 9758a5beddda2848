//! Files that an operator removes, and what a log may answer until they are repaired.

use super::*;
use crate::log::tests::batches::{BatchOf, contents};

fn segments(fs: &SimFs) -> Vec<Offset> {
    let names = fs.read_dir(Path::new("/a/t-0")).unwrap();
    let mut bases: Vec<_> =
        names.iter().filter_map(|it| it.strip_suffix(".log")?.parse().ok().map(Offset)).collect();
    bases.sort();
    bases
}

fn remove_segment(fs: &SimFs, base: Offset) {
    let is_of_it = |path: &&PathBuf| path.file_stem().is_some_and(|it| *it == *format!("{:020}", base.0));
    files(fs).iter().filter(is_of_it).for_each(|path| fs.remove_file(path).unwrap());
    fs.sync_all();
}

fn examine(case: &Case, logs: &Arc<LogManager>, log: &ManagedLog) {
    let scrubber = Scrubber::load(Arc::clone(logs), Arc::clone(log.dir()));
    scrubber.examine_suspects(&|_: &_| Some((TOPIC_ID, case.config.clone())), &Fixed);
}

/// Returns whether the record at `offset` is aborted, or `None` if the log refuses to say.
fn is_aborted(log: &ManagedLog, offset: i64) -> Option<bool> {
    Some(!log.lock().unwrap().aborted_transactions(Offset(offset), Offset(offset + 1)).ok()?.is_empty())
}

#[test]
fn a_log_without_one_segment_serves_the_rest_and_guesses_nothing() {
    let case = Case::new(false);
    let [_, intact] = case.disks();
    for [base, next] in segments(&intact).array_windows().copied() {
        let mut disk = intact.only_synced();
        remove_segment(&disk, base);
        // A restart must not forget what is unknown.
        for _ in 0..2 {
            let (fs, logs, log) = opened(&case, &disk);
            for offset in START.0..END.0 {
                let is_affected = (base.0 / 5 * 5..next.0).contains(&offset);
                assert_eq!(
                    is_aborted(&log, offset),
                    (!is_affected).then_some(offset / 5 % 2 == 1),
                    "{offset} without {base}"
                );
            }
            assert!(log.lock().unwrap().offset_for_timestamp(NOW.0 + next.0 - 1, END).is_err());
            assert!(log.lock().unwrap().read(next, END, 1, true).unwrap().slice.is_some());
            logs.close(5);
            disk = fs;
        }
        let (_, _logs, log) = opened(&case, &disk);
        let segment = log.lock().unwrap().damage()[0].segment;
        repair(&log, segment, &mut |_| Ok(None), &Fixed).unwrap();
        for offset in (START.0..base.0).chain(next.0..END.0) {
            let is_lost = (base.0 / 5 * 5..base.0).contains(&offset);
            assert_eq!(
                is_aborted(&log, offset),
                Some(is_lost || offset / 5 % 2 == 1),
                "{offset} after skipping {base}"
            );
        }
    }
}

#[test]
fn producers_wait_for_the_repair_of_batches_that_no_snapshot_covers() {
    let case = Case::new(false);
    let [_, disk] = case.disks();
    let (intact, _) = case.recover(&disk.only_synced()).unwrap();
    files(&disk)
        .iter()
        .filter(|it| it.extension().is_some_and(|it| it == "snapshot"))
        .for_each(|it| harm(&disk, it, Harm::Removed));
    remove_segment(&disk, segments(&disk)[2]);
    let (fs, logs, log) = opened(&case, &disk);
    let append = || {
        let batch = BatchOf { producer: Some((8, 0, 0)), ..BatchOf::default() }.valid();
        log.lock().unwrap().append_as_leader(&batch, LeaderEpoch(16), NOW)
    };
    assert!(append().is_err());
    assert!(case.serve(&logs, &log).unwrap().0 == intact);
    assert!(case.recover(&fs.only_synced()).unwrap().0 == intact);
    append().unwrap();
}

#[test]
fn any_file_that_is_harmed_in_an_open_log_is_repaired() {
    let case = Case::new(false);
    let [_, disk] = case.disks();
    let (intact, _) = case.recover(&disk.only_synced()).unwrap();
    for path in files(&disk).iter().filter(|path| path.starts_with("/a/t-0")) {
        for (how, is_open) in
            [(Harm::Cut, true), (Harm::Emptied, true), (Harm::Removed, true), (Harm::Removed, false)]
        {
            let (fs, logs, log) = opened(&case, &disk);
            view(&log).unwrap();
            if !is_open {
                fs.file_cache().close_idle();
            }
            println!("{}: {how:?}, open: {is_open}", path.display());
            harm(&fs, path, how);
            logs.write_checkpoints();
            examine(&case, &logs, &log);
            log.lock()
                .unwrap()
                .damage()
                .iter()
                .for_each(|it| log.dir().suspect(log.partition(), it.segment, Suspicion::Invalid));
            assert!(case.serve(&logs, &log).unwrap().0 == intact);
            assert!(fs.exists(path) || path.extension().is_none_or(|it| it != "log"));
        }
    }
}

#[test]
fn the_open_segment_of_a_removed_directory_is_saved() {
    let case = Case::new(false);
    let [_, disk] = case.disks();
    let (fs, logs, log) = opened(&case, &disk);
    let start = *segments(&fs).last().unwrap();
    log.lock().unwrap().delete_records_before(start).unwrap();
    let records = |log: &ManagedLog| contents(&log.lock().unwrap(), start, 1 << 20);
    let intact = records(&log);
    fs.remove_dir_all(Path::new("/a/t-0")).unwrap();
    logs.write_checkpoints();
    examine(&case, &logs, &log);
    assert!(!intact.is_empty() && records(&opened(&case, &fs).2) == intact);
}

#[test]
fn a_log_directory_that_is_emptied_while_in_use_goes_offline() {
    let case = Case::new(false);
    let (fs, logs, log) = opened(&case, &case.disks()[1]);
    fs.remove_dir_all(Path::new("/a/t-0")).unwrap();
    fs.remove_file(Path::new("/a/meta.properties")).unwrap();
    logs.write_checkpoints();
    examine(&case, &logs, &log);
    assert!(log.dir().is_offline() && !fs.exists(Path::new("/a/t-0")));
}

#[test]
fn a_known_loss_after_the_last_checkpoint_does_not_pass_for_a_torn_write() {
    let case = Case::new(false);
    let (intact, _) = case.recover(&case.disks()[1]).unwrap();
    let harms: [fn(&SimFs, &Path); 3] = [
        |fs, _| fs.remove_dir_all(Path::new("/a/t-0")).unwrap(),
        |fs, path| harm(fs, path, Harm::Removed),
        |fs, path| harm(fs, path, Harm::FlippedBit(90)),
    ];
    for (index, harm) in harms.into_iter().enumerate() {
        let fs = SimFs::new();
        let logs = Arc::new(manager(&fs));
        let log = case.open(&logs, NOW).unwrap();
        logs.write_checkpoints();
        let (last, old) = case.batches.split_last().unwrap();
        old.iter().for_each(|batch| case.write(&log, batch));
        let base = header(last).base_offset;
        log.lock().unwrap().delete_records_before(START).unwrap();
        log.lock().unwrap().roll(base, NOW).unwrap();
        log.lock().unwrap().sync().unwrap();
        logs.write_checkpoints();
        // The last batch is durable only in its segment, and no checkpoint counts it.
        log.lock().unwrap().append_as_follower(last.clone(), NOW).unwrap();
        log.lock().unwrap().sync().unwrap();
        fs.file_cache().close_idle();

        harm(&fs, Path::new(&format!("/a/t-0/{:020}.log", base.0)));
        fs.sync_all();
        log.dir().suspect(log.partition(), base, Suspicion::Invalid);
        examine(&case, &logs, &log);
        assert_eq!(log.lock().unwrap().damage().last().unwrap().to, END);

        let logs = manager(&fs.only_synced());
        let end = case.open(&logs, NOW).ok().map(|log| log.lock().unwrap().log_end_offset());
        assert!(end.is_none_or(|end| end == END), "harm {index}: a replica in the ISR ends at {end:?}");
        assert!(case.recover(&fs.only_synced()).unwrap().0 == intact, "harm {index}");
    }
}
