//! Copies the rows of a table's files into new ones, for a compaction or a rewrite.

use table_format::{Content, Copier, FileInfo, KeyIndex, Sink};

use crate::fault::Fault;
use crate::round::Round;
use crate::scan::{Part, Scan};
use crate::uploader::Uploader;

/// The state of a copy, which moves to the blocking pool and back.
pub(crate) struct Copying {
    pub(crate) copier: Copier,
    pub(crate) sink: Sink,
    /// Knows the deleted rows, and learns where the others go.
    pub(crate) index: Option<KeyIndex>,
}

impl Round<'_> {
    /// Uploads the files that replace these. The caller must hold a slot.
    ///
    /// # Errors
    /// [`Fault::Stop`] if the rows cannot be converted.
    pub(crate) async fn copy_files(
        &mut self,
        mut work: Box<Copying>,
        replaced: &[FileInfo],
    ) -> Result<Box<Copying>, Fault> {
        let resources = &self.host.resources;
        let bytes_max = resources.row_group_bytes();
        let mut uploader = Uploader::default();
        let data = replaced.iter().filter(|file| file.content == Content::Data).cloned().collect();
        let mut scan = Scan::new(&self.store, data, bytes_max);
        while let Some(Part { file, group, span }) =
            scan.next(|file, group| Some(file.range_to_copy(group))).await?
        {
            let copy = move || {
                let Copying { copier, sink, index } = &mut *work;
                file.copy((group, span), copier, sink, bytes_max, index.as_mut()).map(|()| work)
            };
            work = resources.compute(copy).await.map_err(Fault::Stop)?;
            self.fit_index(work.index.as_mut())?;
            uploader.send(&self.store, work.sink.take_pieces()).await?;
        }
        let replaced = replaced.to_vec();
        let finish = move || {
            work.sink.flush_collected(work.index.as_mut())?;
            if let Some(index) = &mut work.index {
                index.replace_files(&replaced);
                work.sink.write_deletes(index, bytes_max)?;
            }
            work.sink.close().map(|()| work)
        };
        let mut work = resources.compute(finish).await?;
        uploader.send(&self.store, work.sink.take_pieces()).await?;
        self.fit_index(work.index.as_mut())?;
        Ok(work)
    }
}
