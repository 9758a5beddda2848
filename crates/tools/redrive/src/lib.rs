//! Reads a share group's failed jobs, and sends them back. The commands and the console share it.
//!
//! ```text
//! the leaders' lists of failed jobs ──the topic has the job──▶ available again in place, for this group only
//!                 │ the topic has lost it
//!                 ▼
//! dead letters, and those that no list covers ──in a transaction with the position──▶ written to the topic again
//! ```
//!
//! Apache Kafka and release 0.5 keep no list, so their jobs come back only through letters.

mod failed;
mod filter;
mod letter;
mod letters;
mod plan;
mod position;
mod progress;
mod reader;
mod settings;
mod summary;
mod writer;

use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;

use client::admin::shares;
use client::{ClientError, Cluster};
use model::{ErrorCode, Uuid};
use plans::Settings;
use protocol::queues::operation;
use query::Filter;

pub use failed::{FailedJobs, FailedPartition};
use filter::Matcher;
use letters::Mode;
pub use reader::FailedReader;
pub use summary::Summary;

#[derive(Debug)]
pub struct Redrive {
    cluster: Arc<Cluster>,
    group: String,
    /// The ids of the topics that the group reads. A letter is sent nowhere else, whatever it claims.
    topics: HashMap<String, Uuid>,
    partitions: Vec<(String, i32)>,
    /// Limit on the letters and the jobs that are read.
    records_max: u64,
}

/// The letters that a preview has seen.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LetterBounds {
    pub topic: String,
    /// End offsets by partition.
    pub ends: BTreeMap<i32, i64>,
}

impl Redrive {
    /// # Errors
    /// The group does not exist, or a request fails.
    pub async fn open(cluster: Arc<Cluster>, group: &str) -> Result<Self, ClientError> {
        shares::describe(&cluster, group).await?;
        let mut topics = HashMap::new();
        let mut partitions = Vec::new();
        for topic in shares::offsets(&cluster, group).await? {
            let name = topic.topic_name.to_string();
            partitions.extend(topic.partitions.iter().map(|it| (name.clone(), it.partition_index)));
            topics.insert(name, topic.topic_id);
        }
        partitions.sort_unstable();
        Ok(Self { cluster, group: group.to_owned(), topics, partitions, records_max: u64::MAX })
    }

    /// Refuses to read more than `records_max` letters or jobs.
    #[must_use]
    pub fn reading_at_most(self, records_max: u64) -> Self {
        Self { records_max, ..self }
    }

    /// Lists the failed jobs. Returns `None` if the brokers keep no list.
    ///
    /// # Errors
    /// A leader refuses, or is unavailable.
    pub async fn failed_jobs(&self) -> Result<Option<FailedJobs>, ClientError> {
        match FailedJobs::list(&self.cluster, &self.group, &self.partitions).await {
            Err(error) if error.code() == Some(ErrorCode::UnsupportedVersion) => Ok(None),
            listed => listed.map(Some),
        }
    }

    /// Counts what [`Self::send`] would do.
    ///
    /// # Errors
    /// The failed jobs cannot be read.
    pub async fn preview(&self, filter: Option<&Filter>) -> Result<Summary, ClientError> {
        let mut summary = Summary::default();
        let failed = self.failed_jobs().await?;
        for partition in failed.iter().flat_map(|it| &it.partitions) {
            summary.is_approximate |= partition.counts.is_approximate;
            summary.without_letter += partition.counts.deleted;
        }
        if let Some(failed) = &failed {
            self.in_place(failed, filter, true, &mut summary).await?;
        }
        match Box::pin(letters::scan(self, filter, Mode::Preview, &mut summary)).await {
            Ok(false) if failed.is_none() => return Err(settings::no_topic(&self.group)),
            Ok(_) => {}
            Err(error) if failed.is_none() => return Err(error),
            // The jobs in place do not depend on the letters.
            Err(error) => summary.skip_letters(error),
        }
        Ok(summary)
    }

    /// Sends the jobs back. Only letters within the `approved` bounds of a preview are written again. `summary` also has the jobs that
    /// were sent before an error.
    ///
    /// # Errors
    /// A request fails, or another redrive has taken over. If a job is too large, the others are sent first.
    pub async fn send(
        &self,
        filter: Option<&Filter>,
        approved: Option<&LetterBounds>,
        summary: &mut Summary,
    ) -> Result<(), ClientError> {
        if let Some(failed) = self.failed_jobs().await? {
            self.in_place(&failed, filter, false, summary).await?;
        }
        match approved {
            Some(bounds) => _ = Box::pin(letters::scan(self, filter, Mode::Write(bounds), summary)).await?,
            // This only shortens later scans, and needs further permissions.
            None => drop(Box::pin(letters::scan(self, None, Mode::Advance, &mut Summary::default())).await),
        }
        summary.left = self.failed_jobs().await?.map_or(0, |failed| failed.waiting());
        Ok(())
    }

    /// Makes the jobs that their topics still have available again.
    async fn in_place(
        &self,
        failed: &FailedJobs,
        filter: Option<&Filter>,
        is_dry_run: bool,
        summary: &mut Summary,
    ) -> Result<(), ClientError> {
        let mut matcher = filter.map(|filter| Matcher::new(&self.cluster, filter));
        if matcher.is_some() {
            self.check_size(failed.waiting(), "jobs for the filter")?;
        }
        let mut compacts = BTreeMap::new();
        for partition in failed.partitions.iter().filter(|partition| partition.counts.waiting > 0) {
            let mut offsets = vec![(0, i64::MAX)];
            let mut count = partition.counts.waiting;
            let mut compacted = 0;
            if let Some(matcher) = &mut matcher {
                (offsets, count) = self.select(partition, matcher, summary).await?;
            } else {
                if !compacts.contains_key(&partition.topic) {
                    compacts.insert(&partition.topic, self.is_compacted(&partition.topic).await);
                }
                if compacts[&partition.topic] {
                    compacted = self.count_compacted(partition).await.unwrap_or(0);
                }
            }
            if !is_dry_run {
                let id = (&*partition.topic, partition.partition);
                count = failed::change(&self.cluster, &self.group, id, operation::REDRIVE, &offsets).await?;
            }
            count = count.saturating_sub(compacted);
            summary.compacted += compacted;
            if count > 0 {
                *summary.in_place.entry(partition.topic.clone()).or_default() += count;
            }
        }
        Ok(())
    }

    /// Returns false if the user may not read the topic's settings.
    async fn is_compacted(&self, topic: &str) -> bool {
        let settings = Settings::of_topic(&self.cluster, topic).await;
        settings.is_ok_and(|it| it.text("cleanup.policy").is_some_and(|policy| policy.contains("compact")))
    }

    /// Counts the waiting jobs that compaction has removed. A redrive ends them, because writing one again would replace the newer
    /// record of its key. An error only costs that number, which a user without Read cannot get.
    async fn count_compacted(&self, partition: &FailedPartition) -> Result<u64, ClientError> {
        self.check_size(partition.counts.waiting, "jobs of a compacted topic")?;
        let mut reader = FailedReader::new(Arc::clone(&self.cluster), &self.group, vec![partition.clone()]);
        let mut missing = partition.counts.waiting;
        while !reader.is_done() {
            missing = missing.saturating_sub(reader.next().await?.len() as u64);
        }
        Ok(missing)
    }

    /// Returns the inclusive ranges of the jobs that match, and their number.
    async fn select(
        &self,
        partition: &FailedPartition,
        matcher: &mut Matcher<'_>,
        summary: &mut Summary,
    ) -> Result<(Vec<(i64, i64)>, u64), ClientError> {
        let mut reader = FailedReader::new(Arc::clone(&self.cluster), &self.group, vec![partition.clone()]);
        let mut offsets: Vec<(i64, i64)> = Vec::new();
        let mut count = 0;
        while !reader.is_done() {
            for job in reader.next().await? {
                if !matcher.matches(&job).await? {
                    summary.unmatched += 1;
                    continue;
                }
                count += 1;
                match offsets.last_mut() {
                    Some((_, last)) if *last + 1 == job.offset => *last = job.offset,
                    _ => offsets.push((job.offset, job.offset)),
                }
            }
        }
        Ok((offsets, count))
    }

    fn check_size(&self, count: u64, what: &str) -> Result<(), ClientError> {
        let max = self.records_max;
        if count > max {
            let message = format!(
                "{count} {what} are more than the {max} that can be read here; run `ottla share redrive`"
            );
            return Err(ClientError::Invalid(message));
        }
        Ok(())
    }
}
