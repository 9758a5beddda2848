//! Fetches the row groups of a table's Parquet files in order, several per round trip.

use std::collections::VecDeque;
use std::ops::Range;
use std::sync::Arc;

use futures_util::future::try_join_all;
use model::clamp;
use remote_store::FileStore;
use table_format::{FOOTER_TAIL_BYTES, FileInfo, ParquetFile, Span};

use crate::fault::Fault;
use crate::resources::FILE_BYTES_MAX;
use crate::uploader::CONCURRENCY;

/// The end of a file that is read first. It usually has the footer, and all of a small file.
const TAIL_BYTES: u64 = 256 << 10;

/// The wanted bytes of a row group.
pub(crate) struct Part {
    pub(crate) file: Arc<ParquetFile>,
    pub(crate) group: usize,
    pub(crate) span: Span,
}

pub(crate) struct Scan {
    store: Arc<FileStore>,
    /// Limit for the files that are open together, and for the parts that are fetched together. A larger one is read alone.
    bytes_max: u64,
    files: VecDeque<FileInfo>,
    /// Row groups of the open files, with their wanted bytes.
    groups: VecDeque<(Arc<Opened>, usize, Range<u64>)>,
    parts: VecDeque<Part>,
}

impl Scan {
    pub(crate) fn new(store: &Arc<FileStore>, files: Vec<FileInfo>, bytes_max: usize) -> Self {
        let (groups, parts) = Default::default();
        Self { store: Arc::clone(store), bytes_max: bytes_max as u64, files: files.into(), groups, parts }
    }

    /// Returns the next row group of which `wanted` selects a range.
    pub(crate) async fn next(
        &mut self,
        wanted: impl Fn(&ParquetFile, usize) -> Option<Range<u64>>,
    ) -> Result<Option<Part>, Fault> {
        while self.parts.is_empty() && self.groups.is_empty() && !self.files.is_empty() {
            let mut opening = Vec::new();
            for info in take_front(&mut self.files, |info| info.bytes, self.bytes_max) {
                opening.push(Opened::new(&self.store, info));
            }
            for opened in try_join_all(opening).await? {
                for group in 0..opened.file.row_groups() {
                    self.groups
                        .extend(wanted(&opened.file, group).map(|range| (Arc::clone(&opened), group, range)));
                }
            }
        }
        if self.parts.is_empty() {
            let mut reading = Vec::new();
            for (opened, group, range) in
                take_front(&mut self.groups, |(.., range)| range.end - range.start, self.bytes_max)
            {
                reading.push(opened.part(&self.store, group, range));
            }
            self.parts = try_join_all(reading).await?.into();
        }
        Ok(self.parts.pop_front())
    }
}

/// Takes the items for one round trip: the first, and those that fit into `bytes_max` with it.
fn take_front<T>(items: &mut VecDeque<T>, size: impl Fn(&T) -> u64, bytes_max: u64) -> Vec<T> {
    let mut bytes = 0_u64;
    let fits = |(position, item): &(usize, &T)| {
        bytes = bytes.saturating_add(size(item));
        *position == 0 || bytes <= bytes_max
    };
    let count = items.iter().take(CONCURRENCY).enumerate().take_while(fits).count();
    items.drain(..count).collect()
}

/// A Parquet file whose footer has been read.
struct Opened {
    file: Arc<ParquetFile>,
    tail: Span,
}

impl Opened {
    async fn new(store: &FileStore, info: FileInfo) -> Result<Arc<Self>, Fault> {
        let start = info.bytes.saturating_sub(TAIL_BYTES.max(FOOTER_TAIL_BYTES));
        let tail = Span { start, bytes: store.read_range(&info.url, start..info.bytes, info.bytes).await? };
        let footer = read(store, &info, &tail, ParquetFile::footer_range(&info, &tail.bytes)?).await?;
        Ok(Arc::new(Self { file: Arc::new(ParquetFile::new(info, &footer.bytes)?), tail }))
    }

    async fn part(
        self: Arc<Self>,
        store: &FileStore,
        group: usize,
        range: Range<u64>,
    ) -> Result<Part, Fault> {
        let span = read(store, &self.file.info, &self.tail, range).await?;
        Ok(Part { file: Arc::clone(&self.file), group, span })
    }
}

async fn read(store: &FileStore, info: &FileInfo, tail: &Span, range: Range<u64>) -> Result<Span, Fault> {
    let bytes = match range.start.checked_sub(tail.start) {
        _ if range.is_empty() => bytes::Bytes::new(),
        _ if range.end > info.bytes || range.end - range.start > 4 * FILE_BYTES_MAX => {
            return Err(format!("{} has a part that is too large", info.url).into());
        }
        Some(from) => tail.bytes.slice(clamp::size(from)..clamp::size(range.end - tail.start)),
        None => store.read_range(&info.url, range.clone(), info.bytes).await?,
    };
    Ok(Span { start: range.start, bytes })
}

#[test]
fn a_round_trip_takes_what_fits_and_at_least_one_item() {
    let mut sizes: VecDeque<u64> = [200, 60, 40].into_iter().chain([1; CONCURRENCY + 1]).collect();
    assert_eq!([(); 5].map(|()| take_front(&mut sizes, |size| *size, 100).len()), [1, 2, CONCURRENCY, 1, 0]);
}
