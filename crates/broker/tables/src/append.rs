//! Converts a topic's new records, and commits them.

use std::cmp::Reverse;
use std::collections::BinaryHeap;
use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use config::table::TableSettings;
use metadata::{TableState, TopicImage};
use model::{ErrorCode, Offset};
use node::clock;
use table_format::{Change, Converter, KeyIndex, Position, Sink};
use tokio::time::Instant;

use crate::fault::Fault;
use crate::fetched::{Fetched, Limits};
use crate::history::History;
use crate::rewrite::Converted;
use crate::round::Round;
use crate::source;
use crate::uploader::Uploader;

/// A round commits after this much, and the next one follows at once.
const READ_BYTES_MAX: usize = 1 << 30;
const FILES_MAX: usize = 1_000;
const TIME_MAX: Duration = Duration::from_secs(60);
/// The limit until a commit has succeeded. A round that cannot succeed then wastes little.
const TRIAL_BYTES_MAX: usize = 16 << 20;
const KEY_CHANGE_WAIT_MS: u64 = 60_000;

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
    [settings.key, settings.value].iter().any(|it| it.uses_registry())
}

impl Pipeline {
    fn finish(&mut self) -> Result<(), String> {
        self.index.iter_mut().try_for_each(|index| self.sink.write_deletes(index, self.row_group_bytes))?;
        self.sink.close()
    }

    /// Returns whether Debezium has just deleted a key to change it, and is about to send the row under its new key.
    fn is_in_key_change(&self, now_ms: i64) -> bool {
        let is_recent = |deleted_ms: i64| deleted_ms.abs_diff(now_ms) < KEY_CHANGE_WAIT_MS;
        self.converter.is_changing_key() && self.converter.last_deletion_ms.is_some_and(is_recent)
    }

    /// Returns the timestamp up to which all partitions must be read before a commit, if any.
    ///
    /// An index forgets its tombstones at a commit. An older record of the same key in another partition would then bring the row back.
    fn required_ms(&self) -> Option<i64> {
        self.converter.last_deletion_ms.filter(|_| !self.converter.is_totally_ordered)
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
            name,
            &topic.id.to_string(),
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
        let is_totally_ordered = ends.len() == 1;
        let converter = host.resources.compute(move || {
            let mut converter = Converter::new(&table, &topic_name, own_settings, schemas)?;
            converter.is_totally_ordered = is_totally_ordered;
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
            *Box::pin(self.read(pipeline, topic, &mut history, &logs, &mut remainder)).await?;

        let History { mut checkpoint, gaps, .. } = history;
        checkpoint.invalid_records += converter.invalid_records;
        let (last_invalid, problems) = (converter.last_invalid.clone(), converter.problems.clone());
        let is_complete = !remainder.is_behind && remainder.error.is_none() && remainder.stop.is_none();
        let complete_ms = if is_complete { started_ms } else { self.state.complete_ms };
        let (is_behind, key) = (remainder.is_behind, settings.key.name().to_owned());
        let state = TableState { complete_ms, is_behind, key, resume: None, ..self.state.clone() };
        let misfits = converter.describe_misfits();
        let has_moved = checkpoint != before;
        let mut change = Change::of_records(sink, converter, checkpoint);
        change.gaps.clone_from(&gaps);
        let converted = Converted { change, index, is_rewritten: false };
        let Some(converted) = Box::pin(self.rewrite_if_due(converted, settings, is_behind)).await? else {
            self.cache.index_memory = None;
            return Ok(());
        };
        drop(slot);
        // A rewrite may have moved those values into their columns.
        if converted.is_rewritten || misfits.is_some() {
            self.runner.note("misfits", misfits.filter(|_| !converted.is_rewritten));
        }
        Box::pin(self.conclude(converted, has_moved, state, settings)).await?;
        self.report(last_invalid, &gaps, &problems);
        let stop = remainder.stop.map(|reason| self.stop(&reason));
        stop.or(remainder.error.map(Fault::Retry)).map_or(Ok(()), Err)
    }

    /// Returns the fault for a record at which the converter has stopped.
    fn stop(&self, reason: &str) -> Fault {
        Fault::Stop(format!("{reason}, and run `ottla table resume {}`", self.runner.name))
    }

    /// Commits a change unless it is empty, and stores `state`. `has_moved` is set if its checkpoint is a new one.
    async fn conclude(
        &mut self,
        converted: Converted,
        has_moved: bool,
        state: TableState,
        settings: &TableSettings,
    ) -> Result<(), Fault> {
        let Converted { change, index, is_rewritten } = converted;
        let (column_flaws, change) = self.column_flaws(change, settings).await?;
        let checked_types = Some(self.checked_types(settings));
        // The table's properties must remember the misfits that a search has found.
        let has_new_flaws = column_flaws != self.state.column_flaws;
        let state = TableState { is_rewrite_requested: false, checked_types, column_flaws, ..state };
        if has_moved
            || has_new_flaws
            || is_rewritten
            || self.state.is_rewrite_requested
            || self.state.resume.is_some()
        {
            return Box::pin(self.commit(change, state, index, settings.snapshot_retention_ms)).await;
        }
        self.unoffered = None;
        self.keep_index(index);
        self.store_state(self.with_table(TableState { complete_ms: self.state.complete_ms, ..state })).await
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
        history: &mut History,
        logs: &[(usize, Range<i64>)],
        remainder: &mut Remainder,
    ) -> Result<Box<Pipeline>, Fault> {
        let unread = (0..logs.len())
            .filter(|at| history.checkpoint.positions[logs[*at].0].next_offset != logs[*at].1.end);
        // Random among equals, so that no partition always comes after the round's limit.
        let mut queue: BinaryHeap<Reverse<(i64, u32, usize)>> =
            unread.map(|at| Reverse((i64::MIN, rand::random(), at))).collect();
        let (mut uploader, deadline) = (Uploader::default(), Instant::now() + TIME_MAX);
        let mut bytes_left = if self.cache.is_proven { READ_BYTES_MAX } else { TRIAL_BYTES_MAX };
        let mut until_ms = None;
        while let Some(Reverse((_, rank, at))) = queue.pop().filter(|_| remainder.stop.is_none()) {
            if remainder.is_behind {
                let Some(required_ms) = until_ms.or(pipeline.required_ms()) else { break };
                until_ms = Some(required_ms);
            }
            let (index, offsets) = (logs[at].0, &logs[at].1);
            let (partition, position) = (index as i32, history.checkpoint.positions[index]);
            let batches = match source::read(self.host, topic, partition, position, offsets.end).await {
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
            let mut fetched = Fetched { partition, position, end: offsets.end, batches, is_cut: false };
            while fetched.has_more()
                && remainder.stop.is_none()
                && (until_ms.is_some() || pipeline.sink.written().0 < FILES_MAX)
            {
                let limits = Limits { bytes_max: pipeline.row_group_bytes, until_ms };
                let step = move || (fetched.convert(&mut pipeline.converter, limits), pipeline, fetched);
                let outcome;
                (outcome, pipeline, fetched) = self.host.resources.compute(step).await;
                match outcome {
                    Err(Fault::Stop(reason)) => remainder.stop = Some(reason),
                    outcome => outcome?,
                }
                if pipeline.converter.is_full(pipeline.row_group_bytes) {
                    pipeline = Box::pin(self.write_batches(pipeline, &mut uploader)).await?;
                }
            }
            history.checkpoint.positions[index] = fetched.position;
            let is_unfinished = fetched.position.next_offset < offsets.end && !fetched.is_cut;
            queue.extend(is_unfinished.then_some(Reverse((timestamp, rank, at))));
            remainder.is_behind |= !queue.is_empty()
                && !pipeline.converter.is_changing_key()
                && (bytes_left == 0 || pipeline.sink.written().0 >= FILES_MAX || Instant::now() >= deadline);
        }
        if pipeline.is_in_key_change(clock::now().0) {
            return Err(Fault::Retry("waiting for the second event of a change of a primary key".to_owned()));
        }
        // A backfill cannot have read that far in a partition that has failed.
        if let Some(error) =
            remainder.error.clone().filter(|_| !history.had_caught_up && pipeline.required_ms().is_some())
        {
            return Err(Fault::Retry(error));
        }
        let mut pipeline = Box::pin(self.write_batches(pipeline, &mut uploader)).await?;
        let (finished, mut pipeline) =
            self.host.resources.compute(move || (pipeline.finish(), pipeline)).await;
        finished?;
        self.fit_index(pipeline.index.as_mut())?;
        uploader.send(&self.store, pipeline.sink.take_pieces()).await?;
        Ok(pipeline)
    }

    /// Encodes and uploads the rows that the converter has.
    async fn write_batches(
        &mut self,
        mut pipeline: Box<Pipeline>,
        uploader: &mut Uploader,
    ) -> Result<Box<Pipeline>, Fault> {
        for batch in pipeline.converter.take_batches() {
            if let Some(index) = pipeline.index.take_if(|_| batch.has_placeholders()) {
                let (sink, index, unresolved) =
                    Box::pin(self.write_incomplete(batch, pipeline.sink, index, uploader)).await?;
                (pipeline.sink, pipeline.index) = (sink, Some(index));
                pipeline.converter.reject(&unresolved).map_err(|reason| self.stop(&reason))?;
            } else {
                let write =
                    move || pipeline.sink.write_batch(batch, pipeline.index.as_mut()).map(|()| pipeline);
                pipeline = self.host.resources.compute(write).await?;
            }
            self.fit_index(pipeline.index.as_mut())?;
            uploader.send(&self.store, pipeline.sink.take_pieces()).await?;
        }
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

#[test]
fn available_partitions_are_read_up_to_their_last_stable_offset() {
    let (ends, mut remainder) = ([Ok(8), Err(ErrorCode::LeaderNotAvailable), Ok(3)], Remainder::default());
    // The log start of the last partition has passed its stable offset between the two requests.
    assert_eq!(logs(&ends, vec![Ok(Offset(5)..Offset(10)); 3], &mut remainder), [(0, 5..8), (2, 5..5)]);
    assert!(remainder.error.unwrap().starts_with("failed to read partition 1"));
}
