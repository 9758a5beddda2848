//! Writes this broker's metrics to `__CruiseControlMetrics` every `ottla.cruise.control.interval.ms`, as
//! Cruise Control's reporter does in Apache Kafka.

mod records;

use std::sync::Arc;

use config::keys;
use controller::NewTopic;
use metadata::{MetadataImage, TopicImage};
use metric_catalog::dialect::Dialect;
use model::{BatchBuilder, BrokerId, Compression};
use network::file_work;
use node::clock;
use node::topic_writer::TopicWriter;
use supervisor::Task;
use tokio::runtime::Handle;

use crate::Monitoring;
use crate::scrape::Scraper;
use crate::viewer::Viewer;
use records::{Record, Reporter};

const TOPIC: &str = node::topics::CRUISE_CONTROL_METRICS;
/// The same retention as Cruise Control's reporter uses. Only recent records are read.
const RETENTION_MS: &str = "18000000";
const BATCH_BYTES_MAX: usize = 500_000;

/// Reports until the broker stops. Returns at once if reporting is disabled.
pub(crate) async fn report(monitoring: Arc<Monitoring>) {
    let node = &monitoring.node;
    let interval = node.config.get_duration(keys::OTTLA_CRUISE_CONTROL_INTERVAL_MS);
    if interval.is_zero() {
        return;
    }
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
            let written = write(&writer, node.node_id, &reporter.records(&text, now.wall), now.wall.0).await;
            if let Err(error) = &written {
                tracing::warn!(topic = TOPIC, %error, "failed to write metrics for Cruise Control");
            }
            node.failures.note("write metrics for Cruise Control", written.err());
        }
        tokio::select! {
            () = tokio::time::sleep(interval) => {}
            () = node.shutdown.cancelled() => return,
        }
    }
}

async fn write(writer: &TopicWriter, node_id: BrokerId, records: &[Record], time: i64) -> Result<(), String> {
    let topic = |_: &MetadataImage| {
        let configs = [("cleanup.policy", "delete"), ("retention.ms", RETENTION_MS)];
        let configs = configs.map(|(name, value)| (name.to_owned(), Some(value.to_owned()))).to_vec();
        Ok(NewTopic { partitions: 1, configs, ..NewTopic::with_defaults(TOPIC.into()) })
    };
    // If the topic has been given more partitions, spread the brokers over them.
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
