//! `ottla cluster balance`: what the controller is moving, and what it would move.

use client::admin::balancing::{self, limit};
use model::clamp;
use protocol::balancing::{BalancingResponse, Move};
use serde_json::{Value, json};

use crate::common::Session;
use crate::modes;
use crate::throttle::rate;
use crate::ui::{Column, Failure, Outcome, col, escape, table};
use crate::words::{plural, size};

const ON_KAFKA: &str = "`ottla partition balance` and `ottla partition moves` work with any cluster";

const SUMMARY: &[Column] = &[
    col("SELF-BALANCING", "self_balancing"),
    col("MOVING", "move_count"),
    col("PLANNED", "planned_count"),
    col("WAITING-FOR", "waiting_for"),
];
const NODES: &[Column] = &[
    col("BROKER", "broker"),
    col("MODE", "mode"),
    col("SINCE", "since"),
    col("LEADS", "leads"),
    col("REPLICAS", "replicas"),
    col("DATA", "bytes").of_bytes(),
];
const MOVES: &[Column] = &[
    col("PARTITION", "partition"),
    col("FROM", "from"),
    col("TO", "to"),
    col("REASON", "reason"),
    col("SIZE", "bytes").of_bytes(),
    col("THROTTLE", "throttle"),
];

pub(crate) async fn show(session: &Session) -> Result<Outcome, Failure> {
    let has_plan = session.common.dry_run;
    let mut report = modes::describe(session, ON_KAFKA).await?;
    if has_plan {
        report = balancing::dry_run(&session.cluster).await?;
    }
    let item = json!({
        "self_balancing": report.is_self_balancing,
        "throttle_bytes_per_second": limit(report.throttle_bytes_per_second),
        "waiting_for": report.waiting_for.as_deref(),
        "brokers": node_items(&report),
        "move_count": report.move_count,
        "moves": move_items(&report.moves),
        "planned_count": has_plan.then_some(report.planned_count),
        "planned_bytes": has_plan.then_some(report.planned_bytes),
        "planned": has_plan.then(|| move_items(&report.planned)),
    });
    Ok(Outcome::table(SUMMARY, vec![item]).text(text(&report, has_plan)))
}

fn text(report: &BalancingResponse, has_plan: bool) -> String {
    let switch = if report.is_self_balancing { "on" } else { "off" };
    let throttle = rate(report.throttle_bytes_per_second);
    let mut text =
        format!("self-balancing is {switch} (ottla.balance.enable); the default throttle is {throttle}\n");
    if let Some(reason) = &report.waiting_for {
        text.push_str(&format!("waiting: {}\n", escape(reason)));
    }
    if !report.nodes.is_empty() {
        text.push_str(&format!("\n{}", table(NODES, &node_items(report), false)));
        text.extend(report.nodes.iter().filter_map(modes::obstacle).map(|line| format!("{line}\n")));
    }
    text.push_str(&move_section(report.move_count, "moving", &report.moves));
    if has_plan {
        let bytes = size(clamp::unsigned(report.planned_bytes));
        let what = format!("would move, with {bytes} to copy");
        text.push_str(&move_section(report.planned_count, &what, &report.planned));
    }
    text
}

/// Formats a heading and a table. The controller lists only the first of `count` moves.
fn move_section(count: i32, what: &str, listed: &[Move]) -> String {
    let count = clamp::limit(count);
    let mut text = format!("\n{} {what}\n", plural(count, "partition"));
    if !listed.is_empty() {
        text.push_str(&table(MOVES, &move_items(listed), false));
    }
    if count > listed.len() {
        text.push_str(&format!("and {} more\n", count - listed.len()));
    }
    text
}

fn node_items(report: &BalancingResponse) -> Vec<Value> {
    report.nodes.iter().map(modes::item).collect()
}

fn move_items(moves: &[Move]) -> Vec<Value> {
    let item = |one: &Move| {
        json!({
            "partition": format!("{}-{}", one.topic, one.partition),
            "from": one.from,
            "to": one.to,
            "reason": &*one.reason,
            "bytes": u64::try_from(one.bytes).ok(),
            "throttle": rate(one.throttle_bytes_per_second),
            "throttle_bytes_per_second": limit(one.throttle_bytes_per_second),
        })
    };
    moves.iter().map(item).collect()
}

#[test]
fn the_report_names_obstacles_and_counts_the_moves_that_are_not_listed() {
    let node = protocol::balancing::NodeProgress {
        node_id: 4,
        state: "decommissioning".into(),
        stuck: Some("add a broker".into()),
        ..Default::default()
    };
    let one = Move { topic: "t".into(), reason: "disk".into(), bytes: 2048, ..Move::default() };
    let report = BalancingResponse {
        nodes: vec![node],
        planned_count: 3,
        planned_bytes: 4096,
        planned: vec![one],
        ..BalancingResponse::default()
    };
    let planned = text(&report, true);
    for part in
        ["is off", "broker 4 is stuck: add a broker", "would move, with 4.0 KiB", "2.0 KiB", "and 2 more"]
    {
        assert!(planned.contains(part), "{part}: {planned}");
    }
    assert!(text(&report, false).ends_with("\n0 partitions moving\n"));
}
