//! Loads a table from its catalog, and commits to it.
//!
//! The built-in catalog is the table's state in the cluster's metadata: its commit is one conditional change, which also moves the offsets.
//! An external catalog decides by itself, and the state only follows it. Once a commit was requested, no failure deletes its files, and the next round loads the
//! table again to learn the outcome.

use std::collections::HashMap;
use std::sync::Arc;

use futures_util::future::BoxFuture;
use futures_util::{StreamExt as _, TryStreamExt as _, stream};
use metadata::{TableState, TableTotals};
use node::clock;
use remote_store::FileStore;
use table_format::{
    Attempt, Change, Content, Draft, FileInfo, KeyIndex, Manifest, Prepared, Snapshot, TableMetadata,
};

use crate::fault::Fault;
use crate::host::Host;
use crate::resources::FILE_BYTES_MAX;
use crate::round::{Round, Table};
use crate::uploader::CONCURRENCY;

/// Tries at a commit that another engine's commits overtake.
const COMMIT_TRIES: usize = 4;

/// Runs a few of the jobs at a time, and returns their results in order.
pub(crate) async fn all<T>(jobs: Vec<BoxFuture<'_, Result<T, Fault>>>) -> Result<Vec<T>, Fault> {
    stream::iter(jobs).buffered(CONCURRENCY).try_collect().await
}

pub(crate) async fn manifest_list(
    host: &Host,
    store: &FileStore,
    snapshot: &Snapshot,
) -> Result<Vec<Manifest>, Fault> {
    let (url, file) =
        (snapshot.manifest_list.clone(), store.read(&snapshot.manifest_list, FILE_BYTES_MAX).await?);
    Ok(host.resources.compute(move || Manifest::list(&url, &file)).await?)
}

/// Loads a few of the manifests at a time, and visits them in order.
pub(crate) async fn load_manifests(
    host: &Host,
    store: &FileStore,
    manifests: Vec<Manifest>,
    mut visit: impl FnMut(Arc<Manifest>),
) -> Result<(), Fault> {
    let mut jobs: Vec<BoxFuture<'_, _>> = Vec::new();
    for manifest in manifests {
        jobs.push(Box::pin(load_manifest(host, store, manifest)));
    }
    let mut loaded = stream::iter(jobs).buffered(CONCURRENCY).boxed();
    while let Some(manifest) = loaded.try_next().await? {
        visit(manifest);
    }
    Ok(())
}

async fn load_manifest(host: &Host, store: &FileStore, manifest: Manifest) -> Result<Arc<Manifest>, Fault> {
    let file = store.read(&manifest.url, FILE_BYTES_MAX).await?;
    Ok(Arc::new(host.resources.compute(move || manifest.load(&file)).await?))
}

impl Round<'_> {
    /// Returns the table that [`Self::load`] has found.
    pub(crate) fn table(&self) -> Result<Table, Fault> {
        self.cache.table.clone().ok_or_else(|| Fault::Retry("the table is not loaded".to_owned()))
    }

    pub(crate) fn next_attempt(&mut self, metadata: &TableMetadata, last_commit: u64) -> Attempt {
        let number = last_commit.max(self.state.kept_attempts) + 1;
        self.unoffered.insert(Attempt::new(&metadata.location, number, rand::random())).clone()
    }

    /// Brings the cached table up to date, and returns its metadata. A table that does not exist yet is created.
    pub(crate) async fn load(&mut self) -> Result<Arc<TableMetadata>, Fault> {
        let is_current = |table: &&Table| {
            table.file == self.state.metadata_file && table.metadata.id() == Some(&self.state.id)
        };
        if let Some(table) = self.cache.table.as_ref().filter(is_current).filter(|_| !self.state.is_external)
        {
            return Ok(Arc::clone(&table.metadata));
        }
        let (metadata, file) = if self.state.is_external {
            self.load_external().await?
        } else {
            Box::pin(self.load_built_in()).await?
        };
        let (host, store, known) = (self.host, &*self.store, self.cache.table.take());
        let mut table = Table { metadata: Arc::new(metadata), file, manifests: Vec::new() };
        match (table.metadata.current_snapshot(), known) {
            (None, _) => {}
            (_, Some(known)) if known.snapshot_id() == table.snapshot_id() => {
                table.manifests = known.manifests;
            }
            (Some(snapshot), known) => {
                let known = known.map_or_default(|known| known.manifests);
                let known: HashMap<&str, &Arc<Manifest>> =
                    known.iter().map(|manifest| (&*manifest.url, manifest)).collect();
                let mut unknown = Vec::new();
                for manifest in manifest_list(host, store, snapshot).await? {
                    match known.get(&*manifest.url) {
                        Some(known) => table.manifests.push(Arc::clone(known)),
                        None => unknown.push(manifest),
                    }
                }
                load_manifests(host, store, unknown, |manifest| table.manifests.push(manifest)).await?;
            }
        }
        let metadata = Arc::clone(&table.metadata);
        self.cache.set_table(table);
        Ok(metadata)
    }

    async fn load_external(&self) -> Result<(TableMetadata, Option<String>), Fault> {
        let (catalog, TableState { id, namespace, location, .. }, name) =
            (self.host.external().await?, &self.state, &self.runner.name);
        let (metadata, file) = match catalog.load(namespace, name).await? {
            Some(loaded) => loaded,
            None if self.state.metadata_file.is_none() => {
                catalog.create(namespace, &TableMetadata::creation_request(name, id, location)).await?
            }
            None => {
                return Err(Fault::Stop(format!(
                    "the catalog has no table {namespace}.{name}; if it was renamed, rename it back and run `ottla table resume {name}`; \
                     `ottla table drop {name}` makes Ottla forget it, and leaves its files alone"
                )));
            }
        };
        let metadata =
            self.host.resources.compute(move || TableMetadata::parse(metadata)).await.map_err(Fault::Stop)?;
        if metadata.id() != Some(id) {
            return Err(Fault::Stop(format!(
                "the catalog has another table named {namespace}.{name}; choose another ottla.table.name"
            )));
        }
        Ok((metadata, file))
    }

    /// Returns `state` with what follows from the cached table.
    pub(crate) fn with_table(&self, state: TableState) -> TableState {
        let Some((table, Ok(Some(last)))) =
            self.cache.table.as_ref().map(|table| (table, table.metadata.checkpoint()))
        else {
            return state;
        };
        let sum = |of: &dyn Fn(&FileInfo) -> u64| table.files().map(of).fold(0, u64::saturating_add);
        let rows = |content| sum(&|file| if file.content == content { file.rows } else { 0 });
        // After another engine's compaction, delete files may name rows that are gone.
        let deleted = self
            .cache
            .index
            .as_ref()
            .map_or_else(|| rows(Content::PositionDeletes), |(_, index)| index.deleted_rows());
        let totals = TableTotals {
            rows: rows(Content::Data).saturating_sub(deleted),
            files: sum(&|_| 1),
            bytes: sum(&|file| file.bytes),
            invalid_records: last.invalid_records,
            lost_offsets: last.lost_offsets,
        };
        let offsets = last.positions.iter().map(|position| position.next_offset).collect();
        TableState {
            metadata_file: table.file.clone().or(state.metadata_file),
            location: table.metadata.location.clone(),
            topic_id: last.topic_id,
            offsets,
            totals,
            ..state
        }
    }

    /// Commits a change whose data files are uploaded. `state` and `index` are those after it.
    pub(crate) async fn commit(
        &mut self,
        change: Change,
        state: TableState,
        index: Option<KeyIndex>,
        retention_ms: i64,
    ) -> Result<(), Fault> {
        let change = Arc::new(change);
        for _ in 0..COMMIT_TRIES {
            let base = self.table()?;
            let prepared = Box::pin(self.prepare(&base, &change, retention_ms)).await?;
            let next = if self.state.is_external {
                self.unoffered = None;
                self.commit_external(&base, prepared).await?
            } else {
                Some(self.write_metadata(&base, prepared, &change).await?)
            };
            self.unoffered = None;
            let Some(next) = next else {
                if change.still_applies(&base.metadata, &*Box::pin(self.load()).await?) && index.is_none() {
                    continue;
                }
                break;
            };
            let listed: Vec<&str> = next.metadata.earlier_files().collect();
            let unlisted =
                base.metadata.earlier_files().find(|file| !listed.contains(file)).map(str::to_owned);
            self.cache.table = Some(next);
            self.keep_index(index);
            let state = self.with_table(state);
            // The index that counts the deleted rows may not be loaded.
            let totals = if change.is_empty() { self.state.totals } else { state.totals };
            self.store_state(TableState { totals, ..state }).await?;
            self.cache.is_proven = true;
            tracing::debug!(table = self.runner.name, commit = change.checkpoint.commit, offsets = ?self.state.offsets, "committed to a table");
            if let Some(file) = unlisted.filter(|file| {
                Attempt::of_file(file).is_some_and(|(number, _)| number > self.state.kept_attempts)
            }) {
                // The next sweep repeats this if necessary.
                drop(self.store.delete(&file).await);
            }
            return Ok(());
        }
        Err(Fault::Retry("another commit has changed the table meanwhile".to_owned()))
    }

    /// Uploads the manifests of the next snapshot.
    async fn prepare(
        &self,
        base: &Table,
        change: &Arc<Change>,
        retention_ms: i64,
    ) -> Result<Prepared, Fault> {
        let (resources, store, base, change) =
            (&self.host.resources, &*self.store, base.clone(), Arc::clone(change));
        // A shared directory that is no longer mounted would accept the files, but lacks this one.
        if let Some(snapshot) = base.metadata.current_snapshot() {
            store.size(&snapshot.manifest_list).await?;
        }
        let (now_ms, random) = (clock::now().0, rand::random());
        let mut draft = resources
            .compute(move || Draft::new(base.metadata, &base.manifests, change, now_ms, random).map(Box::new))
            .await?;
        while let Some(group) = draft.next_rewrite() {
            let mut jobs: Vec<BoxFuture<'_, _>> = Vec::new();
            for manifest in group {
                jobs.push(Box::pin(async move {
                    Ok((Arc::clone(&manifest), store.read(&manifest.url, FILE_BYTES_MAX).await?))
                }));
            }
            let group = all(jobs).await?;
            let rewritten;
            (rewritten, draft) = resources.compute(move || (draft.rewrite(&group), draft)).await;
            let (url, file) = rewritten?;
            store.write(&url, file).await?;
        }
        let mut prepared = resources.compute(move || draft.finish(retention_ms)).await?;
        let mut jobs: Vec<BoxFuture<'_, _>> = Vec::new();
        for (url, file) in std::mem::take(&mut prepared.files) {
            jobs.push(Box::pin(async move { Ok(store.write(&url, file).await?) }));
        }
        all(jobs).await.map(|_| prepared)
    }

    /// Uploads the metadata file of the built-in catalog. The table that it returns is committed once the state names that file.
    async fn write_metadata(
        &self,
        base: &Table,
        prepared: Prepared,
        change: &Change,
    ) -> Result<Table, Fault> {
        let (base, attempt) = (base.clone(), change.attempt().clone());
        let apply = move || {
            prepared
                .apply(&base.metadata, base.file.as_deref(), &attempt)
                .map(|applied| (applied, prepared.manifests))
        };
        let ((metadata, url, file), manifests) = self.host.resources.compute(apply).await?;
        self.store.write(&url, file).await?;
        Ok(Table { metadata: Arc::new(metadata), file: Some(url), manifests })
    }

    /// Returns `None` after a conflict.
    async fn commit_external(&self, base: &Table, prepared: Prepared) -> Result<Option<Table>, Fault> {
        let (catalog, request) =
            (self.host.external().await?, base.metadata.commit_request(&prepared.commit));
        let Some((metadata, file)) =
            catalog.commit(&self.state.namespace, &self.runner.name, &request).await?
        else {
            return Ok(None);
        };
        let metadata = Arc::new(self.host.resources.compute(move || TableMetadata::parse(metadata)).await?);
        let table = Table { metadata, file, manifests: prepared.manifests };
        if table.snapshot_id() != Some(prepared.commit.snapshot_id()) {
            return Err(Fault::Retry("another commit has followed at once".to_owned()));
        }
        Ok(Some(table))
    }
}
