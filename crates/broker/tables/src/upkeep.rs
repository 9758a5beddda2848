//! The owner's work besides appending: the upsert index, compaction, deleting garbage, and dropping the table.
//!
//! It runs between the owner's commits, because a task of its own could lose every race with them.

use std::collections::HashSet;
use std::time::Duration;

use config::table::TableSettings;
use futures_util::future::BoxFuture;
use model::{Millis, clamp};
use node::clock;
use remote_store::FileStore;
use table_format::maintenance::{Sweep, files_to_compact};
use table_format::{
    Attempt, Change, Content, Converter, FOOTER_TAIL_BYTES, FileInfo, KeyIndex, ParquetFile, Sink, Span,
};
use tokio::time::Instant;

use crate::fault::Fault;
use crate::resources::FILE_BYTES_MAX;
use crate::round::{Cache, Round, Schedule};
use crate::table::{all, load_manifest, manifest_list};
use crate::uploader::Uploader;

const COMPACTIONS_PER_ROUND: usize = 4;
const RETRY_DELAY: Duration = Duration::from_secs(30);
/// A sweep follows after this many commits, or after this part of the snapshots' retention.
const SWEEP_COMMITS: u64 = 200;
const SWEEPS_PER_RETENTION: u32 = 8;
const SWEEP_INTERVAL_MIN: Duration = Duration::from_secs(1);
/// The end of a file that is read first. It usually has the footer, and all of a small file.
const TAIL_BYTES: u64 = 256 << 10;
/// No upload takes this long.
const UPLOAD_MS_MAX: i64 = 3_600_000;

/// A Parquet file whose footer has been read.
struct Opened {
    info: FileInfo,
    tail: Span,
}

impl Opened {
    async fn new(store: &FileStore, info: FileInfo) -> Result<(Self, Box<ParquetFile>), Fault> {
        let start = info.bytes.saturating_sub(TAIL_BYTES.max(FOOTER_TAIL_BYTES));
        let opened = Self {
            tail: Span { start, bytes: store.read_range(&info.url, start..info.bytes, info.bytes).await? },
            info,
        };
        let footer = opened.read(store, ParquetFile::footer_range(&opened.info, &opened.tail.bytes)?).await?;
        let file = Box::new(ParquetFile::new(opened.info.clone(), &footer.bytes)?);
        Ok((opened, file))
    }

    async fn read(&self, store: &FileStore, range: std::ops::Range<u64>) -> Result<Span, Fault> {
        let Self { info, tail } = self;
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
}

impl Round<'_> {
    pub(crate) fn fit_index(&mut self, index: Option<&KeyIndex>) -> Result<(), Fault> {
        index.map_or(Ok(()), |index| {
            self.host.resources.fit_index(&mut self.cache.index_memory, (index.memory_bytes(), index.keys()))
        })
    }

    /// Caches the index of the cached table.
    pub(crate) fn keep_index(&mut self, index: Option<KeyIndex>) {
        self.cache.index =
            index.map(|index| (self.cache.table.as_ref().and_then(|table| table.snapshot_id()), index));
    }

    /// Returns the cached index, or rebuilds it after a takeover, a failure or another engine's commit.
    pub(crate) async fn take_index(&mut self, converter: &Converter) -> Result<KeyIndex, Fault> {
        let table = self.table()?;
        if let Some((_, index)) =
            self.cache.index.take().filter(|(id, _)| id.is_some() && *id == table.snapshot_id())
        {
            return Ok(index);
        }
        let mut files: Vec<FileInfo> = table.files().cloned().collect();
        files.sort_by_key(|file| file.content == Content::Data);
        let mut index = KeyIndex::new(&table.metadata, converter, &files)
            .map_err(|error| Fault::Stop(format!("{error}; undo that, or drop the table")))?;
        for info in files {
            let (opened, mut file) = Opened::new(&self.store, info).await?;
            for group in 0..file.row_groups() {
                let span = opened.read(&self.store, file.range_to_index(group, &index)).await?;
                let indexed;
                (indexed, file, index) = self
                    .host
                    .resources
                    .compute(move || (file.index(group, span, &mut index), file, index))
                    .await;
                indexed?;
                self.fit_index(Some(&index))?;
            }
        }
        Ok(index)
    }

    /// Compacts and sweeps as far as it is due. A failure does not hold up the records.
    pub(crate) async fn maintain(
        &mut self,
        settings: &TableSettings,
        schedule: &mut Schedule,
        has_changed: bool,
    ) {
        if self.cache.table.is_none() || Instant::now() < schedule.resumes_at {
            return;
        }
        let maintained = async {
            for _ in (0..COMPACTIONS_PER_ROUND).filter(|_| has_changed) {
                if !Box::pin(self.compact(settings)).await? {
                    break;
                }
            }
            let commit = self.table()?.metadata.checkpoint()?.map_or(0, |last| last.commit);
            let interval = (clamp::timeout(settings.snapshot_retention_ms) / SWEEPS_PER_RETENTION)
                .max(SWEEP_INTERVAL_MIN);
            let (at, swept) = (schedule.swept.0, *schedule.swept.1.get_or_insert(commit.saturating_sub(1)));
            if commit / SWEEP_COMMITS > swept / SWEEP_COMMITS || commit > swept && at.elapsed() >= interval {
                Box::pin(self.sweep()).await?;
                schedule.swept = (Instant::now(), Some(commit));
            }
            Ok(())
        };
        let error = maintained
            .await
            .err()
            .map(|(Fault::Retry(error) | Fault::Stop(error))| format!("maintenance has failed: {error}"));
        if let Some(error) = &error {
            tracing::debug!(table = self.runner.name, error, "failed to maintain a table; will retry");
            (*self.cache, schedule.resumes_at) = (Cache::default(), Instant::now() + RETRY_DELAY);
        }
        self.runner.note("maintenance", error);
    }

    /// Returns whether there was anything to compact.
    async fn compact(&mut self, settings: &TableSettings) -> Result<bool, Fault> {
        let (table, resources) = (self.table()?, &self.host.resources);
        let replaced = files_to_compact(
            &table.metadata,
            &table.manifests,
            self.cache.index.as_ref().map(|(_, index)| index),
        );
        let Some(last) = table.metadata.checkpoint()?.filter(|_| !replaced.is_empty()) else {
            return Ok(false);
        };
        let (slot, bytes_max, mut uploader) =
            (resources.slot().await, resources.row_group_bytes(), Uploader::default());
        let mut work = Box::new((
            Sink::new(self.next_attempt(&table.metadata, last.commit)),
            self.cache.index.take().map(|(_, index)| index),
        ));
        for info in replaced.iter().filter(|file| file.content == Content::Data).cloned().collect::<Vec<_>>()
        {
            let (opened, mut file) = Opened::new(&self.store, info).await?;
            for group in 0..file.row_groups() {
                let span = opened.read(&self.store, file.range_to_copy(group)).await?;
                let copy =
                    move || (file.copy(group, span, (&mut work.0, bytes_max), work.1.as_mut()), file, work);
                let copied;
                (copied, file, work) = resources.compute(copy).await;
                copied?;
                uploader.send(&self.store, work.0.take_pieces()).await?;
            }
        }
        let finish = move || {
            let (mut sink, mut index) = *work;
            sink.flush_collected(index.as_mut())?;
            if let Some(index) = &mut index {
                index.replace_files(&replaced);
                sink.write_deletes(index, bytes_max)?;
            }
            sink.close()?;
            Ok::<_, String>((sink.take_pieces(), Change::of_compaction(sink, &replaced, last), index))
        };
        let (pieces, change, index) = resources.compute(finish).await?;
        uploader.send(&self.store, pieces).await?;
        drop(slot);
        self.fit_index(index.as_ref())?;
        Box::pin(self.commit(change, (self.state.clone(), index), settings.snapshot_retention_ms))
            .await
            .map(|()| true)
    }

    /// Deletes the files of Ottla's attempts that no snapshot has, and that can no longer be committed.
    async fn sweep(&mut self) -> Result<(), Fault> {
        // The cached table of the built-in catalog may be outdated, but that only makes it keep more.
        let metadata = Box::pin(self.load()).await?;
        let (host, store, table) = (self.host, &*self.store, self.table()?);
        let mut sweep = Sweep::new(
            &metadata,
            store.list(metadata.location.trim_end_matches('/')).await?,
            self.state.kept_attempts,
        );
        table.file.as_deref().into_iter().chain(metadata.earlier_files()).for_each(|url| sweep.keep(url));
        let mut seen = HashSet::new();
        for snapshot in &metadata.snapshots {
            sweep.keep(&snapshot.manifest_list);
            for manifest in manifest_list(host, store, snapshot).await? {
                if seen.insert(manifest.url.clone()) {
                    sweep.keep(&manifest.url);
                    load_manifest(host, store, manifest)
                        .await?
                        .files
                        .iter()
                        .for_each(|file| sweep.keep(&file.url));
                }
            }
        }
        let (garbage, others) = sweep.finish();
        self.runner.note(
            "orphans",
            (others > 0).then(|| {
                format!("its location has {others} files that no snapshot uses and that Ottla leaves alone")
            }),
        );
        store.remove_unfinished(&metadata.location, Millis(clock::now().0 - UPLOAD_MS_MAX)).await?;
        delete(store, garbage).await
    }

    /// Removes the table from its catalog, then its files, and last its state.
    pub(crate) async fn drop_table(&mut self) -> Result<(), Fault> {
        let (state, name) = (&self.state, &self.runner.name);
        if state.is_external {
            self.host.external().await?.drop_table(&state.namespace, name, &state.id).await?;
        }
        let mut files = self.store.list(state.location.trim_end_matches('/')).await?;
        files.retain(|url| Attempt::of_file(url).is_some());
        delete(&self.store, files).await?;
        self.host
            .swap(name, Some(state), None)
            .await
            .map_err(|error| format!("failed to remove the table's state: {error}"))?;
        *self.cache = Cache::default();
        tracing::info!(table = name, "dropped a table");
        Ok(())
    }
}

async fn delete(store: &FileStore, urls: Vec<String>) -> Result<(), Fault> {
    // One at a time in a directory, where deleting a file also removes its folder if that is empty.
    for urls in urls.chunks(if store.s3().is_some() { 100 } else { 1 }) {
        let mut jobs: Vec<BoxFuture<'_, _>> = Vec::new();
        for url in urls {
            jobs.push(Box::pin(async move { Ok(store.delete(url).await?) }));
        }
        all(jobs).await?;
    }
    Ok(())
}
