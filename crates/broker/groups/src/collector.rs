//! Metrics of all kinds of groups, named as by `kafka_exporter`, and their lag in time.

use std::collections::HashMap;
use std::sync::Arc;

use coordinator::group::GroupSnapshot;
use metadata::MetadataImage;
use metric_catalog::Collector;
use metric_catalog::catalog::{self, Metric};
use metric_catalog::families::Families;
use node::Node;
use timebase::Now;

use crate::Groups;
use crate::lag::{LagMeter, Lookups, add_share_positions};

#[derive(Debug)]
pub(crate) struct GroupCollector {
    service: Arc<Groups>,
    lag: LagMeter,
}

impl GroupCollector {
    pub(crate) fn new(service: Arc<Groups>) -> Self {
        Self { service, lag: LagMeter::default() }
    }
}

impl Collector for GroupCollector {
    fn collect(&mut self, Now { wall: now, .. }: Now, families: &mut Families) {
        if !families.has_details() {
            return;
        }
        let node = &*self.service.node;
        let mut groups = self.service.coordinator.snapshot();
        collect_counts(&groups, families);
        collect_types(&groups, families);
        let rebalances = self.service.coordinator.rebalances();
        families.set(catalog::CLASSIC_REBALANCES, &[], rebalances.classic());
        families.set(catalog::CONSUMER_REBALANCES, &[], rebalances.consumer());
        let shares = add_share_positions(node, self.service.share_positions.get(), &mut groups);
        let image = node.image();
        let mut lookups = self.lag.begin(node, &image, &groups, shares, now);
        self.service.lag_history.latest().iter().for_each(|group| collect_states(group, families));
        let coordinator = node.node_id.to_string();
        for group in &groups {
            families.set(catalog::GROUP_MEMBERS, &[&group.group_id], group.members);
            let labels = [&*group.group_id, group.group_type, group.state, &*coordinator];
            families.set(catalog::GROUP_INFO, &labels, 1);
            collect_offsets(node, &image, group, &mut lookups, families);
        }
    }
}

fn collect_states(group: &diagnosis::progress::Group, families: &mut Families) {
    let (mut states, mut lost) = (HashMap::<_, usize>::new(), HashMap::<_, i64>::new());
    for partition in &group.partitions {
        *states.entry((&*partition.topic, partition.state.name())).or_default() += 1;
        let sum = lost.entry(&*partition.topic).or_default();
        *sum = sum.saturating_add(partition.lost);
    }
    for ((topic, state), count) in states {
        families.set(catalog::GROUP_PARTITIONS, &[&group.id, topic, state], count);
    }
    for (topic, records) in lost {
        families.set(catalog::GROUP_LOST, &[&group.id, topic], records);
    }
}

fn collect_counts(groups: &[GroupSnapshot], families: &mut Families) {
    families.set(catalog::GROUPS, &[], groups.len());
    let states: [(&'static Metric, &str); 5] = [
        (catalog::GROUPS_STABLE, "Stable"),
        (catalog::GROUPS_PREPARING, "PreparingRebalance"),
        (catalog::GROUPS_COMPLETING, "CompletingRebalance"),
        (catalog::GROUPS_EMPTY, "Empty"),
        (catalog::GROUPS_DEAD, "Dead"),
    ];
    for (metric, state) in states {
        families.set(metric, &[], groups.iter().filter(|group| group.state == state).count());
    }
    let offsets = groups.iter().map(|group| group.offsets.len()).sum::<usize>();
    families.set(catalog::GROUP_OFFSETS, &[], offsets);
    families.set(catalog::OFFSETS, &[], offsets);
}

/// By type, and for each type by every state that its groups can be in: a state without groups is reported as 0.
fn collect_types(groups: &[GroupSnapshot], families: &mut Families) {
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
        let groups_of_type: Vec<&GroupSnapshot> =
            groups.iter().filter(|group| group.group_type == name).collect();
        families.set(catalog::GROUPS_BY_PROTOCOL, &[name], groups_of_type.len());
        for &state in states {
            families.set(
                metric,
                &[state],
                groups_of_type.iter().filter(|group| group.state == state).count(),
            );
        }
    }
}

/// Sums over the partitions of one topic.
#[derive(Default)]
struct TopicTotals {
    offsets: i64,
    lag: Option<i64>,
}

fn collect_offsets(
    node: &Node,
    image: &MetadataImage,
    group: &GroupSnapshot,
    lookups: &mut Lookups<'_>,
    families: &mut Families,
) {
    let mut sums: HashMap<&Arc<str>, TopicTotals> = HashMap::new();
    for (topic, index, committed) in group.offsets.iter().filter(|(topic, ..)| image.topic(topic).is_some()) {
        let number = index.to_string();
        let labels = [&*group.group_id, &**topic, &*number];
        families.set(catalog::GROUP_OFFSET, &labels, committed.0);
        let sum = sums.entry(topic).or_default();
        // Clients may commit any number.
        sum.offsets = sum.offsets.saturating_add(committed.0);
        let Some((lag, seconds)) = lookups.lag(node, image, &group.group_id, (topic, *index), *committed)
        else {
            continue;
        };
        sum.lag = Some(sum.lag.unwrap_or(0).saturating_add(lag));
        families.set(catalog::GROUP_LAG, &labels, lag);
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
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use metric_catalog::dialect::Dialect;
    use model::Offset;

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
        collect_counts(
            &[group("Stable", &[1, 2]), group("Empty", &[3]), group("Stable", &[])],
            &mut families,
        );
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
