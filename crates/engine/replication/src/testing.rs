//! A partition's environment for tests: a disk that tracks synced data, and topics that share one
//! configuration.

use std::ops::Range;
use std::path::PathBuf;
use std::sync::{Arc, OnceLock};

use metadata::PartitionImage;
use model::{BatchBuilder, BrokerEpoch, BrokerId, LeaderEpoch, Millis, Offset, TopicPartition, Uuid};
use storage::log::{LogConfig, TieredConfig};
use storage::log_manager::{LogManager, LogManagerOptions, ManagedLog, Random};
use storage::sim_fs::SimFs;
use timebase::Monotonic;

use crate::partition::contacts::FollowerContacts;
use crate::partition::isr_changes::IsrChanges;
use crate::partition::unflushed_partitions::UnflushedPartitions;
use crate::partition::{Brokers, Host, Partition, TopicConfigs};
use crate::throttle::{ReplicationThrottles, TopicThrottles};

pub(crate) const NOW: Millis = Millis(1_000);
pub(crate) const TOPIC_ID: Uuid = Uuid::from_u128(7 << 100);

/// A cluster in which all topics have this configuration and all brokers are alive.
#[derive(Debug)]
pub(crate) struct Cluster(pub(crate) LogConfig);

impl TopicConfigs for Cluster {
    fn log_config(&self, _: &str) -> LogConfig {
        self.0.clone()
    }

    fn throttles(&self, _: &str) -> TopicThrottles {
        TopicThrottles::default()
    }

    fn throttled_rates(&self) -> (i64, i64) {
        (i64::MAX, i64::MAX)
    }
}

/// The only broker that is fenced.
pub(crate) const FENCED: BrokerId = BrokerId(99);
/// The only log directory whose disk is stalled.
pub(crate) const STALLED_DIR: Uuid = Uuid([99; 16]);

impl Brokers for Cluster {
    fn is_eligible(&self, id: BrokerId, _: BrokerEpoch) -> bool {
        id != FENCED
    }

    fn directory_bars_from_isr(&self, partition: &PartitionImage, id: BrokerId, _: metadata::MinIsr) -> bool {
        partition.directory(id) == Some(STALLED_DIR)
    }
}

#[derive(Debug)]
struct Counting(u128);

impl Random for Counting {
    fn next_u128(&mut self) -> u128 {
        self.0 += 1;
        self.0 << 100
    }
}

pub(crate) fn log_manager(fs: &SimFs) -> Arc<LogManager> {
    log_manager_of(fs, &["/data"])
}

pub(crate) fn log_manager_of(fs: &SimFs, dirs: &[&str]) -> Arc<LogManager> {
    let options = LogManagerOptions {
        log_dirs: dirs.iter().map(PathBuf::from).collect(),
        metadata_log_dir: None,
        node_id: BrokerId(1),
        cluster_id: None,
        random: &mut Counting(7),
    };
    Arc::new(LogManager::open(Arc::new(fs.clone()), options).unwrap())
}

/// Creates the host for broker 1.
pub(crate) fn host(log_manager: Arc<LogManager>, config: &LogConfig) -> Arc<Host> {
    Arc::new(Host {
        remote: OnceLock::new(),
        node_id: BrokerId(1),
        log_manager,
        configs: Arc::new(Cluster(config.clone())),
        brokers: Arc::new(Cluster(config.clone())),
        isr_changes: IsrChanges::default(),
        unflushed_partitions: UnflushedPartitions::default(),
        writer_queues: crate::WriterQueues::default(),
        early_acks: crate::EarlyAcks::default(),
        throttles: ReplicationThrottles::default(),
        follower_contacts: FollowerContacts::new(9_000),
        lag_time_max_ms: 30_000,
        monotonic_clock: || Monotonic(0),
    })
}

/// Returns the configuration of a tiered topic without local retention.
pub(crate) fn tiered_config() -> LogConfig {
    let tiered = TieredConfig {
        is_read_only: false,
        local_retention_ms: -1,
        local_retention_bytes: -1,
        copy_lag_ms: 0,
        copy_lag_bytes: 0,
    };
    LogConfig { tiered: Some(tiered), ..LogConfig::default() }
}

/// Starts broker 1 with two log directories on `fs`, and returns its replica of a partition that broker 2 leads.
pub(crate) fn follower(fs: &SimFs, config: LogConfig) -> Arc<Partition> {
    let image = PartitionImage {
        replicas: vec![BrokerId(1), BrokerId(2)],
        leader: Some(BrokerId(2)),
        ..PartitionImage::default()
    };
    let (id, host) = (TopicPartition::new("orders", 0), host(log_manager_of(fs, &["/one", "/two"]), &config));
    Partition::new(id, TOPIC_ID, host, Arc::new(image), Arc::new(config.into()))
}

/// Appends one batch for each offset, as a follower does.
pub(crate) fn append(log: &ManagedLog, offsets: Range<i64>, epoch: LeaderEpoch) {
    for offset in offsets {
        let mut batch = BatchBuilder::new().with_base_offset(Offset(offset)).with_leader_epoch(epoch);
        batch.push(NOW.0, None, Some(b"value"), &[]);
        log.lock().unwrap().append_as_follower(batch.build(), NOW).unwrap();
    }
}
