//! Drills for the alerts about clients.

use std::sync::Arc;
use std::time::Duration;

use client::admin::configs::ResourceKind;
use client::admin::groups;
use client::admin::offsets::OffsetSpec;
use client::{
    ClientError, ClientOptions, Cluster, GroupConsumer, GroupOptions, Properties, ReaderOptions,
    Subscription, Topics,
};
use findings::checks::*;
use model::BatchBuilder;
use tokio::time::sleep;

use super::duties::SMALL_SEGMENTS;
use super::{Drill, beside};
use crate::clients::{PRODUCE_VERSION, produce, produce_request};
use crate::plan::{BROKER_PORT, CONTROLLER_PORT, host};

const SASL_PORT: u16 = 9094;

#[derive(Clone, Copy, PartialEq, Eq)]
enum Pace {
    KeepsUp,
    /// One record in 20 seconds.
    Slow,
    /// It fails on a record, and fetches it again.
    Stuck,
}

/// Never returns.
async fn consume_at(drill: &Drill, group: &str, topic: &str, pace: Pace) {
    let partition_bytes_max = if pace == Pace::KeepsUp { 1 << 20 } else { 1 };
    let options = GroupOptions {
        start: Some(OffsetSpec::Earliest),
        commit_interval: None,
        reader: ReaderOptions { partition_bytes_max, ..ReaderOptions::default() },
        ..GroupOptions::new(group, Subscription::Named(vec![topic.to_owned()]))
    };
    let bootstrap = drill.world.plan.brokers.iter().map(|id| (host(*id), BROKER_PORT)).collect();
    let client = ClientOptions { bootstrap, client_id: group.to_owned(), ..ClientOptions::new("", 0) };
    loop {
        let mut member =
            GroupConsumer::new(Arc::new(Cluster::new(client.clone())), options.clone()).resetting_offsets();
        let mut poll = async || -> Result<bool, ClientError> {
            let is_failing = !member.next().await?.is_empty() && pace == Pace::Stuck;
            sleep(Duration::from_secs(if pace == Pace::KeepsUp { 5 } else { 20 })).await;
            if !is_failing {
                member.mark_done();
                member.commit().await?;
            }
            Ok(!is_failing)
        };
        while Box::pin(poll()).await.unwrap_or(false) {}
        drop(member.leave().await);
        sleep(Duration::from_secs(1)).await;
    }
}

/// Keeps up with a topic. Never returns.
pub(super) async fn consume(drill: &Drill, group: &str, topic: &str) {
    consume_at(drill, group, topic, Pace::KeepsUp).await;
}

pub(super) async fn groups(drill: &Drill) {
    drill.start(&[("log.retention.check.interval.ms", "30000")]).await;
    drill.create("kept", &[1], &[]).await;
    drill.create("brief", &[1], &[("retention.ms", "1200000"), SMALL_SEGMENTS]).await;
    let keep_up = async || {
        tokio::join!(
            consume(drill, "slow", "kept"),
            consume(drill, "stuck", "kept"),
            consume(drill, "late", "brief")
        );
    };
    let script = async {
        beside(keep_up(), drill.stay_quiet(3)).await;
        let fall_behind = async {
            let slow = consume_at(drill, "slow", "kept", Pace::Slow);
            tokio::join!(
                slow,
                consume_at(drill, "stuck", "kept", Pace::Stuck),
                consume_at(drill, "late", "brief", Pace::Slow)
            );
        };
        let alerts = [GROUP_BEHIND, GROUP_STALLED, GROUP_RECORDS_EXPIRING, GROUP_LOST_RECORDS];
        beside(fall_behind, drill.fire(40, &alerts, &[])).await;
        // A loss is reported for a day.
        beside(keep_up(), drill.keep_firing(3, &[GROUP_LOST_RECORDS])).await;
        sleep(Duration::from_mins(1)).await;
        groups::delete(&drill.world.client().cluster(), &["late"]).await.remove(0).1.unwrap();
        drill.clear(1).await;
    };
    beside(drill.keep_writing(&["kept", "brief"], 4), script).await;
}

pub(super) async fn refused_clients(drill: &Drill) {
    let listeners = |host: &str| {
        format!(
            "PLAINTEXT://{host}:{BROKER_PORT},SASL_PLAINTEXT://{host}:{SASL_PORT},CONTROLLER://{host}:{CONTROLLER_PORT}"
        )
    };
    let (bound, advertised) = (listeners("0.0.0.0"), listeners(&host(1)));
    let mechanism = ("sasl.enabled.mechanisms", "SCRAM-SHA-256");
    drill.start(&[("listeners", &bound), ("advertised.listeners", &advertised), mechanism]).await;
    drill.create("small", &[1], &[]).await;
    drill.set(ResourceKind::Topic, "small", &[("max.message.bytes", "100")]).await;
    drill.stay_quiet(1).await;
    let login = format!(
        "bootstrap.servers={}:{SASL_PORT}\nsecurity.protocol=SASL_PLAINTEXT\nsasl.mechanism=SCRAM-SHA-256\nsasl.username=a\nsasl.password=b",
        host(1)
    );
    let login = ClientOptions::from_properties(&Properties::parse(&login).unwrap()).unwrap();
    let mut batch = BatchBuilder::new();
    batch.push(client::now_ms(), None, Some(&[0; 200]), &[]);
    let too_large = produce_request("small", 0, batch.build());
    let cluster = drill.world.client().cluster();
    let retry = async {
        loop {
            Cluster::new(login.clone()).metadata(Topics::All).await.unwrap_err();
            produce(&cluster, model::BrokerId(1), PRODUCE_VERSION, &too_large).await.unwrap_err();
            sleep(Duration::from_secs(3)).await;
        }
    };
    beside(retry, drill.fire(15, &[CLIENT_REFUSED, AUTHENTICATION_FAILURES], &[])).await;
    drill.clear(9).await;
}
