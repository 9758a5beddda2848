//! Adds up what the brokers know about the jobs of a share group.

use std::collections::BTreeMap;

use client::ClientError;
use diagnosis::jobs::{self, PartitionJobs, Unfinished};
use model::BrokerId;
use serde_json::{Value, json};

use super::Brokers;

#[derive(Debug, Default)]
pub struct Jobs {
    /// By topic and partition.
    partitions: BTreeMap<(String, i32), Vec<PartitionJobs>>,
    /// Whether any broker reports jobs.
    pub is_supported: bool,
    /// The brokers whose counts are missing.
    pub errors: Vec<(BrokerId, ClientError)>,
}

impl Brokers<'_> {
    /// Apache Kafka reports none.
    pub async fn jobs(self, group: &str, topics: &[&str]) -> Jobs {
        let reports = self.read::<Vec<PartitionJobs>>(jobs::SECTION, &[&[group], topics].concat()).await;
        let is_supported = !reports.of_brokers.is_empty();
        let mut jobs = Jobs { is_supported, errors: reports.errors, ..Jobs::default() };
        for report in reports.of_brokers.into_iter().flat_map(|(_, reports)| reports) {
            jobs.partitions.entry((report.topic.clone(), report.partition)).or_default().push(report);
        }
        jobs
    }
}

impl Jobs {
    /// Returns the unfinished jobs of a partition, if its leader has reported them.
    #[must_use]
    pub fn unfinished(&self, topic: &str, partition: i32) -> Option<Unfinished> {
        self.partitions.get(&(topic.to_owned(), partition))?.iter().find_map(|it| it.unfinished)
    }

    /// Adds the numbers that are known to the JSON object of a partition.
    pub fn add_to(&self, item: &mut Value, topic: &str, partition: i32) {
        let Some(reports) = self.partitions.get(&(topic.to_owned(), partition)) else { return };
        for (name, count) in self.unfinished(topic, partition).into_iter().flat_map(Unfinished::named) {
            item[name] = count.into();
        }
        for (name, count) in reports.iter().flat_map(|it| it.counts.named()) {
            item[name] = count.saturating_add(item[name].as_u64().unwrap_or(0)).into();
        }
        if let Some(failed) = reports.iter().find_map(|it| it.failed) {
            item["failed"] = failed.waiting.into();
            item["failed_deleted"] = failed.deleted.into();
            if failed.is_approximate {
                item["failed_is_approximate"] = true.into();
            }
        }
        let mut discarded: Vec<_> = reports.iter().flat_map(|it| &it.discarded_offsets).collect();
        discarded.sort_unstable();
        item["discarded_offsets"] = json!(discarded);
    }
}
