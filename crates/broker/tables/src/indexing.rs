//! Keeps the index of an upsert table, and reads the stored rows that it leads to.

use table_format::{Batch, Content, Converter, FileInfo, IncompleteBatch, KeyIndex, Sink, Unresolved};

use crate::disk;
use crate::fault::Fault;
use crate::index_memory::IndexMemory;
use crate::resources::Resources;
use crate::round::{Cache, Round};
use crate::scan::{Part, Scan};
use crate::uploader::Uploader;

impl Cache {
    /// Moves the keys of an index that exceeds its share of the memory to scratch files. If that fails, the next round rebuilds it.
    pub(crate) async fn shrink_index(&mut self, resources: &Resources) {
        let is_too_large = self.index_memory.as_ref().is_some_and(IndexMemory::exceeds_share);
        let Some((snapshot_id, mut index)) = self.index.take_if(|_| is_too_large) else { return };
        if let Ok(mut index) = resources.compute(move || index.release_memory().map(|()| index)).await
            && resources.indexes.fit(&mut self.index_memory, &mut index).is_ok()
        {
            self.index = Some((snapshot_id, index));
        } else {
            self.index_memory = None;
        }
    }
}

impl Round<'_> {
    /// Accounts for the index's memory, and tells it how much it may take.
    pub(crate) fn fit_index(&mut self, index: Option<&mut KeyIndex>) -> Result<(), Fault> {
        index.map_or(Ok(()), |index| self.host.resources.indexes.fit(&mut self.cache.index_memory, index))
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
        let index = KeyIndex::new(&table.metadata, converter, &files, disk::new_scratch(&self.host.node))
            .map_err(|error| Fault::Stop(format!("{error}; undo that, or drop the table")))?;
        Box::pin(self.fill_index(index, files)).await
    }

    /// Adds the deletes or keys of each file.
    pub(crate) async fn fill_index(
        &mut self,
        mut index: KeyIndex,
        files: Vec<FileInfo>,
    ) -> Result<KeyIndex, Fault> {
        self.fit_index(Some(&mut index))?;
        let mut scan = Scan::new(&self.store, files, self.host.resources.row_group_bytes());
        while let Some(Part { file, group, span }) =
            scan.next(|file, group| Some(file.range_to_index(group, &index))).await?
        {
            index = self
                .host
                .resources
                .compute(move || file.index(group, span, &mut index).map(|()| index))
                .await?;
            self.fit_index(Some(&mut index))?;
        }
        Ok(index)
    }

    /// Writes a batch with the values that Debezium's placeholders stand for. They may be in a file that `sink` is writing.
    pub(crate) async fn write_incomplete(
        &mut self,
        batch: Batch,
        sink: Sink,
        index: KeyIndex,
        uploader: &mut Uploader,
    ) -> Result<(Sink, KeyIndex, Vec<Unresolved>), Fault> {
        let (table, resources) = (self.table()?, &self.host.resources);
        let bytes_max = resources.row_group_bytes();
        let begin = move || {
            let mut batch = Box::new(IncompleteBatch::new(batch, sink, index, bytes_max)?);
            batch.files_to_read(table.files()).map(|files| (batch, files))
        };
        let (mut batch, files) = resources.compute(begin).await?;
        let mut scan = Scan::new(&self.store, files, bytes_max);
        loop {
            self.fit_index(Some(&mut batch.index))?;
            uploader.send(&self.store, batch.sink.take_pieces()).await?;
            let Some(Part { file, group, span }) =
                scan.next(|file, group| batch.range_to_read(file, group)).await?
            else {
                break;
            };
            batch = resources.compute(move || batch.complete(&file, group, span).map(|()| batch)).await?;
        }
        Ok(resources.compute(move || batch.finish()).await?)
    }
}
