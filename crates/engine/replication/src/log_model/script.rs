//! The steps of a run, and how a seed draws them. Any step is valid in any state, so that a script can lose steps while it shrinks.

use rand::rngs::StdRng;
use rand::seq::IndexedRandom as _;
use rand::{RngExt as _, SeedableRng as _};

pub(super) const MINUTE_MS: i64 = 60_000;
pub(super) const DAY_MS: i64 = 24 * 60 * MINUTE_MS;
/// Producers below this number are transactional, the next one is idempotent, and any other has no id.
pub(super) const TRANSACTIONAL: i64 = 3;
const STEPS: usize = 130;
const EPISODES_MAX: usize = 4;

#[derive(Clone, Copy, Debug)]
pub(super) struct Topic {
    pub(super) policy: Policy,
    pub(super) timestamps: Timestamps,
    pub(super) segment_bytes: i32,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Policy {
    Delete,
    Compact,
    CompactAndDelete,
    /// An empty `cleanup.policy`.
    Keep,
    Tiered,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Timestamps {
    Ordered,
    /// Some lie days in the past or the future.
    Unordered,
    Missing,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Role {
    Leader,
    Follower,
}

impl Role {
    pub(super) fn other(self) -> Self {
        if self == Self::Leader { Self::Follower } else { Self::Leader }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Stop {
    Clean,
    Kill,
    /// With the seed that decides which unsynced changes survive.
    PowerCut(u8),
}

#[derive(Clone, Copy, Debug)]
pub(super) enum Harm {
    /// The number of the bit, which wraps around.
    FlippedBit(u16),
    /// To this many 256ths.
    Cut(u8),
    Removed,
    /// All files with the same offset in their names.
    SegmentRemoved,
    /// The same, but the segment itself stays.
    SegmentIndexesRemoved,
    /// All transaction indexes, and `.log-state` with their digest, whichever file was chosen.
    AbortsAndStateRemoved,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum BackupKind {
    Atomic,
    /// It has what a power cut with this seed would leave.
    VolumeSnapshot(u8),
    /// The segments that the log has gained since are copied just before the restore.
    Interrupted,
}

#[derive(Clone, Copy, Debug)]
pub(super) enum Setting {
    /// See [`super::list::Record::payload`]. It also selects the compression.
    Payload(u8),
    SegmentBytes(i32),
    SegmentMs(i64),
    IndexIntervalBytes(i32),
    IndexBytes(i32),
    /// Has no effect on a tiered topic, and neither have those below.
    Policy(Policy),
    RetentionMs(i64),
    RetentionBytes(i64),
    MinLagMs(i64),
    MaxLagMs(i64),
    DeleteRetentionMs(i64),
}

#[derive(Clone, Copy, Debug)]
pub(super) enum Step {
    /// `dice` decides the batch's size, keys and timestamps. A transaction that begins with it will commit if `commits`.
    Write {
        producer: i64,
        commits: bool,
        dice: u8,
    },
    /// Ends the producer's transaction.
    End(i64),
    /// Sends one of the producer's last batches again.
    Retry {
        producer: i64,
        back: usize,
    },
    /// The producer's previous epoch sends a batch, and its coordinator a late marker.
    Zombie(i64),
    /// Writes to another log, which shares the flush journal.
    WriteElsewhere(Role),
    /// The follower fetches once, at most these bytes.
    Fetch(usize),
    /// Begins a flush, so that other steps overtake it.
    BeginFlush(Role),
    Flush(Role),
    /// Advances the high watermark, and waits for the follower unless it is `alone`.
    Commit {
        alone: bool,
    },
    /// Damage is repaired, the follower catches up, and everything is flushed and committed.
    Settle,
    /// The follower becomes the leader, if it has all committed records.
    Failover,
    UncleanElection,
    /// Deletes this many 256ths of the committed records.
    DeleteRecords(u8),
    Retention(Role),
    Compaction(Role),
    /// The setting changes after this many reads and writes of a compaction.
    SetDuringCompaction(Role, Setting, u8),
    /// Writes the checkpoints, and removes the files of deleted segments.
    Maintain(Role),
    ExpireProducers(Role),
    /// The leader copies its sealed segments to the bucket.
    Upload,
    /// Copies a little to the other log directory.
    Copy(Role),
    /// Completes a move to the other log directory.
    Move(Role),
    /// The topic is deleted and undeleted. After a stop, that happens before the log is opened.
    DeleteAndUndelete(Role, Option<Stop>),
    /// The follower's log is deleted and created again.
    Reassign,
    Pass(i64),
    Set(Setting),
    Restart(Role, Stop),
    /// The replica stops after this many disk changes of its next step that writes.
    StopWithin(Role, Stop, u64),
    /// The same for a write that finds the disk full.
    FailWithin(Role, u64),
    /// The same for any disk change, such as a rename or a sync.
    RefuseWithin(Role, u64),
    /// Checks a crash after each disk change, in this many of the replica's next steps that write.
    Probe(Role, u32),
    /// Without a `stop`, the file is damaged while the node runs. The number of the file wraps around.
    Damage {
        role: Role,
        stop: Option<Stop>,
        file: usize,
        harm: Harm,
    },
    Scrub(Role),
    /// The segment this many 256ths into the log is examined, and a read fails after this many others.
    Misread(Role, u8, u8),
    Repair,
    /// Takes a backup of the running node.
    Backup(Role, BackupKind),
    /// The follower is restored from its backup. Without a leader, it is a candidate for an unclean election.
    Restore {
        has_leader: bool,
    },
}

/// The weight of each kind of step, and how to draw one.
type Kind = (u32, fn(&mut StdRng) -> Step);

const ALWAYS: [Kind; 3] =
    [(30, write), (12, |rng| Step::End(rng.random_range(0..TRANSACTIONAL))), (3, |_| Step::Settle)];

/// Each seed leaves some of these out and favours others, so that rare combinations occur.
const SOMETIMES: [Kind; 36] = [
    (3, retry),
    (6, |rng| Step::Flush(role(rng))),
    (8, |rng| Step::Fetch(pick(rng, &[1, 300, 100_000]))),
    (4, |_| Step::Commit { alone: false }),
    (8, |_| Step::Commit { alone: true }),
    (5, |_| Step::Settle),
    (3, |_| Step::Failover),
    (2, |rng| Step::DeleteRecords(rng.random())),
    (6, |rng| Step::Retention(role(rng))),
    (8, |rng| Step::Compaction(role(rng))),
    (6, |rng| Step::Maintain(role(rng))),
    (3, |rng| Step::ExpireProducers(role(rng))),
    (8, |_| Step::Upload),
    (3, |rng| Step::Copy(role(rng))),
    (2, |rng| Step::Move(role(rng))),
    (5, |rng| Step::Pass(pick(rng, &[1, 6 * MINUTE_MS, 90 * MINUTE_MS]))),
    (3, |rng| Step::Pass(pick(rng, &[DAY_MS + 1, 8 * DAY_MS]))),
    (4, |rng| Step::Set(setting(rng))),
    (4, |rng| Step::Restart(role(rng), stop(rng))),
    (4, |rng| Step::StopWithin(role(rng), crash(rng), changes(rng))),
    (4, |rng| Step::FailWithin(role(rng), changes(rng) / 2)),
    (3, |rng| Step::RefuseWithin(role(rng), changes(rng))),
    (1, |rng| Step::Probe(role(rng), 1)),
    (4, |rng| {
        let role = role(rng);
        damage(rng, role)
    }),
    (4, |rng| Step::Scrub(role(rng))),
    (1, |rng| Step::Misread(role(rng), rng.random(), rng.random_range(0..3))),
    (2, |_| Step::Repair),
    (3, |rng| Step::Backup(role(rng), backup_kind(rng))),
    (2, |rng| Step::Restore { has_leader: rng.random() }),
    (1, |rng| Step::Zombie(rng.random_range(0..TRANSACTIONAL))),
    (2, |rng| Step::WriteElsewhere(role(rng))),
    (2, |rng| Step::BeginFlush(role(rng))),
    (2, |_| Step::UncleanElection),
    (2, |rng| Step::SetDuringCompaction(role(rng), setting(rng), rng.random_range(0..4))),
    (1, |rng| Step::DeleteAndUndelete(role(rng), rng.random::<bool>().then(|| stop(rng)))),
    (1, |_| Step::Reassign),
];

/// Chains of steps that belong to one story, such as a backup and its restore. Independent draws would rarely line them up.
const EPISODES: [fn(&mut StdRng) -> Vec<Step>; 3] = [
    // The leader carries on alone, and is then lost.
    |rng| {
        let mut steps = vec![write(rng), write(rng), Step::Commit { alone: true }];
        steps.extend([Step::DeleteRecords(pick(rng, &[200, 255])), Step::Copy(Role::Leader)]);
        steps.push(Step::UncleanElection);
        steps.extend((0..rng.random_range(1..8)).map(|_| write(rng)));
        steps.extend([Step::Settle, Step::Move(Role::Follower)]);
        steps
    },
    // A backup of a busy follower is restored before anything else happens to it.
    |rng| {
        let mut steps = vec![Step::Settle, Step::Maintain(Role::Follower)];
        for _ in 0..rng.random_range(1..4) {
            steps.extend([write(rng), Step::Settle]);
        }
        steps.extend([write(rng), Step::Fetch(100_000), Step::Backup(Role::Follower, backup_kind(rng))]);
        steps.extend((0..rng.random_range(0..6)).map(|_| write(rng)));
        steps.extend([Step::Settle, Step::Restore { has_leader: rng.random() }]);
        steps
    },
    // A file is damaged, and the node carries on for a while before the repair.
    |rng| {
        let role = role(rng);
        let mut steps = vec![Step::Settle, damage(rng, role), Step::Scrub(role)];
        for _ in 0..3 {
            let others = [retry(rng), Step::Retention(role), Step::Restart(role, stop(rng))];
            steps.push(pick(rng, &others));
        }
        steps
    },
];

pub(super) fn draw(seed: u64) -> (Topic, Vec<Step>) {
    let rng = &mut StdRng::seed_from_u64(seed);
    let topic = Topic {
        policy: pick(rng, &[Policy::Delete, Policy::Compact, Policy::CompactAndDelete, Policy::Tiered]),
        timestamps: pick(rng, &[Timestamps::Ordered, Timestamps::Unordered, Timestamps::Missing]),
        segment_bytes: pick(rng, &[200, 400, 1_000]),
    };
    let weighted = SOMETIMES.map(|(weight, draw)| (weight * pick(rng, &[0, 0, 1, 1, 3]), draw));
    let kinds = [&weighted[..], &ALWAYS].concat();
    let mut step = || kinds.choose_weighted(rng, |(weight, _)| *weight).unwrap().1(rng);
    let mut steps: Vec<Step> = (0..STEPS).map(|_| step()).collect();
    for _ in 0..rng.random_range(0..=EPISODES_MAX) {
        let at = rng.random_range(0..steps.len());
        steps.splice(at..at, pick(rng, &EPISODES)(rng));
    }
    steps.push(Step::Settle);
    (topic, steps)
}

fn write(rng: &mut StdRng) -> Step {
    Step::Write { producer: rng.random_range(0..5), commits: rng.random(), dice: rng.random() }
}

fn retry(rng: &mut StdRng) -> Step {
    Step::Retry { producer: rng.random_range(0..=TRANSACTIONAL), back: rng.random_range(0..5) }
}

fn damage(rng: &mut StdRng, role: Role) -> Step {
    let stop = rng.random::<bool>().then(|| stop(rng));
    Step::Damage { role, stop, file: rng.random_range(0..1_000), harm: harm(rng) }
}

fn backup_kind(rng: &mut StdRng) -> BackupKind {
    let snapshot = BackupKind::VolumeSnapshot(rng.random());
    pick(rng, &[BackupKind::Atomic, BackupKind::Interrupted, snapshot])
}

fn pick<T: Copy>(rng: &mut StdRng, choices: &[T]) -> T {
    *choices.choose(rng).unwrap()
}

fn role(rng: &mut StdRng) -> Role {
    pick(rng, &[Role::Leader, Role::Follower])
}

fn crash(rng: &mut StdRng) -> Stop {
    let cut = Stop::PowerCut(rng.random());
    pick(rng, &[Stop::Kill, cut])
}

fn stop(rng: &mut StdRng) -> Stop {
    let crash = crash(rng);
    pick(rng, &[Stop::Clean, crash, crash])
}

/// Most steps make a few disk changes, and some make dozens.
fn changes(rng: &mut StdRng) -> u64 {
    let end = pick(rng, &[4, 16, 64]);
    rng.random_range(0..end)
}

fn harm(rng: &mut StdRng) -> Harm {
    let flip = Harm::FlippedBit(rng.random());
    let cut = Harm::Cut(rng.random());
    pick(
        rng,
        &[
            flip,
            flip,
            flip,
            cut,
            Harm::Cut(0),
            Harm::Removed,
            Harm::SegmentRemoved,
            Harm::SegmentIndexesRemoved,
            Harm::AbortsAndStateRemoved,
        ],
    )
}

fn setting(rng: &mut StdRng) -> Setting {
    use Policy::{Compact, CompactAndDelete, Delete, Keep};
    match rng.random_range(0..12) {
        0 | 11 => Setting::Policy(pick(rng, &[Delete, Delete, Compact, Compact, CompactAndDelete, Keep])),
        1 => Setting::RetentionMs(pick(rng, &[-1, 60 * MINUTE_MS, 7 * DAY_MS])),
        2 => Setting::RetentionBytes(pick(rng, &[-1, 1_000])),
        3 => Setting::MinLagMs(pick(rng, &[0, 60 * MINUTE_MS])),
        4 => Setting::MaxLagMs(pick(rng, &[i64::MAX, 60 * MINUTE_MS])),
        5 => Setting::Payload(rng.random_range(0..100)),
        6 => Setting::SegmentBytes(pick(rng, &[200, 400, 2_000])),
        7 => Setting::SegmentMs(pick(rng, &[10 * MINUTE_MS, 7 * DAY_MS])),
        8 => Setting::IndexIntervalBytes(pick(rng, &[0, 150, 500])),
        9 => Setting::IndexBytes(pick(rng, &[40, 10 << 20])),
        _ => Setting::DeleteRetentionMs(pick(rng, &[0, 60 * MINUTE_MS, DAY_MS])),
    }
}
