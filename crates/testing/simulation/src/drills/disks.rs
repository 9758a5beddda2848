//! Drills for the alerts about a node's disks and process.

use std::path::Path;
use std::time::Duration;

use findings::checks::*;
use futures_util::future::join_all;
use model::{BatchBuilder, BrokerId};
use platform::Errno;
use protocol::messages::alter_replica_log_dirs::{
    AlterReplicaLogDir, AlterReplicaLogDirTopic, AlterReplicaLogDirsRequest,
};
use storage::fs::{Fs as _, Open};
use tokio::time::sleep;

use super::{Drill, beside};
use crate::clients::{PRODUCE_VERSION, connect, fetch, produce, produce_request, push};
use crate::convergence::elect_missing_leaders;
use crate::disk::Disk;
use crate::faults::copies::skip_damaged;
use crate::restore;
use crate::world::eventually;

fn disk(drill: &Drill) -> Disk {
    drill.world.node(1).disk.borrow().clone()
}

/// Sends one batch, which may fail.
async fn try_write(topic: &str) {
    let mut batch = BatchBuilder::new();
    push(&mut batch, 0, 0, false, 0);
    let request = produce_request(topic, 0, batch.build());
    drop(produce(&connect(&[1], Duration::from_secs(10)), BrokerId(1), PRODUCE_VERSION, &request).await);
}

pub(super) async fn failing_disks(drill: &Drill) {
    drill.start(&[("log.dirs", "/disk/a,/disk/b"), ("metadata.log.dir", "/disk/metadata")]).await;
    drill.create("events", &[1], &[]).await;
    drill.write("events", 1).await;
    drill.stay_quiet(1).await;
    let dir =
        ["/disk/a", "/disk/b"].into_iter().find(|dir| disk(drill).exists(&Path::new(dir).join("events-0")));

    disk(drill).set_hung(dir);
    try_write("events").await;
    drill.fire(3, &[DISK_STALLED], &[PARTITIONS_OFFLINE]).await;
    disk(drill).set_hung(None);
    drill.clear(3).await;

    disk(drill).fs.set_capacity(Some(disk(drill).fs.used_bytes()));
    for _ in 0..500 {
        try_write("events").await;
    }
    drill.fire(1, &[DISK_FULL], &[]).await;
    disk(drill).fs.set_capacity(None);
    drill.clear(1).await;

    disk(drill).fs.fail_sync(0, Errno::IO);
    try_write("events").await;
    drill.fire(2, &[LOG_DIR_OFFLINE], &[PARTITIONS_OFFLINE]).await;
    disk(drill).heal();
    drill.restart(1).await;
    drill.clear(1).await;
}

/// The backup has copied the segments before the checkpoints.
pub(super) async fn incomplete_backup(drill: &Drill) {
    drill.start(&[]).await;
    drill.create("events", &[1], &[]).await;
    drill.write("events", 5).await;
    drill.restart(1).await;
    let segments = ["events-0", "__cluster_metadata-0"]
        .map(|log| Path::new("/disk/a").join(log).join("00000000000000000000.log"));
    let lengths = segments.each_ref().map(|segment| disk(drill).written_bytes(segment));
    drill.write("events", 5).await;
    drill.create("later", &[1], &[]).await;
    drill.stay_quiet(1).await;

    drill.stop(1).await;
    let backup = disk(drill).copy();
    for (segment, length) in segments.iter().zip(lengths) {
        backup.fs.open(segment, Open::Write).unwrap().set_len(length).unwrap();
    }
    drill.world.node(1).disk.replace(backup);
    drill.world.node(1).start();
    eventually("a leader", async || elect_missing_leaders(&drill.world).await).await;
    drill.write("events", 1).await;
    drill.fire(1, &[METADATA_LOST, RECORDS_MISSING], &[UNCLEAN_ELECTION]).await;
    restore::confirm(&drill.world).await;
    drill.restart(1).await;
    drill.clear(11).await;
}

pub(super) async fn troubled_process(drill: &Drill) {
    drill.start(&[]).await;
    let topics: Vec<String> = (0..8).map(|number| format!("events-{number}")).collect();
    for topic in &topics {
        drill.create(topic, &[1], &[]).await;
        drill.write(topic, 1).await;
    }
    drill.stay_quiet(1).await;

    virtual_os::step_wall_clock(5_000);
    drill.fire(1, &[CLOCK_SKEW], &[]).await;
    // A client's request makes the first write, and a background task the second.
    disk(drill).panic_at_write_of(".log");
    try_write(&topics[0]).await;
    drill.fire(1, &[REQUEST_PANICKED], &[CLOCK_SKEW]).await;
    disk(drill).panic_at_write_of("checkpoint.tmp");
    drill.write(&topics[1], 1).await;
    drill.fire(2, &[TASK_PANICKED], &[CLOCK_SKEW, REQUEST_PANICKED]).await;
    drill.clear(10).await;

    // The threads that serve clients write to the page cache themselves.
    disk(drill).set_write_time(Duration::from_millis(300));
    let keep_busy = async |topic: &String| loop {
        try_write(topic).await;
        sleep(Duration::from_millis(1)).await;
    };
    beside(
        async { drop::<Vec<()>>(join_all(topics[1..].iter().map(keep_busy)).await) },
        drill.fire(17, &[BROKER_BUSY], &[]),
    )
    .await;
    disk(drill).set_write_time(Duration::ZERO);
    drill.clear(2).await;
}

/// The only copy of a batch rots while its broker runs. The broker never restarts.
pub(super) async fn rotting_segment(drill: &Drill) {
    drill.start(&[("log.dirs", "/disk/a,/disk/b"), ("metadata.log.dir", "/disk/metadata")]).await;
    drill.create("events", &[1], &[]).await;
    drill.write("events", 5).await;
    let segment = |dir: &str| Path::new(dir).join("events-0/00000000000000000000.log");
    let mut dirs = ["/disk/a", "/disk/b"];
    dirs.sort_by_key(|dir| disk(drill).exists(&segment(dir)));
    let [target, source] = dirs;
    let cluster = drill.world.client().cluster();
    // It panics at a wrong checksum.
    let consume = async || fetch(&cluster, BrokerId(1), ("events", 0), 0).await;
    consume().await.unwrap();
    disk(drill).fs.flip_bits(&segment(source), 64, 1).unwrap();
    drill.stay_quiet(2).await;
    assert!(consume().await.is_err());

    let topic = AlterReplicaLogDirTopic { name: "events".into(), partitions: vec![0], ..Default::default() };
    let dirs = vec![AlterReplicaLogDir { path: target.into(), topics: vec![topic], ..Default::default() }];
    cluster.send_to(BrokerId(1), &AlterReplicaLogDirsRequest { dirs, ..Default::default() }).await.unwrap();
    drill.fire(6, &[RECORDS_DAMAGED], &[]).await;
    drill.expect_finding(WORK_FAILS, "move events-0 to another log directory").await;
    drill.expect_finding(FILES_DAMAGED, "of events-0").await;

    skip_damaged(&drill.world, BrokerId(1), "events").await;
    drill.clear(5).await;
    assert!(disk(drill).exists(&segment(target)) && !disk(drill).exists(&segment(source)));
    consume().await.unwrap();
    let findings = drill.findings().await;
    assert!(findings.iter().all(|it| it.check == CONTROLLER_OPEN.name), "{findings:?}");
}
