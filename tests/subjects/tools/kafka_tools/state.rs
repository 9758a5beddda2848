//! Compares the state in which a tool leaves the cluster: records by partition, committed offsets and dynamic settings.
//!
//! `expected/NAME.state.txt` lists how each case and its steps changed the state of Apache Kafka, with Java's tools. A case that
//! is not listed changed nothing.
//!
//! ```text
//! $ 0 --topic orders --group billing    the occurrence number and the case
//! - group billing orders-0 at 2
//! + group billing orders-0 at 3
//! ```

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use client::admin::configs::{self, Details, Resource, ResourceKind};
use client::admin::{Wait, groups};
use client::{
    ClientError, ClientOptions, Cluster, Properties, RangeReader, ReaderOptions, Seek, Topic, Topics,
};
use testkit::wait::poll;

use super::side::Side;
use super::{EVENTUALLY_TIMEOUT, recorded};

/// Time for which Apache Kafka's state must stay the same before it is recorded.
const SETTLE_TIME: Duration = Duration::from_millis(150);
/// DescribeConfigs' sources of static and default values.
const UNCHANGED_SOURCES: [i8; 2] = [4, 5];

/// One line per fact.
type State = BTreeSet<String>;

#[derive(Default)]
pub(super) struct Recorder {
    state: State,
    text: String,
}

impl Recorder {
    pub(super) fn record(&mut self, side: &Side, (number, case): &(usize, String)) {
        let settled = poll(EVENTUALLY_TIMEOUT, || {
            let first = read(side)?;
            std::thread::sleep(SETTLE_TIME);
            if read(side)? == first { Ok(first) } else { Err("it keeps changing".to_owned()) }
        });
        let state = settled.expect("the state of Apache Kafka");
        if state != self.state {
            self.text += &format!("$ {number} {case}\n{}", changes(&self.state, &state));
        }
        self.state = state;
    }

    pub(super) fn store(&self, name: &str) {
        recorded::write(&format!("{name}.state"), &self.text);
    }
}

pub(super) struct Checker {
    /// The recorded changes, by the heading of their case.
    changes: BTreeMap<String, Vec<String>>,
    expected: State,
    has_failed: bool,
}

impl Checker {
    pub(super) fn load(name: &str) -> Self {
        let text = std::fs::read_to_string(recorded::path(&format!("{name}.state"))).unwrap_or_default();
        let lines: Vec<String> = text.lines().map(str::to_owned).collect();
        let cases = lines.chunk_by(|_, line| !line.starts_with('$'));
        let changes = cases.map(|lines| (lines[0].clone(), lines[1..].to_vec())).collect();
        Self { changes, expected: State::new(), has_failed: false }
    }

    /// Waits for the state that is expected after a case. Reports only a file's first difference, which later cases inherit.
    pub(super) fn difference(&mut self, side: &Side, (number, case): &(usize, String)) -> Option<String> {
        if self.has_failed {
            return None;
        }
        for change in self.changes.remove(&format!("$ {number} {case}")).unwrap_or_default() {
            match change.split_at(2) {
                ("+ ", fact) => self.expected.insert(fact.to_owned()),
                (_, fact) => self.expected.remove(fact),
            };
        }
        let compared = poll(EVENTUALLY_TIMEOUT, || {
            let seen = read(side)?;
            if seen == self.expected { Ok(()) } else { Err(changes(&self.expected, &seen)) }
        });
        self.has_failed = compared.is_err();
        compared
            .err()
            .map(|text| format!("the cluster's state; -: after Java's tool, +: after Ottla's own\n{text}"))
    }
}

fn changes(before: &State, after: &State) -> String {
    let removed = before.difference(after).map(|fact| format!("- {fact}\n"));
    removed.chain(after.difference(before).map(|fact| format!("+ {fact}\n"))).collect()
}

fn read(side: &Side) -> Result<State, String> {
    let mut properties = Properties::default();
    properties.set("bootstrap.servers", side.bootstrap());
    let cluster = Arc::new(Cluster::new(ClientOptions::from_properties(&properties).expect("options")));
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().expect("a runtime");
    runtime.block_on(Box::pin(facts(&cluster))).map_err(|error| error.to_string())
}

async fn facts(cluster: &Arc<Cluster>) -> Result<State, ClientError> {
    let mut metadata = cluster.metadata(Topics::All).await?;
    metadata.topics.retain(|topic| !topic.is_internal);
    let mut state = records(cluster, &metadata.topics).await?;

    let listed = groups::list(cluster, &["classic", "consumer"]).await?;
    let ids: Vec<&str> = listed.iter().map(|group| &*group.group_id).collect();
    for (id, offsets) in ids.iter().zip(groups::offsets_of_all(cluster, &ids, Wait::ForFailover).await) {
        state.extend(
            offsets?.iter().map(|it| format!("group {id} {}-{} at {}", it.topic, it.partition, it.offset)),
        );
    }

    let mut resources = configs::list(cluster, ResourceKind::Group).await?;
    resources.extend(metadata.topics.iter().map(|topic| Resource::new(ResourceKind::Topic, &topic.name)));
    resources.extend(
        metadata.brokers.iter().map(|broker| Resource::new(ResourceKind::Broker, &broker.id.to_string())),
    );
    for (resource, settings) in configs::describe_with(cluster, &resources, Details::default()).await {
        for setting in settings?.iter().filter(|it| !UNCHANGED_SOURCES.contains(&it.config_source)) {
            let value = setting.value.as_deref().unwrap_or("null");
            state.insert(format!("setting {:?} {} {}={value}", resource.kind, resource.name, setting.name));
        }
    }
    Ok(state)
}

async fn records(cluster: &Arc<Cluster>, topics: &[Topic]) -> Result<State, ClientError> {
    let mut state = State::new();
    let mut reader = RangeReader::new(Arc::clone(cluster), ReaderOptions::default());
    cluster.cache_topics(topics);
    for topic in topics {
        state.insert(format!("topic {} has {} partitions", topic.name, topic.partitions.len()));
        topic
            .partitions
            .iter()
            .for_each(|it| reader.add(&topic.name, it.index, Seek::START, Some(Seek::END)));
    }
    let text =
        |bytes: Option<&[u8]>| bytes.map_or("null".to_owned(), |it| format!("\"{}\"", it.escape_ascii()));
    while !reader.is_done() {
        for record in reader.next().await {
            let mut fields = vec![text(record.key.as_deref()), text(record.value.as_deref())];
            fields.extend(
                record
                    .headers
                    .iter()
                    .map(|(name, value)| format!("{}:{}", name.escape_ascii(), text(value.as_deref()))),
            );
            state.insert(format!(
                "record {}-{}@{} {}",
                record.topic,
                record.partition,
                record.offset,
                fields.join(" ")
            ));
        }
        if let Some(failed) = reader.unavailable().next() {
            return Err(failed.into());
        }
    }
    Ok(state)
}
