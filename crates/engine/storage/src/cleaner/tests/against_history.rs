//! Runs random operation sequences on a log, both short and a simulated day long, and reads it at both
//! isolation levels.

use proptest::prelude::*;
use proptest::strategy::ValueTree;
use proptest::test_runner::{RngAlgorithm, TestRng, TestRunner};

use super::life::{Life, Operation, operation};
use super::world::PRODUCERS;

/// Ends the open transactions and compacts until nothing is left to do.
fn finish(mut life: Life) {
    for producer in 0..PRODUCERS {
        life.end(producer, producer % 2 == 0);
    }
    life.step(Operation::Replicas { flushes: true, commits: true });
    life.world.check();
    for _ in 0..3 {
        life.world.roll();
        while life.world.clean().is_some() {}
        life.world.check();
        life.world.pass(1_000);
    }
    life.world.restart_from(life.world.fs.crash_of_process());
    life.world.check();
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 60, ..ProptestConfig::default() })]

    #[test]
    fn reads_match_the_compaction_rules(
        operations in prop::collection::vec(operation(900), 0..150),
        buffer in prop_oneof![Just(0u64), Just(1 << 20)],
    ) {
        let mut life = Life::new(buffer);
        for operation in operations {
            life.step(operation);
        }
        finish(life);
    }
}

const DAY_MS: i64 = 24 * 60 * 60 * 1_000;
const RETENTION_INTERVAL_MS: i64 = 5 * 60 * 1_000;

/// Simulates one day. Retention runs every five minutes, and a reader checks the log every hour.
fn live_for_a_day(seed: u8) {
    let rng = TestRng::from_seed(RngAlgorithm::ChaCha, &[seed; 32]);
    let mut runner = TestRunner::new_with_rng(ProptestConfig::default(), rng);
    let strategy = operation(300_000);
    let mut life = Life::new(if seed.is_multiple_of(2) { 0 } else { 1 << 20 });
    let start = life.world.now().0;
    let (mut retained, mut hours) = (start, 0);
    while life.world.now().0 < start + DAY_MS {
        let operation = strategy.new_tree(&mut runner).unwrap().current();
        life.step(operation);
        let now = life.world.now().0;
        if now - retained >= RETENTION_INTERVAL_MS {
            retained = now;
            life.retain();
        }
        if (now - start) / (DAY_MS / 24) > hours {
            hours = (now - start) / (DAY_MS / 24);
            life.world.check();
        }
    }
    finish(life);
}

#[test]
fn a_day_of_random_life() {
    for seed in 0..4 {
        println!("seed {seed}");
        live_for_a_day(seed);
    }
}

/// `cargo test --release -p storage -- --ignored months_of_random_life`
#[test]
#[ignore = "takes minutes; the test above is a short one of the same"]
fn months_of_random_life() {
    for seed in first_seed()..=u8::MAX {
        println!("seed {seed}");
        live_for_a_day(seed);
    }
}

/// Returns the first seed to run. Set it with, for example, `SEED=17`.
fn first_seed() -> u8 {
    std::env::var("SEED").map_or(4, |seed| seed.parse().expect("a number up to 255"))
}
