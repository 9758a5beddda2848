//! Uploads the pieces that a sink produces.

use std::path::Path;
use std::sync::Arc;

use futures_util::{StreamExt as _, TryStreamExt as _, stream};
use network::file_work;
use remote_store::{FileStore, RemoteError, Upload};
use table_format::Piece;

use crate::disk::check_space;
use crate::fault::Fault;

/// Requests to the store that one table has in flight.
pub(crate) const CONCURRENCY: usize = 8;

#[derive(Default)]
pub(crate) struct Uploader {
    /// The file whose last piece is still to come.
    open: Option<Upload>,
}

impl Uploader {
    pub(crate) async fn send(&mut self, store: &Arc<FileStore>, pieces: Vec<Piece>) -> Result<(), Fault> {
        if let Some(dir) = store.directory().filter(|_| !pieces.is_empty()).map(Path::to_owned) {
            file_work::run(move || check_space(&dir)).await?;
        }
        let mut files = Vec::new();
        for pieces in pieces.chunk_by(|piece, _| !piece.is_last) {
            let (store, mut upload) = (Arc::clone(store), self.open.take().unwrap_or_default());
            let pieces: Vec<_> = pieces
                .iter()
                .map(|piece| (Arc::clone(&piece.url), piece.bytes.clone(), piece.is_last))
                .collect();
            files.push(Box::pin(async move {
                let is_complete = pieces.last().is_some_and(|(.., is_last)| *is_last);
                for (url, bytes, is_last) in pieces {
                    store.append(&url, &mut upload, bytes, is_last).await?;
                }
                Ok::<_, RemoteError>((!is_complete).then_some(upload))
            }));
        }
        let unfinished: Vec<Option<Upload>> =
            stream::iter(files).buffer_unordered(CONCURRENCY).try_collect().await?;
        self.open = self.open.take().or_else(|| unfinished.into_iter().flatten().next());
        Ok(())
    }
}
