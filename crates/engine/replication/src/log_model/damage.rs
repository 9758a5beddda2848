//! Damaged files, their repair, and backups.
//!
//! Only one replica is damaged at a time, and the other has every committed record. A damaged replica may fail any request, but may
//! not give a wrong answer.

use std::io::IoSlice;
use std::path::{Path, PathBuf};

use bytes::Bytes;
use model::{BatchHeader, Batches, Offset};
use storage::checkpoint::{
    CLEANER_OFFSET_CHECKPOINT, RECOVERY_POINT_CHECKPOINT, REPLICATION_OFFSET_CHECKPOINT, load_offsets,
};
use storage::fs::{Fs, Open, read_exact_at};
use storage::log_manager::{LogManagerError, RESTORED, Redundancy};
use storage::scrub::{Copies, RepairError, repair};
use storage::sim_fs::SimFs;
use storage::{Damage, StorageError};

use super::checks::read_local;
use super::replica::{DIRS, Outcome, Owner, Replica, Unpaced, partition};
use super::script::{BackupKind, Harm, Role, Stop};
use super::watch::{image, reboot};
use super::world::{Divergence, Promise, World};

const REPAIR_ROUNDS_MAX: usize = 8;

#[derive(Default)]
pub(super) struct Harmed {
    /// After this offset, a recovery may take the damage for a torn write.
    pub(super) promised_end: i64,
    /// Its files have different ages, so its leader epochs may be incomplete.
    is_restored: bool,
    /// The log must be fetched again.
    is_condemned: bool,
}

impl Harmed {
    pub(super) fn condemn(&mut self) {
        self.is_condemned = true;
    }
}

pub(super) struct Backup {
    fs: SimFs,
    kind: BackupKind,
    pub(super) diverges_at: i64,
    /// It has every record below this offset.
    complete_below: i64,
    era: Era,
}

/// The numbers of a replica's starts, of elections and of compactions. While they stay the same, a log's segments only grow.
type Era = (i64, i32, u32);

impl World {
    /// Harms one of the files of the replica's log directory, after a `stop` or while it runs.
    pub(super) fn damage(&mut self, role: Role, stop: Option<Stop>, file: usize, harm: Harm) {
        if self.nodes.iter().any(|node| node.harmed.is_some()) || !self.is_electable(role.other()) {
            return;
        }
        let replica = &mut self.node(role).replica;
        let fs = match stop {
            Some(stop) => replica.stop(stop),
            None => replica.fs.clone(),
        };
        let dir = replica.log.dir().path().to_owned();
        let files = files(&fs, &dir);
        let path = &files[file % files.len()];
        let is_of_log = path.parent() != Some(&dir);
        let promised_end = if is_of_log { checkpointed(&fs, &dir, REPLICATION_OFFSET_CHECKPOINT) } else { 0 };
        if is_detectable(&fs, path, harm, checkpointed(&fs, &dir, RECOVERY_POINT_CHECKPOINT)) {
            inflict(&fs, &dir, path, harm);
            self.node(role).harmed = Some(Harmed { promised_end, is_restored: false, is_condemned: false });
        }
        match stop {
            Some(_) => self.start(role, &fs, self.promise(role)),
            None => self.view(role).check(),
        }
    }

    /// Does what the cluster does with a replica that refuses to start from `image`.
    pub(super) fn handle_refusal(
        &mut self,
        role: Role,
        image: &SimFs,
        promise: Promise,
        error: &LogManagerError,
    ) {
        assert!(self.node(role).harmed.is_some(), "{role:?}: {error}");
        if promise.redundancy == Redundancy::OutOfSync {
            // The log must start then, unless the node cannot tell whose its directories are.
            assert!(!matches!(error, LogManagerError::Unreadable { .. }), "{role:?}: {error}");
            return self.replace_disk(role);
        }
        if role == Role::Leader {
            self.elect_follower();
        }
        self.start(Role::Follower, &image.crash_of_process(), Promise::NONE);
    }

    pub(super) fn scrub(&mut self, role: Role) -> Outcome {
        let replica = self.replica(role);
        replica.log.check_files();
        replica.scrubber().run_pass(&Unpaced::at(self.now));
        self.examine_suspects(role);
        let synced_end = replica.log.lock()?.recovery_point().0;
        let has_damage = !replica.scrubber().damaged_logs().is_empty();
        let node = self.node(role);
        let is_reliable = !node.may_fail();
        match &mut node.harmed {
            // Known damage cannot pass for a torn write.
            Some(harmed) if has_damage && is_reliable => {
                harmed.promised_end = harmed.promised_end.max(synced_end);
            }
            Some(_) => {}
            None => assert!(!has_damage, "{role:?} has found damage in an intact log"),
        }
        Ok(())
    }

    fn examine_suspects(&self, role: Role) {
        self.replica(role).scrubber().examine_suspects(&Owner(self.config.clone()), &Unpaced::at(self.now));
    }

    /// Fails one read while a segment is examined. The next attempt to repair must find it intact.
    pub(super) fn misread(&mut self, role: Role, share: u8, reads: u8) -> Outcome {
        let replica = self.replica(role);
        let offset = Offset(self.agreed_end(role) * i64::from(share) / 256);
        let path = PathBuf::from(format!("{:020}.log", offset.0));
        replica.log.check_disk(&StorageError::Corrupt { path, position: 0, reason: String::new() });
        replica.fs.fail_read(Some(reads.into()));
        self.examine_suspects(role);
        replica.fs.fail_read(None);
        replica.scrubber().retry_unreadable(&Unpaced::at(self.now));
        Ok(())
    }

    /// Repairs a damaged replica until all its readers are served.
    pub(super) fn repair(&mut self) {
        let mut last_error = None;
        for _ in 0..REPAIR_ROUNDS_MAX {
            let roles = [Role::Leader, Role::Follower];
            let Some(role) = roles.into_iter().find(|it| self.node(*it).harmed.is_some()) else { return };
            if self.node(role).harmed.as_ref().is_some_and(|it| it.is_condemned) {
                return self.replace_disk(role);
            }
            let view = self.view(role);
            last_error = view.try_check().err();
            last_error.iter().for_each(|error| view.log.check_disk(error));
            if last_error.is_none()
                && view.log.lock().unwrap().damage().is_empty()
                && !view.log.dir().has_suspects()
            {
                return;
            }
            self.act(role, |it| {
                it.examine_suspects(role);
                let has_copy = it.repair_segments(role)?;
                it.node(role).harmed.iter_mut().for_each(|it| it.is_condemned = !has_copy);
                Ok(())
            });
            // A change that fails before its first write would otherwise fail in every round.
            self.node(role).free_disk();
        }
        panic!("the log stays damaged: {last_error:?}");
    }

    /// Returns false if the other replica has no equivalent copy, so that the whole log must be fetched again.
    fn repair_segments(&self, role: Role) -> Result<bool, StorageError> {
        let log = &self.replica(role).log;
        let peer = &self.replica(role.other()).log;
        let shared_end = Offset(self.agreed_end(role).min(self.agreed_end(role.other())));
        let copies = |offset: Offset| {
            let is_remote = peer.lock().unwrap().is_in_remote_storage(offset);
            let local = || read_local(peer, offset..shared_end, 300, false).ok();
            if is_remote { Some(self.bucket.read(offset)) } else { local() }.map(Bytes::from)
        };
        let is_restored = self.nodes[role as usize].harmed.as_ref().is_some_and(|it| it.is_restored);
        let all = log.lock().map_or_default(|log| log.damage());
        for damage in all.chunk_by(|a, b| a.segment == b.segment) {
            let mut choose = |_: &Damage| Ok(Some(Box::new(copies) as Copies<'_>));
            match repair(log, damage[0].segment, &mut choose, &Unpaced::at(self.now)) {
                Ok(()) | Err(RepairError::Interrupted) => {}
                Err(RepairError::Storage(error)) => return Err(error),
                Err(RepairError::CompactedDifferently) => return Ok(false),
                Err(RepairError::Diverged(_)) if is_restored => return Ok(false),
                Err(error) => {
                    let shared = peer.lock().unwrap().earliest_offset()..=shared_end;
                    let is_shared = |it: &Damage| shared.contains(&it.from) && shared.contains(&it.to);
                    let has_copy = damage.iter().all(is_shared) && !self.rules.has_compacted();
                    assert!(!has_copy, "failed to repair {damage:?}: {error}");
                    return Ok(false);
                }
            }
        }
        Ok(true)
    }

    pub(super) fn back_up(&mut self, role: Role, kind: BackupKind) {
        if self.node(role).harmed.is_some() {
            return;
        }
        let diverges_at = self.agreed_end(role);
        let complete_below = self.durable_end(role);
        let replica = self.replica(role);
        let fs = match kind {
            BackupKind::Atomic | BackupKind::Interrupted => replica.fs.crash_of_process(),
            BackupKind::VolumeSnapshot(seed) => image(&replica.fs, Stop::PowerCut(seed), replica.starts),
        };
        let is_diverged = self.nodes[role as usize].divergence.is_some();
        let kind = if is_diverged && kind == BackupKind::Interrupted { BackupKind::Atomic } else { kind };
        self.node(role).backup = Some(Backup { fs, kind, diverges_at, complete_below, era: self.era(role) });
    }

    fn era(&self, role: Role) -> Era {
        (self.replica(role).starts, self.leader_epoch, self.rules.compactions)
    }

    /// Restores the follower from its backup.
    pub(super) fn restore(&mut self, has_leader: bool) {
        let follower = &self.nodes[Role::Follower as usize];
        let Some(backup) = &follower.backup else { return };
        if self.nodes.iter().any(|node| node.harmed.is_some()) {
            return;
        }
        let image = backup.fs.crash_of_process();
        // Without a summary, only a leader can tell a hole in a compacted log from a gap.
        let lacks_summary =
            DIRS.iter().all(|dir| checkpointed(&image, Path::new(dir), RECOVERY_POINT_CHECKPOINT) == 0);
        let has_leader = has_leader
            || backup.kind == BackupKind::Interrupted && self.config.cleanup_policy.compact && lacks_summary;
        let Backup { kind, complete_below, mut diverges_at, era, .. } = *backup;
        let is_continued = era == self.era(Role::Follower) && follower.divergence.is_none();
        if kind == BackupKind::Interrupted && is_continued {
            copy_new_segments(&follower.replica, &image);
            diverges_at = self.agreed_end(Role::Follower);
        }
        for dir in DIRS {
            drop(image.open(&Path::new(dir).join(RESTORED), Open::CreateNew));
        }
        reboot(&image, follower.replica.starts + 1);
        let complete_below = complete_below.min(diverges_at);
        let follower = self.node(Role::Follower);
        follower.divergence = Some(Divergence { at: diverges_at, history: None });
        follower.harmed = (kind != BackupKind::Atomic).then_some(Harmed {
            promised_end: i64::MAX,
            is_restored: true,
            is_condemned: false,
        });
        let redundancy = if has_leader { Redundancy::OutOfSync } else { Redundancy::Candidate };
        self.start(Role::Follower, &image, Promise { redundancy, end: complete_below, ..Promise::NONE });
        let damage = self.replica(Role::Follower).lock().damage();
        let lost = damage.iter().find(|it| it.from.0 < complete_below);
        assert_eq!(lost, None, "the restored log lacks durable records");
    }
}

impl Replica {
    /// Returns the offset up to which the checkpoint calls the log compacted.
    pub(super) fn clean_below(&self) -> i64 {
        checkpointed(&self.fs, self.log.dir().path(), CLEANER_OFFSET_CHECKPOINT)
    }
}

fn checkpointed(fs: &SimFs, dir: &Path, name: &str) -> i64 {
    let offsets = load_offsets(fs, &dir.join(name)).unwrap_or_default();
    offsets.get(&partition()).map_or(0, |offset| offset.0)
}

/// Returns the files with contents of the model's log, and then those of its log directory.
pub(super) fn files(fs: &SimFs, dir: &Path) -> Vec<PathBuf> {
    let list =
        |dir: PathBuf| fs.read_dir(&dir).unwrap_or_default().into_iter().map(move |name| dir.join(name));
    let all = list(dir.join(partition().to_string())).chain(list(dir.to_owned()));
    all.filter(|path| fs.file_len(path).is_ok_and(|len| len > 0)).collect()
}

/// No checksum covers a batch's base offset and leader epoch. Only the checkpoints confirm them, up to the `recovery_point`.
fn is_detectable(fs: &SimFs, path: &Path, harm: Harm, recovery_point: i64) -> bool {
    let Harm::FlippedBit(bit) = harm else { return true };
    // The checkpointed digest covers only the epochs below the recovery point.
    if recovery_point == 0 && path.ends_with("leader-epoch-checkpoint") {
        return false;
    }
    let bytes = read_file(fs, path);
    let mut position = usize::from(bit / 8) % bytes.len();
    if path.extension().is_some_and(|it| it == "timeindex") {
        return !names_equal_batch(fs, path, bytes, (position, 1 << (bit % 8)));
    }
    let batches = Batches::new(&bytes).map_while(Result::ok);
    for (header, batch) in batches.filter(|_| path.extension().is_some_and(|it| it == "log")) {
        if position < batch.len() {
            return header.next_offset().0 <= recovery_point || !matches!(position, 0..8 | 12..16);
        }
        position -= batch.len();
    }
    true
}

/// Returns whether a flipped bit makes an entry of a time index name another batch with the same largest timestamp. A lookup checks
/// an entry only against its batch. In the active segment, that batch may be one of the next to be written.
fn names_equal_batch(fs: &SimFs, path: &Path, mut index: Vec<u8>, (position, mask): (usize, u8)) -> bool {
    index[position] ^= mask;
    let entry = index.as_chunks::<12>().0.get(position / 12);
    let log_path = path.with_extension("log");
    let Some(entry) = entry.filter(|_| position % 12 >= 8 && fs.exists(&log_path)) else { return false };
    let timestamp = i64::from_be_bytes(entry[..8].try_into().unwrap());
    let base_offset: i64 = path.file_stem().unwrap().to_str().unwrap().parse().unwrap();
    let offset = Offset(base_offset + i64::from(u32::from_be_bytes(entry[8..].try_into().unwrap())));
    let log = read_file(fs, &log_path);
    let headers: Vec<_> = Batches::new(&log).map_while(Result::ok).map(|(header, _)| header).collect();
    let names = fs.read_dir(path.parent().unwrap()).unwrap();
    let newest = names.iter().filter(|name| name.ends_with(".log")).max();
    let is_active = newest.is_some_and(|name| log_path.ends_with(name));
    let is_unwritten = headers.last().is_some_and(|last| last.next_offset() <= offset);
    let is_equal = |it: &BatchHeader| {
        (it.base_offset..it.next_offset()).contains(&offset) && it.max_timestamp == timestamp
    };
    is_active && is_unwritten && position % 12 == 11 || headers.iter().any(is_equal)
}

fn read_file(fs: &SimFs, path: &Path) -> Vec<u8> {
    let mut bytes = vec![0; fs.file_len(path).unwrap() as usize];
    read_exact_at(&*fs.open(path, Open::Read).unwrap(), &mut bytes, 0).unwrap();
    bytes
}

/// No power cut undoes the harm.
fn inflict(fs: &SimFs, log_dir: &Path, path: &Path, harm: Harm) {
    let len = fs.file_len(path).unwrap();
    let dir = path.parent().unwrap();
    match harm {
        Harm::FlippedBit(bit) => {
            return fs.flip_bits(path, (u64::from(bit / 8) % len) as usize, 1 << (bit % 8)).unwrap();
        }
        Harm::Cut(share) => {
            let file = fs.open(path, Open::Write).unwrap();
            return file.set_len(len * u64::from(share) / 256).and_then(|()| file.sync_data()).unwrap();
        }
        Harm::Removed => fs.remove_file(path).unwrap(),
        Harm::AbortsAndStateRemoved => {
            let is_lost = |it: &PathBuf| {
                it.ends_with(".log-state") || it.extension().is_some_and(|it| it == "txnindex")
            };
            for path in files(fs, log_dir).into_iter().filter(is_lost) {
                fs.remove_file(&path).unwrap();
                fs.sync_dir(path.parent().unwrap()).unwrap();
            }
        }
        Harm::SegmentRemoved | Harm::SegmentIndexesRemoved => {
            let siblings = fs.read_dir(dir).unwrap().into_iter().map(|name| dir.join(name));
            let of_segment = siblings.filter(|it| it.file_stem() == path.file_stem());
            let is_spared = |it: &PathBuf| {
                matches!(harm, Harm::SegmentIndexesRemoved) && it.extension().is_some_and(|it| it == "log")
            };
            of_segment.filter(|it| !is_spared(it)).for_each(|it| fs.remove_file(&it).unwrap());
        }
    }
    fs.sync_dir(dir).unwrap();
}

/// Adds the files that the log has gained since `backup` was taken, as a tool does that was interrupted for a while.
fn copy_new_segments(replica: &Replica, backup: &SimFs) {
    let dir = replica.log.dir().path().join(partition().to_string());
    let names = backup.read_dir(&dir).unwrap_or_default();
    let Some(last) = names.iter().filter(|name| name.ends_with(".log")).max() else { return };
    let is_new = |name: &String| name.starts_with('0') && name.get(..20) > last.get(..20);
    for name in replica.fs.read_dir(&dir).unwrap_or_default().into_iter().filter(is_new) {
        let path = dir.join(name);
        let bytes = read_file(&replica.fs, &path);
        if let Ok(file) = backup.open(&path, Open::CreateNew) {
            file.write_at(&[IoSlice::new(&bytes)], 0).unwrap();
        }
    }
}
