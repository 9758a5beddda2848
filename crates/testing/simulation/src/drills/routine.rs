//! The operations of an ordinary week, none of which may raise an alert.

use std::time::Duration;

use client::admin::balancing::NodeChange;
use client::admin::configs::ResourceKind;
use client::admin::{partitions, topics};
use tokio::time::sleep;

use super::applications::consume;
use super::cluster::change;
use super::duties::{SMALL_SEGMENTS, TIERED};
use super::{Drill, beside};

pub(super) async fn routine_operations(drill: &Drill) {
    drill.start(&[]).await;
    let erased = [("cleanup.policy", "compact"), ("max.compaction.lag.ms", "60000"), SMALL_SEGMENTS];
    drill.create("erased", &[1, 2, 3], &erased).await;
    drill
        .create(
            "tiered",
            &[2, 3, 1],
            &[TIERED, ("retention.ms", "900000"), ("local.retention.ms", "1"), SMALL_SEGMENTS],
        )
        .await;
    drill.create("events", &[3, 1, 2], &[SMALL_SEGMENTS]).await;
    drill.create("moved", &[1, 2], &[("min.insync.replicas", "1")]).await;
    let applications = async {
        let topics = ["erased", "tiered", "events", "moved"];
        tokio::join!(drill.keep_writing(&topics, 10), consume(drill, "readers", "events"));
    };
    beside(applications, operate(drill)).await;
}

async fn operate(drill: &Drill) {
    let cluster = drill.world.client().cluster();
    drill.stay_quiet(2).await;
    // The move lasts longer than an under-replicated partition may.
    let throttled =
        [("leader.replication.throttled.rate", "1"), ("follower.replication.throttled.rate", "1")];
    for broker in ["1", "2", "3"] {
        drill.set(ResourceKind::Broker, broker, &throttled).await;
    }
    let replicas =
        [("leader.replication.throttled.replicas", "*"), ("follower.replication.throttled.replicas", "*")];
    drill.set(ResourceKind::Topic, "moved", &replicas).await;
    drill.write("moved", 20).await;
    partitions::reassign(&cluster, &[("moved".to_owned(), 0, Some(vec![1, 3]))]).await.unwrap();
    drill.stay_quiet(12).await;
    assert_eq!(partitions::reassignments(&drill.world.client().cluster()).await.unwrap().len(), 1);
    drill.set(ResourceKind::Topic, "moved", &replicas.map(|(key, _)| (key, ""))).await;

    change(drill, 2, NodeChange::StartMaintenance).await;
    sleep(Duration::from_mins(1)).await;
    change(drill, 2, NodeChange::EndMaintenance).await;
    for id in 1..=3 {
        drill.restart(id).await;
        sleep(Duration::from_secs(40)).await;
    }
    let cluster = drill.world.client().cluster();
    partitions::elect(&cluster, None, false).await.unwrap();
    topics::add_partitions(&cluster, &[("events".to_owned(), 2, Vec::new())], false).await.unwrap();
    drill.create("scratch", &[1, 2, 3], &[]).await;
    drill.delete("scratch").await;
    drill.stay_quiet(6).await;
    // These make work due that is older than any alert allows.
    drill.set(ResourceKind::Topic, "events", &[TIERED]).await;
    drill.set(ResourceKind::Topic, "moved", &[("retention.bytes", "1")]).await;
    drill.stay_quiet(7).await;
}
