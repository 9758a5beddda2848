use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::process::Command;

use model::Offset;
use parking_lot::Mutex;

use super::process::Settings;
use super::transactors::{TRANSACTED, Transactor};
use super::wire::PartitionKey;
use super::{START, World};

/// Duration of fault injection, in simulated time.
const FAULT_PHASE_MS: i64 = 25_000;
/// The cluster must fully recover within this time.
const RECOVERY_MAX_MS: i64 = 60_000;
/// Number of fixed seeds in every test run. `FRESH`, the default number of fresh seeds, is 0 so that the
/// result does not depend on the commit hash.
const SEEDS: u64 = 60;
const FRESH: u64 = 0;

/// The result of a run.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
struct Outcome {
    hash: u64,
    acknowledged: usize,
    elections: usize,
    transactions: usize,
    commits: usize,
    accepted: usize,
}

fn settings(seed: u64) -> Settings {
    let (flush_messages, min_insync_replicas) = match seed % 5 {
        0 => (i64::MAX, 2),
        1 => (1, 1),
        _ => (1, 2),
    };
    let keeps_eligible = seed.is_multiple_of(2);
    Settings { flush_messages, min_insync_replicas, keeps_eligible }
}

fn run(seed: u64) -> Outcome {
    let mut world = World::new(seed, settings(seed));
    let played = catch_unwind(AssertUnwindSafe(|| {
        let end = START + FAULT_PHASE_MS;
        for until in (START..=end).step_by(1_000) {
            world.run_until(until);
            world.check_replicas(false);
        }
        world.calm();
        world.run_until_recovered(end + RECOVERY_MAX_MS);
        world.streams.iter_mut().for_each(|stream| stream.produce(1, end));
        world.run_until_recovered(end + 2 * RECOVERY_MAX_MS);
        world.check_replicas(true);
        world.check_transactions();
        world.check_deliveries();
    }));
    if played.is_err() {
        println!("{}", world.trace.last());
        println!("SEED={seed} cargo test -p simulation");
    }
    assert!(played.is_ok(), "SEED={seed}");
    Outcome {
        hash: world.trace.hash(),
        acknowledged: world.oracle.acknowledged,
        elections: world.oracle.elections,
        transactions: world.transactors.iter().map(Transactor::committed).sum(),
        commits: world.committers.iter().map(|committer| committer.acknowledged).sum(),
        accepted: world.deliveries.accepted,
    }
}

/// Runs each seed once, and returns the outcomes in no particular order. No seed is started after one has failed.
fn run_on_all_cores(seeds: impl Iterator<Item = u64> + Send) -> Vec<Outcome> {
    let remaining = Mutex::new(Some(seeds));
    let next = || remaining.lock().as_mut()?.next();
    let work = || {
        let outcomes =
            catch_unwind(AssertUnwindSafe(|| std::iter::from_fn(next).map(run).collect::<Vec<_>>()));
        outcomes.inspect_err(|_| *remaining.lock() = None)
    };
    std::thread::scope(|scope| {
        let cores = std::thread::available_parallelism().map_or(1, usize::from);
        let workers: Vec<_> = (0..cores).map(|_| scope.spawn(work)).collect();
        let results = workers.into_iter().map(|worker| worker.join().flatten());
        results.flat_map(|result| result.unwrap_or_else(|panic| resume_unwind(panic))).collect()
    })
}

impl World {
    fn run_until_recovered(&mut self, deadline: i64) {
        loop {
            self.run_until(self.now + 100);
            match self.unrecovered_reason() {
                None => return,
                Some(lacks) => assert!(self.now < deadline, "without faults, and still {lacks}"),
            }
        }
    }

    /// Returns the reason the cluster has not fully recovered yet, if any.
    fn unrecovered_reason(&self) -> Option<String> {
        if let Some(node) = self.nodes.iter().find(|node| !node.process.as_ref().is_some_and(|it| it.is_live))
        {
            return Some(format!("node {} is not there", node.id));
        }
        for key in self.oracle.keys() {
            let partition = self.oracle.partition(key).unwrap();
            if partition.leader.is_none() || partition.isr.len() != 3 || partition.replicas.len() != 3 {
                let ends: Vec<_> = self.nodes.iter().map(|node| self.end_of(node, key)).collect();
                let brokers: Vec<_> = self.oracle.image().brokers().collect();
                return Some(format!("{key:?} is {partition:?} with ends {ends:?} of {brokers:?}"));
            }
            let replicas = self.nodes.iter().filter(|node| partition.replicas.contains(&node.id));
            let ends: Vec<_> = replicas.map(|node| self.end_of(node, key)).collect();
            let is_whole = |end: &Option<_>| end.is_none_or(|(known, end)| known == end);
            if ends.iter().any(|end| *end != ends[0] || !is_whole(end)) {
                let processes = self.nodes.iter().filter_map(|node| node.process.as_ref());
                let endings: Vec<_> = processes.map(|process| &process.endings).collect();
                return Some(format!("{key:?} has ends {ends:?}, with {endings:?} {}", self.tail_of(key)));
            }
        }
        if let Some(transactor) = self.transactors.iter().find(|transactor| !transactor.is_idle()) {
            return Some(format!("{transactor:?} is not done"));
        }
        if let Some(committer) = self.committers.iter().find(|committer| !committer.is_sure) {
            return Some(format!("{committer:?} has no answer"));
        }
        if let Some(lacks) = self.undelivered_reason() {
            return Some(lacks);
        }
        let waits =
            self.streams.iter().find(|stream| self.oracle.exists(stream.key) && !stream.unacked.is_empty());
        waits.map(|stream| format!("{stream:?} waits"))
    }
}

impl World {
    /// Describes a partition with records that may still be delivered to the share group.
    fn undelivered_reason(&self) -> Option<String> {
        let topic = self.oracle.image().topic(TRANSACTED)?;
        (0..).zip(&topic.partitions).find_map(|(index, partition)| {
            let leader = &self.nodes[partition.leader?.0 as usize];
            let (end, _) = self.end_of(leader, (topic.id, index)).unwrap_or_default();
            let shared = leader.process.as_ref()?.shared.get(&index);
            let is_done = shared.is_some_and(|shared| shared.is_done(end));
            (!is_done).then(|| format!("{TRANSACTED}-{index} is not done with up to {end}: {shared:?}"))
        })
    }

    fn tail_of(&self, key: PartitionKey) -> String {
        let leader = self.oracle.partition(key).and_then(|partition| partition.leader).unwrap();
        let process = self.nodes[leader.0 as usize].process.as_ref().unwrap();
        let id = process.partition(key).unwrap().id().clone();
        let headers = process.headers(&id, Offset(0)).unwrap_or_default();
        let line = |(header, marker): &(model::BatchHeader, Option<bool>)| {
            let producer = (header.producer_id, header.producer_epoch, header.base_sequence);
            format!(
                "{} {producer:?} epoch {} {marker:?}\n",
                header.base_offset, header.partition_leader_epoch
            )
        };
        headers.iter().rev().take(12).rev().map(line).collect()
    }

    /// Returns the last stable offset and the end of the log.
    fn end_of(&self, node: &super::Node, key: PartitionKey) -> Option<(Offset, Offset)> {
        let process = node.process.as_ref()?;
        let replica = process.partition(key)?;
        let high_watermark = replica.status()?.high_watermark;
        let log = process.log_manager.get(replica.id())?;
        let mut log = log.lock().ok()?;
        let stable = log.first_unstable_offset(high_watermark).unwrap_or(high_watermark);
        Some((stable, log.log_end_offset()))
    }
}

fn number(name: &str) -> Option<u64> {
    std::env::var(name).ok()?.parse().ok()
}

#[test]
fn clusters_keep_what_they_acknowledged() {
    if let Some(seed) = number("SEED") {
        println!("{:?}", run(seed));
        return;
    }
    let (first, played) = (first_fresh(), number("SEEDS").unwrap_or(FRESH));
    let mut sum = Outcome::default();
    for outcome in run_on_all_cores((0..SEEDS).chain(first..first + played)) {
        sum.acknowledged += outcome.acknowledged;
        sum.elections += outcome.elections;
        sum.transactions += outcome.transactions;
        sum.commits += outcome.commits;
        sum.accepted += outcome.accepted;
    }
    println!(
        "{SEEDS} seeds, and {played} fresh ones from {first} on: {} batches acknowledged, {} transactions and {} offsets committed, {} records of a share group accepted, {} elections, nothing lost",
        sum.acknowledged, sum.transactions, sum.commits, sum.accepted, sum.elections
    );
    assert!(
        sum.acknowledged > 10_000 && sum.elections > 500 && sum.transactions > 1_000 && sum.commits > 5_000,
        "something happened: {sum:?}"
    );
}

/// Returns the first fresh seed, derived from the commit hash, so it differs between commits but not between
/// machines.
fn first_fresh() -> u64 {
    let commit =
        Command::new("git").args(["rev-parse", "HEAD"]).current_dir(env!("CARGO_MANIFEST_DIR")).output();
    let name = commit.map(|output| String::from_utf8_lossy(&output.stdout).into_owned()).unwrap_or_default();
    name.get(..10).and_then(|start| u64::from_str_radix(start, 16).ok()).unwrap_or(SEEDS)
}

#[test]
fn a_seed_repeats_a_run() {
    for seed in 1..4 {
        assert_eq!(run(seed), run(seed));
    }
}
