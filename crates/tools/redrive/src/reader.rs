//! Reads failed jobs from their topics with ordinary fetches, which use up no delivery.

use std::collections::VecDeque;
use std::sync::Arc;

use client::admin::offsets::{self, OffsetSpec, Wanted};
use client::{ClientError, Cluster, Reader, ReaderOptions, Record};

use crate::FailedPartition;
use crate::letter::add_headers;

const FETCH_BYTES: i32 = 1 << 20;

#[derive(Debug)]
pub struct FailedReader {
    cluster: Arc<Cluster>,
    group: String,
    /// The first one is being read.
    partitions: VecDeque<FailedPartition>,
    /// The reader of the first partition, and its end offset.
    current: Option<(Reader, i64)>,
}

/// Returns a reader that holds little memory.
pub(crate) fn small_reader(cluster: &Arc<Cluster>) -> Reader {
    let options = ReaderOptions {
        bytes_max: FETCH_BYTES,
        partition_bytes_max: FETCH_BYTES,
        ..ReaderOptions::default()
    };
    Reader::new(Arc::clone(cluster), options)
}

impl FailedReader {
    #[must_use]
    pub fn new(cluster: Arc<Cluster>, group: &str, partitions: Vec<FailedPartition>) -> Self {
        Self { cluster, group: group.to_owned(), partitions: partitions.into(), current: None }
    }

    #[must_use]
    pub fn is_done(&self) -> bool {
        self.partitions.is_empty()
    }

    /// Returns the next jobs, possibly none. Each has the headers of a dead letter, so that one filter selects both.
    ///
    /// # Errors
    /// A partition cannot be read.
    pub async fn next(&mut self) -> Result<Vec<Record>, ClientError> {
        let Some(failed) = self.partitions.front() else { return Ok(Vec::new()) };
        let (mut reader, end) = match self.current.take() {
            Some(current) => current,
            None => (small_reader(&self.cluster), end_offset(&self.cluster, failed).await?),
        };
        let position = reader.positions().next().map(|(.., offset)| offset);
        let from = position.unwrap_or(failed.log_start_offset);
        let Some(start) =
            failed.range_from(from).map(|range| range.first_offset.max(from)).filter(|start| *start < end)
        else {
            self.partitions.pop_front();
            return Ok(Vec::new());
        };
        if position != Some(start) {
            reader.add(&failed.topic, failed.partition, start, Some(end));
        }
        let mut jobs = reader.next().await?;
        jobs.retain_mut(|job| {
            let range = failed.range_from(job.offset).filter(|range| range.first_offset <= job.offset);
            range.map(|range| add_headers(job, &self.group, range.cause)).is_some()
        });
        self.current = Some((reader, end));
        Ok(jobs)
    }
}

/// Returns the offset after the last failed job. A log that was restored from a backup can end before that.
async fn end_offset(cluster: &Cluster, failed: &FailedPartition) -> Result<i64, ClientError> {
    let wanted = [Wanted::new(&failed.topic, failed.partition, OffsetSpec::Latest)];
    let log_end = offsets::starts(cluster, &wanted, false).await?.first().map_or(0, |(_, end)| *end);
    Ok(failed.ranges.last().map_or(0, |range| range.last_offset.saturating_add(1)).min(log_end))
}
