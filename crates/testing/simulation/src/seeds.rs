//! The tests: fixed seeds in every run, and others on demand.

use std::collections::BTreeSet;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, mpsc};
use std::thread;
use std::time::{Duration, Instant};

use testkit::alerts;

use crate::faults::Strikes;
use crate::marks::Marks;
use crate::runner::{Run, Scenario, strikes_from_env};
use crate::{drills, twins};

fn number(variable: &str) -> Option<u64> {
    std::env::var(variable)
        .ok()
        .map(|text| text.parse().unwrap_or_else(|_| panic!("{variable}={text} is not a number")))
}

#[test]
fn fixed_seeds_pass() {
    (1..=3).for_each(|seed| Run::of(seed).assert_passed());
}

/// The runs that once failed: a seed, and the `STRIKES` that it was shrunk to, or all.
const KEPT: &[(u64, Strikes)] = &[
    // When a hung disk returns, the batches of an abandoned connection interleave with their retries.
    (13_010_014, Strikes::ALL),
];

#[test]
fn kept_scripts_pass() {
    for (seed, strikes) in KEPT {
        Run::with_strikes(Scenario::Faults, *seed, *strikes).assert_passed();
    }
}

#[test]
fn calm_runs_pass() {
    [15, 31].into_iter().for_each(|seed| Run::of(seed).assert_passed());
}

#[test]
fn a_burst_beyond_the_disks_bandwidth_loses_nothing_and_raises_no_alarm() {
    [45, 68].into_iter().for_each(|seed| Run::of(seed).assert_passed());
}

#[test]
fn voluntary_handovers_lose_no_acknowledged_record() {
    Run::of(21).assert_passed();
}

#[test]
fn a_seed_repeats_its_history() {
    let (first, second) = (Run::of(4), Run::of(4));
    first.assert_passed();
    first.history.lines().zip(second.history.lines()).for_each(|(first, second)| assert_eq!(first, second));
    assert_eq!(first.history.len(), second.history.len());
}

/// Compares the twins of `SEEDS` seeds from `FIRST_SEED` on. By default there is one seed for each layout.
#[test]
fn twins_agree() {
    let first = number("FIRST_SEED").unwrap_or(0);
    (first..first + number("SEEDS").unwrap_or(4)).for_each(compare_twins);
}

/// Every fourth seed has a single node, and is quick.
#[test]
fn twins_of_a_single_node_agree() {
    (4..=52).step_by(4).for_each(compare_twins);
}

#[test]
#[ignore = "tier 2: needs prometheus"]
fn every_alert_fires_and_clears() {
    let rules = findings::alert_rules();
    let next = AtomicU64::new(0);
    let play = || {
        let indexes = std::iter::repeat_with(|| next.fetch_add(1, Ordering::Relaxed));
        let runs = indexes
            .map_while(|index| Some((drills::ALL.get(index as usize)?.0, Run::with(Scenario::Drill, index))));
        runs.collect::<Vec<_>>()
    };
    let runs =
        thread::scope(|scope| [(); 2].map(|()| scope.spawn(play)).map(|thread| thread.join().unwrap()));
    let mut unproven: BTreeSet<_> =
        rules.lines().filter_map(|line| Some(line.split_once("- alert: ")?.1)).collect();
    unproven.retain(|name| !alerts::OF_REAL_PROCESSES.contains(name));
    for (name, run) in runs.iter().flatten() {
        run.assert_passed();
        let lines = |prefix| run.events().filter_map(move |line| Some(line.split_once(prefix)?.1));
        let dir = tempfile::tempdir().unwrap();
        let verdict = alerts::run(dir.path(), &rules, lines(drills::TEST).next().unwrap());
        verdict.unwrap_or_else(|error| panic!("{name}: {error}\nFor the whole history: {}", run.command()));
        lines(drills::PROVEN).for_each(|name| _ = unproven.remove(name));
    }
    assert!(unproven.is_empty(), "no drill makes these alerts fire: {unproven:?}");
}

/// Prints the history of `SEED`, if that is set.
#[test]
fn one_seed() {
    let Some(seed) = number("SEED") else { return };
    let run = Run::with_strikes(Scenario::from_env(), seed, strikes_from_env());
    run.events().for_each(|line| println!("{line}"));
    run.verdict().unwrap_or_else(|violation| panic!("{violation}"));
}

/// Prints the fewest strikes with which `SEED` still fails, if that is set.
#[test]
fn shrink_seed() {
    let Some(run) = number("SEED").map(Run::of) else { return };
    assert!(run.verdict().is_err(), "the seed passes");
    let run = run.shrink();
    run.strike_lines().for_each(|line| println!("{line}"));
    println!("{}\n    {}", run.verdict().unwrap_err(), run.command());
}

/// Runs new seeds on all CPUs for `FOR_SECONDS`, if that is set, or until `FAILURES` have failed. They begin at `FIRST_SEED`, or at a random one.
#[test]
#[expect(clippy::disallowed_methods, reason = "real time decides only how many seeds run")]
fn new_seeds() {
    let Some(duration) = number("FOR_SECONDS").map(Duration::from_secs) else { return };
    let first = number("FIRST_SEED").unwrap_or_else(|| rand::random::<u32>().into());
    let (started, mut marks) = (Instant::now(), Marks::default());
    let (mut passed, mut failed, mut simulated) = (0, 0, 0);
    for run in runs_from(first, started + duration) {
        marks.add(&run.history);
        match run.verdict() {
            Ok(seconds) => (passed, simulated) = (passed + 1, simulated + seconds),
            Err(violation) => {
                failed += 1;
                println!("seed {}: {violation}\n    {}", run.seed, run.command());
            }
        }
        if failed == number("FAILURES").unwrap_or(1) {
            break;
        }
    }
    let (summary, table) = marks.report();
    let path = std::env::current_exe().unwrap().with_file_name("simulation-marks.txt");
    std::fs::write(&path, table).unwrap();
    println!(
        "{passed} seeds from {first} passed, with {simulated} simulated seconds in {:.0?}",
        started.elapsed()
    );
    println!("{summary}: {}", path.display());
    assert_eq!(failed, 0, "seeds failed");
}

/// Runs consecutive seeds on all CPUs. It starts none after `deadline`, or once the receiver is dropped.
#[expect(
    clippy::disallowed_methods,
    reason = "these threads only wait for processes, outside any simulation"
)]
fn runs_from(first: u64, deadline: Instant) -> mpsc::Receiver<Run> {
    let (next, (sender, receiver)) = (Arc::new(AtomicU64::new(first)), mpsc::sync_channel(0));
    for _ in 0..thread::available_parallelism().unwrap().get() {
        let (next, sender) = (Arc::clone(&next), sender.clone());
        let run_next = move || sender.send(Run::of(next.fetch_add(1, Ordering::Relaxed)));
        thread::spawn(move || while Instant::now() < deadline && run_next().is_ok() {});
    }
    receiver
}

/// Plays both twins of a seed, and fails unless they agree.
fn compare_twins(seed: u64) {
    let runs = [Scenario::CalmTwin, Scenario::RestartedTwin].map(|twin| Run::with(twin, seed));
    runs.iter().for_each(Run::assert_passed);
    let [calm, restarted] = runs.each_ref().map(|run| twins::outcome::lines(&run.history));
    assert!(!calm.is_empty(), "seed {seed} has no outcome");
    assert!(!calm.iter().any(|line| line.contains(twins::outcome::LEFT_OVER)), "seed {seed}: {calm:#?}");
    let only_calm = calm.difference(&restarted).map(|line| format!("undisturbed: {line}\n"));
    let only_restarted = restarted.difference(&calm).map(|line| format!("restarted:   {line}\n"));
    let differences: String = only_calm.chain(only_restarted).collect();
    assert!(differences.is_empty(), "{differences}\nFor the whole history: {}", runs[1].command());
}
