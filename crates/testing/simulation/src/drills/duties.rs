//! Drills for overdue background work. Most restart the broker, which must not hide anything.

use std::time::Duration;

use client::admin::configs::ResourceKind::{Broker, Topic};
use client::admin::{topics, transactions};
use findings::checks::*;
use model::{BatchBuilder, Uuid};
use tokio::time::sleep;

use super::{Drill, beside};
use crate::clients::{new_batch, produce, produce_request, push};
use crate::object_store::Refusal;
use crate::workloads::new_identity;

pub(super) const SMALL_SEGMENTS: (&str, &str) = ("internal.segment.bytes", "9000");
pub(super) const TIERED: (&str, &str) = ("remote.storage.enable", "true");
const COMPACTED: (&str, &str) = ("cleanup.policy", "compact");

pub(super) async fn hanging_transaction(drill: &Drill) {
    drill.start(&[("transaction.partition.verification.enable", "false")]).await;
    drill.create("accounts", &[1], &[COMPACTED, SMALL_SEGMENTS, ("max.compaction.lag.ms", "60000")]).await;
    drill.stay_quiet(1).await;
    // No coordinator knows this transaction.
    let client = drill.world.client();
    let mut batch = new_batch(new_identity(&client).await, 0).transactional();
    push(&mut batch, 0, 0, false, 0);
    let mut request = produce_request("accounts", 0, batch.build());
    request.transactional_id = Some("forgotten".into());
    produce(&client.cluster(), model::BrokerId(1), 9, &request).await.unwrap();
    drill.write("accounts", 100).await;

    let alerts = [TRANSACTION_HANGING, COMPACTION_FAILED, ERASURE_OVERDUE];
    drill.stay_quiet(19).await;
    drill.fire(9, &alerts, &[]).await;
    drill.restart(1).await;
    drill.keep_firing(8, &alerts).await;
    drill
        .expect_finding(ERASURE_OVERDUE, "accounts-0 35 minutes ago, but a transaction is open at offset 0")
        .await;

    let cluster = drill.world.client().cluster();
    let producers = transactions::producers(&cluster, &[("accounts".to_owned(), 0)]).await.remove(0).unwrap();
    transactions::abort(&cluster, ("accounts", 0), &producers[0]).await.unwrap();
    drill.clear(2).await;
}

pub(super) async fn stopped_cleanup(drill: &Drill) {
    drill.start(&[("log.cleaner.enable", "false")]).await;
    let lenient = ("message.timestamp.after.max.ms", "9223372036854775807");
    drill.create("events", &[1], &[("retention.ms", "60000"), lenient, SMALL_SEGMENTS]).await;
    drill.create("accounts", &[1], &[COMPACTED, SMALL_SEGMENTS]).await;
    let mut batch = BatchBuilder::new();
    push(&mut batch, 0, 0, false, -10_000_000_000);
    drill.send("events", batch).await;
    let end = drill.write("events", 100).await;
    drill.write("accounts", 100).await;

    let alerts = [RETENTION_OVERDUE, COMPACTION_FAILED];
    drill.fire(28, &alerts, &[]).await;
    drill.restart(1).await;
    drill.keep_firing(8, &alerts).await;
    drill.expect_finding(RETENTION_OVERDUE, "the oldest segment has a timestamp in the future").await;
    drill.expect_finding(COMPACTION_FAILED, "log.cleaner.enable is false").await;

    drill.stop(1).await;
    drill.start(&[("log.cleaner.enable", "true")]).await;
    topics::delete_records(&drill.world.client().cluster(), &[("events".to_owned(), 0, end)])
        .await
        .remove(0)
        .unwrap();
    drill.clear(3).await;
}

pub(super) async fn refusing_bucket(drill: &Drill) {
    drill.start(&[]).await;
    drill.create("events", &[1], &[TIERED, SMALL_SEGMENTS]).await;
    drill.write("events", 100).await;
    drill.stay_quiet(2).await;

    *drill.world.store.refusal.lock() = Refusal::Everything;
    drill.write("events", 100).await;
    drill.fire(22, &[REMOTE_WRITES_FAIL], &[]).await;
    drill.restart(1).await;
    drill.keep_firing(6, &[REMOTE_WRITES_FAIL]).await;
    drill
        .expect_finding(REMOTE_WRITES_FAIL, "upload a segment of events-0 28 minutes ago, but that failed")
        .await;
    *drill.world.store.refusal.lock() = Refusal::Nothing;
    drill.clear(2).await;

    *drill.world.store.refusal.lock() = Refusal::Deletions;
    drill.set(Topic, "events", &[("retention.ms", "60000")]).await;
    drill.fire(22, &[REMOTE_WRITES_FAIL], &[]).await;
    drill.restart(1).await;
    drill.keep_firing(6, &[REMOTE_WRITES_FAIL]).await;
    drill.expect_finding(REMOTE_WRITES_FAIL, "delete a remote segment of events-0").await;
    *drill.world.store.refusal.lock() = Refusal::Nothing;
    drill.clear(2).await;
}

/// No request fails, but uploads are slower than the producer, and the bucket has a stranger's segment.
pub(super) async fn neglected_bucket(drill: &Drill) {
    const RATE: &str = "remote.log.manager.copy.max.bytes.per.second";
    drill.start(&[("remote.log.manager.task.interval.ms", "5000")]).await;
    drill.create("events", &[1], &[TIERED, SMALL_SEGMENTS]).await;
    let id = Uuid::from_u128(1 << 100);
    let stranger = format!("logs/other-{id}/0/00000000000000000000-{id}.log");
    drill.world.store.set(&stranger, Some(b"records"));
    drill.set(Broker, "", &[(RATE, "5")]).await;
    let script = drill.fire(63, &[REMOTE_WRITES_FAIL, UNKNOWN_REMOTE_OBJECTS], &[]);
    let fill_segments = async {
        loop {
            let mut batch = BatchBuilder::new();
            batch.push(client::now_ms(), None, Some(&[0; 8_000]), &[]);
            drill.send("events", batch).await;
            sleep(Duration::from_secs(2)).await;
        }
    };
    beside(fill_segments, script).await;
    drill.expect_finding(REMOTE_WRITES_FAIL, "it is not catching up").await;
    drill.set(Broker, "", &[(RATE, "1000000")]).await;
    drill.world.store.set(&stranger, None);
    drill.clear(11).await;
}
