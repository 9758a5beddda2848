//! Rows for share groups (KIP-932).

use super::{Row, figure, with_broker};
use crate::compare::Bench;
use crate::measure;
use crate::server::System;

pub(in crate::compare) const SHARE_GROUPS: &[Row] = &[
    Row {
        key: "members-1",
        figures: &[
            figure("1 member on one partition: CPU", "µs/record", "≤ 0.3 × Kafka"),
            figure("— rate", "records/s", ""),
        ],
        fresh_brokers: false,
        measure: |bench, system| throughput(bench, system, 1),
    },
    Row {
        key: "members-10",
        figures: &[
            figure("10 members on one partition: CPU", "µs/record", "≤ 0.3 × Kafka"),
            figure("— rate", "records/s", ""),
        ],
        fresh_brokers: false,
        measure: |bench, system| throughput(bench, system, 10),
    },
    Row {
        key: "members-100",
        figures: &[
            figure("100 members on one partition: CPU", "µs/record", "≤ 0.3 × Kafka"),
            figure("— rate", "records/s", ""),
        ],
        fresh_brokers: false,
        measure: |bench, system| throughput(bench, system, 100),
    },
    Row {
        key: "delivery",
        figures: &[
            figure("1,000 records/s, one by one, to 10 members: p50 from produce to delivery", "ms", ""),
            figure("— p99", "ms", ""),
            figure("— CPU", "µs/record", ""),
        ],
        fresh_brokers: false,
        measure: delivery,
    },
];

fn throughput(bench: &mut Bench, system: System, members: usize) -> anyhow::Result<Vec<f64>> {
    let records = bench.settings.shared_records;
    with_broker(bench, system, |target, topic| {
        let cost = measure::share_throughput(target, &topic, members, records)?;
        Ok(vec![cost.cpu_micros_per_request(), cost.requests_per_second()])
    })
}

fn delivery(bench: &mut Bench, system: System) -> anyhow::Result<Vec<f64>> {
    let times = [bench.settings.latency_warm_up, bench.settings.latency_duration];
    with_broker(bench, system, |target, topic| {
        let cost = measure::share_latency(target, &topic, 10, 1_000, times)?;
        let millis = |percentile| cost.latency_micros(percentile) / 1e3;
        Ok(vec![millis(50.0), millis(99.0), cost.cpu_micros_per_request()])
    })
}
