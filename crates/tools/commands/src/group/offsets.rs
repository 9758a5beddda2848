//! The offsets and lag in `ottla group describe`.

use std::collections::BTreeMap;

use client::admin::groups::{self, GroupDescription, GroupMember, GroupOffset};
use client::lag::{LogRanges, log_ranges};
use diagnosis::progress::State;
use diagnosis::timeline::Timeline;
use health::evidence::{Brokers, States, add_progress, urgency};
use model::ErrorCode;
use serde_json::{Value, json};

use crate::common::Session;
use crate::report::{wait, warn_of_gaps};

/// The lag is shown without states rather than late.
const STATES_TIMEOUT: std::time::Duration = std::time::Duration::from_secs(3);

/// A group's position in the partitions that it has committed or subscribes to.
#[derive(Debug, Default)]
pub(super) struct Offsets {
    pub(super) rows: Vec<Value>,
    /// The lag in all partitions that have a committed offset or are unassigned. `None` if one of them is unknown, or if records wait in
    /// partitions of which none has a commit.
    pub(super) lag: Option<i64>,
    /// `None` unless the coordinator keeps one.
    pub(super) timeline: Option<Timeline>,
}

/// The committed offset and the owner of each partition.
type Positions<'a> = BTreeMap<(&'a str, i32), (Option<i64>, Option<&'a GroupMember>)>;

/// Returns the offsets of each group. Reads no records, so it needs only the Describe permission.
pub(super) async fn read(session: &Session, groups: &[GroupDescription]) -> Vec<Offsets> {
    let names: Vec<&str> = groups.iter().map(|group| &*group.group).collect();
    let committed = groups::offsets_of_all(&session.cluster, &names, wait(session)).await;
    warn_of_gaps(session, "committed offsets", committed.iter().filter_map(|offsets| offsets.as_ref().err()));
    let states = states(session, &names).await;
    let all: Vec<Option<Positions<'_>>> = groups
        .iter()
        .zip(&committed)
        .map(|(group, offsets)| Some(positions(group, offsets.as_ref().ok()?, &states)))
        .collect();
    let partitions = all.iter().flatten().flat_map(BTreeMap::keys).copied().collect();
    let mut logs = log_ranges(&session.cluster, partitions, wait(session)).await;
    // The offsets of a deleted topic remain for a while.
    logs.retain(|_, log| {
        !log.as_ref().is_err_and(|error| error.code() == Some(ErrorCode::UnknownTopicOrPartition))
    });
    warn_of_gaps(session, "end offsets", logs.values().filter_map(|log| log.as_ref().err()));
    let offsets = all
        .iter()
        .zip(names)
        .map(|(positions, name)| Some(offsets(name, positions.as_ref()?, &logs, &states)));
    offsets.map(Option::unwrap_or_default).collect()
}

/// Asks the coordinators for the states of the groups' partitions. Apache Kafka has none.
pub(super) async fn states(session: &Session, groups: &[&str]) -> States {
    let Ok(metadata) = session.cluster.metadata(client::Topics::None).await else { return States::default() };
    let ids: Vec<_> = metadata.brokers.iter().map(|broker| broker.id).collect();
    Brokers { cluster: &session.cluster, ids: &ids, timeout: STATES_TIMEOUT }.states(groups).await
}

fn positions<'a>(
    group: &'a GroupDescription,
    committed: &'a [GroupOffset],
    states: &'a States,
) -> Positions<'a> {
    let committed = committed.iter().map(|it| ((&*it.topic, it.partition), (Some(it.offset), None)));
    let mut positions: Positions<'a> = committed.collect();
    for member in &group.members {
        for (topic, index) in &member.assigned {
            positions.entry((topic, *index)).or_default().1 = Some(member);
        }
    }
    for partition in states.unassigned(&group.group) {
        positions.entry((&partition.topic, partition.partition)).or_default();
    }
    positions
}

fn offsets(group: &str, positions: &Positions<'_>, logs: &LogRanges<'_>, states: &States) -> Offsets {
    let mut offsets = Offsets { rows: Vec::new(), lag: Some(0), timeline: states.timeline(group).cloned() };
    let mut sorted: Vec<_> = positions.iter().collect();
    sorted.sort_by_cached_key(|((topic, partition), _)| urgency(states.get(group, topic, *partition)));
    let mut has_records = false;
    let mut has_position = false;
    for (&(topic, partition), &(committed, owner)) in sorted {
        let Some(log) = logs.get(&(topic, partition)).map(|log| log.as_ref().ok()) else { continue };
        let end = log.map(|log| log.end);
        let state = states.get(group, topic, partition);
        // Nobody has read an unassigned partition without a commit.
        let position = committed.or(state.filter(|it| it.state == State::Unassigned).map(|_| 0));
        let lag =
            log.zip(position).map(|(log, position)| log.end.saturating_sub(position.max(log.start)).max(0));
        if position.is_some() {
            has_position = true;
            offsets.lag = offsets.lag.zip(lag).map(|(total, lag)| total.saturating_add(lag));
        }
        has_records |= log.is_none_or(|log| !log.is_empty());
        let mut row = json!({
            "topic": topic,
            "partition": partition,
            "committed": committed,
            "end": end,
            "lag": lag,
            "member": owner.map(|member| &member.member_id),
            "client": owner.map(|member| &member.client_id),
            "host": owner.map(|member| member.host.trim_start_matches('/')),
        });
        add_progress(&mut row, state);
        offsets.rows.push(row);
    }
    if has_records && !has_position {
        offsets.lag = None;
    }
    offsets
}
