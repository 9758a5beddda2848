//! Rows for compaction and retention.

use super::{Row, figure};
use crate::compare::Bench;
use crate::measure::{self, Span};
use crate::server::System;

pub(in crate::compare) const LOG_LIFE: &[Row] = &[
    Row {
        key: "compaction",
        figures: &[
            figure("compaction, one thread, 128 MiB, 1 KiB records, 100,000 keys", "MiB of log/s", "≥ 300"),
            figure("— CPU", "s/GiB of log", ""),
        ],
        fresh_brokers: true,
        measure: compaction,
    },
    Row {
        key: "compaction-beside",
        figures: &[
            figure("produce at 10,000/s, acks=1: p99", "µs", ""),
            figure("— during unthrottled compaction", "µs", ""),
            figure("— ratio to the undisturbed run", "", "≤ 2"),
        ],
        fresh_brokers: true,
        measure: beside,
    },
    Row {
        key: "retention",
        figures: &[figure("retention check of 10,000 partitions: CPU", "ms", "≤ 50")],
        fresh_brokers: true,
        measure: retention,
    },
];

fn compaction(bench: &mut Bench, system: System) -> anyhow::Result<Vec<f64>> {
    let report = measure::compaction(system, bench.settings.compaction_bytes)?;
    Ok(vec![report.mib_per_second, report.cpu_seconds_per_gib])
}

fn beside(bench: &mut Bench, system: System) -> anyhow::Result<Vec<f64>> {
    let settings = &bench.settings;
    let span = Span { duration: settings.latency_duration, warm_up: settings.latency_warm_up };
    let report = measure::produce_beside_compaction(system, settings.compaction_beside_bytes, span)?;
    Ok(vec![report.alone, report.beside, report.beside / report.alone])
}

fn retention(bench: &mut Bench, system: System) -> anyhow::Result<Vec<f64>> {
    let taken = measure::retention_pass(system, bench.settings.idle_partitions)?;
    Ok(vec![taken.as_secs_f64() * 1e3])
}
