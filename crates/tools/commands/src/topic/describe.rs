//! `ottla topic describe`

use clap::Args;
use client::Topic;
use client::admin::configs::{self, Resource, ResourceKind};
use client::admin::offsets::{self, OffsetSpec, Wanted};
use serde_json::{Map, Value, json};

use crate::common::{Common, Session};
use crate::ui::{Column, Failure, Outcome, Output, col, escape, table, wide};

/// `config_source` of a setting made on the topic itself.
const SOURCE_TOPIC: i8 = 1;

#[derive(Args, Debug)]
pub(crate) struct DescribeArgs {
    #[arg(required = true, value_name = "TOPIC")]
    topics: Vec<String>,
    #[command(flatten)]
    pub(crate) common: Common,
}

const TOPICS: &[Column] = &[col("TOPIC", "topic")];
const COLUMNS: &[Column] = &[
    col("PARTITION", "partition"),
    col("LEADER", "leader"),
    col("REPLICAS", "replicas"),
    col("ISR", "isr"),
    col("START", "start"),
    col("END", "end"),
    wide("LEADER-EPOCH", "leader_epoch"),
    wide("OFFLINE", "offline"),
];

pub(super) async fn run(session: &Session, args: &DescribeArgs) -> Result<Outcome, Failure> {
    let (found, missing) = super::find(session, &args.topics).await?;
    let (mut items, mut text) = (Vec::new(), String::new());
    for topic in &found {
        let partitions = partitions(session, topic).await?;
        let resource = [Resource::new(ResourceKind::Topic, &topic.name)];
        let described = configs::describe(&session.cluster, &resource, false).await;
        let described =
            described.into_iter().next().and_then(|(_, configs)| configs.ok()).unwrap_or_default();
        let set = described.into_iter().filter(|config| config.config_source == SOURCE_TOPIC);
        let set: Map<String, Value> =
            set.map(|config| (config.name.to_string(), json!(config.value.as_deref()))).collect();
        text.push_str(&format!("{}  ({})\n", escape(&topic.name), topic.id));
        for (key, value) in &set {
            text.push_str(&format!("  {key} = {}\n", escape(value.as_str().unwrap_or("-"))));
        }
        text.push_str(&table(COLUMNS, &partitions, session.common.output == Output::Wide));
        items.push(json!({
            "topic": &*topic.name,
            "id": topic.id.to_string(),
            "internal": topic.is_internal,
            "configs": set,
            "partitions": partitions,
        }));
    }
    let outcome = Outcome::table(TOPICS, items).text(text);
    Ok(missing.into_iter().fold(outcome, Outcome::failed))
}

async fn partitions(session: &Session, topic: &Topic) -> Result<Vec<Value>, Failure> {
    // Skip leaderless partitions, for which the request would wait for a leader.
    let led = topic.partitions.iter().filter(|partition| partition.leader.is_some());
    let wanted = |spec| led.clone().map(move |partition| Wanted::new(&topic.name, partition.index, spec));
    let wanted: Vec<Wanted> = wanted(OffsetSpec::Earliest).chain(wanted(OffsetSpec::Latest)).collect();
    let listed = offsets::list(&session.cluster, &wanted, false).await?;
    let offset = |index: i32, spec: OffsetSpec| {
        let found = listed.iter().find(|(wanted, _)| wanted.partition == index && wanted.spec == spec);
        found.and_then(|(_, found)| found.as_ref().ok()).map(|found| found.offset)
    };
    let ids = |ids: &[model::BrokerId]| ids.iter().map(|id| id.0).collect::<Vec<_>>();
    let item = |partition: &client::Partition| {
        json!({
            "partition": partition.index,
            "leader": partition.leader.map(|id| id.0),
            "leader_epoch": partition.leader_epoch.0,
            "replicas": ids(&partition.replicas),
            "isr": ids(&partition.isr),
            "offline": ids(&partition.offline),
            "start": offset(partition.index, OffsetSpec::Earliest),
            "end": offset(partition.index, OffsetSpec::Latest),
        })
    };
    Ok(topic.partitions.iter().map(item).collect())
}
