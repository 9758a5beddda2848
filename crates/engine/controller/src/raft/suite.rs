//! openraft's own tests of a log store and state machine, against the real log engine.

use std::path::Path;
use std::sync::Arc;

use metadata::{MetadataDelta, MetadataImage};
use model::{LeaderEpoch, Millis};
use openraft::StorageError;
use openraft::entry::RaftEntry;
use openraft::storage::RaftLogStorage;
use openraft::testing::log::{StoreBuilder, Suite};
use storage::LogConfig;
use storage::fs::{Fs, RealFs};
use storage::sim_fs::SimFs;

use super::addresses::Addresses;
use super::entry_batch::log_id;
use super::log_store::{LogStore, LogStoreOptions, METADATA_LOG_DIR};
use super::snapshot::SnapshotFiles;
use super::state_machine::StateMachine;
use super::types::{Entry, Meta};
use crate::published::{ImagePublisher, Published};

struct NoopPublisher;

impl ImagePublisher for NoopPublisher {
    fn publish(&self, _: &Arc<MetadataImage>, _: &MetadataDelta) {}
}

struct Builder;

impl StoreBuilder<Meta, LogStore, StateMachine, tempfile::TempDir> for Builder {
    async fn build(&self) -> Result<(tempfile::TempDir, LogStore, StateMachine), StorageError<Meta>> {
        let dir = tempfile::tempdir().unwrap();
        let options = LogStoreOptions {
            fs: Arc::new(RealFs::default()),
            dir: dir.path().to_owned(),
            clock: || Millis(0),
            config: LogConfig::default(),
        };
        let files = SnapshotFiles::new(Arc::clone(&options.fs), dir.path().join(METADATA_LOG_DIR));
        let log = LogStore::open(options).unwrap();
        let published = Arc::new(Published::new(MetadataImage::default(), Arc::new(NoopPublisher)));
        let state_machine = StateMachine::new(published, || Millis(0), files, None, Addresses::default());
        Ok((dir, log, state_machine))
    }
}

/// openraft assumes that the entries it finds are durable, including any written by a process that died
/// before syncing.
#[tokio::test]
async fn reopening_the_log_syncs_entries_of_a_killed_controller() {
    let disk = SimFs::new();
    disk.create_dir_all(Path::new("/data")).unwrap();
    disk.sync_all();
    let open = |disk: &SimFs| {
        let (fs, dir) = (Arc::new(disk.clone()), "/data".into());
        LogStore::open(LogStoreOptions { fs, dir, clock: || Millis(0), config: LogConfig::default() })
            .unwrap()
    };
    let entry = Entry::new_blank(log_id(LeaderEpoch(1), 0).unwrap());
    open(&disk).append_first(&entry).unwrap();
    let disk = disk.crash_of_process();
    let last = open(&disk).get_log_state().await.unwrap().last_log_id;
    assert_eq!(last, Some(entry.log_id));
    for seed in 0..20 {
        let after = open(&disk.crash(seed)).get_log_state().await.unwrap();
        assert_eq!(after.last_log_id, last, "power cut {seed}");
    }
}

#[tokio::test]
async fn store_passes_the_openraft_suite() {
    Suite::test_all(Builder).await.unwrap();
}
