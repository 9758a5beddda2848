//! A model of the log. A seeded script drives two replicas on simulated disks, beside a plain list of batches, and after each step
//! every reader must agree with the list.
//!
//! `script` draws the steps, and `world` carries them out on the `replica`s, with `producers`, `following`, `cleanup`, `damage` and
//! `watch`. `list` is the truth, and `checks` compares. A failure shrinks to a short script, which belongs in `regressions`.
//!
//! ```text
//! FIRST_SEED=1000 FOR_SECONDS=600 cargo test -p replication new_log_seeds -- --ignored --nocapture
//! ```

mod checks;
mod cleanup;
mod damage;
mod following;
mod list;
mod producers;
mod regressions;
mod replica;
mod script;
mod watch;
mod world;

use std::panic::{AssertUnwindSafe, catch_unwind};
use std::time::{Duration, Instant};

use script::{Step, Topic};
use world::World;

const SEEDS_IN_CI: u64 = 100;

fn run(topic: Topic, steps: &[Step]) {
    World::new(topic).run(steps);
}

/// Returns the message of the check that fails, if one does.
fn failure(topic: Topic, steps: &[Step]) -> Option<String> {
    let panic = catch_unwind(AssertUnwindSafe(|| run(topic, steps))).err()?;
    // The panic may have left this thread marked as one that serves connections.
    storage::fs::serving::while_serving(|| {});
    let text = panic.downcast_ref::<String>().map(String::as_str).or(panic.downcast_ref::<&str>().copied());
    Some(text.unwrap_or_default().to_owned())
}

/// Removes ever shorter runs of steps, as long as the script still fails.
fn shrink(topic: Topic, mut steps: Vec<Step>) -> Vec<Step> {
    let mut length = steps.len();
    loop {
        length = length.div_ceil(2);
        let before = steps.len();
        let mut end = steps.len();
        while end > 0 {
            let start = end.saturating_sub(length);
            let shorter = [&steps[..start], &steps[end..]].concat();
            if failure(topic, &shorter).is_some() {
                steps = shorter;
            }
            end = start;
        }
        if length == 1 && steps.len() == before {
            return steps;
        }
    }
}

/// Returns a description of the seed's failure, with its shortest script.
fn try_seed(seed: u64) -> Option<String> {
    let (topic, steps) = script::draw(seed);
    failure(topic, &steps)?;
    let steps = shrink(topic, steps);
    let message = failure(topic, &steps).unwrap_or_default();
    Some(format!("seed {seed}: {message}\nrun({topic:?}, &{steps:?});"))
}

#[test]
fn every_reader_agrees_with_the_list() {
    if let Some(failure) = (0..SEEDS_IN_CI).find_map(try_seed) {
        panic!("{failure}");
    }
}

#[test]
#[ignore = "on demand: runs for FOR_SECONDS, or until it has found FAILURES"]
fn new_log_seeds() {
    let setting = |name: &str| std::env::var(name).ok().map(|text| text.parse::<u64>().unwrap());
    let first = setting("FIRST_SEED").unwrap_or_else(|| u64::from(rand::random::<u32>()));
    let deadline = Instant::now() + Duration::from_secs(setting("FOR_SECONDS").unwrap_or(60));
    let failures_max = setting("FAILURES").unwrap_or(1);
    let report_panic = std::panic::take_hook();
    std::panic::set_hook(Box::new(|_| {}));
    let (mut seed, mut failures) = (first, 0);
    while Instant::now() < deadline && failures < failures_max {
        if let Some(failure) = try_seed(seed) {
            println!("{failure}");
            failures += 1;
        }
        seed += 1;
    }
    std::panic::set_hook(report_panic);
    println!("{} seeds from {first} on, {failures} failures", seed - first);
    assert_eq!(failures, 0);
}
