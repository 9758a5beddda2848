//! Routine maintenance in a random order, under load. After every step no acknowledged record is lost, full redundancy is back, and
//! the health checks are silent; during the step they must report the problem.
//!
//! By default each operation runs once, except those in `ON_DEMAND`. A seed decides the order and the nodes:
//!
//! ```text
//! OTTLA_OPERATIONS_SEED=7 OTTLA_OPERATIONS_STEPS=300 cargo test --test all -- cluster::operations --ignored --nocapture
//! ```
//!
//! `OTTLA_OPERATIONS_ONLY=SwapAddresses,ReplaceDisk` limits a run to some operations.

mod deployment;
mod ledger;
mod scaling;
mod steps;

use std::time::Instant;

use tests::rng::TestRng;

use deployment::Deployment;
use steps::{OPERATIONS, Operation};

const DEFAULT_SEED: u64 = 0x5eed;
/// Run only with `OTTLA_OPERATIONS_STEPS` or `OTTLA_OPERATIONS_ONLY`, to keep the default run short. Other tests cover them without load.
const ON_DEMAND: [Operation; 1] = [Operation::GrowAndRebuild];

#[test]
#[ignore = "tier 2: needs faketime, kcat, python, root"]
#[allow(clippy::disallowed_methods)] // The time is only printed.
fn routine_operations_lose_no_records_and_health_checks_are_accurate() {
    let number = |name: &str| std::env::var(name).ok().and_then(|value| value.parse::<u64>().ok());
    let seed = number("OTTLA_OPERATIONS_SEED").unwrap_or(DEFAULT_SEED);
    let steps = number("OTTLA_OPERATIONS_STEPS");
    let mut rng = TestRng(seed.wrapping_mul(0x9e37_79b9_7f4a_7c15) | 1);
    let only = std::env::var("OTTLA_OPERATIONS_ONLY").ok();
    let is_chosen = |operation: &Operation| match &only {
        Some(only) => only.contains(&format!("{operation:?}")),
        None => steps.is_some() || !ON_DEMAND.contains(operation),
    };
    let chosen: Vec<Operation> = OPERATIONS.into_iter().filter(is_chosen).collect();
    assert!(!chosen.is_empty(), "OTTLA_OPERATIONS_ONLY must name some of {OPERATIONS:?}");
    let steps = steps.unwrap_or(chosen.len() as u64);
    println!("{steps} steps with OTTLA_OPERATIONS_SEED={seed}");
    let mut deployment = Deployment::start();
    let mut remaining: Vec<Operation> = Vec::new();
    for step in 1..=steps {
        if remaining.is_empty() {
            remaining.extend(&chosen);
        }
        let operation = remaining.swap_remove(rng.index(remaining.len()));
        let mut nodes = [1, 2, 3];
        nodes.rotate_left(rng.index(3));
        println!("step {step}: {operation:?} on node {}", nodes[0]);
        let started = Instant::now();
        operation.run(&mut deployment, nodes, &mut rng);
        deployment.await_recovery();
        let records = deployment.ledger.verify(&deployment.cluster.bootstrap());
        println!("step {step}: {records} acknowledged records, none lost, after {:.1?}", started.elapsed());
    }
}
