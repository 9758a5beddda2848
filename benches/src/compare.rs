//! Floor, Ottla and Apache Kafka side by side: every row is measured in turn on each of them, several times, so that
//! what else the machine does meets all three alike.

mod bench;
mod group;
pub mod perf_test;
mod rows;
mod settings;
mod table;

use std::io::Write as _;
use std::time::Instant;

use anyhow::Context as _;

pub use group::Group;
pub use settings::Settings;

use crate::clock;
use crate::page_cache::Filler;
use crate::proc_stat::Processors;
use crate::server::{System, ensure_disk_holds};
use bench::Bench;
use rows::Row;
use table::Measured;

/// A measurement during which the host took more of the processors away is repeated, as often as the settings allow; the one that was disturbed
/// least counts.
const STOLEN_PERCENT_MAX: f64 = 1.0;

/// Measures all rows that `settings` choose and returns the report as Markdown. Progress goes to standard error; what
/// one system fails at is a gap in the table, with the reason below it, and so is what there was no time for.
///
/// # Errors
/// When a server that all rows need does not come up.
pub fn run(settings: &Settings) -> anyhow::Result<String> {
    // Nothing holds more than one produce run and what a deleted topic has not given back yet.
    ensure_disk_holds(2 * settings.produce_bytes)?;
    let load_before = load_average();
    for system in [System::Ottla, System::Baseline].into_iter().filter(|it| settings.systems.contains(it)) {
        crate::server::binary_of(system).with_context(|| format!("the program of {system}"))?;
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
            measured[turn.row].fail(turn.system, format!("not measured: {limit} minutes were over"));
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
                // Nobody knows which of its brokers still run.
                bench.stop_cluster();
                measured[turn.row].fail(turn.system, format!("{error:#}"));
            }
        }
        std::io::stderr().flush().ok();
    }
    let conditions = format!(
        "load average {load_before} before, {} after; the host took away up to {stolen_percent:.1} % of the processors",
        load_average()
    );
    Ok(table::render(settings, &measured, &conditions))
}

/// What was measured once.
struct Sample {
    figures: Vec<f64>,
    stolen_percent: f64,
}

/// Measures a row until the host leaves the processors alone meanwhile, within reason.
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
        // What the one before left unwritten is not this one's to wait for.
        rustix::fs::sync();
        filler.fill()?;
        let before = Processors::now()?;
        let figures = (row.measure)(bench, system)?;
        let stolen_percent = Processors::now()?.stolen_percent_since(before);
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

/// Systems alternate in each row; where brokers are kept, they alternate with all their rows.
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
