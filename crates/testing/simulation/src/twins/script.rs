//! The steps that both twins play. Their outcome must not depend on timing:
//!
//! - Records are days older or younger than any `retention.ms`.
//! - Each batch has a segment of its own, so it does not matter whether retention runs between two writes.
//! - Everything that is due has expired before a setting changes.

use rand::rngs::StdRng;
use rand::seq::{IndexedRandom as _, SliceRandom as _};
use rand::{RngExt as _, SeedableRng as _};

/// Each has one partition.
pub(super) const TOPICS: [&str; 4] = ["orders", "events", "archive", COMPACTED];
pub(super) const COMPACTED: &str = "customers";
pub(super) const GROUP: &str = "billing";
pub(super) const DAY_MS: i64 = 86_400_000;
const CHOICES: usize = 14;

type Topic = &'static str;

#[derive(Clone, Debug)]
pub(super) enum Step {
    Create(Topic, Vec<i32>),
    Delete(Topic),
    /// Writes one batch: a value for `key`, and a tombstone for the next key.
    Write {
        topic: Topic,
        key: u64,
        age_days: i64,
    },
    Configure(Topic, &'static str, String),
    /// Deletes all records.
    Trim(Topic),
    Move(Topic, Vec<i32>),
    /// Commits the end offset.
    Commit(Topic),
    Idle,
}

/// Has its own generator, because the twins draw differently from that of the simulation.
pub(super) fn generate(seed: u64, brokers: &[i32]) -> Vec<Step> {
    let rng = &mut StdRng::seed_from_u64(seed);
    let replicas = |rng: &mut StdRng| {
        let mut replicas = brokers.to_vec();
        replicas.shuffle(rng);
        replicas.truncate(*[1, 1, 2, 3].choose(rng).unwrap());
        replicas
    };
    let write = |rng: &mut StdRng, topic| {
        let age_days = if topic == COMPACTED { 0 } else { *[0, 4, 4, 10].choose(rng).unwrap() };
        Step::Write { topic, key: rng.random_range(0..4), age_days }
    };
    let mut steps = Vec::new();
    for topic in TOPICS {
        steps.extend([Step::Create(topic, replicas(rng)), write(rng, topic), Step::Commit(topic)]);
    }
    for _ in 0..CHOICES {
        let topic = *TOPICS.choose(rng).unwrap();
        match rng.random_range(0..10) {
            0..3 if topic != COMPACTED => {
                let retention_ms = [-1, -1, 2 * DAY_MS, 7 * DAY_MS].choose(rng).unwrap().to_string();
                steps.extend([
                    Step::Idle,
                    Step::Configure(topic, "retention.ms", retention_ms),
                    write(rng, topic),
                ]);
            }
            3 if topic != COMPACTED => {
                steps.push(Step::Configure(topic, "remote.storage.enable", "true".to_owned()));
            }
            4 if topic != COMPACTED => steps.push(Step::Trim(topic)),
            5 => steps.extend([Step::Delete(topic), Step::Create(topic, replicas(rng))]),
            6 if brokers.len() > 1 => steps.push(Step::Move(topic, replicas(rng))),
            7 => steps.push(Step::Commit(topic)),
            _ => steps.push(write(rng, topic)),
        }
    }
    steps
}
