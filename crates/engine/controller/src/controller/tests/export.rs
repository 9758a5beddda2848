//! Tests the export of a stopped controller to Apache Kafka.

use std::collections::BTreeSet;

use metadata::{MetadataRecord, MoveReason, MoveTerms};
use model::control::ControlRecordType;
use model::{Batches, Records};

use super::*;
use crate::{ExportError, MetadataExport, NodeChange, PlannedMove, SnapshotId};

const LOG: &str = "/d/__cluster_metadata-0";

/// Returns the disk and the image of a controller that created some topics and stopped.
async fn stopped() -> (SimFs, Arc<MetadataImage>) {
    let fs = SimFs::new();
    let (controller, ..) = start_on(Arc::new(fs.clone()), Path::new("/d")).await;
    for name in ["a", "b", "c"] {
        let created = controller.create_topics(vec![NewTopic::with_defaults(name.into())], false).await;
        assert!(created[0].is_ok());
    }
    let kept = controller.create_topics(vec![NewTopic::with_defaults("kept".into())], false).await;
    assert_eq!(controller.delete_topics(vec![kept[0].as_ref().unwrap().id]).await, [Ok(())]);
    let image = controller.image();
    assert_eq!(image.deleted_topic_count(), 1);
    controller.shutdown().await;
    // Kept deleted topics are not exported.
    (fs, Arc::new(image.without_deleted_topics()))
}

fn read(fs: &SimFs) -> Result<Option<MetadataExport>, ExportError> {
    let fs: Arc<dyn Fs> = Arc::new(fs.clone());
    MetadataExport::read(&fs, Path::new("/d"), "c", || Millis(9))
}

fn bytes(fs: &SimFs, path: &str) -> Vec<u8> {
    let file = fs.open(Path::new(path), storage::fs::Open::Read).unwrap();
    let mut bytes = vec![0; usize::try_from(file.len().unwrap()).unwrap()];
    storage::fs::read_exact_at(&*file, &mut bytes, 0).unwrap();
    bytes
}

fn checkpoint(dir: &str, id: SnapshotId) -> String {
    format!("{dir}/{:020}-{:010}.checkpoint", id.end_offset.0, id.epoch.0)
}

/// Returns the control records and the metadata records of the exported snapshot.
fn exported(fs: &SimFs, id: SnapshotId) -> (Vec<ControlRecordType>, Vec<MetadataRecord>) {
    let snapshot = bytes(fs, &checkpoint(LOG, id));
    let (mut control, mut records) = (Vec::new(), Vec::new());
    for batch in Batches::new(&snapshot) {
        let (header, batch) = batch.unwrap();
        for record in Records::new(&batch[model::BATCH_HEADER_LEN..], header.records_count) {
            let record = record.unwrap();
            if header.attributes.is_control() {
                control.push(ControlRecordType::of_key(record.key).unwrap());
            } else {
                records.extend(MetadataRecord::decode_all(record.value.unwrap().to_vec().into()).unwrap());
            }
        }
    }
    (control, records)
}

#[tokio::test]
async fn export_writes_a_full_snapshot_and_an_unused_term() {
    let (fs, image) = stopped().await;
    let export = read(&fs).unwrap().unwrap();
    assert_eq!(export.id().end_offset, Offset(image.offset().0 + 1));
    let kept = export.put_in_place(Path::new("/d")).unwrap();
    assert!(fs.exists(&kept.join("quorum-state")));
    let (control, records) = exported(&fs, export.id());
    // Static voters are not in the snapshot.
    assert_eq!(control, [ControlRecordType::SnapshotHeader, ControlRecordType::SnapshotFooter]);
    let mut again = MetadataImage::new("c");
    // Kafka cannot read the defaults, and an adoption adds them again.
    let defaults = metadata::cluster_defaults_record();
    assert!(!records.contains(&defaults));
    again.apply(&[records, vec![defaults]].concat(), image.offset()).unwrap();
    assert_eq!(again, *image);
    let state = String::from_utf8(bytes(&fs, &format!("{LOG}/quorum-state"))).unwrap();
    let epoch = export.id().epoch.0 + 1;
    assert!(
        state.starts_with(&format!("{{\"leaderId\":-1,\"leaderEpoch\":{epoch},\"votedId\":-1,")),
        "{state}"
    );
    assert!(matches!(read(&fs), Err(ExportError::AlreadyKafkaFormat(_))));
}

#[tokio::test]
async fn the_only_broker_is_exported_as_fenced_and_electable() {
    let (fs, before) = stopped().await;
    assert!(!before.broker(BrokerId(1)).unwrap().fenced);
    let mut export = read(&fs).unwrap().unwrap();
    export.fence_only_broker(&crate::test_rules::TestRules);
    export.put_in_place(Path::new("/d")).unwrap();
    let mut image = MetadataImage::new("c");
    image.apply(&exported(&fs, export.id()).1, Offset(0)).unwrap();
    assert!(image.broker(BrokerId(1)).unwrap().fenced);
    let partition = &image.topic("a").unwrap().partitions[0];
    assert_eq!((partition.leader, partition.is_electable(BrokerId(1))), (None, true));
}

#[tokio::test]
async fn crash_during_export_leaves_a_log_for_ottla_or_kafka() {
    let (fs, image) = stopped().await;
    fs.sync_all();
    let export = read(&fs).unwrap().unwrap();
    let found = Arc::new([AtomicUsize::new(0), AtomicUsize::new(0)]);
    let (id, counted) = (export.id(), Arc::clone(&found));
    fs.observe(move |fs| {
        for image_of_disk in (0..6).map(|seed| fs.crash(seed)).chain([fs.crash_of_process()]) {
            let of_kafka = bytes(&image_of_disk, &format!("{LOG}/quorum-state")).starts_with(b"{");
            if of_kafka {
                assert!(!bytes(&image_of_disk, &checkpoint(LOG, id)).is_empty());
            } else {
                let again = read(&image_of_disk).unwrap().unwrap();
                assert_eq!((again.id(), again.broker_count()), (id, image.brokers().count()));
            }
            counted[usize::from(of_kafka)].fetch_add(1, Ordering::Relaxed);
        }
    });
    export.put_in_place(Path::new("/d")).unwrap();
    assert!(found.iter().all(|count| count.load(Ordering::Relaxed) > 0), "{found:?}");
}

#[tokio::test]
async fn export_accepts_another_controllers_snapshot_unless_it_is_older() {
    let (fs, _) = stopped().await;
    let export = read(&fs).unwrap().unwrap();
    fs.create_dir_all(Path::new("/copy")).unwrap();
    export.write_to(Path::new("/copy")).unwrap();
    let snapshot = checkpoint("/copy/__cluster_metadata-0", export.id());
    let (behind, _) = stopped().await;
    let mut behind = read(&behind).unwrap().unwrap();
    let missing = behind.take_snapshot(Path::new(&snapshot)).unwrap_err();
    assert!(missing.to_string().starts_with(&snapshot), "{missing}");
    let mut same = read(&fs).unwrap().unwrap();
    same.take_snapshot(Path::new(&snapshot)).unwrap();
    let (controller, ..) = start_on(Arc::new(fs.clone()), Path::new("/d")).await;
    controller.shutdown().await;
    let mut ahead = read(&fs).unwrap().unwrap();
    let older = ahead.take_snapshot(Path::new(&snapshot)).unwrap_err();
    assert!(older.to_string().contains("use this controller's snapshot"), "{older}");
}

#[tokio::test]
async fn export_is_refused_while_a_topic_is_being_restored() {
    let fs = SimFs::new();
    let (controller, ..) = start_on(Arc::new(fs.clone()), Path::new("/d")).await;
    let created = controller.create_topics(vec![NewTopic::with_defaults("kept".into())], false).await;
    let id = created[0].as_ref().unwrap().id;
    assert_eq!(controller.delete_topics(vec![id]).await, [Ok(())]);
    controller.undelete_topic(id, false).await.unwrap();
    controller.shutdown().await;
    let refused = read(&fs).unwrap_err();
    assert!(refused.to_string().starts_with("deleted topic kept is being restored"), "{refused}");
}

#[tokio::test]
async fn export_drops_node_states_and_keeps_moves_as_plain_reassignments() {
    let fs = SimFs::new();
    let (controller, ..) = start_on(Arc::new(fs.clone()), Path::new("/d")).await;
    let created = controller.create_topics(vec![NewTopic::with_defaults("a".into())], false).await;
    let (topic_id, from, to) = (created[0].as_ref().unwrap().id, BrokerId(1), BrokerId(2));
    let second = BrokerRegistration {
        id: to,
        incarnation_id: Uuid([2; 16]),
        endpoints: Vec::new(),
        features: metadata::supported_features(FeatureLevels::Final),
        rack: None,
        log_dirs: vec![Uuid([2; 16])],
        previous_epoch: None,
        is_fenced: false,
        flush_messages: Some(1),
        topic_defaults: metadata::ConfigImage::default(),
    };
    controller.register_broker(second).await.unwrap();
    controller.change_nodes(NodeChange::StartMaintenance, &BTreeSet::from([from]), false).await.unwrap();
    let planned =
        PlannedMove { topic_id, partition: 0, from: vec![from], to: vec![to], reason: MoveReason::Disk };
    assert_eq!(controller.start_moves(&[planned], 1000).await, Ok(1));
    controller.shutdown().await;

    let export = read(&fs).unwrap().unwrap();
    export.put_in_place(Path::new("/d")).unwrap();
    let mut image = MetadataImage::new("c");
    image.apply(&exported(&fs, export.id()).1, Offset(0)).unwrap();
    assert!(image.configs(&metadata::NodeState::resource()).is_none());
    let partition = &image.topic("a").unwrap().partitions[0];
    assert_eq!((&*partition.adding, &*partition.removing), (&[to][..], &[from][..]));
    assert_eq!(partition.move_terms, MoveTerms::default());
}
