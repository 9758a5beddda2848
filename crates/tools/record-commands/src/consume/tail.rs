//! `--tail`: finds the newest records that match, by reading each partition backwards.

mod search;

use std::ops::Range;
use std::sync::Arc;

use client::admin::offsets::OffsetSpec;
use client::{Cluster, RangeReader, ReaderOptions, Seek, Unavailable};
use query::Filter;

use super::printer::Printer;
use super::topics::Layout;
use crate::decoding::Row;
use crate::unavailable::OutageLog;
use search::{Key, Match, Search};

pub(super) struct Tail<'a> {
    cluster: &'a Arc<Cluster>,
    options: &'a ReaderOptions,
    is_quiet: bool,
    /// The end offset at which the search of each partition began.
    pub(super) ends: Vec<(Key, i64)>,
    /// The partitions that could not be searched, or only in part.
    pub(super) unavailable: Vec<Unavailable>,
}

impl<'a> Tail<'a> {
    pub(super) fn new(cluster: &'a Arc<Cluster>, options: &'a ReaderOptions, is_quiet: bool) -> Self {
        Self { cluster, options, is_quiet, ends: Vec::new(), unavailable: Vec::new() }
    }

    /// Returns the newest `count` records that match, formatted, oldest first.
    pub(super) async fn search(
        &mut self,
        layout: &Layout,
        count: usize,
        printer: &mut Printer<'_>,
    ) -> Vec<Vec<u8>> {
        let bounds = printer.filter.map_or_default(Filter::bounds);
        let mut reader = self.reader();
        for (topic, partition) in layout.partitions().filter(|(_, index)| bounds.has_partition(*index)) {
            reader.add(topic, partition, Seek::START, Some(Seek::END));
        }
        reader.locate_available().await;
        // Any partition may have the newest records, so nothing can be printed while one is awaited.
        OutageLog::default().warn(self.is_quiet, reader.unavailable());
        reader.locate().await;
        self.unavailable.extend(reader.unavailable());
        let mut ranges = Vec::new();
        for (topic, partition, log) in reader.ranges() {
            let key: Key = (topic.into(), partition);
            self.ends.push((key.clone(), log.end));
            ranges.push((key, log.start.max(bounds.offsets.start)..log.end.min(bounds.offsets.end)));
        }
        let mut search = Search::new(count, ranges);
        // ListOffsets cannot search for timestamps below zero.
        let mut floor_time = 0;
        while search.unfinished().next().is_some() {
            let time = search.threshold().unwrap_or(i64::MIN).max(bounds.times.start);
            if time > floor_time {
                floor_time = time;
                self.raise_floors(&mut search, time).await;
            }
            for windows in search.round() {
                self.read(&mut search, &windows, printer).await;
            }
        }
        search.finish()
    }

    fn reader(&self) -> RangeReader {
        RangeReader::new(Arc::clone(self.cluster), self.options.clone())
    }

    /// Excludes the offsets before the first record with at least this timestamp.
    async fn raise_floors(&mut self, search: &mut Search, timestamp: i64) {
        let mut reader = self.reader();
        for (topic, partition) in search.unfinished() {
            reader.add(topic, *partition, Seek::At(OffsetSpec::At(timestamp)), None);
        }
        reader.locate().await;
        for (topic, partition, range) in reader.ranges() {
            search.raise_floor(&(topic.into(), partition), range.start);
        }
        self.abandon_unavailable(search, &reader);
    }

    async fn read(&mut self, search: &mut Search, windows: &[(Key, Range<i64>)], printer: &mut Printer<'_>) {
        let mut reader = self.reader();
        for ((topic, partition), window) in windows {
            reader.add(topic, *partition, Seek::Exact(window.start), Some(Seek::Exact(window.end)));
        }
        while !reader.is_done() {
            let mut records = reader.next().await.into_iter();
            while records.len() > 0 {
                let mut rows = printer.schemas.decode(&mut records).await;
                rows.retain(|row| printer.matches(row));
                add(search, &rows, printer);
            }
        }
        self.abandon_unavailable(search, &reader);
        windows.iter().for_each(|(key, _)| search.close_window(key));
    }

    fn abandon_unavailable(&mut self, search: &mut Search, reader: &RangeReader) {
        for mut partition in reader.unavailable() {
            search.abandon(&(Arc::clone(&partition.topic), partition.partition));
            // What is missing is before this offset, too.
            partition.offset = None;
            self.unavailable.push(partition);
        }
    }
}

/// Adds matches to the search. They are kept as text, because a record would keep its whole fetch response in memory.
fn add(search: &mut Search, rows: &[Row], printer: &Printer<'_>) {
    let is_same_partition =
        |a: &Row, b: &Row| a.record.partition == b.record.partition && a.record.topic == b.record.topic;
    for rows in rows.chunk_by(is_same_partition) {
        let key: Key = (Arc::clone(&rows[0].record.topic), rows[0].record.partition);
        for row in &rows[rows.len().saturating_sub(search.needed(&key))..] {
            let mut text = Vec::new();
            printer.format.write(row, &mut text);
            search.add(Match {
                timestamp: row.record.timestamp,
                key: key.clone(),
                offset: row.record.offset,
                text,
            });
        }
    }
}
