//! Drills for the alerts about mirrors, tables and schemas.

use std::path::Path;
use std::time::Duration;

use client::SchemaRegistry;
use client::admin::configs::ResourceKind::Topic;
use client::admin::mirrors::{self, Action, Change, Connection};
use client::admin::topics::{self, NewTopic};
use client::schema_registry::Definition;
use findings::checks::*;
use model::BatchBuilder;

use super::Drill;
use crate::clients::{Client, connect};
use crate::nodes::Node;
use crate::object_store::Refusal;
use crate::plan::{BROKER_PORT, Plan, host, settings};
use crate::scenario::step;

pub(super) async fn mirror(drill: &Drill) {
    const SOURCE: i32 = 11;
    let mut plan = Plan::of_drill(1, &[SOURCE]);
    plan.brokers = vec![SOURCE];
    let source = Node::new(SOURCE, plan.settings_of(SOURCE));
    source.start();
    drill.start(&[]).await;
    let client = Client::new(&[SOURCE]);
    let create = async |name: &str| {
        let topic = [NewTopic {
            name: name.to_owned(),
            partitions: Some(1),
            replicas: None,
            assignments: Vec::new(),
            configs: Vec::new(),
        }];
        step("a topic", client.retry(async |it| topics::create(it, &topic, false).await?.remove(0).1)).await;
    };
    create("orders").await;
    let connection =
        Connection(settings(&[("bootstrap.servers", &format!("{}:{BROKER_PORT}", host(SOURCE)))]));
    let action =
        Action::Create { connection, settings: settings(&[("topics", "orders.*")]), failback: false };
    let change = Change {
        mirror: "main".to_owned(),
        action,
        patterns: Vec::new(),
        dry_run: false,
        allows_exposure: true,
    };
    mirrors::change(&drill.world.client().cluster(), &change).await.unwrap();
    drill.stay_quiet(4).await;

    source.kill();
    drill.fire(5, &[MIRROR_BEHIND], &[]).await;
    drill.restart(1).await;
    drill.keep_firing(2, &[MIRROR_BEHIND]).await;
    source.start();
    drill.clear(3).await;

    // One topic of the source exists here already, and another is replaced.
    drill.create("orders-old", &[1], &[]).await;
    drill.write("orders-old", 1).await;
    create("orders-old").await;
    topics::delete(&client.cluster(), &["orders"]).await.unwrap();
    create("orders").await;
    drill.fire(12, &[MIRROR_FAILED, MIRROR_INCOMPLETE], &[MIRROR_BEHIND]).await;
    drill.delete("orders-old").await;
    drill.delete("orders").await;
    drill.clear(4).await;
}

pub(super) async fn tables(drill: &Drill) {
    drill.start(&[]).await;
    let table =
        [("ottla.table.mode", "append"), ("ottla.table.value", "json"), ("ottla.table.commit.ms", "60000")];
    drill.create("orders", &[1], &table).await;
    let write = async |value: &[u8]| {
        let mut batch = BatchBuilder::new();
        batch.push(client::now_ms(), None, Some(value), &[]);
        drill.send("orders", batch).await;
    };
    write(br#"{"amount": 1}"#).await;
    drill.stay_quiet(3).await;
    write(b"{").await;
    drill.fire(4, &[TABLE_INCOMPLETE], &[]).await;
    drill.clear(9).await;

    *drill.world.store.refusal.lock() = Refusal::Everything;
    write(br#"{"amount": 2}"#).await;
    drill.fire(13, &[TABLE_FAILING], &[]).await;
    *drill.world.store.refusal.lock() = Refusal::Nothing;
    drill.clear(3).await;
}

pub(super) async fn registry(drill: &Drill) {
    drill.start(&[]).await;
    let registry = SchemaRegistry::of_cluster(connect(&[1], Duration::from_secs(30)));
    for name in ["first", "second"] {
        registry.register(name, &Definition::new("AVRO", r#""string""#.to_owned()), false).await.unwrap();
    }
    drill.stay_quiet(2).await;

    let flip_a_bit = async || {
        drill.stop(1).await;
        let segment = Path::new("/disk/a/_schemas-0/00000000000000000000.log");
        drill.world.node(1).disk.borrow().fs.flip_bits(segment, 100, 1).unwrap();
        drill.start(&[]).await;
    };
    flip_a_bit().await;
    drill.fire(7, &[SCHEMAS_UNREADABLE, RECORDS_DAMAGED], &[]).await;
    flip_a_bit().await;
    drill.clear(2).await;

    let write = async |value: Option<&[u8]>| {
        let mut batch = BatchBuilder::new();
        batch.push(
            client::now_ms(),
            Some(br#"{"keytype":"SCHEMA","subject":"third","version":1,"magic":1}"#),
            value,
            &[],
        );
        drill.send("_schemas", batch).await;
    };
    drill.set(Topic, "_schemas", &[("ottla.registry.protect", "false")]).await;
    write(Some(b"{")).await;
    drill.fire(17, &[SCHEMAS_MALFORMED], &[]).await;
    write(None).await;
    drill.clear(2).await;
}
