//! Scans a group's dead letters for the jobs that must be written again.
//!
//! | The letter's job | The letter |
//! |---|---|
//! | is listed as failed, and in its topic | waits, because the job is sent back in place |
//! | was sent back in place, and is unfinished | waits, because the topic may still delete the job |
//! | is listed as failed, and deleted | is written again, and the job leaves the list |
//! | was listed, and no longer is | is finished, because the job was sent back and done |
//! | was never listed | is written again |

use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet};
use std::ops::Range;
use std::sync::Arc;

use client::producer::NewRecord;
use client::{ClientError, Record};
use model::ErrorCode;
use protocol::queues::operation;
use query::Filter;

use crate::failed::{self, Listed};
use crate::filter::Matcher;
use crate::letter::Letter;
use crate::position::Position;
use crate::progress::{Progress, helper_name};
use crate::reader::small_reader;
use crate::writer::Writer;
use crate::{FailedJobs, LetterBounds, Redrive, Summary};

/// The most letters in one transaction.
const CHUNK_LETTERS: usize = 500;
/// A letter's duplicate is recognised among at least this many letters before it.
const FINGERPRINTS_MAX: usize = 100_000;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Mode<'a> {
    Preview,
    /// Only adds the finished letters to the position.
    Advance,
    Write(&'a LetterBounds),
}

struct Scan<'a> {
    redrive: &'a Redrive,
    /// `None` if the brokers keep no list.
    failed: Option<FailedJobs>,
    matcher: Option<Matcher<'a>>,
    progress: Progress<'a>,
    writer: Option<Writer>,
    /// The jobs for the next transaction. Their letters are in one partition.
    pending: Vec<Job>,
    /// By topic and partition, the offsets of the deleted jobs that were written again and are still listed.
    replaced: BTreeMap<(String, i32), BTreeSet<i64>>,
    /// By topic, the size of the largest job that it has accepted.
    largest: HashMap<Arc<str>, usize>,
    /// Hashes of the latest jobs, and of those before them. A job has two letters if it failed twice, or after a failover.
    fingerprints: [HashSet<u64>; 2],
    /// The error for the first job that is too large for its topic. It fails in every run, so it must not stop the later jobs.
    too_large: Option<ClientError>,
    summary: &'a mut Summary,
}

struct Job {
    record: NewRecord,
    letter_offset: i64,
    /// The job's partition and offset, if it is listed as failed.
    listed_as: Option<(i32, i64)>,
}

/// Returns false if the group has no dead-letter topic.
pub(crate) async fn scan(
    redrive: &Redrive,
    filter: Option<&Filter>,
    mode: Mode<'_>,
    summary: &mut Summary,
) -> Result<bool, ClientError> {
    let Redrive { cluster, group, .. } = redrive;
    // The order matters. Other runs are fenced before their position is read, and a job is listed before its letter is written.
    let writer = match mode {
        Mode::Write(_) => Some(Writer::start(cluster, group).await?),
        Mode::Preview | Mode::Advance => None,
    };
    let is_exclusive = writer.as_ref().is_some_and(Writer::is_transactional);
    let progress = Progress::load(cluster, group, is_exclusive).await?;
    if matches!(mode, Mode::Write(bounds) if progress.as_ref().is_none_or(|it| *it.topic.name != *bounds.topic))
    {
        return Err(ClientError::Invalid(
            "the group has another dead-letter topic than in the preview".to_owned(),
        ));
    }
    let Some(mut progress) = progress else { return Ok(false) };
    let mut ranges = progress.ranges().await?;
    if let (Mode::Write(bounds), Some(writer)) = (mode, &writer) {
        for (partition, range) in &mut ranges {
            range.end = range.end.min(bounds.ends.get(partition).copied().unwrap_or(0));
        }
        let erasures = progress.take_erasures();
        if !erasures.is_empty() {
            writer.write(Vec::new(), &erasures).await.result?;
        }
        // Nothing must be written unless it can be remembered.
        if !is_exclusive && !progress.has_setting() {
            let name = helper_name(group);
            return Err(ClientError::Invalid(format!(
                "a redrive on these brokers needs Write on transactional id {name}, and Read on group {name}"
            )));
        }
        progress.save().await?;
    }
    ranges.retain(|_, range| !range.is_empty());
    redrive.check_size(ranges.values().map(|range| range.end.abs_diff(range.start)).sum(), "dead letters")?;
    let mut scan = Scan {
        redrive,
        failed: redrive.failed_jobs().await?,
        matcher: filter.map(|filter| Matcher::new(cluster, filter)),
        progress,
        writer,
        pending: Vec::new(),
        replaced: BTreeMap::new(),
        largest: HashMap::new(),
        fingerprints: Default::default(),
        too_large: None,
        summary,
    };
    for (partition, range) in &ranges {
        scan.read(*partition, range.clone()).await?;
    }
    if mode != Mode::Preview {
        scan.save().await?;
    } else if !scan.summary.written.is_empty() {
        let ends = ranges.into_iter().map(|(partition, range)| (partition, range.end)).collect();
        scan.summary.letters = Some(LetterBounds { topic: scan.progress.topic.name.to_string(), ends });
    }
    scan.too_large.map_or(Ok(true), Err)
}

impl Scan<'_> {
    async fn read(&mut self, partition: i32, range: Range<i64>) -> Result<(), ClientError> {
        let mut reader = small_reader(&self.redrive.cluster);
        reader.add(&self.progress.topic.name, partition, range.start, Some(range.end));
        let mut next = range.start;
        while !reader.is_done() {
            for chunk in reader.next().await?.chunks(CHUNK_LETTERS) {
                for record in chunk {
                    self.progress.position.add(partition, next..record.offset);
                    next = record.offset + 1;
                    if let Some(job) = self.select(record).await? {
                        self.push(job, record).await?;
                    }
                }
                self.flush(partition).await?;
            }
        }
        Ok(())
    }

    /// Returns the job to write for a record of the dead-letter topic. One that will never be written is added to the position.
    async fn select(&mut self, record: &Record) -> Result<Option<Job>, ClientError> {
        if self.progress.position.contains(record.partition, record.offset) {
            return Ok(None);
        }
        let Some(letter) = Letter::parse(record).filter(|letter| letter.group == self.redrive.group) else {
            return Ok(self.finish(record));
        };
        // A list covers neither older letters, nor those of a deleted topic with the same name.
        let topic_id = self.redrive.topics.get(letter.topic).map(ToString::to_string);
        let is_covered =
            letter.topic_id.is_some() && letter.topic_id == topic_id.as_deref().map(str::as_bytes);
        let list = self.failed.as_ref().filter(|_| is_covered);
        let listed_as = match list.map(|list| list.find(letter.topic, letter.partition, letter.offset)) {
            Some(Some(Listed::InTopic)) => return Ok(None),
            Some(Some(Listed::Deleted)) => Some((letter.partition, letter.offset)),
            Some(None) => return Ok(self.finish(record)),
            None => None,
        };
        if listed_as.is_some() {
            // The second letter stays, and is finished once the job has left the list.
            if self.is_duplicate(letter.fingerprint()) {
                return Ok(None);
            }
            self.summary.without_letter = self.summary.without_letter.saturating_sub(1);
        }
        if self.progress.committed.contains(record.partition, record.offset) {
            // An interrupted run has written it.
            self.note_replaced(letter.topic, listed_as);
            self.is_duplicate(letter.fingerprint());
            return Ok(self.finish(record));
        }
        if let Some(matcher) = &mut self.matcher
            && !matcher.matches(record).await?
        {
            self.summary.unmatched += 1;
        } else if !letter.has_copy() {
            self.summary.without_copy += 1;
        } else if topic_id.is_none() {
            self.summary.without_topic += 1;
        } else if listed_as.is_none() && self.is_duplicate(letter.fingerprint()) {
            self.finish(record);
        } else {
            let topic = self.redrive.cluster.topic(letter.topic).await?;
            let has_partition = topic.partition(letter.partition).is_some();
            return Ok(Some(Job {
                record: letter.into_job(has_partition),
                letter_offset: record.offset,
                listed_as,
            }));
        }
        Ok(None)
    }

    fn finish(&mut self, letter: &Record) -> Option<Job> {
        self.progress.position.add(letter.partition, letter.offset..letter.offset + 1);
        None
    }

    fn is_duplicate(&mut self, fingerprint: u64) -> bool {
        let [latest, older] = &mut self.fingerprints;
        if latest.len() >= FINGERPRINTS_MAX {
            *older = std::mem::take(latest);
        }
        older.contains(&fingerprint) || !latest.insert(fingerprint)
    }

    /// Queues a job. One that is larger than all before it gets its own transaction, so that its refusal aborts no others.
    async fn push(&mut self, job: Job, letter: &Record) -> Result<(), ClientError> {
        let topic = Arc::clone(&job.record.topic);
        if self.writer.is_none() {
            *self.summary.written.entry(topic.to_string()).or_default() += 1;
            return Ok(());
        }
        let size = job.size_bytes();
        if self.largest.get(&topic).is_some_and(|largest| size <= *largest) {
            self.pending.push(job);
            return Ok(());
        }
        self.flush(letter.partition).await?;
        self.pending.push(job);
        match self.flush(letter.partition).await {
            Ok(()) => _ = self.largest.insert(topic, size),
            Err(ClientError::Refused {
                code: code @ (ErrorCode::MessageTooLarge | ErrorCode::RecordListTooLarge),
                message,
                ..
            }) => {
                let what = format!(
                    "the job for {topic} at offset {} of {}-{}",
                    letter.offset, letter.topic, letter.partition
                );
                self.too_large.get_or_insert(ClientError::Refused { code, message, what });
                if let Some(writer) = self.writer.as_ref().filter(|writer| writer.is_transactional()) {
                    writer.fence().await?;
                    self.progress.read_committed(true).await?;
                }
            }
            Err(error) => return Err(error),
        }
        Ok(())
    }

    /// Writes the pending jobs, whose letters are in `partition`, and saves the position.
    async fn flush(&mut self, partition: i32) -> Result<(), ClientError> {
        let Some(writer) = self.writer.as_ref().filter(|_| !self.pending.is_empty()) else { return Ok(()) };
        let jobs = std::mem::take(&mut self.pending);
        let mut letters = Position::empty(self.progress.topic.id);
        jobs.iter().for_each(|job| letters.add(partition, job.letter_offset..job.letter_offset + 1));
        let mut planned = self.progress.position.clone();
        planned.merge(&letters);
        planned.check_room()?;
        let offset = self.progress.offset_after(partition, &letters)?;
        let records = jobs.iter().map(|job| job.record.clone()).collect();
        let written = writer.write(records, &[offset]).await;
        if !written.jobs.contains(&true) {
            return written.result;
        }
        for (job, _) in jobs.iter().zip(written.jobs).filter(|(_, is_written)| *is_written) {
            self.progress.position.add(partition, job.letter_offset..job.letter_offset + 1);
            self.note_replaced(&job.record.topic, job.listed_as);
            *self.summary.written.entry(job.record.topic.to_string()).or_default() += 1;
        }
        self.save().await.and(written.result)
    }

    fn note_replaced(&mut self, topic: &str, listed_as: Option<(i32, i64)>) {
        if let Some((partition, offset)) = listed_as {
            self.replaced.entry((topic.to_owned(), partition)).or_default().insert(offset);
        }
    }

    /// Removes the replaced jobs from their lists, and then saves the position, after which their letters are not read again.
    async fn save(&mut self) -> Result<(), ClientError> {
        let Redrive { cluster, group, .. } = self.redrive;
        for ((topic, partition), offsets) in std::mem::take(&mut self.replaced) {
            let offsets: Vec<_> = offsets.into_iter().map(|offset| (offset, offset)).collect();
            failed::change(cluster, group, (&topic, partition), operation::FORGET, &offsets).await?;
        }
        self.progress.save().await
    }
}

impl Job {
    fn size_bytes(&self) -> usize {
        let NewRecord { key, value, headers, .. } = &self.record;
        let values = [key, value].into_iter().chain(headers.iter().map(|(_, value)| value));
        let names = headers.iter().map(|(name, _)| name.len());
        values.flatten().map(|bytes| bytes.len()).chain(names).sum()
    }
}
