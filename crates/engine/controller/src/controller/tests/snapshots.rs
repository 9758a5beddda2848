//! Controllers with a truncated log, whose older state is in snapshots.

use std::collections::BTreeMap;
use std::fs;
use std::path::PathBuf;
use std::time::Duration;

use model::Offset;
use protocol::quorum::{QuorumRequest, QuorumResponse};

use super::*;
use crate::{
    BoxFuture, FetchSnapshotError, QuorumConnection, QuorumTransport, QuorumUnreachable, SnapshotId,
};

/// Minimal limits, which produce many snapshots.
const MANY: SnapshotOptions = SnapshotOptions {
    bytes_between_max: 2000,
    interval_ms_max: 0,
    retention_bytes: 0,
    retention_ms: -1,
    segment_bytes: 1 << 30,
    segment_ms: 1 << 40,
};

async fn create(controller: &Controller, name: &str) {
    let created = controller.create_topics(vec![NewTopic::with_defaults(name.into())], false).await;
    assert!(created[0].is_ok(), "{created:?}");
}

async fn until(what: &str, mut is_so: impl FnMut() -> bool) {
    for _ in 0..3000 {
        if is_so() {
            return;
        }
        tokio::time::sleep(Duration::from_millis(10)).await;
    }
    panic!("timed out waiting until {what}");
}

fn checkpoints(dir: &Path) -> Vec<PathBuf> {
    let entries = fs::read_dir(dir.join("__cluster_metadata-0")).unwrap().map(|entry| entry.unwrap().path());
    let mut found: Vec<PathBuf> =
        entries.filter(|path| path.extension().is_some_and(|suffix| suffix == "checkpoint")).collect();
    found.sort();
    found
}

fn log_start(controller: &Controller) -> Offset {
    controller.node.voter().unwrap().log_start_offset()
}

#[tokio::test]
async fn restart_recovers_everything_after_the_log_was_purged() {
    let dir = tempfile::tempdir().unwrap();
    let mut topics = 0;
    for _ in 0..3 {
        let (controller, _, epoch) = start_with(Arc::new(RealFs::default()), dir.path(), MANY).await;
        assert_eq!(controller.image().topic_count(), topics);
        let before = log_start(&controller);
        for _ in 0..40 {
            create(&controller, &format!("t{topics}")).await;
            topics += 1;
        }
        let first_id = i64::try_from(topics).unwrap() / 40 * 1000 - 1000;
        assert_eq!(controller.allocate_producer_ids(BrokerId(1), epoch).await, Ok(first_id));
        until("the log is cut", || log_start(&controller) > before && checkpoints(dir.path()).len() == 1)
            .await;
        controller.image().check();
        controller.shutdown().await;
    }
}

#[tokio::test]
async fn purged_log_recovers_without_quorum_state() {
    let dir = tempfile::tempdir().unwrap();
    let small_segments = SnapshotOptions { segment_bytes: 1000, ..MANY };
    for round in 0..3 {
        run_with_until_cut(small_segments, dir.path(), round * 40..round * 40 + 40).await;
    }
    let log = dir.path().join("__cluster_metadata-0");
    assert!(!log.join("00000000000000000000.log").exists());
    for more in 0..2 {
        fs::remove_file(log.join("quorum-state")).unwrap();
        let (controller, ..) = start_with(Arc::new(RealFs::default()), dir.path(), MANY).await;
        assert_eq!(controller.image().topic_count(), 120 + more);
        assert!(log_start(&controller) > Offset(0));
        create(&controller, &format!("more-{more}")).await;
        controller.shutdown().await;
    }
}

#[tokio::test]
async fn corrupt_snapshot_falls_back_to_an_older_one() {
    let dir = tempfile::tempdir().unwrap();
    let keeps_all = SnapshotOptions { retention_bytes: -1, ..MANY };
    let (controller, ..) = start_with(Arc::new(RealFs::default()), dir.path(), keeps_all).await;
    assert_eq!(controller.newest_snapshot(), None);
    for number in 0..40 {
        create(&controller, &format!("t{number}")).await;
    }
    until("there are some", || checkpoints(dir.path()).len() > 2).await;
    assert!(controller.newest_snapshot().is_some_and(|newest| newest.size_bytes > 0));
    controller.shutdown().await;
    drop(controller);
    let all = checkpoints(dir.path());
    for path in &all[1..] {
        let mut bytes = fs::read(path).unwrap();
        let middle = bytes.len() / 2;
        bytes[middle] ^= 1;
        fs::write(path, bytes).unwrap();
    }
    let (controller, ..) = start_with(Arc::new(RealFs::default()), dir.path(), keeps_all).await;
    assert_eq!(controller.image().topic_count(), 40);
    controller.shutdown().await;
}

/// Creates the numbered topics and stops once the start of the log has been deleted.
async fn run_until_cut(dir: &Path, topics: std::ops::Range<usize>) {
    run_with_until_cut(MANY, dir, topics).await;
}

async fn run_with_until_cut(options: SnapshotOptions, dir: &Path, topics: std::ops::Range<usize>) {
    let (controller, ..) = start_with(Arc::new(RealFs::default()), dir, options).await;
    let before = log_start(&controller);
    for number in topics {
        create(&controller, &format!("t{number}")).await;
    }
    until("the log is cut", || log_start(&controller) > before).await;
    controller.shutdown().await;
}

#[tokio::test]
async fn lost_snapshot_is_reported_and_can_be_copied_from_a_peer() {
    let (dir, other) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
    run_until_cut(dir.path(), 0..40).await;
    let (here, there) = (dir.path().join("__cluster_metadata-0"), other.path().join("__cluster_metadata-0"));
    fs::create_dir(&there).unwrap();
    for entry in fs::read_dir(&here).unwrap() {
        let path = entry.unwrap().path();
        fs::copy(&path, there.join(path.file_name().unwrap())).unwrap();
    }
    run_until_cut(other.path(), 40..80).await;

    for path in checkpoints(dir.path()) {
        fs::write(path, b"nothing").unwrap();
    }
    let options = options(Arc::new(RealFs::default()), dir.path());
    let error =
        Controller::start(options, Arc::new(RecordingPublisher::default())).await.unwrap_err().to_string();
    assert!(
        error.contains("the log begins at offset") && error.contains("the snapshot is truncated"),
        "{error}"
    );

    // It is newer than everything in the log.
    let newer = checkpoints(other.path()).pop().unwrap();
    fs::copy(&newer, here.join(newer.file_name().unwrap())).unwrap();
    let (controller, ..) = start(dir.path()).await;
    assert!(controller.image().topic_count() > 40);
    controller.image().check();
    controller.shutdown().await;
}

#[tokio::test]
async fn power_cut_leaves_a_snapshot_and_the_log_after_it() {
    let dir = Path::new("/data");
    let disk = SimFs::new();
    disk.create_dir_all(dir).unwrap();
    disk.sync_all();
    let answered = Arc::new(AtomicUsize::new(0));
    let images: Arc<Mutex<Vec<(SimFs, usize)>>> = Arc::default();
    let (noted, answered_before, changes) = (images.clone(), answered.clone(), AtomicUsize::new(0));
    disk.observe(move |disk| {
        // A prime stride, so that every kind of disk operation is sampled.
        if changes.fetch_add(1, Ordering::SeqCst) % 7 == 0 {
            let answered = answered_before.load(Ordering::SeqCst);
            let mut images = noted.lock();
            let image = disk.crash(images.len() as u64);
            images.push((image, answered));
        }
    });
    let (controller, ..) = start_with(Arc::new(disk.clone()), dir, MANY).await;
    for number in 0..60 {
        create(&controller, &format!("t{number}")).await;
        answered.fetch_add(1, Ordering::SeqCst);
    }
    until("the log is cut", || log_start(&controller) > Offset(0)).await;
    controller.node.voter().unwrap().stop_abruptly().await;
    disk.observe(|_| ());
    let images = std::mem::take(&mut *images.lock());
    let mut cut = 0;
    for (image, answered) in images {
        let (controller, ..) = start_with(Arc::new(image), dir, MANY).await;
        let topics = controller.image().topic_count();
        assert!(topics >= answered, "{topics} of {answered}");
        controller.image().check();
        cut += usize::from(log_start(&controller) > Offset(0));
        controller.node.voter().unwrap().stop_abruptly().await;
    }
    assert!(cut > 10, "{cut} of the images had a log that was cut");
}

/// In-process connections between controllers.
#[derive(Clone, Default)]
pub(super) struct Wires(Arc<Mutex<BTreeMap<BrokerId, Arc<Controller>>>>);

struct Wire(Wires, BrokerId);

impl QuorumTransport for Wires {
    /// The port is the id.
    fn connect(&self, _: &str, port: u16) -> Arc<dyn QuorumConnection> {
        Arc::new(Wire(self.clone(), BrokerId(port.into())))
    }
}

impl QuorumConnection for Wire {
    fn send(
        &self,
        request: QuorumRequest,
        _: Duration,
    ) -> BoxFuture<'_, Result<QuorumResponse, QuorumUnreachable>> {
        Box::pin(async move {
            let to = self.0.0.lock().get(&self.1).cloned();
            let to = to.ok_or_else(|| QuorumUnreachable("it is away".to_owned()))?;
            Ok(to.handle_quorum_request(request).await)
        })
    }
}

impl Wires {
    async fn start(&self, id: i32, dir: &Path) -> Arc<Controller> {
        self.start_with_clock(id, dir, || Monotonic(0)).await
    }

    pub(super) async fn start_with_clock(
        &self,
        id: i32,
        dir: &Path,
        monotonic_clock: fn() -> Monotonic,
    ) -> Arc<Controller> {
        let dir = dir.join(id.to_string());
        let base = ControllerOptions { monotonic_clock, ..options(Arc::new(RealFs::default()), &dir) };
        let quorum = crate::QuorumOptions {
            origin: crate::QuorumOrigin::Voters(
                (1..=3).map(|id| (BrokerId(id.into()), "h".to_owned(), id)).collect(),
            ),
            transport: Arc::new(self.clone()),
            ..base.quorum.clone()
        };
        let directory_id = Uuid([u8::try_from(id).unwrap(); 16]);
        let options =
            ControllerOptions { node_id: BrokerId(id), directory_id, quorum, snapshots: MANY, ..base };
        let controller = Controller::start(options, Arc::new(RecordingPublisher::default())).await.unwrap();
        self.0.lock().insert(BrokerId(id), controller.clone());
        controller
    }

    pub(super) async fn active(&self) -> Arc<Controller> {
        let active = || self.0.lock().values().find(|controller| controller.is_active()).cloned();
        until("a controller is active", || active().is_some()).await;
        active().unwrap()
    }
}

pub(super) fn broker(id: i32) -> BrokerRegistration {
    BrokerRegistration {
        id: BrokerId(id),
        incarnation_id: Uuid([9; 16]),
        endpoints: Vec::new(),
        features: metadata::supported_features(FeatureLevels::Final),
        rack: None,
        log_dirs: vec![Uuid([4; 16])],
        previous_epoch: None,
        is_fenced: false,
        flush_messages: Some(1),
        topic_defaults: metadata::ConfigImage::default(),
    }
}

#[tokio::test]
async fn lagging_controller_and_observer_catch_up_from_a_snapshot() {
    let dir = tempfile::tempdir().unwrap();
    let wires = Wires::default();
    for id in 1..=3 {
        wires.start(id, dir.path()).await;
    }
    let active = wires.active().await;
    active.register_broker(broker(1)).await.unwrap();
    let away = if active.options.node_id == BrokerId(1) { BrokerId(2) } else { BrokerId(1) };
    let gone = wires.0.lock().remove(&away).unwrap();
    gone.shutdown().await;
    let last_seen = gone.image().offset();
    drop(gone);
    for number in 0..40 {
        create(&active, &format!("t{number}")).await;
    }
    until("the log has gone on without it", || log_start(&active) > Offset(last_seen.0 + 1)).await;
    let back = wires.start(away.0, dir.path()).await;
    until("it is back", || back.image().topic_count() == 40).await;
    until("its log begins with the snapshot", || log_start(&back) > last_seen).await;

    let base = options(Arc::new(RealFs::default()), dir.path());
    let observer = Controller::observer(base, Arc::new(RecordingPublisher::default()));
    let fetched = active.fetch_metadata((BrokerId(7), Uuid::ZERO), Offset(0), 1 << 20).unwrap().unwrap();
    assert!(fetched.batches.is_empty());
    let id = fetched.snapshot.unwrap();
    let mut snapshot = observer.begin_snapshot(id);
    loop {
        let position = i64::try_from(snapshot.position()).unwrap();
        let piece = active.fetch_snapshot(id, position, 777).unwrap();
        snapshot.push(&piece.bytes).unwrap();
        if snapshot.position() == piece.size_bytes {
            let behind = active.fetch_snapshot(id, position + 777, 777).unwrap_err();
            assert!(matches!(behind, FetchSnapshotError::PositionOutOfRange), "{behind:?}");
            break;
        }
    }
    observer.apply_snapshot(snapshot).unwrap();
    let next = Offset(observer.image().offset().0 + 1);
    assert_eq!(next, id.end_offset);
    let rest = active.fetch_metadata((BrokerId(7), Uuid::ZERO), next, 1 << 20).unwrap().unwrap();
    assert_eq!(rest.snapshot, None);
    observer.apply_fetched(&rest.batches).unwrap();
    assert_eq!(observer.image(), active.image());
    let other = SnapshotId { end_offset: Offset(1), ..id };
    assert!(matches!(active.fetch_snapshot(other, 0, 1), Err(FetchSnapshotError::NotFound)));
    let controllers = std::mem::take(&mut *wires.0.lock());
    for controller in controllers.into_values() {
        controller.shutdown().await;
    }
}

/// Copies the metadata log in `from` to `to`, with the `quorum-state` of `state_from`.
fn mix_backups(from: &Path, state_from: &Path, to: &Path) {
    let log = |dir: &Path| dir.join("__cluster_metadata-0");
    fs::create_dir(log(to)).unwrap();
    for entry in fs::read_dir(log(from)).unwrap().map(Result::unwrap) {
        fs::copy(entry.path(), log(to).join(entry.file_name())).unwrap();
    }
    fs::copy(log(state_from).join("quorum-state"), log(to).join("quorum-state")).unwrap();
}

#[tokio::test]
async fn a_backup_restores_although_the_log_was_purged_while_it_was_copied() {
    let [live, early, newer_state, older_state] = [(); 4].map(|()| tempfile::tempdir().unwrap());
    let small_segments = SnapshotOptions { segment_bytes: 1000, ..MANY };
    run_with_until_cut(small_segments, live.path(), 0..40).await;
    mix_backups(live.path(), live.path(), early.path());
    run_with_until_cut(small_segments, live.path(), 40..120).await;

    mix_backups(live.path(), early.path(), older_state.path());
    let (controller, ..) = start(older_state.path()).await;
    assert_eq!((controller.image().topic_count(), controller.lost_metadata_entries()), (120, 0));
    controller.shutdown().await;

    mix_backups(early.path(), live.path(), newer_state.path());
    let (controller, _, epoch) = start(newer_state.path()).await;
    let image = controller.image();
    image.check();
    assert_eq!(image.topic_count(), 40);
    assert!(controller.lost_metadata_entries() >= 80);
    assert!(
        image.topics().all(|topic| topic.partitions[0].leader_epoch.0 >= 100_000),
        "epochs are not reused"
    );
    assert!(controller.allocate_producer_ids(BrokerId(1), epoch).await.unwrap() >= 1_000_000_000);
    controller.shutdown().await;
}
