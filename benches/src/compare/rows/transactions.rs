//! Rows for transactions.

use super::{Figure, Row, figure, with_broker};
use crate::compare::Bench;
use crate::measure::{self, Span, TransactionPlan};
use crate::server::System;

const THROUGHPUT: Figure = figure("— transactions", "1/s", "");
const COMMIT: Figure = figure("— p99 of EndTxn", "µs", "");

pub(in crate::compare) const TRANSACTIONS: &[Row] = &[
    Row {
        key: "transactions-1",
        figures: &[
            figure("transactions of 1 record, 1 partition, 4 producers: CPU", "µs/transaction", ""),
            THROUGHPUT,
            COMMIT,
        ],
        fresh_brokers: false,
        measure: |bench, system| transactions(bench, system, 1, 1),
    },
    Row {
        key: "transactions-100",
        figures: &[
            figure("transactions of 100 records, 1 partition: CPU", "µs/transaction", ""),
            THROUGHPUT,
            COMMIT,
        ],
        fresh_brokers: false,
        measure: |bench, system| transactions(bench, system, 100, 1),
    },
    Row {
        key: "transactions-100-many",
        figures: &[
            figure("transactions of 96 records, 16 partitions: CPU", "µs/transaction", ""),
            THROUGHPUT,
            COMMIT,
        ],
        fresh_brokers: false,
        measure: |bench, system| transactions(bench, system, 96, 16),
    },
    Row {
        key: "transactions-10000",
        figures: &[
            figure("transactions of 10,000 records, 1 partition: CPU", "µs/transaction", ""),
            THROUGHPUT,
            COMMIT,
        ],
        fresh_brokers: false,
        measure: |bench, system| transactions(bench, system, 10_000, 1),
    },
    Row {
        key: "transactions-10000-many",
        figures: &[
            figure("transactions of 10,000 records, 16 partitions: CPU", "µs/transaction", ""),
            THROUGHPUT,
            COMMIT,
        ],
        fresh_brokers: false,
        measure: |bench, system| transactions(bench, system, 10_000, 16),
    },
    Row {
        key: "read-committed",
        figures: &[
            figure("consume a log of transactions, read_uncommitted: CPU", "s/GiB", ""),
            figure("— read_committed", "s/GiB", ""),
            figure("— read_committed : read_uncommitted", "", "≤ 1.05"),
        ],
        fresh_brokers: false,
        measure: read_committed,
    },
];

fn transactions(
    bench: &mut Bench,
    system: System,
    records: i32,
    partitions: i32,
) -> anyhow::Result<Vec<f64>> {
    let span = Span { duration: bench.settings.latency_duration, warm_up: bench.settings.latency_warm_up };
    with_broker(bench, system, |target, topic| {
        let plan = TransactionPlan { topic, partitions, records, producers: 4, span };
        let cost = measure::transactions(target, &plan)?;
        Ok(vec![cost.cpu_micros_per_request(), cost.requests_per_second(), cost.latency_micros(99.0)])
    })
}

fn read_committed(bench: &mut Bench, system: System) -> anyhow::Result<Vec<f64>> {
    let (log_bytes, bytes) = (bench.settings.log_bytes, bench.settings.fetch_bytes);
    with_broker(bench, system, |target, topic| {
        let report = measure::isolation(target, &topic, log_bytes, bytes)?;
        let costs = [&report.uncommitted, &report.committed].map(|cost| cost.cpu_seconds_per_gib());
        Ok(vec![costs[0], costs[1], costs[1] / costs[0]])
    })
}
