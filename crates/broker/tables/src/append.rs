//! Converts a topic's new records, and commits them.

use std::cmp::Reverse;
use std::collections::BinaryHeap;
use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use client::copy::visit_records;
use config::table::{Decoding, TableSettings};
use metadata::{TableState, TopicImage};
use model::{BatchHeader, ErrorCode, Offset};
use node::clock;
use table_format::{Change, Converter, KeyIndex, Origin, Position, Sink};
use tokio::time::Instant;

use crate::fault::Fault;
use crate::history::History;
use crate::round::Round;
use crate::source::{self, Batches};
use crate::uploader::Uploader;

/// A round commits after this much, and the next one follows at once.
const READ_BYTES_MAX: usize = 1 << 30;
const FILES_MAX: usize = 1_000;
const TIME_MAX: Duration = Duration::from_secs(60);
/// The limit until a commit has succeeded. The files of failed rounds remain until then.
const TRIAL_BYTES_MAX: usize = 16 << 20;

/// The state of a conversion, which moves to the blocking pool and back.
struct Pipeline {
    converter: Converter,
    sink: Sink,
    index: Option<KeyIndex>,
    row_group_bytes: usize,
}

/// What is left after the reading.
#[derive(Default)]
struct Remainder {
    is_behind: bool,
    /// Why a partition could not be read.
    error: Option<String>,
    /// Describes the invalid record at which the table stops.
    stop: Option<String>,
}

pub(crate) fn needs_registry(settings: &TableSettings) -> bool {
    [settings.key, settings.value].iter().any(|it| matches!(it, Decoding::Schema | Decoding::Latest))
}

/// Converts the records of `batches` from `position` to `end`, and advances it. It returns early if the converter has `bytes_max`.
pub(crate) fn convert(
    converter: &mut Converter,
    (partition, position, end): (i32, &mut Position, i64),
    batches: &mut Batches,
    bytes_max: usize,
) -> Result<(), Fault> {
    while let Some((header, bytes)) =
        batches.front().filter(|_| position.next_offset < end && !converter.is_full(bytes_max))
    {
        if let Some(bytes) = bytes.as_ref().filter(|_| header.records_count > 0)
            && !convert_batch(converter, (partition, position), (header, bytes), bytes_max)?
        {
            break;
        }
        *position = Position {
            next_offset: header.next_offset().0.max(position.next_offset),
            leader_epoch: header.partition_leader_epoch.0,
        };
        batches.pop_front();
    }
    Ok(())
}

/// Returns whether the batch is complete.
fn convert_batch(
    converter: &mut Converter,
    (partition, position): (i32, &mut Position),
    (header, bytes): (&BatchHeader, &[u8]),
    bytes_max: usize,
) -> Result<bool, Fault> {
    let (mut outcome, from) = (Ok(true), position.next_offset);
    let visited = visit_records(header, bytes, |offset, timestamp_ms, record| {
        if offset < from || outcome != Ok(true) {
            return;
        }
        outcome = if converter.is_full(bytes_max) {
            Ok(false)
        } else {
            converter.push(Origin { partition, offset, timestamp_ms }, &record).map(|()| true)
        };
        if outcome == Ok(true) {
            *position = Position { next_offset: offset + 1, leader_epoch: header.partition_leader_epoch.0 };
        }
    });
    match (visited, outcome) {
        // Damage is an outage, because the scrub repairs it.
        (Err(reason), _) if model::batch::check_crc(bytes).is_err() => {
            Err(Fault::Retry(format!("failed to read partition {partition}: {reason}")))
        }
        (Err(reason), Ok(true)) => {
            let offset = position.next_offset.max(header.base_offset.0);
            let origin = Origin { partition, offset, timestamp_ms: header.max_timestamp };
            converter.push_invalid(origin, None, Some(bytes), &reason).map(|()| true).map_err(Fault::Stop)
        }
        (_, outcome) => outcome.map_err(Fault::Stop),
    }
}

impl Pipeline {
    fn write_batches(&mut self) -> Result<(), String> {
        self.converter
            .take_batches()
            .into_iter()
            .try_for_each(|batch| self.sink.write_batch(batch, self.index.as_mut()))
    }

    fn finish(&mut self) -> Result<(), String> {
        self.write_batches()?;
        self.index.iter_mut().try_for_each(|index| self.sink.write_deletes(index, self.row_group_bytes))?;
        self.sink.close()
    }
}

impl Round<'_> {
    /// Commits the records before `ends`, which were current at `started_ms`, or as many as a round takes.
    pub(crate) async fn append(
        &mut self,
        topic: &Arc<TopicImage>,
        settings: &TableSettings,
        ends: &[Result<i64, ErrorCode>],
        started_ms: i64,
    ) -> Result<(), Fault> {
        let (host, name) = (self.host, &*self.runner.name);
        let metadata = Box::pin(self.load()).await?;
        let mut history = History::new(
            &metadata,
            (name, &topic.id.to_string()),
            self.state.resume.as_deref(),
            settings.starts_at_end,
        )?;
        let (before, mut remainder) = (history.checkpoint.clone(), Remainder::default());
        history.had_caught_up = before.commit > 0 && !self.state.is_behind && self.state.resume.is_none();
        history.checkpoint.positions.resize(ends.len().max(before.positions.len()), Position::NONE);
        let logs = logs(ends, source::ranges(&host.node, topic).await, &mut remainder);
        if let Some(error) =
            remainder.error.clone().filter(|_| history.starts_at_end || self.state.resume.is_some())
        {
            return Err(Fault::Retry(error));
        }
        logs.iter().for_each(|(index, offsets)| history.align(*index, offsets));

        let schemas = host.schemas(needs_registry(settings)).await?;
        let (slot, is_first) = (host.resources.slot().await, before.commit == 0);
        let (table, topic_name, own_settings) =
            (Arc::clone(&metadata), Arc::clone(&topic.name), settings.clone());
        let converter = host.resources.compute(move || {
            let mut converter = Converter::new(&table, &topic_name, own_settings, schemas)?;
            if is_first {
                converter.add_expected_columns();
            }
            Ok::<_, String>(converter)
        });
        let converter = converter.await.map_err(Fault::Stop)?;
        let index =
            if settings.is_upsert { Some(Box::pin(self.take_index(&converter)).await?) } else { None };
        let (sink, row_group_bytes) =
            (Sink::new(self.next_attempt(&metadata, before.commit)), host.resources.row_group_bytes());
        let pipeline = Box::new(Pipeline { converter, sink, index, row_group_bytes });
        let Pipeline { converter, sink, index, .. } =
            *Box::pin(self.read(pipeline, topic, (&mut history, &logs), &mut remainder)).await?;
        drop(slot);

        let History { mut checkpoint, gaps, .. } = history;
        checkpoint.invalid_records += converter.invalid_records;
        let (last_invalid, problems) = (converter.last_invalid.clone(), converter.problems.clone());
        let is_complete = !remainder.is_behind && remainder.error.is_none() && remainder.stop.is_none();
        let complete_ms = if is_complete { started_ms } else { self.state.complete_ms };
        let state =
            TableState { complete_ms, is_behind: remainder.is_behind, resume: None, ..self.state.clone() };
        if checkpoint != before || self.state.resume.is_some() {
            let mut change = Change::of_records(sink, converter, checkpoint);
            change.gaps.clone_from(&gaps);
            Box::pin(self.commit(change, (state, index), settings.snapshot_retention_ms)).await?;
        } else {
            self.keep_index(index);
            self.store_state(self.with_table(TableState { complete_ms: self.state.complete_ms, ..state }))
                .await?;
        }
        self.report(last_invalid, &gaps, &problems);
        let stop = remainder.stop.map(|it| {
            format!("{it}; set ottla.table.invalid to keep or skip, and run `ottla table resume {name}`")
        });
        stop.map(Fault::Stop).or(remainder.error.map(Fault::Retry)).map_or(Ok(()), Err)
    }

    fn report(&self, last_invalid: Option<String>, gaps: &[String], problems: &[String]) {
        self.runner.note("partitioning", (!problems.is_empty()).then(|| problems.join("; ")));
        if let Some(gap) = gaps.first() {
            tracing::warn!(
                table = self.runner.name,
                gap,
                "a table continues after records that were deleted"
            );
        }
        for (kind, text) in [("invalid", last_invalid), ("gap", gaps.first().cloned())]
            .into_iter()
            .filter(|(_, text)| text.is_some())
        {
            self.runner.note(kind, text);
            self.runner.status.lock().incident_ms = Some(clock::now().0);
        }
    }

    /// Converts and uploads. The partition with the oldest records goes first, so that few partitions of the table are open at a time.
    async fn read(
        &mut self,
        mut pipeline: Box<Pipeline>,
        topic: &TopicImage,
        (history, logs): (&mut History, &[(usize, Range<i64>)]),
        remainder: &mut Remainder,
    ) -> Result<Box<Pipeline>, Fault> {
        let unread = (0..logs.len())
            .filter(|at| history.checkpoint.positions[logs[*at].0].next_offset != logs[*at].1.end);
        // Random among equals, so that no partition always comes after the round's limit.
        let mut queue: BinaryHeap<Reverse<(i64, u32, usize)>> =
            unread.map(|at| Reverse((i64::MIN, rand::random(), at))).collect();
        let (mut uploader, deadline) = (Uploader::default(), Instant::now() + TIME_MAX);
        let mut bytes_left = if self.cache.is_proven { READ_BYTES_MAX } else { TRIAL_BYTES_MAX };
        while let Some(Reverse((_, rank, at))) =
            queue.pop().filter(|_| remainder.stop.is_none() && !remainder.is_behind)
        {
            let (index, offsets) = (logs[at].0, &logs[at].1);
            let (partition, mut position, end) =
                (index as i32, history.checkpoint.positions[index], offsets.end);
            let mut batches = match source::read(self.host, topic, partition, position, end).await {
                Ok(Some(batches)) => batches,
                Ok(None) => {
                    history.diverge(index, offsets)?;
                    remainder.is_behind = true;
                    continue;
                }
                Err(error) => {
                    remainder.error = Some(format!("failed to read partition {index}: {error}"));
                    continue;
                }
            };
            history.check_compaction(index, batches.iter().map(|(header, _)| *header));
            let timestamp = batches.back().map_or(0, |(header, _)| header.max_timestamp);
            bytes_left = bytes_left.saturating_sub(batches.iter().map(|(header, _)| header.size()).sum());
            while !batches.is_empty()
                && position.next_offset < end
                && remainder.stop.is_none()
                && pipeline.sink.written().0 < FILES_MAX
            {
                let step = self.host.resources.compute(move || {
                    let converted = convert(
                        &mut pipeline.converter,
                        (partition, &mut position, end),
                        &mut batches,
                        pipeline.row_group_bytes,
                    );
                    let written = if pipeline.converter.is_full(pipeline.row_group_bytes) {
                        pipeline.write_batches()
                    } else {
                        Ok(())
                    };
                    (pipeline, batches, position, written.map_err(Fault::Retry).and(converted))
                });
                let outcome;
                (pipeline, batches, position, outcome) = step.await;
                match outcome {
                    Err(Fault::Stop(reason)) => remainder.stop = Some(reason),
                    outcome => outcome?,
                }
                self.fit_index(pipeline.index.as_ref())?;
                uploader.send(&self.store, pipeline.sink.take_pieces()).await?;
            }
            history.checkpoint.positions[index] = position;
            queue.extend((position.next_offset < end).then_some(Reverse((timestamp, rank, at))));
            remainder.is_behind = !queue.is_empty()
                && (bytes_left == 0 || pipeline.sink.written().0 >= FILES_MAX || Instant::now() >= deadline);
        }
        let (finished, mut pipeline) =
            self.host.resources.compute(move || (pipeline.finish(), pipeline)).await;
        finished?;
        self.fit_index(pipeline.index.as_ref())?;
        uploader.send(&self.store, pipeline.sink.take_pieces()).await?;
        Ok(pipeline)
    }
}

/// Returns the index of each partition whose leader has responded, and its offsets up to the last stable one.
fn logs(
    ends: &[Result<i64, ErrorCode>],
    ranges: Vec<Result<Range<Offset>, ErrorCode>>,
    remainder: &mut Remainder,
) -> Vec<(usize, Range<i64>)> {
    let mut logs = Vec::new();
    for (index, (end, range)) in ends.iter().zip(ranges).enumerate() {
        match end.and_then(|end| range.map(|range| range.start.0..end.max(range.start.0))) {
            Ok(offsets) => logs.push((index, offsets)),
            Err(code) => remainder.error = Some(format!("failed to read partition {index}: {code}")),
        }
    }
    logs
}
