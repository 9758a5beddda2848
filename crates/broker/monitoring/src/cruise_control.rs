//! Writes this broker's metrics to a topic, as Cruise Control's reporter does in Apache Kafka, and reports a conflict with
//! self-balancing.

mod records;

use std::sync::Arc;

use config::{CruiseControlConfig, Value, broker_value, keys};
use controller::NewTopic;
use findings::{Finding, checks};
use metadata::{MetadataImage, TopicImage};
use metric_catalog::dialect::Dialect;
use model::{BatchBuilder, BrokerId, Compression};
use network::file_work;
use node::topic_writer::TopicWriter;
use node::{Node, clock};
use supervisor::Task;
use tokio::runtime::Handle;

use crate::Monitoring;
use crate::scrape::Scraper;
use crate::viewer::Viewer;
use records::{Record, Reporter};

const BATCH_BYTES_MAX: usize = 500_000;
/// The start of the ids that Cruise Control gives its clients: the default of its admin client, and those of its sample store.
const CLIENT_IDS: [&str; 2] = ["kafka-cruise-control", "KafkaCruiseControl"];

/// Reports until the broker stops. Returns at once if reporting is disabled.
pub(crate) async fn report(monitoring: Arc<Monitoring>) {
    let node = &monitoring.node;
    let config = CruiseControlConfig::new(&node.config);
    let Some(interval) = config.interval else { return };
    let topic = new_topic(&config);
    let (live, replicas) = (Arc::clone(&node.live), Arc::clone(&node.replicas));
    let writer = TopicWriter::new("cruise-control", live, replicas, Arc::clone(&node.controller_channel));
    let scraper = Arc::new(Scraper::default());
    let mut reporter = Reporter::new(node.node_id);
    loop {
        let (scraping, source) = (Arc::clone(&scraper), Arc::clone(&monitoring));
        let runtime = Handle::current();
        let now = clock::read();
        let scrape = move || {
            scraping
                .scrape(Dialect::CruiseControl, &Viewer::Unrestricted, Some(&source), &runtime, now)
                .into_text()
        };
        if let Ok(text) = file_work::begin(Task::restarted("cruise-control"), scrape).await {
            let records = reporter.records(&text, now.wall);
            let written = write(&writer, &topic, node.node_id, &records, now.wall.0).await;
            if let Err(error) = &written {
                tracing::warn!(topic = config.topic, %error, "failed to write metrics for Cruise Control");
            }
            node.failures.note("write metrics for Cruise Control", written.err());
        }
        tokio::select! {
            () = tokio::time::sleep(interval) => {}
            () = node.shutdown.cancelled() => return,
        }
    }
}

fn new_topic(config: &CruiseControlConfig) -> NewTopic {
    let configs = [
        ("cleanup.policy", Some("delete".to_owned())),
        ("retention.ms", Some(config.retention_ms.to_string())),
        ("min.insync.replicas", config.min_insync_replicas.map(|count| count.to_string())),
    ];
    let given = configs.into_iter().filter(|(_, value)| value.is_some());
    NewTopic {
        partitions: config.partitions.unwrap_or(1),
        replication_factor: config.replication_factor.unwrap_or(-1),
        configs: given.map(|(name, value)| (name.to_owned(), value)).collect(),
        ..NewTopic::with_defaults(config.topic.as_str().into())
    }
}

async fn write(
    writer: &TopicWriter,
    topic: &NewTopic,
    node_id: BrokerId,
    records: &[Record],
    time: i64,
) -> Result<(), String> {
    let topic = |_: &MetadataImage| Ok(topic.clone());
    // The brokers are spread over the topic's partitions.
    let index = |topic: &TopicImage| {
        let count = topic.partition_count().max(1);
        node_id.0.rem_euclid(count)
    };
    let mut left = records.iter().peekable();
    while left.peek().is_some() {
        let mut batch = BatchBuilder::new().with_compression(Compression::Gzip, None);
        while batch.size_bytes() < BATCH_BYTES_MAX
            && let Some(record) = left.next()
        {
            batch.push(time, Some(record.key.as_bytes()), Some(&record.value), &[]);
        }
        writer.write(topic, index, &batch.build()).await.map_err(|error| error.to_string())?;
    }
    Ok(())
}

/// Reports that self-balancing and Cruise Control are both active. Only the first active broker does, because all would say the same.
pub(crate) fn conflict(node: &Node) -> Option<Finding> {
    let image = node.image();
    let first = image.brokers().find(|broker| broker.is_active())?;
    let dynamic = image.dynamic_broker_configs(node.node_id);
    let is_balancing = broker_value(&node.config, &dynamic, keys::broker_key(keys::OTTLA_BALANCE_ENABLE)?);
    if first.id != node.node_id || is_balancing != Value::Boolean(true) {
        return None;
    }
    // With its sampler for Prometheus, Cruise Control needs no reporter.
    let client = node.metrics.clients.report().into_iter().find(|client| {
        client.connections > 0 && CLIENT_IDS.iter().any(|start| client.identity.client_id.starts_with(start))
    });
    let evidence = match client {
        Some(client) => format!("Cruise Control is connected from {}", client.identity.address),
        None if CruiseControlConfig::new(&node.config).interval.is_some() => {
            "the brokers write metrics for Cruise Control".to_owned()
        }
        None => return None,
    };
    let message = format!("Self-balancing is enabled, and {evidence}: each undoes the other's moves");
    Some(checks::TWO_BALANCERS.finding("cluster", message))
}
