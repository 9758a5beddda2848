//! `ottla group describe`

use clap::Args;
use client::admin::groups::{self, GroupDescription, GroupKind, GroupMember};
use diagnosis::timeline::Timeline;
use health::evidence::event_row;
use serde_json::{Value, json};

use super::offsets::{self, Offsets};
use crate::common::{Common, Session};
use crate::ui::{Column, Failure, Outcome, Output, col, escape, table, wide};
use crate::words::{count, plural, span};

#[derive(Args, Debug)]
pub(crate) struct DescribeArgs {
    #[arg(required = true, value_name = "GROUP")]
    groups: Vec<String>,
    #[command(flatten)]
    pub(crate) common: Common,
}

const PARTITIONS_SHOWN: usize = 4;
/// The latest events that the table shows, unless it is wide.
const EVENTS_SHOWN: usize = 10;
const EVENTS: &[Column] = &[col("AGO", "ago"), col("EVENT", "text")];
const GROUPS: &[Column] = &[col("GROUP", "group"), col("LAG", "lag")];
const MEMBERS: &[Column] = &[
    col("CLIENT", "client"),
    col("HOST", "host"),
    col("PARTITIONS", "partitions"),
    col("MEMBER", "member"),
    wide("INSTANCE", "instance"),
    wide("TOPICS", "topics"),
];
const OFFSETS: &[Column] = &[
    col("TOPIC", "topic"),
    col("PARTITION", "partition"),
    col("COMMITTED", "committed"),
    col("END", "end"),
    col("LAG", "lag"),
    col("PROGRESS", "progress"),
    wide("LOST", "lost"),
    wide("CLIENT", "client"),
    col("HOST", "host"),
    col("MEMBER", "member"),
];

pub(super) async fn run(session: &Session, args: &DescribeArgs) -> Result<Outcome, Failure> {
    let names: Vec<&str> = args.groups.iter().map(String::as_str).collect();
    let (mut found, mut failed) = (Vec::new(), Vec::new());
    for (_, described) in groups::describe(&session.cluster, &names).await {
        match described {
            Ok(group) => found.push(group),
            Err(error) => failed.push(error),
        }
    }
    let all_offsets: Vec<Offsets> = match session.common.output {
        Output::Name => found.iter().map(|_| Offsets::default()).collect(),
        _ => offsets::read(session, &found).await,
    };
    let (mut items, mut texts) = (Vec::new(), Vec::new());
    for (group, offsets) in found.iter().zip(all_offsets) {
        let members: Vec<Value> = group.members.iter().map(member).collect();
        let shown: Vec<Value> = members.iter().cloned().map(member_row).collect();
        let tables =
            [(MEMBERS, &shown), (OFFSETS, &offsets.rows)].into_iter().filter(|(_, rows)| !rows.is_empty());
        let is_wide = session.common.output == Output::Wide;
        let mut tables: Vec<String> = tables.map(|(columns, rows)| table(columns, rows, is_wide)).collect();
        tables.extend(offsets.timeline.as_ref().and_then(|it| timeline(it, is_wide)));
        texts.push(format!("{}\n{}", heading(group, &offsets), tables.join("\n")));
        items.push(item(group, &members, &offsets));
    }
    let outcome = Outcome::table(GROUPS, items).text(texts.join("\n"));
    Ok(failed.into_iter().fold(outcome, Outcome::failed))
}

fn heading(group: &GroupDescription, offsets: &Offsets) -> String {
    let mut text = format!("{}  {}, coordinator {}", escape(&group.group), group.state, group.coordinator);
    if !group.assignor.is_empty() {
        text.push_str(&format!(", assignor {}", escape(&group.assignor)));
    }
    if let Some(lag) = offsets.lag.filter(|_| !offsets.rows.is_empty()) {
        text.push_str(&format!(", lag {}", count(lag.unsigned_abs())));
    }
    if let lost @ 1.. = offsets.rows.iter().filter_map(|row| row["lost"].as_u64()).sum() {
        text.push_str(&format!(", {} lost to retention", count(lost)));
    }
    if let unassigned @ 1.. = offsets.rows.iter().filter(|row| row["progress"] == "unassigned").count() {
        text.push_str(&format!(", {} without an owner", plural(unassigned, "partition")));
        if let idle @ 1.. = group.members.iter().filter(|member| member.assigned.is_empty()).count() {
            text.push_str(&format!(", {}", plural(idle, "idle member")));
        }
    }
    text
}

/// Returns `None` if there is no event.
fn timeline(Timeline { since_ms, events }: &Timeline, is_wide: bool) -> Option<String> {
    let ago = |time_ms: i64| span((client::now_ms() - time_ms).max(0).unsigned_abs() / 1_000);
    let omitted = if is_wide { 0 } else { events.len().saturating_sub(EVENTS_SHOWN) };
    let row = |event| {
        let mut row = event_row(event);
        row["ago"] = ago(event.time_ms).into();
        row
    };
    let rows: Vec<Value> = events[omitted..].iter().map(row).collect();
    let more = if omitted > 0 { format!("; -o wide shows {omitted} earlier events") } else { String::new() };
    (!rows.is_empty()).then(|| {
        format!(
            "{}The timeline is complete for the last {}{more}.\n",
            table(EVENTS, &rows, is_wide),
            ago(*since_ms)
        )
    })
}

fn item(group: &GroupDescription, members: &[Value], offsets: &Offsets) -> Value {
    json!({
        "group": group.group,
        "state": group.state,
        "type": if group.kind == GroupKind::Consumer { "consumer" } else { "classic" },
        "protocol": group.protocol_type,
        "assignor": group.assignor,
        "coordinator": group.coordinator.0,
        "epoch": group.epoch,
        "members": members,
        "lag": offsets.lag,
        "offsets": offsets.rows,
        "timeline": offsets.timeline.as_ref().map(|it| it.events.iter().map(event_row).collect::<Value>()),
        "timeline_since_ms": offsets.timeline.as_ref().map(|it| it.since_ms),
    })
}

fn member(member: &GroupMember) -> Value {
    let assigned = member.assigned.iter().map(|(topic, partition)| format!("{topic}-{partition}"));
    json!({
        "member": member.member_id,
        "instance": member.instance_id,
        "client": member.client_id,
        "host": member.host.trim_start_matches('/'),
        "topics": member.topics,
        "partitions": assigned.collect::<Vec<_>>(),
    })
}

/// Shortens a member's list of partitions for the table of members. The table of offsets has the rest.
fn member_row(mut row: Value) -> Value {
    let assigned: Vec<&str> =
        row["partitions"].as_array().into_iter().flatten().filter_map(Value::as_str).collect();
    if let Some((first, rest @ [_, ..])) = assigned.split_at_checked(PARTITIONS_SHOWN) {
        let text = format!("{} and {} more", first.join(","), rest.len());
        row["partitions"] = text.into();
    }
    row
}

#[test]
fn only_the_table_shortens_an_assignment() {
    let item = member(&GroupMember {
        member_id: String::new(),
        instance_id: None,
        client_id: String::new(),
        host: String::new(),
        topics: Vec::new(),
        assigned: (0..6).map(|partition| ("t".to_owned(), partition)).collect(),
    });
    assert!(!item.to_string().contains("more"), "{item}");
    assert_eq!(member_row(item)["partitions"], "t-0,t-1,t-2,t-3 and 2 more");
}
