//! Sends a share group's dead letters back to the topics that they came from. The command and the console share it.
//!
//! ```text
//! dead-letter topic ──the group's letters, not yet sent, that match the filter──▶ their original partitions
//!                                   ▲                                                  │ after each chunk
//!                                   └──────── ottla.share.redrive.position ◀───────────┘
//! ```
//!
//! The position is a setting of the group, because committed offsets expire, and cannot describe the gaps that a filter leaves.

mod letter;
mod position;
mod readers;
mod settings;

use std::collections::{BTreeMap, HashSet};
use std::ops::Range;
use std::sync::Arc;

use client::admin::offsets::{self, OffsetSpec, Wanted};
use client::admin::shares;
use client::producer::NewRecord;
use client::{
    ClientError, Cluster, Producer, ProducerOptions, Reader, ReaderOptions, Record, SchemaRegistry,
};
use model::ErrorCode;
use query::Filter;
use record_codec::{Decoder, Mode};

use letter::Letter;
use position::Position;
pub use readers::other_readers;

/// The position is saved after this many letters, so an interrupted run repeats no more.
const CHUNK_LETTERS: usize = 500;
const FETCH_BYTES: i32 = 1 << 20;
/// A letter's duplicate is recognised among at least this many letters before it.
const FINGERPRINTS_MAX: usize = 100_000;

#[derive(Debug)]
pub struct Redrive {
    cluster: Arc<Cluster>,
    group: String,
    pub dead_letter_topic: String,
    /// The offsets to look at, by partition of the dead-letter topic.
    pub ranges: BTreeMap<i32, Range<i64>>,
    /// The topics that the group reads. A letter is sent nowhere else, whatever it claims.
    topics: HashSet<String>,
    position: Position,
}

/// Numbers of the group's letters that had not been sent back.
#[derive(Debug, Default)]
pub struct Summary {
    /// The letters that are sent, by topic.
    pub sent: BTreeMap<String, u64>,
    pub unmatched: u64,
    /// The letters that have no copy of their job.
    pub without_copy: u64,
    /// The letters from a topic that the group does not read.
    pub without_topic: u64,
}

/// One pass over the letters.
struct Pass<'a> {
    filter: Option<&'a Filter>,
    decoder: Decoder,
    /// `None` in a dry run.
    producer: Option<Producer>,
    /// Hashes of the latest jobs, and of those before them. They detect a letter that was written twice after a failure.
    fingerprints: [HashSet<u64>; 2],
    /// The error for the first job that is too large for its topic. It fails in every run, so it must not stop the later jobs.
    too_large: Option<ClientError>,
    summary: &'a mut Summary,
}

impl Redrive {
    /// # Errors
    /// The group does not exist or has no dead-letter topic, or a request fails.
    pub async fn open(cluster: Arc<Cluster>, group: &str) -> Result<Self, ClientError> {
        shares::describe(&cluster, group).await?;
        let (dead_letter_topic, saved) = settings::read(&cluster, group).await?;
        let topic = cluster.topic(&dead_letter_topic).await?;
        let mut position = Position::parse(&saved, topic.id)?;
        let mut bounds = Vec::new();
        for spec in [OffsetSpec::Earliest, OffsetSpec::Latest] {
            let wanted: Vec<_> =
                topic.partitions.iter().map(|it| Wanted::new(&dead_letter_topic, it.index, spec)).collect();
            bounds.push(offsets::starts(&cluster, &wanted, false).await?);
        }
        let mut ranges = BTreeMap::new();
        for ((wanted, start), (_, end)) in bounds[0].iter().zip(&bounds[1]) {
            ranges.insert(wanted.partition, position.fit(wanted.partition, *start..*end)..*end);
        }
        let topics = shares::offsets(&cluster, group)
            .await?
            .iter()
            .map(|topic| topic.topic_name.to_string())
            .collect();
        Ok(Self { cluster, group: group.to_owned(), dead_letter_topic, ranges, topics, position })
    }

    /// Counts what [`Self::send`] would do.
    ///
    /// # Errors
    /// The letters cannot be read.
    pub async fn preview(&self, filter: Option<&Filter>) -> Result<Summary, ClientError> {
        let mut summary = Summary::default();
        self.run(filter, None, &mut summary).await?;
        Ok(summary)
    }

    /// Sends the letters back. `summary` also has those that were sent before an error.
    ///
    /// # Errors
    /// The letters cannot be read or written, or the position cannot be saved. If a job is too large, the others are sent first.
    pub async fn send(self, filter: Option<&Filter>, summary: &mut Summary) -> Result<(), ClientError> {
        // Nothing must be sent unless it can be remembered.
        settings::save(&self.cluster, &self.group, &self.position.to_text()?).await?;
        let producer = Producer::new(Arc::clone(&self.cluster), ProducerOptions::default());
        self.run(filter, Some(producer), summary).await
    }

    async fn run(
        &self,
        filter: Option<&Filter>,
        producer: Option<Producer>,
        summary: &mut Summary,
    ) -> Result<(), ClientError> {
        let decoder = Decoder::new(SchemaRegistry::of_cluster(Arc::clone(&self.cluster)), Mode::Detect);
        let mut pass =
            Pass { filter, decoder, producer, fingerprints: Default::default(), too_large: None, summary };
        let mut position = self.position.clone();
        for (partition, range) in self.ranges.iter().filter(|(_, range)| !range.is_empty()) {
            let options = ReaderOptions {
                bytes_max: FETCH_BYTES,
                partition_bytes_max: FETCH_BYTES,
                ..ReaderOptions::default()
            };
            let mut reader = Reader::new(Arc::clone(&self.cluster), options);
            reader.add(&self.dead_letter_topic, *partition, range.start, Some(range.end));
            let mut next = range.start;
            while !reader.is_done() {
                for chunk in reader.next().await?.chunks(CHUNK_LETTERS) {
                    let mut jobs = Vec::new();
                    for record in chunk {
                        position.add(*partition, next..record.offset);
                        next = record.offset + 1;
                        jobs.extend(
                            self.select(&mut pass, &mut position, record)
                                .await?
                                .map(|job| (record.offset, job)),
                        );
                    }
                    self.deliver(&mut pass, &mut position, *partition, jobs).await?;
                }
            }
        }
        pass.too_large.map_or(Ok(()), Err)
    }

    /// Returns the job to send for a record of the dead-letter topic. One that will never be sent is added to the position.
    async fn select(
        &self,
        pass: &mut Pass<'_>,
        position: &mut Position,
        record: &Record,
    ) -> Result<Option<NewRecord>, ClientError> {
        if position.contains(record.partition, record.offset) {
            return Ok(None);
        }
        let offsets = record.offset..record.offset + 1;
        let Some(letter) = Letter::parse(record).filter(|letter| letter.group == self.group) else {
            position.add(record.partition, offsets);
            return Ok(None);
        };
        if let Some(filter) = pass.filter
            && !letter::matches(record, filter, &mut pass.decoder).await?
        {
            pass.summary.unmatched += 1;
        } else if !letter.has_copy() {
            pass.summary.without_copy += 1;
        } else if !self.topics.contains(letter.topic) {
            pass.summary.without_topic += 1;
        } else if pass.is_duplicate(letter.fingerprint()) {
            position.add(record.partition, offsets);
        } else {
            let has_partition = self.cluster.topic(letter.topic).await?.partition(letter.partition).is_some();
            return Ok(Some(letter.into_job(has_partition)));
        }
        Ok(None)
    }

    /// Writes jobs, given with the offsets of their letters, and saves the position.
    async fn deliver(
        &self,
        pass: &mut Pass<'_>,
        position: &mut Position,
        partition: i32,
        jobs: Vec<(i64, NewRecord)>,
    ) -> Result<(), ClientError> {
        let mut count = |topic: &str| *pass.summary.sent.entry(topic.to_owned()).or_default() += 1;
        let Some(producer) = pass.producer.as_ref().filter(|_| !jobs.is_empty()) else {
            jobs.iter().for_each(|(_, job)| count(&job.topic));
            return Ok(());
        };
        let mut planned = position.clone();
        jobs.iter().for_each(|(offset, _)| planned.add(partition, *offset..offset + 1));
        planned.check_room()?;
        let mut deliveries = Vec::new();
        for (offset, job) in jobs {
            let topic = Arc::clone(&job.topic);
            let delivery = producer.send(job).await;
            let has_failed = delivery.is_err();
            deliveries.push((offset, topic, delivery));
            if has_failed {
                break;
            }
        }
        producer.flush().await;
        let mut result = Ok(());
        for (offset, topic, delivery) in deliveries {
            match async { delivery?.wait().await }.await {
                Ok(_) => {
                    position.add(partition, offset..offset + 1);
                    count(&topic);
                }
                Err(ClientError::Refused {
                    code: code @ (ErrorCode::MessageTooLarge | ErrorCode::RecordListTooLarge),
                    message,
                    ..
                }) => {
                    let letters = &self.dead_letter_topic;
                    let what = format!("the job for {topic} at offset {offset} of {letters}-{partition}");
                    pass.too_large.get_or_insert(ClientError::Refused { code, message, what });
                }
                Err(error) => result = result.and(Err(error)),
            }
        }
        settings::save(&self.cluster, &self.group, &position.to_text()?).await?;
        result
    }
}

impl Pass<'_> {
    fn is_duplicate(&mut self, fingerprint: u64) -> bool {
        let [latest, older] = &mut self.fingerprints;
        if latest.len() >= FINGERPRINTS_MAX {
            *older = std::mem::take(latest);
        }
        older.contains(&fingerprint) || !latest.insert(fingerprint)
    }
}

impl Summary {
    /// Returns a sentence for each kind of letter that is left.
    #[must_use]
    pub fn warnings(&self) -> Vec<String> {
        let reasons = [
            (
                self.without_copy,
                "no copy of the job. That needs the group's errors.deadletterqueue.copy.record.enable=true",
            ),
            (self.without_topic, "a topic that the group does not read"),
        ];
        let left = reasons.into_iter().filter(|(count, _)| *count > 0);
        left.map(|(count, reason)| format!("Letters that cannot be sent back: {count} with {reason}."))
            .collect()
    }
}
