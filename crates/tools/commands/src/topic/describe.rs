//! `ottla topic describe`

use std::collections::HashMap;

use clap::Args;
use client::admin::configs::{self, Resource, ResourceKind};
use client::admin::offsets::OffsetSpec;
use client::{Partition, Topic};
use protocol::messages::describe_configs::DescribeConfigsResourceResult;
use serde_json::{Map, Value, json};

use super::usage::Usage;
use crate::common::{Common, Session};
use crate::ui::{Column, Failure, Outcome, Output, col, escape, table, wide};
use crate::words::{count, size};

#[derive(Args, Debug)]
pub(crate) struct DescribeArgs {
    #[arg(required = true, value_name = "TOPIC")]
    topics: Vec<String>,
    #[command(flatten)]
    pub(crate) common: Common,
}

const TOPICS: &[Column] = &[col("TOPIC", "topic"), col("RECORDS", "records"), col("SIZE", "bytes")];
const COLUMNS: &[Column] = &[
    col("PARTITION", "partition"),
    col("LEADER", "leader"),
    col("REPLICAS", "replicas"),
    col("ISR", "isr"),
    col("START", "start"),
    col("END", "end"),
    wide("LEADER-EPOCH", "leader_epoch"),
    wide("OFFLINE", "offline"),
    wide("LOCAL-START", "local_start"),
    col("RECORDS", "records"),
    col("SIZE", "bytes").of_bytes(),
    wide("DISK", "disk_bytes").of_bytes(),
];

/// The parts of a topic's configuration that the description uses.
#[derive(Debug, Default)]
struct Settings {
    own: Map<String, Value>,
    is_compacted: bool,
    is_tiered: bool,
}

pub(super) async fn run(session: &Session, args: &DescribeArgs) -> Result<Outcome, Failure> {
    let (found, missing) = super::find(session, &args.topics).await?;
    let outcome = match session.common.output {
        Output::Name => {
            Outcome::table(TOPICS, found.iter().map(|topic| json!({ "topic": &*topic.name })).collect())
        }
        _ => describe(session, &found).await,
    };
    Ok(missing.into_iter().fold(outcome, Outcome::failed))
}

async fn describe(session: &Session, topics: &[Topic]) -> Outcome {
    let resources: Vec<Resource> =
        topics.iter().map(|topic| Resource::new(ResourceKind::Topic, &topic.name)).collect();
    let described = configs::describe(&session.cluster, &resources, false).await;
    let mut settings: HashMap<String, Settings> = described
        .into_iter()
        .filter_map(|(resource, configs)| Some((resource.name, Settings::new(&configs.ok()?))))
        .collect();
    let usage =
        Usage::read(session, topics, |topic| settings.get(&*topic.name).is_some_and(|it| it.is_tiered)).await;
    let (mut items, mut text) = (Vec::new(), String::new());
    for topic in topics {
        let settings = settings.remove(&*topic.name).unwrap_or_default();
        let partitions: Vec<Value> =
            topic.partitions.iter().map(|partition| partition_item(topic, partition, &usage)).collect();
        let mut item =
            json!({ "topic": &*topic.name, "id": topic.id.to_string(), "internal": topic.is_internal });
        usage.add_to(&mut item, topic, &topic.partitions);
        text.push_str(&format!("{}  ({}){}\n", escape(&topic.name), topic.id, totals(&item, &settings)));
        for (key, value) in &settings.own {
            text.push_str(&format!("  {key} = {}\n", escape(value.as_str().unwrap_or("-"))));
        }
        text.push_str(&table(COLUMNS, &partitions, session.common.output == Output::Wide));
        item["configs"] = settings.own.into();
        item["partitions"] = partitions.into();
        items.push(item);
    }
    Outcome::table(TOPICS, items).text(text)
}

impl Settings {
    fn new(configs: &[DescribeConfigsResourceResult]) -> Self {
        let value = |key: &str| configs.iter().find(|config| config.name == key)?.value.as_deref();
        let own = configs.iter().filter(|config| configs::is_of_topic(config));
        Self {
            own: own.map(|config| (config.name.to_string(), json!(config.value.as_deref()))).collect(),
            is_compacted: value("cleanup.policy").is_some_and(|policy| policy.contains("compact")),
            is_tiered: value("remote.storage.enable").is_some_and(model::is_true),
        }
    }
}

/// Formats the known totals of a topic for its heading, with what limits their meaning.
fn totals(item: &Value, settings: &Settings) -> String {
    let mut text = String::new();
    if let Some(records) = item["records"].as_u64() {
        let (before, after) = if settings.is_compacted { ("at most ", " (compacted)") } else { ("", "") };
        let noun = if records == 1 { "record" } else { "records" };
        text.push_str(&format!("  {before}{} {noun}{after}", count(records)));
    }
    if let Some(bytes) = item["bytes"].as_u64() {
        let note = if settings.is_tiered { " on local disk (tiered)" } else { "" };
        text.push_str(&format!("  {}{note}", size(bytes)));
    }
    text
}

fn partition_item(topic: &Topic, partition: &Partition, usage: &Usage) -> Value {
    let ids = |ids: &[model::BrokerId]| ids.iter().map(|id| id.0).collect::<Vec<_>>();
    let mut item = json!({
        "partition": partition.index,
        "leader": partition.leader.map(|id| id.0),
        "leader_epoch": partition.leader_epoch.0,
        "replicas": ids(&partition.replicas),
        "isr": ids(&partition.isr),
        "offline": ids(&partition.offline),
        "start": usage.offset(topic, partition, OffsetSpec::Earliest),
        "local_start": usage.offset(topic, partition, OffsetSpec::EarliestLocal),
        "end": usage.offset(topic, partition, OffsetSpec::Latest),
    });
    usage.add_to(&mut item, topic, std::slice::from_ref(partition));
    item
}

#[test]
fn totals_say_what_compaction_and_tiering_leave_out() {
    let item = json!({ "records": 1200, "bytes": 2048 });
    let of =
        |is_compacted, is_tiered| totals(&item, &Settings { is_compacted, is_tiered, ..Settings::default() });
    assert_eq!(of(false, false), "  1,200 records  2.0 KiB");
    assert_eq!(of(true, false), "  at most 1,200 records (compacted)  2.0 KiB");
    assert_eq!(of(false, true), "  1,200 records  2.0 KiB on local disk (tiered)");
}
