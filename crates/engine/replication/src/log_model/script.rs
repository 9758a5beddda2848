//! The steps of a run, and how a seed draws them. Any step is valid in any state, so that a script can lose steps while it shrinks.

use rand::rngs::StdRng;
use rand::seq::IndexedRandom as _;
use rand::{RngExt as _, SeedableRng as _};

pub(super) const MINUTE_MS: i64 = 60_000;
pub(super) const DAY_MS: i64 = 24 * 60 * MINUTE_MS;
/// Producers below this number are transactional, the next one is idempotent, and any other has no id.
pub(super) const TRANSACTIONAL: i64 = 3;
const STEPS: usize = 150;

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

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Stop {
    Clean,
    Kill,
    /// With the seed that decides which unsynced changes survive.
    PowerCut(u8),
}

#[derive(Clone, Copy, Debug)]
pub(super) enum Setting {
    /// Has no effect on a tiered topic.
    Policy(Policy),
    RetentionMs(i64),
    RetentionBytes(i64),
    MinLagMs(i64),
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
    Flush(Role),
    /// The follower fetches once, at most these bytes.
    Fetch(usize),
    /// Advances the high watermark, and waits for the follower unless it is `alone`.
    Commit {
        alone: bool,
    },
    /// The follower catches up, and everything is flushed and committed.
    Settle,
    /// The follower becomes the leader, if it has all committed records.
    Failover,
    /// Deletes this many 256ths of the committed records.
    DeleteRecords(u8),
    Retention(Role),
    Compaction(Role),
    /// Writes the checkpoints, and removes the files of deleted segments.
    Maintain(Role),
    ExpireProducers(Role),
    /// The leader copies its sealed segments to the bucket.
    Upload,
    /// Copies a little to the other log directory.
    Copy(Role),
    /// Completes a move to the other log directory.
    Move(Role),
    Pass(i64),
    Set(Setting),
    Restart(Role, Stop),
    /// The replica stops after this many disk changes of its next step that has any.
    StopWithin(Role, Stop, u64),
    /// The same for a write that finds the disk full.
    FailWithin(Role, u64),
    /// The follower stops, and one of its files without records is emptied or removed.
    LoseFile {
        stop: Stop,
        pick: usize,
        is_removed: bool,
    },
    /// Takes a backup of the running node.
    Backup(Role),
    /// The follower is restored from its backup.
    Restore,
}

/// The weight of each kind of step, and how to draw one.
type Kind = (u32, fn(&mut StdRng) -> Step);

const ALWAYS: [Kind; 3] = [
    (30, |rng| Step::Write { producer: rng.random_range(0..5), commits: rng.random(), dice: rng.random() }),
    (12, |rng| Step::End(rng.random_range(0..TRANSACTIONAL))),
    (3, |_| Step::Settle),
];

/// Each seed leaves some of these out and favours others, so that rare combinations occur.
const SOMETIMES: [Kind; 24] = [
    (3, |rng| Step::Retry { producer: rng.random_range(0..=TRANSACTIONAL), back: rng.random_range(0..5) }),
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
    (3, |rng| Step::Set(setting(rng))),
    (4, |rng| Step::Restart(role(rng), stop(rng))),
    (4, |rng| Step::StopWithin(role(rng), crash(rng), changes(rng))),
    (4, |rng| Step::FailWithin(role(rng), changes(rng) / 2)),
    (2, |rng| Step::LoseFile { stop: stop(rng), pick: rng.random_range(0..100), is_removed: rng.random() }),
    (2, |rng| Step::Backup(role(rng))),
    (2, |_| Step::Restore),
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
    (topic, (0..STEPS).map(|_| step()).chain([Step::Settle]).collect())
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

fn setting(rng: &mut StdRng) -> Setting {
    match rng.random_range(0..5) {
        0 => Setting::Policy(pick(rng, &[Policy::Delete, Policy::Compact, Policy::CompactAndDelete])),
        1 => Setting::RetentionMs(pick(rng, &[-1, 60 * MINUTE_MS, 7 * DAY_MS])),
        2 => Setting::RetentionBytes(pick(rng, &[-1, 1_000])),
        3 => Setting::MinLagMs(pick(rng, &[0, 60 * MINUTE_MS])),
        _ => Setting::DeleteRetentionMs(pick(rng, &[0, 60 * MINUTE_MS, DAY_MS])),
    }
}
