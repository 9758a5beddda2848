//! Compares the floor, Ottla and Apache Kafka. Each row is measured several times on each system in turn, so
//! that background load affects all three alike.

mod bench;
pub mod commit_path;
mod contest;
mod group;
pub mod perf_test;
mod rows;
mod settings;
mod table;

use std::io::Write as _;
use std::time::Instant;

use anyhow::Context as _;

pub use contest::ContestOptions;
pub use group::Group;
pub use settings::Settings;

use crate::clock;
use crate::page_cache::Filler;
use crate::proc_stat::CpuTimes;
use crate::server::{System, ensure_disk_holds};
use bench::Bench;
use rows::Row;
use table::Measured;

/// A measurement with more CPU steal time than this is repeated, as often as the settings allow. The least
/// disturbed one is used.
const STOLEN_PERCENT_MAX: f64 = 1.0;

/// Measures the rows selected by `settings` and returns the report as Markdown. Progress goes to standard
/// error. A measurement that fails or runs out of time leaves a gap in the table, with the reason below it.
///
/// # Errors
/// When a server that all rows need does not come up.
pub fn run(settings: &Settings) -> anyhow::Result<String> {
    // At most one produce run and one deleted topic awaiting removal are on disk at a time.
    ensure_disk_holds(2 * settings.produce_bytes)?;
    let load_before = load_average();
    for system in [System::Ottla, System::Baseline].into_iter().filter(|it| settings.systems.contains(it)) {
        crate::server::binary_of(system).with_context(|| format!("failed to find or build {system}"))?;
    }
    let rows = settings.group.rows().iter().filter(|row| settings.chooses(row.key));
    let mut measured: Vec<Measured<'_>> = rows.map(Measured::new).collect();
    let mut filler = Filler::new()?;
    let mut bench = Bench::new(settings.clone());
    let deadline = clock::now() + settings.limit;
    let mut stolen_percent: f64 = 0.0;
    for turn in turns(settings, &measured) {
        let row = *measured[turn.row].row();
        eprint!("{} {}/{} {}: ", row.key, turn.pair + 1, row.pairs(settings), turn.system);
        if clock::now() >= deadline {
            eprintln!("no time left");
            let limit = settings.limit.as_secs() / 60;
            measured[turn.row]
                .fail(turn.system, format!("not measured: the limit of {limit} minutes was reached"));
            continue;
        }
        if row.fresh_brokers {
            bench.stop_kafka();
        }
        match undisturbed(&row, turn.system, &mut bench, &mut filler, deadline) {
            Ok(sample) => {
                stolen_percent = stolen_percent.max(sample.stolen_percent);
                measured[turn.row].push(turn.system, &sample.figures);
            }
            Err(error) => {
                eprintln!("{error:#}");
                // After a failure it is unknown which brokers are still running.
                bench.stop_cluster();
                measured[turn.row].fail(turn.system, format!("{error:#}"));
            }
        }
        std::io::stderr().flush().ok();
    }
    let conditions = format!(
        "load average {load_before} before, {} after; up to {stolen_percent:.1} % steal time",
        load_average()
    );
    Ok(table::render(settings, &measured, &conditions))
}

/// The result of one measurement.
struct Sample {
    figures: Vec<f64>,
    stolen_percent: f64,
}

/// Measures a row, repeating a limited number of times while the CPU steal time is high.
fn undisturbed(
    row: &Row,
    system: System,
    bench: &mut Bench,
    filler: &mut Filler,
    deadline: Instant,
) -> anyhow::Result<Sample> {
    let mut best: Option<Sample> = None;
    for repetition in 0..=bench.settings.repetitions_max {
        if repetition > 0 && clock::now() >= deadline {
            break;
        }
        // Flush the previous measurement's dirty pages, so that this one does not wait for them.
        rustix::fs::sync();
        filler.fill()?;
        let before = CpuTimes::now()?;
        let figures = (row.measure)(bench, system)?;
        let stolen_percent = CpuTimes::now()?.stolen_percent_since(before);
        eprintln!("{figures:.2?}, {stolen_percent:.1} % stolen");
        if best.as_ref().is_none_or(|best| stolen_percent < best.stolen_percent) {
            best = Some(Sample { figures, stolen_percent });
        }
        if stolen_percent <= STOLEN_PERCENT_MAX {
            break;
        }
    }
    best.context("nothing was measured")
}

/// One measurement.
#[derive(Clone, Copy, Debug)]
struct Turn {
    row: usize,
    pair: usize,
    system: System,
}

/// Orders the measurements. Systems alternate within each row, except that a system whose brokers are reused
/// runs all its rows before the next.
fn turns(settings: &Settings, measured: &[Measured<'_>]) -> Vec<Turn> {
    let mut turns = Vec::new();
    for (row, measured) in measured.iter().enumerate() {
        let has_figure = |system: &&System| {
            settings.group.has(**system) && (!measured.row().fresh_brokers || **system != System::Floor)
        };
        for pair in 0..measured.row().pairs(settings) {
            turns.extend(settings.systems.iter().filter(has_figure).map(|&system| Turn {
                row,
                pair,
                system,
            }));
        }
    }
    turns.sort_by_key(|turn| {
        let keeps_brokers = settings.group.keeps_brokers(measured[turn.row].row());
        keeps_brokers.then_some((turn.pair, turn.system as usize, turn.row))
    });
    turns
}

/// The first three fields of `/proc/loadavg`.
fn load_average() -> String {
    let text = std::fs::read_to_string("/proc/loadavg").unwrap_or_default();
    text.split_ascii_whitespace().take(3).collect::<Vec<_>>().join(" ")
}
