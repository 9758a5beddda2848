//! Rows for consumer groups with the KIP-848 protocol.

use super::{Row, figure, with_broker};
use crate::compare::Bench;
use crate::measure::{self, MemberEnd};
use crate::server::System;

pub(in crate::compare) const CONSUMER_GROUPS: &[Row] = &[
    Row {
        key: "idle-members",
        figures: &[figure("5,000 idle members, heartbeats every 5 s: CPU", "% of a core", "≤ 3")],
        fresh_brokers: false,
        measure: idle_members,
    },
    Row {
        key: "hand-over",
        figures: &[
            figure("a member leaves: its successor's first record", "ms", ""),
            figure("— a member dies, 1 s session timeout", "ms", ""),
        ],
        fresh_brokers: true,
        measure: hand_over,
    },
    Row {
        key: "large-group",
        figures: &[
            figure("a member joins 1,000 others on 10,000 partitions: time until stable", "ms", "≤ 2,000"),
            figure("— CPU, without heartbeats", "ms", ""),
        ],
        fresh_brokers: true,
        measure: large_group,
    },
];

fn idle_members(bench: &mut Bench, system: System) -> anyhow::Result<Vec<f64>> {
    let (members, duration) = (bench.settings.groups / 2, bench.settings.heartbeats_duration);
    with_broker(bench, system, |target, topic| {
        let cost = measure::idle_consumers(target, &topic, members, duration)?;
        Ok(vec![100.0 * cost.cpu.as_secs_f64() / cost.report.elapsed.as_secs_f64()])
    })
}

fn hand_over(_: &mut Bench, system: System) -> anyhow::Result<Vec<f64>> {
    let millis = |end| anyhow::Ok(measure::hand_over(system, end)?.as_secs_f64() * 1e3);
    Ok(vec![millis(MemberEnd::Leaves)?, millis(MemberEnd::Dies)?])
}

fn large_group(bench: &mut Bench, system: System) -> anyhow::Result<Vec<f64>> {
    let partitions = usize::try_from(bench.settings.idle_partitions)?;
    let report = measure::large_group(system, partitions / 10, partitions)?;
    Ok([report.until_stable, report.cpu].map(|time| time.as_secs_f64() * 1e3).to_vec())
}
