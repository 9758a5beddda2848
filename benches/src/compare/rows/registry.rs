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
            figure("kill -9, exec to the look-up of the last version", "s", "≤ 2 for 100,000"),
            figure("— memory", "MiB", ""),
            figure("— ratio to the size of their texts", "", "≤ 3"),
        ],
        fresh_brokers: true,
        measure: load,
    },
    Row {
        key: "validation",
        figures: &[
            figure("produce with id validation: CPU, relative to none", "", "≤ 1.1"),
            figure("— added per record", "ns", ""),
            figure("produce with Avro payload validation: CPU, relative to none", "", ""),
            figure("— added per record", "ns", ""),
            figure("produce with Protobuf payload validation: CPU, relative to none", "", ""),
            figure("— added per record", "ns", ""),
            figure("produce with JSON Schema payload validation: CPU, relative to none", "", ""),
            figure("— added per record", "ns", ""),
        ],
        fresh_brokers: true,
        measure: validation,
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

fn validation(bench: &mut Bench, system: System) -> anyhow::Result<Vec<f64>> {
    let costs = measure::schema_validation(system, bench.settings.produce_bytes)?;
    // A smoke run may take less than one tick of CPU time.
    Ok(costs.into_iter().flat_map(|[without, with]| [with / without.max(1.0), with - without]).collect())
}
