//! Metrics of all kinds of groups, named as by `kafka_exporter`, and their lag in time.

use std::collections::HashMap;
use std::sync::Arc;

use config::keys;
use coordinator::group::GroupSnapshot;
use metadata::MetadataImage;
use metric_catalog::Collector;
use metric_catalog::catalog::{self, Metric};
use metric_catalog::families::Families;
use model::Offset;
use node::Node;
use timebase::Now;

use crate::Groups;
use crate::lag::{LagMeter, Lookups, Survey, measured_partitions};
use crate::progress::{Part, Sampler};

#[derive(Debug)]
pub(crate) struct GroupCollector {
    service: Arc<Groups>,
    lag: LagMeter,
}

impl GroupCollector {
    pub(crate) fn new(service: Arc<Groups>) -> Self {
        let lag = LagMeter::new(service.progress.memory.bytes_max(Part::MetricTimestamps));
        Self { service, lag }
    }
}

impl Collector for GroupCollector {
    fn collect(&mut self, Now { wall: now, .. }: Now, families: &mut Families) {
        if !families.has_details() {
            return;
        }
        let service = &*self.service;
        let node = &*service.node;
        let rebalances = service.coordinator.rebalances();
        families.set(catalog::CLASSIC_REBALANCES, &[], rebalances.classic());
        families.set(catalog::CONSUMER_REBALANCES, &[], rebalances.consumer());
        let survey = Survey::take(service);
        let image = node.image();
        let mut lookups = self.lag.begin(&survey, now);
        let mut sampler = Sampler::new(service, &survey);
        let mut counts = Counts::default();
        let coordinator = node.node_id.to_string();
        service.coordinator.visit_groups(|group| {
            counts.add(&group);
            // Kafka would have forgotten it, so it gets no series on which an alert could fire.
            if group.is_dormant {
                return;
            }
            let group = survey.complete(group);
            families.set(
                catalog::GROUP_MEMBERS,
                &[&group.group_id],
                group.members + usize::from(group.is_attended),
            );
            let labels = [&*group.group_id, group.group_type, group.state, &*coordinator];
            families.set(catalog::GROUP_INFO, &labels, 1);
            collect_offsets(node, &image, &group, &mut lookups, families);
            collect_states(&service.progress.report(&sampler.sample(&group)), families);
        });
        counts.collect(families);
        service.progress.memory.set(Part::MetricTimestamps, self.lag.bytes());
    }
}

fn collect_states(group: &diagnosis::progress::Group, families: &mut Families) {
    let mut states = HashMap::<_, usize>::new();
    let mut topics = HashMap::<_, (i64, bool)>::new();
    for partition in &group.partitions {
        *states.entry((&*partition.topic, partition.state.name())).or_default() += 1;
        let (lost, needs_attention) = topics.entry(&*partition.topic).or_default();
        *lost = lost.saturating_add(partition.lost);
        *needs_attention |= partition.needs_attention();
    }
    for ((topic, state), count) in states {
        families.set(catalog::GROUP_PARTITIONS, &[&group.id, topic, state], count);
    }
    for (topic, (lost, needs_attention)) in topics {
        families.set(catalog::GROUP_LOST, &[&group.id, topic], lost);
        families.set(catalog::GROUP_NEEDS_ATTENTION, &[&group.id, topic], needs_attention);
    }
}

#[derive(Default)]
struct Counts {
    /// By type and state.
    groups: HashMap<(&'static str, &'static str), usize>,
    offsets: usize,
}

impl Counts {
    fn add(&mut self, group: &GroupSnapshot) {
        *self.groups.entry((group.group_type, group.state)).or_default() += 1;
        self.offsets += group.offsets.len();
    }

    fn count(&self, is_counted: impl Fn(&str, &str) -> bool) -> usize {
        self.groups.iter().filter(|((kind, state), _)| is_counted(kind, state)).map(|(_, count)| count).sum()
    }

    fn collect(&self, families: &mut Families) {
        families.set(catalog::GROUPS, &[], self.count(|kind, _| kind == "classic"));
        let states: [(&'static Metric, &str); 5] = [
            (catalog::GROUPS_STABLE, "Stable"),
            (catalog::GROUPS_PREPARING, "PreparingRebalance"),
            (catalog::GROUPS_COMPLETING, "CompletingRebalance"),
            (catalog::GROUPS_EMPTY, "Empty"),
            (catalog::GROUPS_DEAD, "Dead"),
        ];
        for (metric, state) in states {
            families.set(metric, &[], self.count(|kind, it| kind == "classic" && it == state));
        }
        families.set(catalog::GROUP_OFFSETS, &[], self.offsets);
        families.set(catalog::OFFSETS, &[], self.offsets);
        self.collect_types(families);
    }

    /// By type, and for each type by every state that its groups can be in: a state without groups is reported as 0.
    fn collect_types(&self, families: &mut Families) {
        let types: [(&'static Metric, &str, &[&str]); 4] = [
            (
                catalog::CLASSIC_GROUPS,
                "classic",
                &["PreparingRebalance", "CompletingRebalance", "Stable", "Empty", "Dead"],
            ),
            (catalog::CONSUMER_GROUPS, "consumer", &["Empty", "Assigning", "Reconciling", "Stable", "Dead"]),
            (catalog::SHARE_GROUPS, "share", &["Empty", "Stable", "Dead"]),
            (
                catalog::STREAMS_GROUPS,
                "streams",
                &["Empty", "NotReady", "Assigning", "Reconciling", "Stable", "Dead"],
            ),
        ];
        for (metric, name, states) in types {
            families.set(catalog::GROUPS_BY_PROTOCOL, &[name], self.count(|kind, _| kind == name));
            for &state in states {
                families.set(metric, &[state], self.count(|kind, it| kind == name && it == state));
            }
        }
    }
}

/// Sums over the partitions of one topic.
#[derive(Default)]
struct TopicTotals {
    offsets: i64,
    lag: Option<i64>,
    /// The largest lag in time.
    seconds: Option<f64>,
}

fn collect_offsets(
    node: &Node,
    image: &MetadataImage,
    group: &GroupSnapshot,
    lookups: &mut Lookups<'_>,
    families: &mut Families,
) {
    let has_partitions = node.config.get_bool(keys::OTTLA_METRICS_GROUP_PARTITIONS_ENABLE);
    let mut sums: HashMap<&Arc<str>, TopicTotals> = HashMap::new();
    let partitions = measured_partitions(group, image).into_iter();
    // A negative offset is no position: such a commit only stores metadata.
    let partitions = partitions.filter(|(.., committed)| committed.is_none_or(|offset| offset.0 >= 0));
    for (topic, index, committed) in partitions.filter(|(topic, ..)| image.topic(topic).is_some()) {
        let position = committed.unwrap_or(Offset::ZERO);
        let (lag, seconds) = lookups.lag(node, image, &group.group_id, (topic, index), position).unzip();
        let seconds = seconds.flatten();
        let sum = sums.entry(topic).or_default();
        // Clients may commit any number.
        sum.offsets = sum.offsets.saturating_add(position.0);
        sum.lag = sum.lag.into_iter().chain(lag).reduce(i64::saturating_add);
        sum.seconds = sum.seconds.into_iter().chain(seconds).reduce(f64::max);
        if !has_partitions {
            continue;
        }
        let number = index.to_string();
        let labels = [&*group.group_id, &**topic, &*number];
        if let Some(committed) = committed {
            families.set(catalog::GROUP_OFFSET, &labels, committed.0);
        }
        if let Some(lag) = lag {
            families.set(catalog::GROUP_LAG, &labels, lag);
        }
        if let Some(seconds) = seconds {
            families.set(catalog::GROUP_LAG_SECONDS, &labels, seconds);
            families.set(catalog::GROUP_LAG_MS, &labels, seconds * 1e3);
        }
    }
    families.set(catalog::GROUP_TOPICS, &[&group.group_id], sums.len());
    for (topic, sum) in sums {
        let labels = [&*group.group_id, &**topic];
        families.set(catalog::GROUP_OFFSET_SUM, &labels, sum.offsets);
        if let Some(lag) = sum.lag {
            families.set(catalog::GROUP_LAG_SUM, &labels, lag);
        }
        if let Some(seconds) = sum.seconds {
            families.set(catalog::GROUP_LAG_SECONDS_MAX, &labels, seconds);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use metric_catalog::dialect::Dialect;

    #[test]
    fn groups_are_counted_by_state() {
        let group = |state, offsets: &[i64]| GroupSnapshot {
            group_id: "g".into(),
            group_type: "classic",
            state,
            members: 1,
            offsets: offsets.iter().map(|offset| ("t".into(), 0, Offset(*offset))).collect(),
            ..GroupSnapshot::default()
        };
        let mut families = Families::new(Dialect::Kafka);
        let mut counts = Counts::default();
        [group("Stable", &[1, 2]), group("Empty", &[3]), group("Stable", &[])]
            .iter()
            .for_each(|it| counts.add(it));
        counts.collect(&mut families);
        let text = families.encode().into_text();
        for (metric, count) in [
            (catalog::GROUPS, 3),
            (catalog::GROUPS_STABLE, 2),
            (catalog::GROUPS_EMPTY, 1),
            (catalog::GROUPS_DEAD, 0),
            (catalog::GROUP_OFFSETS, 3),
        ] {
            assert!(text.contains(&format!("\n{} {count}\n", metric.name)), "{text}");
        }
    }
}
