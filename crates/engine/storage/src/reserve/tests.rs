use std::io::IoSlice;
use std::path::Path;

use super::*;
use crate::sim_fs::SimFs;

const BYTES: u64 = 16 << 10;

fn disk() -> (SimFs, Arc<Reserve>) {
    let fs = SimFs::new();
    fs.create_dir_all(Path::new("/a")).unwrap();
    fs.set_reserve(BYTES);
    let plain: Arc<dyn Fs> = Arc::new(fs.clone());
    let reserve = Reserve::open(&plain, "/a".into()).unwrap().unwrap();
    (fs, reserve)
}

fn view(fs: &SimFs, reserve: &Arc<Reserve>, user: User) -> Arc<dyn Fs> {
    let plain: Arc<dyn Fs> = Arc::new(fs.clone());
    ReservedFs::over(&plain, vec![Arc::clone(reserve)], user)
}

/// Writes to a new file until the disk is full, and returns the number of bytes written.
fn fill(fs: &dyn Fs, name: &str) -> u64 {
    let file = fs.open(Path::new(name), Open::CreateNew).unwrap();
    (0..).find(|at| file.write_at(&[IoSlice::new(&[7])], *at).is_err()).unwrap()
}

#[test]
fn each_user_gets_its_share_of_a_full_disk_and_records_are_taken_again_when_there_is_room() {
    let (fs, reserve) = disk();
    assert_eq!(fs.file_len(Path::new("/a/.reserve")).unwrap(), BYTES);
    let [records, coordinators, metadata] =
        [User::Records, User::Coordinators, User::Metadata].map(|user| view(&fs, &reserve, user));
    records.check_accepts_records().unwrap();
    fs.set_capacity(Some(fs.used_bytes()));
    assert_eq!(fill(&*records, "/a/records"), BYTES / 4);
    assert_eq!(records.check_accepts_records().unwrap_err().kind(), io::ErrorKind::StorageFull);
    coordinators.check_accepts_records().unwrap();
    assert_eq!(fill(&*coordinators, "/a/offsets"), BYTES / 4);
    assert_eq!(with_share_of(User::Retention, || fill(&*records, "/a/sealed")), BYTES / 4);
    assert_eq!(fill(&*records, "/a/none"), 0);
    assert_eq!(fill(&*metadata, "/a/metadata"), BYTES / 4);

    // Space for part of the reserve is claimed, but is not enough to accept records.
    fs.set_capacity(Some(fs.used_bytes() + BYTES / 2));
    reserve.restore().unwrap();
    assert!(records.check_accepts_records().is_err());
    assert_eq!(fill(&*metadata, "/a/more"), BYTES / 2);
    fs.set_capacity(Some(fs.used_bytes() + 2 * BYTES));
    reserve.restore().unwrap();
    records.check_accepts_records().unwrap();
    assert_eq!(fs.file_len(Path::new("/a/.reserve")).unwrap(), BYTES);
    assert_eq!(fill(&*records, "/a/again"), BYTES + BYTES / 4);
}

#[test]
fn a_reserve_outlives_the_process_and_is_not_needed_to_start() {
    let (fs, reserve) = disk();
    drop(reserve);
    let again = |fs: &SimFs| {
        let plain: Arc<dyn Fs> = Arc::new(fs.clone());
        Reserve::open(&plain, "/a".into()).unwrap().unwrap()
    };
    fs.set_capacity(Some(fs.used_bytes()));
    let reserve = again(&fs);
    assert!(!reserve.refuses_records(), "nobody has been refused yet");
    assert_eq!(fill(&*view(&fs, &reserve, User::Metadata), "/a/metadata"), BYTES);
    assert!(again(&fs).refuses_records(), "there is nothing left");
}

#[test]
fn a_read_only_disk_refuses_records_and_one_that_cannot_sync_is_broken() {
    let (fs, reserve) = disk();
    let records = view(&fs, &reserve, User::Records);
    let file = records.open(Path::new("/a/records"), Open::CreateNew).unwrap();
    fs.fail_write(0, Errno::ROFS);
    assert!(file.write_at(&[IoSlice::new(&[7])], 0).is_err());
    assert_eq!(records.check_accepts_records().unwrap_err().kind(), io::ErrorKind::ReadOnlyFilesystem);
    fs.fail_write(0, Errno::ROFS);
    reserve.restore().unwrap();
    assert!(records.check_accepts_records().is_err());
    reserve.restore().unwrap();
    records.check_accepts_records().unwrap();
    fs.fail_write(0, Errno::ROFS);
    fs.fail_sync(0, Errno::ROFS);
    assert!(reserve.restore().is_err());
}
