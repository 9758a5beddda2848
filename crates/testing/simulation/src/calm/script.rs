//! The steps of a calm run. Any step is valid in any state, so that a failure can shrink.

use rand::rngs::StdRng;
use rand::seq::IndexedRandom as _;
use rand::{RngExt as _, SeedableRng as _};

pub(super) const PRODUCERS: usize = 4;
const GROUPS: usize = 3;
const KEYS: u64 = 3;
/// Each has a bit in [`crate::faults::Strikes`].
const STEPS: usize = 48;

#[derive(Clone, Copy, Debug)]
pub(super) enum Step {
    Write {
        producer: usize,
        key: u64,
    },
    /// The producer gets another id.
    NewProducer(usize),
    Commit(usize),
    /// This many hours pass.
    Pass(u64, Absence),
    /// The producer writes, all nodes lose their power, and it sends that batch again.
    CrashAndRetry(usize),
    BackUp,
    /// One node is restored from the last backup.
    RestoreOne(usize),
    RestoreAll,
}

#[derive(Clone, Copy, Debug)]
pub(super) enum Absence {
    Paused,
    Stopped,
    PoweredOff,
}

/// Returns whether the cluster is a single node, and the steps.
pub(super) fn draw(seed: u64) -> (bool, Vec<Step>) {
    use Absence::{Paused, PoweredOff, Stopped};
    let rng = &mut StdRng::seed_from_u64(seed);
    let is_single = rng.random();
    let mut step = || match rng.random_range(0..40) {
        0..7 => {
            let hours = *[2, 2, 13, 13, 27, 50, 100].choose(rng).unwrap();
            Step::Pass(hours, *[Paused, Stopped, PoweredOff].choose(rng).unwrap())
        }
        7..11 => Step::Commit(rng.random_range(0..GROUPS)),
        11..15 => Step::NewProducer(rng.random_range(0..PRODUCERS)),
        15 => Step::CrashAndRetry(rng.random_range(0..PRODUCERS)),
        16..18 => Step::BackUp,
        18 => Step::RestoreOne(rng.random_range(0..3)),
        19 => Step::RestoreAll,
        _ => Step::Write { producer: rng.random_range(0..PRODUCERS), key: rng.random_range(0..KEYS) },
    };
    (is_single, (0..STEPS).map(|_| step()).collect())
}
