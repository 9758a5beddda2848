//! Reads the coordinators' reports about their groups, page by page, and formats them.

use std::cmp::Reverse;
use std::collections::{BTreeMap, HashMap, HashSet};

use client::ClientError;
use client::text::{plural, span};
use diagnosis::progress::{self, Group, Page, Partition, State};
use diagnosis::timeline::{Change, Direction, Event, Jump, Kind, Process, Rebalance, Timeline, TopicChange};
use futures_util::future::join_all;
use model::BrokerId;
use protocol::diagnostics::DiagnosticsRequest;
use protocol::{UnknownTags, tags};
use serde_json::{Value, json};

use super::{Brokers, Reports};

/// A listing ends after this many pages of each broker. The worst groups come first.
const LISTED_PAGES_MAX: usize = 5;
/// Groups that one request names.
const NAMES_MAX: usize = 500;

/// The reports of all coordinators.
#[derive(Debug, Default)]
pub struct GroupReports {
    /// The worst first.
    pub groups: Vec<Group>,
    /// The brokers that judge their groups. Apache Kafka does not.
    pub coordinators: HashSet<BrokerId>,
    pub errors: Vec<(BrokerId, ClientError)>,
    /// Whether a broker has further groups with findings.
    pub is_cut: bool,
    /// See [`Page`].
    pub unfollowed: usize,
    pub read_topics: HashSet<String>,
}

impl Brokers<'_> {
    /// Reads the reports of the named groups in full. Without names, lists the groups that have members or are notable.
    pub async fn groups(self, names: &[&str]) -> GroupReports {
        let mut requests = Vec::new();
        for id in self.ids {
            requests.push(self.groups_of(*id, names));
        }
        let Reports { of_brokers, errors } = Reports::of(self.ids, join_all(requests).await);
        let mut reports = GroupReports { errors, ..GroupReports::default() };
        for (id, page) in of_brokers {
            reports.coordinators.insert(id);
            reports.is_cut |=
                page.next.is_some() && page.groups.last().is_some_and(|it| !it.partitions.is_empty());
            reports.unfollowed += page.unfollowed;
            reports.read_topics.extend(page.read_topics);
            reports.groups.extend(page.groups);
        }
        // A group may appear on two pages, or move between two requests.
        let mut seen = HashSet::new();
        reports.groups.retain(|group| seen.insert(group.id.clone()));
        reports.groups.sort_by_cached_key(|group| (group.rank().is_none(), group.rank()));
        reports
    }

    /// Like [`Self::groups`], indexed. A coordinator that fails leaves its groups without states.
    pub async fn states(self, names: &[&str]) -> States {
        States::new(self.groups(names).await.groups)
    }

    /// Returns one broker's pages joined.
    async fn groups_of(self, id: BrokerId, names: &[&str]) -> Result<Option<Page>, ClientError> {
        let mut joined = Page::default();
        let pages_max = if names.is_empty() { LISTED_PAGES_MAX } else { NAMES_MAX };
        for first in (0..names.len().max(1)).step_by(NAMES_MAX) {
            let names = names.iter().skip(first).take(NAMES_MAX).map(|name| (*name).into()).collect();
            let mut request = DiagnosticsRequest {
                section: progress::SECTION.into(),
                names,
                ..DiagnosticsRequest::default()
            };
            for _ in 0..pages_max {
                let Some(page) = self.read_one::<Page>(id, &request).await? else { return Ok(None) };
                joined.groups.extend(page.groups);
                joined.read_topics.extend(page.read_topics);
                joined.unfollowed = page.unfollowed;
                joined.next = page.next;
                let Some(next) = page.next else { break };
                request.unknown_tags = UnknownTags::of(tags::PAGE_START, &next);
            }
        }
        Ok(Some(joined))
    }
}

/// The states of partitions, by group, topic and index, and the groups' timelines.
#[derive(Debug, Default)]
pub struct States(HashMap<String, Indexed>);

#[derive(Debug)]
struct Indexed {
    partitions: BTreeMap<(String, i32), Partition>,
    timeline: Option<Timeline>,
    has_hidden_topics: bool,
}

impl States {
    #[must_use]
    pub fn new(groups: Vec<Group>) -> Self {
        let index = |Group { id, partitions, timeline, has_hidden_topics, .. }| {
            let partitions =
                partitions.into_iter().map(|it| ((it.topic.clone(), it.partition), it)).collect();
            (id, Indexed { partitions, timeline, has_hidden_topics })
        };
        Self(groups.into_iter().map(index).collect())
    }

    #[must_use]
    pub fn get(&self, group: &str, topic: &str, partition: i32) -> Option<&Partition> {
        self.0.get(group)?.partitions.get(&(topic.to_owned(), partition))
    }

    pub fn of_group(&self, group: &str) -> impl Iterator<Item = &Partition> + use<'_> {
        self.0.get(group).into_iter().flat_map(|it| it.partitions.values())
    }

    /// Returns the partitions that the group subscribes to, but that none of its members owns.
    pub fn unassigned(&self, group: &str) -> impl Iterator<Item = &Partition> + use<'_> {
        self.of_group(group).filter(|it| it.state == State::Unassigned)
    }

    /// Returns whether the group reads topics that the caller may not describe, or `None` if its coordinator has not reported.
    #[must_use]
    pub fn has_hidden_topics(&self, group: &str) -> Option<bool> {
        Some(self.0.get(group)?.has_hidden_topics)
    }

    #[must_use]
    pub fn timeline(&self, group: &str) -> Option<&Timeline> {
        self.0.get(group)?.timeline.as_ref()
    }
}

/// Returns a key that sorts the worst partition first, and keeps the order of the healthy ones.
#[must_use]
pub fn urgency(partition: Option<&Partition>) -> (State, Reverse<i64>) {
    partition.map_or((State::Reading, Reverse(0)), |it| (it.state.min(State::Reading), Reverse(it.lost)))
}

/// Adds the worst state of `partitions`, the records that they have lost, and whether any needs attention, to a row of output.
pub fn add_progress<'a>(row: &mut Value, partitions: impl IntoIterator<Item = &'a Partition>) {
    let summary = partitions
        .into_iter()
        .map(|it| (it.state, it.lost, it.needs_attention()))
        .reduce(|a, b| (a.0.min(b.0), a.1.saturating_add(b.1), a.2 || b.2));
    row["progress"] = json!(summary.map(|(state, ..)| state.name()));
    row["lost"] = json!(summary.map(|(_, lost, _)| lost));
    row["needs_attention"] = json!(summary.map(|(.., needs_attention)| needs_attention));
}

/// Formats an event for `ottla group describe` and the console: its fields, and a sentence as `text`.
#[must_use]
pub fn event_row(event: &Event) -> Value {
    let mut row = json!(event);
    row["text"] = describe(&event.kind).into();
    row
}

pub(crate) fn describe(event: &Kind) -> String {
    let client = |Process { client_id, address }: &Process| {
        format!("Client {}", crate::naming::named(client_id, address))
    };
    match event {
        Kind::Joined(process) => format!("{} joined", client(process)),
        Kind::Left(departure) => {
            format!("{} left{}", client(&departure.process), crate::naming::circumstances(departure))
        }
        Kind::Rebalanced(rebalance) => describe_rebalance(rebalance),
        Kind::Jumped(jump) => describe_jump(jump),
        Kind::TopicChanged(change) => describe_topic_change(change),
        Kind::Other => "An event of a newer release".to_owned(),
    }
}

fn describe_rebalance(Rebalance { reason, client_reason, duration_ms, members }: &Rebalance) -> String {
    let words = client_reason.as_ref().map_or_default(|words| format!(", saying \"{words}\""));
    let Some((ms, members)) = duration_ms.zip(*members) else {
        return format!("A rebalance began: {reason}{words}");
    };
    let duration = if ms < 10_000 { format!("{ms} ms") } else { span(ms.unsigned_abs() / 1_000) };
    format!("Rebalanced to {} in {duration}: {reason}{words}", plural(members, "member"))
}

fn describe_topic_change(TopicChange { topic, change, partitions, settings }: &TopicChange) -> String {
    let partitions = plural(model::clamp::limit(*partitions), "partition");
    match change {
        Change::Created => format!("Topic {topic} was created with {partitions}"),
        Change::Deleted => format!("Topic {topic} was deleted"),
        Change::PartitionsAdded => format!("Topic {topic} grew to {partitions}"),
        Change::SettingsChanged => format!("Settings of topic {topic} changed: {settings}"),
        Change::Other => format!("Topic {topic} changed"),
    }
}

fn describe_jump(Jump { direction, topic, partition, from, to, count }: &Jump) -> String {
    let what = match direction {
        Direction::Backwards => format!("moved back from {from} to {to}"),
        Direction::Forwards => {
            format!("jumped from {from} to {to}, past offsets that the group had not fetched")
        }
        Direction::ResetForwards => format!("was moved from {from} to {to} by a client that is no member"),
        Direction::PastEnd => format!("is {to}, past the log's end at {from}"),
    };
    let others = if *count > 1 { format!(" (and {} more in this topic)", count - 1) } else { String::new() };
    format!("The offset of {topic}-{partition} {what}{others}")
}
