//! Determines the partition counts of a topology's internal topics.
//!
//! A repartition topic uses its explicit count if it has one. Otherwise it gets the largest count among the
//! sources of the subtopology that writes it, adjusted to match the topics it is copartitioned with. A
//! changelog gets the largest count among the sources of its subtopology.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use metadata::MetadataImage;
use protocol::records::group::streams_group_topology::Subtopology;

use super::refusal::Refusal;
use super::{invalid, sources};
use crate::group::count::to_i32;
use crate::group::streams::status::Status;

pub(super) struct PartitionCounts<'a> {
    image: &'a MetadataImage,
    decided: HashMap<&'a str, i32>,
}

impl<'a> PartitionCounts<'a> {
    /// All external source topics of `subtopologies` must exist.
    pub(super) fn decide(
        subtopologies: &[&'a Subtopology],
        image: &'a MetadataImage,
    ) -> Result<Self, Refusal> {
        let mut counts = Self { image, decided: HashMap::new() };
        counts.decided = counts.of_repartition_topics(subtopologies)?;
        counts.copartition(subtopologies)?;
        for subtopology in subtopologies {
            let Some(widest) = counts.widest_source(subtopology) else {
                let id = &subtopology.subtopology_id;
                return Err(invalid(format!("No source topics found for subtopology {id}")).into());
            };
            for changelog in &subtopology.state_changelog_topics {
                counts.decided.insert(&changelog.name, widest);
            }
        }
        Ok(counts)
    }

    /// Returns a topic's actual partition count if it exists, or else the computed one.
    pub(super) fn of(&self, topic: &str) -> Option<i32> {
        let existing = self.image.topic(topic).map(|topic| to_i32(topic.partitions.len()));
        existing.or_else(|| self.decided(topic))
    }

    pub(super) fn decided(&self, topic: &str) -> Option<i32> {
        self.decided.get(topic).copied()
    }

    pub(super) fn widest_source(&self, subtopology: &Subtopology) -> Option<i32> {
        sources(subtopology).filter_map(|topic| self.of(topic)).max()
    }

    fn of_repartition_topics(
        &self,
        subtopologies: &[&'a Subtopology],
    ) -> Result<HashMap<&'a str, i32>, Refusal> {
        let made = || subtopologies.iter().flat_map(|subtopology| &subtopology.repartition_source_topics);
        let fixed = made().filter(|topic| topic.partitions != 0);
        let mut counts: HashMap<&str, i32> = fixed.map(|topic| (&*topic.name, topic.partitions)).collect();
        // The result equals that of repeated passes over all subtopologies, as in Kafka. To stay linear, a subtopology whose
        // sources have no count yet is visited again only when one of them gets a count, at its turn in this pass or the next.
        let mut visits: BTreeSet<(usize, usize)> = (0..subtopologies.len()).map(|index| (0, index)).collect();
        let mut waiting: HashMap<&str, Vec<usize>> = HashMap::new();
        let mut is_resolved = vec![false; subtopologies.len()];
        while let Some((pass, index)) = visits.pop_first() {
            let subtopology = subtopologies[index];
            if is_resolved[index] {
                continue;
            }
            let made = || subtopology.repartition_source_topics.iter().map(|topic| &*topic.name);
            let external = subtopology.source_topics.iter().filter_map(|topic| self.of(topic));
            let Some(widest) = made().filter_map(|topic| counts.get(topic).copied()).chain(external).max()
            else {
                made().for_each(|topic| waiting.entry(topic).or_default().push(index));
                continue;
            };
            is_resolved[index] = true;
            for sink in &subtopology.repartition_sink_topics {
                counts.entry(sink).or_insert(widest);
                let readers = waiting.remove(&**sink).into_iter().flatten();
                visits.extend(readers.map(|reader| (pass + usize::from(reader < index), reader)));
            }
        }
        let mut sinks = subtopologies.iter().flat_map(|subtopology| &subtopology.repartition_sink_topics);
        if sinks.any(|topic| !counts.contains_key(&**topic)) {
            return Err(invalid(
                    "Failed to compute number of partitions for all repartition topics. There may be loops in the topology \
                     that cannot be resolved.",
).into());
        }
        if made().any(|topic| !counts.contains_key(&*topic.name)) {
            return Err(invalid(
                "Failed to compute number of partitions for all repartition topics, because a repartition source topic is \
                 never used as a sink topic.",
            )
            .into());
        }
        Ok(counts)
    }

    /// Gives copartitioned (joined) topics equal partition counts.
    fn copartition(&mut self, subtopologies: &[&'a Subtopology]) -> Result<(), Refusal> {
        let made = subtopologies.iter().flat_map(|subtopology| &subtopology.repartition_source_topics);
        let made: BTreeMap<&str, bool> = made.map(|topic| (&*topic.name, topic.partitions != 0)).collect();
        for subtopology in subtopologies {
            for group in &subtopology.copartition_groups {
                let idx = |idx: &i16| usize::try_from(*idx).ok();
                let external = group.source_topics.iter().filter_map(idx);
                let external = external.filter_map(|idx| subtopology.source_topics.get(idx));
                let repartition = group.repartition_source_topics.iter().filter_map(idx);
                let repartition =
                    repartition.filter_map(|idx| Some(&subtopology.repartition_source_topics.get(idx)?.name));
                let topics = external.chain(repartition).map(|topic| &**topic).collect();
                self.copartition_group(&topics, &made)?;
            }
        }
        Ok(())
    }

    /// `made` maps each repartition topic to whether its partition count is fixed.
    fn copartition_group(
        &mut self,
        topics: &BTreeSet<&'a str>,
        made: &BTreeMap<&str, bool>,
    ) -> Result<(), Refusal> {
        if topics.is_empty() {
            return Ok(());
        }
        let with_counts = |is_made: bool| -> BTreeMap<&'a str, i32> {
            let topics = topics.iter().filter(|topic| made.contains_key(**topic) == is_made);
            topics.filter_map(|topic| Some((*topic, self.of(topic)?))).collect()
        };
        let (repartition, external) = (with_counts(true), with_counts(false));

        // The group's external topics decide the count, or else its fixed repartition topics.
        let mut deciding = external;
        if deciding.is_empty() {
            deciding = repartition.clone();
            deciding.retain(|topic, _| made.get(topic) == Some(&true));
        }
        let first = deciding.values().next();
        if deciding.values().any(|count| Some(count) != first) {
            return Err(copartition_mismatch(&deciding));
        }
        let Some(&partitions) = first.or_else(|| repartition.values().max()) else { return Ok(()) };
        for (topic, count) in repartition {
            if made.get(topic) == Some(&true) && count != partitions {
                return Err(Refusal::topics(
                    Status::IncorrectlyPartitionedTopics,
                    format!(
                        "Number of partitions [{count}] of repartition topic [{topic}] doesn't match number of partitions \
                         [{partitions}] of the source topic."
                    ),
                ));
            }
            self.decided.insert(topic, partitions);
        }
        Ok(())
    }
}

fn copartition_mismatch(topics: &BTreeMap<&str, i32>) -> Refusal {
    let topics: Vec<String> =
        topics.iter().map(|(topic, partitions)| format!("{topic}={partitions}")).collect();
    let detail =
        format!("Following topics do not have the same number of partitions: [{{{}}}]", topics.join(", "));
    Refusal::topics(Status::IncorrectlyPartitionedTopics, detail)
}
