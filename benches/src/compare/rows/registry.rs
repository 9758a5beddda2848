//! Rows for the schema registry. Apache Kafka has none.

use super::{Row, figure};
use crate::compare::Bench;
use crate::measure;
use crate::server::System;

pub(in crate::compare) const REGISTRY: &[Row] = &[
    Row {
        key: "lookup",
        figures: &[figure("schema look-up by id: CPU", "µs/request", "≤ 2 × floor")],
        fresh_brokers: false,
        measure: lookup,
    },
    Row {
        key: "load",
        figures: &[
            figure("first request after a restart, which loads all versions", "s", "≤ 2 for 100,000"),
            figure("— memory", "MiB", ""),
            figure("— ratio to the size of their texts", "", "≤ 3"),
        ],
        fresh_brokers: true,
        measure: load,
    },
];

fn lookup(bench: &mut Bench, system: System) -> anyhow::Result<Vec<f64>> {
    Ok(vec![measure::schema_lookups(system, bench.settings.small_requests)?])
}

fn load(bench: &mut Bench, system: System) -> anyhow::Result<Vec<f64>> {
    let report = measure::schema_load(system, bench.settings.schema_versions)?;
    let memory = report.memory_bytes as f64;
    Ok(vec![report.duration.as_secs_f64(), memory / f64::from(1 << 20), memory / report.text_bytes as f64])
}
