//! The state of a round, and what it leaves to the next. Its steps are in modules such as `append`, `table` and `upkeep`.

use std::sync::Arc;

use metadata::TableState;
use remote_store::FileStore;
use table_format::{Attempt, FileInfo, KeyIndex, Manifest, TableMetadata};
use tokio::time::Instant;
use tokio_util::task::AbortOnDropHandle;

use crate::fault::Fault;
use crate::host::Host;
use crate::index_memory::IndexMemory;
use crate::runner::Runner;

#[derive(Clone)]
pub(crate) struct Table {
    pub(crate) metadata: Arc<TableMetadata>,
    /// The URL of the metadata, unless the table is new, recovered or being moved.
    pub(crate) file: Option<String>,
    /// Those of the current snapshot.
    pub(crate) manifests: Vec<Arc<Manifest>>,
}

impl Table {
    pub(crate) fn files(&self) -> impl Iterator<Item = &FileInfo> {
        self.manifests.iter().flat_map(|manifest| &manifest.files)
    }

    pub(crate) fn snapshot_id(&self) -> Option<i64> {
        self.metadata.current_snapshot().map(|snapshot| snapshot.snapshot_id)
    }
}

/// What an owner keeps between rounds. It saves work, and is dropped after any failure.
#[derive(Default)]
pub(crate) struct Cache {
    pub(crate) table: Option<Table>,
    /// With the id of the snapshot that it describes.
    pub(crate) index: Option<(Option<i64>, KeyIndex)>,
    pub(crate) index_memory: Option<IndexMemory>,
    /// The last round has committed.
    pub(crate) is_proven: bool,
    /// The time until which a due rewrite waits. Nothing is committed meanwhile.
    pub(crate) rewrite_at: Option<Instant>,
    /// It ends with the cache, so that a table which stops or moves deletes nothing more.
    pub(crate) sweep: Option<RunningSweep>,
}

impl Cache {
    /// Drops the index of another snapshot, with which a compaction would undo another engine's deletes.
    pub(crate) fn set_table(&mut self, table: Table) {
        if self.index.take_if(|(id, _)| *id != table.snapshot_id()).is_some() {
            self.index_memory = None;
        }
        self.table = Some(table);
    }
}

pub(crate) struct RunningSweep {
    pub(crate) task: AbortOnDropHandle<Result<usize, Fault>>,
    /// The time of its start, and the table's commit then.
    pub(crate) started: (Instant, Option<u64>),
}

/// When maintenance last ran.
pub(crate) struct Schedule {
    /// The time of the last sweep or of the takeover, and the table's commit then.
    pub(crate) swept: (Instant, Option<u64>),
    /// When snapshots last had a chance to expire, or the time of the takeover.
    pub(crate) expired_at: Instant,
    /// Maintenance has failed, and rests until then.
    pub(crate) resumes_at: Instant,
    /// Whether files may be left to compact. Compaction then continues in the next round, even if the topic is idle.
    pub(crate) is_compaction_due: bool,
    /// When the files were last known to have no deleted row, if this owner knows.
    pub(crate) purged_at: Option<Instant>,
}

/// One round of a table that has a state.
pub(crate) struct Round<'a> {
    pub(crate) runner: &'a Runner,
    pub(crate) host: &'a Host,
    pub(crate) store: Arc<FileStore>,
    /// The store leads from the table's location to another one.
    pub(crate) is_moved: bool,
    /// Someone waits for this round's commit.
    pub(crate) is_flushing: bool,
    pub(crate) state: TableState,
    /// The attempt that is being written, until a catalog is asked to commit it.
    pub(crate) unoffered: Option<Attempt>,
    pub(crate) cache: &'a mut Cache,
}

impl Round<'_> {
    /// Fails if anyone else has changed the state since this round read it.
    pub(crate) async fn store_state(&mut self, state: TableState) -> Result<(), Fault> {
        if state != self.state {
            let stored = self.host.swap(&self.runner.name, Some(&self.state), Some(state)).await;
            self.state = stored
                .map_err(|error| format!("failed to store the table's state: {error}"))?
                .unwrap_or_default();
        }
        Ok(())
    }
}

#[test]
fn an_index_is_kept_only_with_its_own_snapshot() {
    for (snapshot_id, is_kept) in [(None, true), (Some(1), false)] {
        let index =
            KeyIndex::of_deletes(&[], Arc::new(|| Err(std::io::ErrorKind::Unsupported.into()))).unwrap();
        let mut cache = Cache { index: Some((snapshot_id, index)), ..Cache::default() };
        let metadata = Arc::new(TableMetadata::new("id", "file:///orders", 0).unwrap());
        cache.set_table(Table { metadata, file: None, manifests: Vec::new() });
        assert_eq!(cache.index.is_some(), is_kept);
    }
}
