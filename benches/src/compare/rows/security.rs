//! Rows for TLS and ACLs.

use super::{LARGE, Row, figure, large, throughput};
use crate::batch::BatchShape;
use crate::compare::Bench;
use crate::measure::{self, FetchPlan, ProducePlan};
use crate::server::System;

pub(in crate::compare) const SECURITY: &[Row] = &[
    Row {
        key: "tls-produce",
        figures: &[
            figure(
                "produce over TLS 1.3, acks=1, 64 KiB batches: CPU",
                "s/GiB",
                "≤ 1.3 × floor, ≤ 0.5 × Kafka",
            ),
            figure("— throughput", "MiB/s", ""),
        ],
        fresh_brokers: false,
        measure: tls_produce,
    },
    Row {
        key: "tls-consume",
        figures: &[
            figure("consume over TLS 1.3, 1 MiB per fetch: CPU", "s/GiB", "≤ 1.3 × floor, ≤ 0.5 × Kafka"),
            figure("— throughput", "MiB/s", ""),
        ],
        fresh_brokers: false,
        measure: tls_consume,
    },
    Row {
        key: "handshakes",
        figures: &[
            figure("TLS 1.3 handshakes, 4 clients at a time: CPU", "µs each", ""),
            figure("— rate", "a second", ""),
        ],
        fresh_brokers: false,
        measure: handshakes,
    },
    Row {
        key: "tls-memory",
        figures: &[figure("an idle TLS connection: RSS", "KiB", "≤ 30")],
        fresh_brokers: false,
        measure: tls_memory,
    },
    Row {
        key: "acls",
        figures: &[
            figure("1 KiB request with one record, an authorizer without ACLs: CPU", "µs/request", ""),
            figure("— with 10,000 ACLs", "µs/request", "no difference"),
        ],
        fresh_brokers: false,
        measure: acls,
    },
];

fn tls_produce(bench: &mut Bench, system: System) -> anyhow::Result<Vec<f64>> {
    Ok(throughput(&measure::produce_through_tls(system, &large(bench, String::new()))?))
}

fn tls_consume(bench: &mut Bench, system: System) -> anyhow::Result<Vec<f64>> {
    let plan = FetchPlan {
        topic: String::new(),
        shape: LARGE,
        log_bytes: bench.settings.log_bytes,
        fetch_bytes: 1 << 20,
        connections: 1,
        bytes: bench.settings.fetch_bytes,
    };
    Ok(throughput(&measure::fetch_through_tls(system, &plan)?))
}

fn handshakes(bench: &mut Bench, system: System) -> anyhow::Result<Vec<f64>> {
    let cost = measure::handshakes(system, bench.settings.small_requests / 20)?;
    Ok(vec![cost.cpu_micros_per_request(), cost.requests_per_second()])
}

fn tls_memory(_: &mut Bench, system: System) -> anyhow::Result<Vec<f64>> {
    Ok(vec![measure::memory_of_tls(system, 1_000)?])
}

fn acls(bench: &mut Bench, system: System) -> anyhow::Result<Vec<f64>> {
    if system == System::Floor {
        return Ok(Vec::new());
    }
    let plan = ProducePlan {
        partitions: 16,
        shape: BatchShape::single(1024),
        connections: 16,
        in_flight: 1,
        requests: bench.settings.small_requests,
        ..large(bench, String::new())
    };
    let costs = measure::produce_with_acls(system, &plan)?;
    Ok(costs.iter().map(measure::Cost::cpu_micros_per_request).collect())
}
