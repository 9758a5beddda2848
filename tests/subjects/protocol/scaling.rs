//! Checks that no request costs more than its size justifies.
//!
//! The cases come from the protocol's schemas and the nodes' ApiVersions responses, so a new API or array is covered without
//! an edit here. Each array is sent with some entries and with ten times as many, in several shapes, by a super user and by a
//! user without permissions. The nodes' CPU time is the only clock.
//!
//! [`http`] does the same for HTTP routes and the private APIs.
//!
//! - `OTTLA_SCALING_ENTRIES=10000` raises the number of unknown and repeated entries from 2,000, which also reveals quadratic
//!   work with a small constant.
//! - `OTTLA_SCALING=DeleteTopics` runs only the cases whose name contains the text.
//! - `--nocapture` prints every measurement.

mod cases;
mod encode;
mod fixture;
mod http;
mod limits;
mod meter;
mod routes;
mod values;

use std::cmp::Reverse;
use std::collections::HashSet;
use std::time::Duration;

use protocol::ApiKey;

use cases::{Case, Shape};
use fixture::Fixture;
use meter::Cost;

/// Also the number of topics, partitions, groups and transactions in the fixture, whose logs each take file descriptors.
const ENTRIES_DEFAULT: usize = 2_000;
/// Sets the nodes' memory budget, which limits the entries of a request: 125 MiB at the default size.
const MEMORY_BYTES_PER_ENTRY: u64 = 64 << 10;
/// Ten times the entries may cost this many times the CPU. Linear work gives at most 10, sorting about 14, quadratic work 100.
const GROWTH_MAX: u32 = 20;
/// Allowance for background work, which matters when the smaller request costs next to nothing.
const CPU_NOISE: Duration = Duration::from_millis(10);
/// Response bytes for each added entry that repeats a resource or a long name. Describing one of the fixture's large resources
/// takes more.
const RESPONSE_BYTES_PER_ENTRY_MAX: usize = 1_024;
/// CPU time that a node may use while another connection waits for a trivial response.
const STALL_MAX: Duration = Duration::from_millis(150);
/// Background work can spoil a measurement, so a case fails only if it fails this often in a row.
const ATTEMPTS: usize = 4;
/// At the normal size few requests run for [`STALL_MAX`]. This many of the most expensive ones are repeated at a larger size.
const STALL_CASES: usize = 4;
const STALL_SIZE_FACTOR: usize = 5;

#[test]
#[ignore = "tier 2: slow"]
fn ten_times_the_entries_cost_about_ten_times_the_work() {
    let entries =
        std::env::var("OTTLA_SCALING_ENTRIES").map_or(ENTRIES_DEFAULT, |text| text.parse().unwrap());
    let filter = std::env::var("OTTLA_SCALING").unwrap_or_default();
    let mut fixture =
        Fixture::start(ENTRIES_DEFAULT, MEMORY_BYTES_PER_ENTRY * entries.max(ENTRIES_DEFAULT) as u64);
    let mut cases = cases::all(&mut fixture.connections);
    assert!(cases.len() > 1_000, "only {} cases were generated", cases.len());
    cases.retain(|case| case.to_string().contains(&filter));

    // Deletions come last, because they remove what the other cases name.
    let (deletions, others): (Vec<&Case>, Vec<&Case>) =
        cases.iter().partition(|case| matches!(case.api, ApiKey::DeleteTopics | ApiKey::DeleteGroups));
    let mut failures = Vec::new();
    let mut costs = check_scaling(&mut fixture, &others, entries, &mut failures);
    costs.sort_by_key(|(cpu, _)| Reverse(*cpu));
    let mut apis = HashSet::new();
    let expensive = costs.iter().filter(|(_, case)| !case.creates_logs() && apis.insert(case.api));
    for (_, case) in expensive.take(STALL_CASES) {
        let outcome = retry(&mut fixture, |fixture| {
            let cost = fixture.measure(case, STALL_SIZE_FACTOR * ENTRIES_DEFAULT);
            println!("{case}, enlarged: {cost}");
            check_isolation(fixture, &cost)
        });
        failures.extend(outcome.err().map(|failure| format!("{case}, enlarged: {failure}")));
    }
    check_scaling(&mut fixture, &deletions, entries, &mut failures);
    println!("{} cases, {:.1?} of CPU in the nodes", cases.len(), fixture.meter.total_cpu());
    assert!(failures.is_empty(), "\n{}", failures.join("\n"));
    fixture.assert_healthy();
}

/// Measures each case at both sizes, and returns the larger request's CPU time for those that pass.
fn check_scaling<'a>(
    fixture: &mut Fixture,
    cases: &[&'a Case],
    entries: usize,
    failures: &mut Vec<String>,
) -> Vec<(Duration, &'a Case)> {
    let mut costs = Vec::new();
    for &case in cases {
        let entries = match case.shape {
            // These logs stay until the end.
            _ if case.creates_logs() => ENTRIES_DEFAULT / 5,
            Shape::Existing | Shape::LongNames => ENTRIES_DEFAULT,
            Shape::Unknown | Shape::Repeated | Shape::RepeatedWithNulls => entries,
        };
        let outcome = retry(fixture, |fixture| {
            let (small, large) = (fixture.measure(case, entries / 10), fixture.measure(case, entries));
            println!("{case}: {small} | {large}");
            check_growth(case, entries, &small, &large).and_then(|()| check_isolation(fixture, &large))?;
            Ok(large.cpu)
        });
        match outcome {
            Ok(cpu) => costs.push((cpu, case)),
            Err(failure) => failures.push(format!("{case}: {failure}")),
        }
    }
    costs
}

fn retry<T>(fixture: &mut Fixture, attempt: impl Fn(&mut Fixture) -> Result<T, String>) -> Result<T, String> {
    let mut outcome = attempt(fixture);
    for _ in 1..ATTEMPTS {
        if outcome.is_ok() {
            break;
        }
        fixture.meter.wait_until_idle();
        // Too slow to do for every case.
        fixture.meter.awaits_background_work = true;
        outcome = attempt(fixture);
        fixture.meter.awaits_background_work = false;
    }
    outcome
}

fn check_growth(case: &Case, entries: usize, small: &Cost, large: &Cost) -> Result<(), String> {
    let (Some(small_bytes), Some(large_bytes)) = (small.response_bytes, large.response_bytes) else {
        return Err("the connection was closed without a response".to_owned());
    };
    if large.cpu > GROWTH_MAX * small.cpu + CPU_NOISE {
        return Err(format!("CPU time grew from {:.1?} to {:.1?}", small.cpu, large.cpu));
    }
    let bytes_per_entry = large_bytes.saturating_sub(small_bytes) / (entries - entries / 10);
    let is_distinct = matches!(case.shape, Shape::Existing | Shape::Unknown);
    if !is_distinct && bytes_per_entry > RESPONSE_BYTES_PER_ENTRY_MAX {
        return Err(format!("each entry added {bytes_per_entry} bytes to the response"));
    }
    Ok(())
}

fn check_isolation(fixture: &Fixture, cost: &Cost) -> Result<(), String> {
    if cost.stall > STALL_MAX {
        return Err(format!("another connection waited for {:.0?} of the node's CPU time", cost.stall));
    }
    if cost.memory_growth_bytes > fixture.memory_budget_bytes {
        return Err(format!("a node's anonymous memory grew by {} MiB", cost.memory_growth_bytes >> 20));
    }
    Ok(())
}
