//! Builds the records that Cruise Control's metrics reporter writes to `__CruiseControlMetrics`, from the
//! same series that Cruise Control would query in Prometheus.
//!
//! ```text
//! INT8 class: 0 broker, 1 topic, 2 partition │ INT8 version: 0 │ INT8 type │ INT64 time │ INT32 broker
//!   topic and partition: INT32 length, name │ partition: INT32 index │ FLOAT64 value
//! ```

use std::collections::HashMap;

use model::{BrokerId, Millis};

const VERSION: u8 = 0;
/// Metric type for the broker's share of all CPU cores.
const BROKER_CPU: u8 = 5;
const CPU_SECONDS: &str = "process_cpu_seconds_total";

const TRAFFIC: &str = "kafka_server_BrokerTopicMetrics_OneMinuteRate{name=\"";
/// Each meter's name, with its broker-level and topic-level metric types.
const METERS: [(&str, u8, u8); 7] = [
    ("BytesInPerSec", 0, 2),
    ("BytesOutPerSec", 1, 3),
    ("ReplicationBytesInPerSec", 6, 11),
    ("ReplicationBytesOutPerSec", 7, 12),
    ("TotalProduceRequestsPerSec", 8, 13),
    ("TotalFetchRequestsPerSec", 9, 14),
    ("MessagesInPerSec", 10, 15),
];
const SIZE: &str = "kafka_log_Log_Value{name=\"Size\",topic=\"";
const PARTITION_SIZE: u8 = 4;

const REQUESTS: [&str; 3] = ["Produce", "FetchConsumer", "FetchFollower"];
/// Each part of a request's time, with two metric types. The first is the maximum for produce requests; the
/// mean follows it, and then the same pair for the other requests. The second starts the same sequence for
/// the median and the 99.9th percentile.
const TIMES: [(&str, u8, u8); 3] =
    [("RequestQueueTimeMs", 22, 43), ("TotalTimeMs", 28, 49), ("LocalTimeMs", 34, 55)];

/// A metrics record. Its key determines the partition.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Record {
    pub(crate) key: String,
    pub(crate) value: Vec<u8>,
}

/// Turns scrapes into records.
#[derive(Debug)]
pub(crate) struct Reporter {
    node: BrokerId,
    /// Metric types of the broker-level series.
    broker_series: HashMap<String, u8>,
    /// Time of the last sample, and the process's CPU seconds at that time.
    cpu: Option<(Millis, f64)>,
    cpu_cores: f64,
}

impl Reporter {
    pub(crate) fn new(node: BrokerId) -> Self {
        let cpu_cores = std::thread::available_parallelism().map_or(1, usize::from);
        let cpu_cores = u32::try_from(cpu_cores).map_or(1.0, f64::from);
        Self { node, broker_series: series_of_broker(), cpu: None, cpu_cores }
    }

    /// Converts a scrape, which must use the names of [`metric_catalog::dialect::Dialect::CruiseControl`].
    pub(crate) fn records(&mut self, scrape: &str, now: Millis) -> Vec<Record> {
        let lines = scrape.lines().filter(|line| !line.starts_with('#'));
        let samples = lines.filter_map(|line| {
            let (series, value) = line.rsplit_once(' ')?;
            Some((series, value.parse::<f64>().ok()?))
        });
        let mut records = Vec::new();
        for (series, value) in samples {
            if series == CPU_SECONDS {
                let (then, before) = self.cpu.replace((now, value)).unwrap_or((now, value));
                #[allow(clippy::cast_precision_loss)]
                let seconds = now.0.saturating_sub(then.0).max(1) as f64 / 1e3;
                let share = (value - before) / seconds / self.cpu_cores;
                records.push(self.record(0, BROKER_CPU, None, share.clamp(0.0, 1.0), now));
            } else if let Some(kind) = self.broker_series.get(series) {
                records.push(self.record(0, *kind, None, value, now));
            } else if let Some((kind, topic)) = topic_series(series) {
                records.push(self.record(1, kind, Some((topic, None)), value, now));
            } else if let Some((topic, partition)) = partition_series(series) {
                records.push(self.record(2, PARTITION_SIZE, Some((topic, Some(partition))), value, now));
            }
        }
        records
    }

    fn record(
        &self,
        class: u8,
        kind: u8,
        about: Option<(&str, Option<i32>)>,
        value: f64,
        now: Millis,
    ) -> Record {
        let mut bytes = vec![class, VERSION, kind];
        bytes.extend(now.0.to_be_bytes());
        bytes.extend(self.node.0.to_be_bytes());
        // The reporter takes the name from the scope of Kafka's metric, which has no periods. The sampler knows only that form.
        let about = about.map(|(topic, partition)| (topic.replace('.', "_"), partition));
        if let Some((topic, partition)) = &about {
            bytes.extend(u32::try_from(topic.len()).unwrap_or(0).to_be_bytes());
            bytes.extend(topic.as_bytes());
            bytes.extend(partition.map(i32::to_be_bytes).into_iter().flatten());
        }
        bytes.extend(value.to_be_bytes());
        // Key topic metrics by topic, so that one consumer receives all of them.
        let key = about.filter(|_| class == 1).map_or_else(|| self.node.to_string(), |(topic, _)| topic);
        Record { key, value: bytes }
    }
}

fn series_of_broker() -> HashMap<String, u8> {
    let mut types: HashMap<String, u8> =
        METERS.iter().map(|(name, kind, _)| (format!("{TRAFFIC}{name}\"}}"), *kind)).collect();
    for (request, kind) in REQUESTS.iter().zip(16..) {
        let series = "kafka_network_RequestMetrics_OneMinuteRate{name=\"RequestsPerSec\",request=";
        types.insert(format!("{series}\"{request}\"}}"), kind);
    }
    types.insert(
        "kafka_server_KafkaRequestHandlerPool_OneMinuteRate{name=\"RequestHandlerAvgIdlePercent\"}"
            .to_owned(),
        19,
    );
    for (queue, kind) in [("RequestQueueSize", 20), ("ResponseQueueSize", 21)] {
        types.insert(format!("kafka_network_RequestChannel_Value{{name=\"{queue}\"}}"), kind);
    }
    for (part, longest, median) in TIMES {
        for (request, kind_offset) in REQUESTS.iter().zip((0..).step_by(2)) {
            for (figure, kind) in [
                ("Max", longest),
                ("Mean", longest + 1),
                ("50thPercentile", median),
                ("999thPercentile", median + 1),
            ] {
                let labels = format!("name=\"{part}\",request=\"{request}\"");
                types
                    .insert(format!("kafka_network_RequestMetrics_{figure}{{{labels}}}"), kind + kind_offset);
            }
        }
    }
    for (figure, kind) in
        [("OneMinuteRate", 40), ("Max", 41), ("Mean", 42), ("50thPercentile", 61), ("999thPercentile", 62)]
    {
        types.insert(format!("kafka_log_LogFlushStats_{figure}{{name=\"LogFlushRateAndTimeMs\"}}"), kind);
    }
    types
}

/// Parses a per-topic series. Topic names contain no characters that need escaping.
fn topic_series(series: &str) -> Option<(u8, &str)> {
    let (name, topic) = series.strip_prefix(TRAFFIC)?.strip_suffix("\"}")?.split_once("\",topic=\"")?;
    let (_, _, kind) = METERS.iter().find(|(meter, _, _)| *meter == name)?;
    Some((*kind, topic))
}

fn partition_series(series: &str) -> Option<(&str, i32)> {
    let (topic, partition) = series.strip_prefix(SIZE)?.strip_suffix("\"}")?.split_once("\",partition=\"")?;
    Some((topic, partition.parse().ok()?))
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn every_broker_metric_type_has_a_series() {
        let types: BTreeSet<u8> = series_of_broker().into_values().chain([BROKER_CPU]).collect();
        let other_kinds: Vec<u8> = METERS.iter().map(|(_, _, kind)| *kind).chain([PARTITION_SIZE]).collect();
        let expected: BTreeSet<u8> = (0..=62).filter(|kind| !other_kinds.contains(kind)).collect();
        assert_eq!(types, expected);
    }

    #[test]
    fn samples_become_broker_topic_and_partition_records() {
        let mut reporter = Reporter { cpu_cores: 2.0, ..Reporter::new(BrokerId(7)) };
        let scrape = format!(
            "# HELP x y.\n{TRAFFIC}BytesInPerSec\"}} 1.5\n{TRAFFIC}BytesInPerSec\",topic=\"t.u\"}} 2\n\
             {SIZE}t.u\",partition=\"3\"}} 4\n{CPU_SECONDS} 10\nkafka_brokers 1\n"
        );
        let records = reporter.records(&scrape, Millis(1000));
        let head = |class: u8, kind: u8| {
            [&[class, 0, kind][..], &1000_i64.to_be_bytes(), &7_i32.to_be_bytes()].concat()
        };
        let topic_series = [0, 0, 0, 3, b't', b'_', b'u'];
        let expected = [
            ("7", [head(0, 0), 1.5_f64.to_be_bytes().to_vec()].concat()),
            ("t_u", [head(1, 2), topic_series.to_vec(), 2_f64.to_be_bytes().to_vec()].concat()),
            (
                "7",
                [head(2, 4), topic_series.to_vec(), vec![0, 0, 0, 3], 4_f64.to_be_bytes().to_vec()].concat(),
            ),
            ("7", [head(0, 5), 0_f64.to_be_bytes().to_vec()].concat()),
        ];
        assert_eq!(records, expected.map(|(key, value)| Record { key: key.to_owned(), value }));
        let later = reporter.records(&format!("{CPU_SECONDS} 11\n"), Millis(2000));
        assert!(later[0].value.ends_with(&0.5_f64.to_be_bytes()), "a second of two processors");
    }
}
