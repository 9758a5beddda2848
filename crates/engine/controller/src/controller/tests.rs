use std::path::Path;
use std::sync::atomic::{AtomicUsize, Ordering};

use metadata::MetadataDelta;
use model::{Millis, Offset};
use parking_lot::Mutex;
use storage::fs::{Fs, RealFs};
use storage::sim_fs::SimFs;
use timebase::Monotonic;

use super::*;
use crate::BrokerRegistration;
use crate::test_rules::TestRules;

mod export;
mod snapshots;
mod unreachable;

#[derive(Default)]
struct RecordingPublisher(Mutex<Vec<(Offset, usize, usize)>>);

impl ImagePublisher for RecordingPublisher {
    fn publish(&self, image: &Arc<MetadataImage>, delta: &MetadataDelta) {
        self.0.lock().push((image.offset(), delta.topics_created.len(), delta.topics_deleted.len()));
    }
}

async fn start(dir: &Path) -> (Arc<Controller>, Arc<RecordingPublisher>, BrokerEpoch) {
    start_on(Arc::new(RealFs::default()), dir).await
}

/// Starts a controller on an existing directory and registers broker 1.
pub(crate) async fn test_start(fs: Arc<dyn Fs>, dir: &Path) -> (Arc<Controller>, BrokerEpoch) {
    let (controller, _, epoch) = start_on(fs, dir).await;
    (controller, epoch)
}

async fn start_on(fs: Arc<dyn Fs>, dir: &Path) -> (Arc<Controller>, Arc<RecordingPublisher>, BrokerEpoch) {
    start_with(fs, dir, SnapshotOptions::DEFAULT).await
}

async fn start_with(
    fs: Arc<dyn Fs>,
    dir: &Path,
    snapshots: SnapshotOptions,
) -> (Arc<Controller>, Arc<RecordingPublisher>, BrokerEpoch) {
    let seen = Arc::new(RecordingPublisher::default());
    let options = ControllerOptions { snapshots, ..options(fs, dir) };
    let controller = Controller::start(options, seen.clone()).await.unwrap();
    let broker = BrokerRegistration {
        id: BrokerId(1),
        incarnation_id: Uuid(rand::random::<u128>().to_be_bytes()),
        endpoints: Vec::new(),
        features: metadata::supported_features(FeatureLevels::Final),
        rack: None,
        log_dirs: vec![Uuid([4; 16])],
        previous_epoch: None,
        is_fenced: false,
        flush_messages: Some(1),
        topic_defaults: metadata::ConfigImage::default(),
    };
    let epoch = controller.register_broker(broker).await.unwrap();
    (controller, seen, epoch)
}

#[tokio::test]
async fn a_restored_controller_skips_producer_ids_once_for_brokers_that_kept_running() {
    let dir = tempfile::tempdir().unwrap();
    let (controller, _, epoch) = start(dir.path()).await;
    controller.shutdown().await;
    let options = ControllerOptions { is_copy: true, ..options(Arc::new(RealFs::default()), dir.path()) };
    let controller = Controller::start(options, Arc::new(RecordingPublisher::default())).await.unwrap();
    let first = controller.allocate_producer_ids(BrokerId(1), epoch).await.unwrap();
    assert!(first >= 1_000_000_000, "{first}");
    assert_eq!(controller.allocate_producer_ids(BrokerId(1), epoch).await, Ok(first + 1_000));
    controller.shutdown().await;
}

fn options(fs: Arc<dyn Fs>, dir: &Path) -> ControllerOptions {
    ControllerOptions {
        node_id: BrokerId(1),
        cluster_id: "c".to_owned(),
        directory_id: Uuid([4; 16]),
        is_copy: false,
        has_partitions: false,
        quorum: crate::QuorumOptions {
            listener_name: "CONTROLLER".into(),
            origin: crate::QuorumOrigin::Alone,
            listeners: Vec::new(),
            bootstrap_servers: Vec::new(),
            auto_joins: false,
            transport: Arc::new(crate::NoTransport),
            fetch_timeout: std::time::Duration::from_secs(2),
            request_timeout: std::time::Duration::from_secs(2),
        },
        metadata_log_dir: dir.to_owned(),
        fs,
        clock: || Millis(7),
        monotonic_clock: || Monotonic(0),
        clock_steps: Arc::default(),
        random: rand::random,
        num_partitions: 3,
        default_replication_factor: None,
        config_rules: Arc::new(TestRules),
        duties: DutyOptions {
            elections_max: 1000,
            broker_session_timeout_ms: 9000,
            leader_imbalance_check_interval: None,
            expired_tokens_check_interval: std::time::Duration::MAX,
            is_min_isr_set: true,
            internal_topics: Vec::new(),
        },
        token_lifetimes: crate::TokenLifetimes { max_ms: 1000, expiry_ms: 100 },
        snapshots: SnapshotOptions::DEFAULT,
        feature_levels: FeatureLevels::Final,
    }
}

#[tokio::test]
async fn committed_metadata_survives_a_restart() {
    let dir = tempfile::tempdir().unwrap();
    let (controller, seen, epoch) = start(dir.path()).await;
    let created = controller
        .create_topics(vec![NewTopic::with_defaults("a".into()), NewTopic::with_defaults("b".into())], false);
    let ids: Vec<Uuid> = created.await.into_iter().map(|topic| topic.unwrap().id).collect();
    assert_eq!(controller.delete_topics(vec![ids[1]]).await, [Ok(())]);
    assert_eq!(controller.allocate_producer_ids(BrokerId(1), epoch).await, Ok(0));
    assert_eq!(controller.allocate_producer_ids(BrokerId(1), epoch).await, Ok(1000));
    let before = controller.image();
    assert_eq!(before.broker(BrokerId(1)).unwrap().epoch, epoch);
    assert_eq!(seen.0.lock().last().unwrap().0, before.offset());
    controller.shutdown().await;
    drop(controller);

    let (controller, seen, later_epoch) = start(dir.path()).await;
    let image = controller.image();
    image.check();
    assert!(later_epoch > epoch);
    assert_eq!(image.feature_level(METADATA_VERSION), 33);
    assert_eq!(image.topic("a").unwrap().id, ids[0]);
    assert_eq!(image.topic("a").unwrap().partitions.len(), 3);
    assert_eq!(image.topic("a").unwrap().partitions[0].leader_epoch.0, 1, "a restart is a new leadership");
    assert!(image.topic("b").is_none());
    assert_eq!(controller.allocate_producer_ids(BrokerId(1), later_epoch).await, Ok(2000));
    let stale = controller.allocate_producer_ids(BrokerId(1), epoch).await;
    assert_eq!(stale, Err(ErrorCode::StaleBrokerEpoch.into()));
    assert_eq!(seen.0.lock()[0].1, 1, "the first image comes whole");
    controller.shutdown().await;
}

#[tokio::test]
async fn acknowledged_metadata_survives_an_unclean_shutdown() {
    let dir = tempfile::tempdir().unwrap();
    for round in 0..3 {
        let (controller, _, _) = start(dir.path()).await;
        let name: Arc<str> = format!("t{round}").into();
        controller.create_topics(vec![NewTopic::with_defaults(name)], false).await.remove(0).unwrap();
        assert_eq!(controller.image().topic_count(), round + 1);
        // No shutdown: the log is neither closed nor synced again.
        controller.node.voter().unwrap().stop_abruptly().await;
    }
}

#[tokio::test]
async fn power_cut_during_first_starts_loses_nothing_acknowledged() {
    let dir = Path::new("/data");
    let mut disk = SimFs::new();
    disk.create_dir_all(dir).unwrap();
    disk.sync_all();
    let answered = Arc::new(AtomicUsize::new(0));
    let images: Arc<Mutex<Vec<(SimFs, usize)>>> = Arc::default();
    for round in 0..2 {
        let (noted, answered_before) = (images.clone(), answered.clone());
        disk.observe(move |disk| {
            let mut images = noted.lock();
            let answered = answered_before.load(Ordering::SeqCst);
            let image = disk.crash(images.len() as u64);
            images.push((image, answered));
        });
        let (controller, _, _) = start_on(Arc::new(disk.clone()), dir).await;
        let name: Arc<str> = format!("t{round}").into();
        controller.create_topics(vec![NewTopic::with_defaults(name)], false).await.remove(0).unwrap();
        answered.fetch_add(1, Ordering::SeqCst);
        controller.node.voter().unwrap().stop_abruptly().await;
        disk = disk.crash(round);
    }
    let images = std::mem::take(&mut *images.lock());
    assert!(images.len() > 20, "{}", images.len());
    for (image, answered) in images {
        let (controller, _, _) = start_on(Arc::new(image), dir).await;
        let topics = controller.image().topic_count();
        assert!(topics >= answered, "{topics} of {answered}");
        assert_eq!(controller.image().feature_level(METADATA_VERSION), 33);
        controller.node.voter().unwrap().stop_abruptly().await;
    }
}

#[tokio::test]
async fn unsynced_metadata_is_not_acknowledged() {
    let (dir, disk) = (Path::new("/data"), SimFs::new());
    disk.create_dir_all(dir).unwrap();
    let (controller, _, _) = start_on(Arc::new(disk.clone()), dir).await;
    disk.fail_sync(0, platform::Errno::IO);
    let created = controller.create_topics(vec![NewTopic::with_defaults("lost".into())], false).await;
    assert!(created[0].is_err(), "{created:?}");
    assert!(controller.image().topic("lost").is_none());
}

#[tokio::test]
async fn concurrent_commands_are_serialized() {
    let dir = tempfile::tempdir().unwrap();
    let (controller, _, _) = start(dir.path()).await;
    let create = |_| {
        let controller = controller.clone();
        tokio::spawn(async move {
            controller
                .create_topics(vec![NewTopic::with_defaults("same".into())], false)
                .await
                .remove(0)
                .is_ok()
        })
    };
    let mut created = 0;
    for task in (0..20).map(create).collect::<Vec<_>>() {
        created += usize::from(task.await.unwrap());
    }
    assert_eq!(created, 1);
    controller.shutdown().await;
}

#[tokio::test]
async fn ten_thousand_partitions_are_one_command() {
    let dir = tempfile::tempdir().unwrap();
    let (controller, _, _) = start(dir.path()).await;
    let topic = NewTopic { partitions: 10_000, ..NewTopic::with_defaults("wide".into()) };
    let result = controller.create_topics(vec![topic], false).await.remove(0);
    assert_eq!(result.unwrap().partitions, 10_000);
    assert_eq!(controller.image().partition_count(), 10_000);
    controller.shutdown().await;
}

#[tokio::test]
async fn command_completes_after_its_caller_is_cancelled() {
    let dir = tempfile::tempdir().unwrap();
    let (controller, _, _) = start(dir.path()).await;
    for round in 0..20 {
        let topic = || vec![NewTopic::with_defaults(format!("t{round}").into())];
        let asked = controller.create_topics(topic(), false);
        // Polled a few times, then dropped: mostly between the decision and the commit.
        let _cut = tokio::time::timeout(std::time::Duration::from_micros(round * 20), asked).await;
        let again = controller.create_topics(topic(), false).await.remove(0);
        assert!(again.is_ok() || again.unwrap_err().code == ErrorCode::TopicAlreadyExists);
        assert!(controller.image().topic(&format!("t{round}")).is_some());
    }
    controller.shutdown().await;
}
