//! The source of records: a single partition or a consumer group.

use std::sync::Arc;
use std::time::Duration;

use client::admin::offsets::{self, OffsetSpec, Wanted};
use client::{
    ClientError, Cluster, ConsumerGroupMember, GroupConsumer, GroupOptions, Reader, Record, Subscription,
    Topics, Truncation,
};
use model::ErrorCode;

use super::settings::Settings;
use super::{EARLIEST, LATEST};
use crate::text::whole;
use crate::throwable::Throwable;

/// Interval between checks for a topic or partition that does not exist yet.
const PAUSE: Duration = Duration::from_millis(100);

#[derive(Debug)]
pub(super) enum StartPosition {
    Partition {
        topic: String,
        index: i32,
        offset: i64,
    },
    Topic(String),
    /// All topics that match this pattern.
    Topics(String),
}

#[derive(Debug)]
pub(super) struct Source {
    cluster: Arc<Cluster>,
    /// A topic that must exist before reading starts.
    topic: Option<String>,
    creates_topics: bool,
    kind: Kind,
}

#[derive(Debug)]
enum Kind {
    Partition(Box<OnePartition>),
    Classic(Box<GroupConsumer>),
    Modern(Box<ConsumerGroupMember>),
}

impl Source {
    /// Does not connect yet.
    pub(super) fn new(
        cluster: Arc<Cluster>,
        place: &StartPosition,
        settings: Settings,
    ) -> Result<Self, Throwable> {
        let creates_topics = settings.creates_topics;
        let (topic, kind) = match place {
            StartPosition::Partition { topic, index, offset } => {
                let reader = Reader::new(Arc::clone(&cluster), settings.reader.clone()).rewinding();
                let (topic, wanted) = (topic.clone(), (*index, *offset));
                let partition = OnePartition {
                    topic: topic.clone(),
                    wanted,
                    reader,
                    start: settings.start,
                    is_open: false,
                };
                (Some(topic), Kind::Partition(Box::new(partition)))
            }
            StartPosition::Topic(name) => {
                let topics = Subscription::Named(vec![name.clone()]);
                (Some(name.clone()), group(&cluster, topics, settings))
            }
            StartPosition::Topics(pattern) => {
                let pattern = whole(pattern).map_err(|error| {
                    Throwable::new("java.util.regex.PatternSyntaxException", error.to_string())
                })?;
                let topics = Subscription::Matching(Arc::new(move |name| pattern.is_match(name)));
                (None, group(&cluster, topics, settings))
            }
        };
        Ok(Self { cluster, topic, creates_topics, kind })
    }

    /// Returns the next records, possibly none.
    pub(super) async fn next(&mut self) -> Result<Vec<Record>, ClientError> {
        if let Some(topic) = &self.topic {
            await_topic(&self.cluster, topic, self.creates_topics).await?;
            self.topic = None;
        }
        match &mut self.kind {
            Kind::Partition(partition) => partition.next(&self.cluster).await,
            Kind::Classic(group) => group.next().await,
            Kind::Modern(member) => member.next().await,
        }
    }

    /// Returns the partitions that were rewound, because their leader has lost records.
    pub(super) fn take_truncations(&mut self) -> Vec<Truncation> {
        match &mut self.kind {
            Kind::Partition(partition) => partition.reader.take_truncations(),
            Kind::Classic(group) => group.take_truncations(),
            Kind::Modern(member) => member.take_truncations(),
        }
    }

    /// Excludes unprocessed records from commits.
    pub(super) fn mark_unprocessed(&mut self, records: &[Record]) {
        match &mut self.kind {
            Kind::Partition(_) => {}
            Kind::Classic(group) => records.iter().for_each(|record| group.give_back(record)),
            Kind::Modern(member) => member.give_back(records),
        }
    }

    pub(super) async fn close(self) -> Result<(), ClientError> {
        match self.kind {
            Kind::Partition(_) => Ok(()),
            Kind::Classic(group) => group.close().await,
            Kind::Modern(member) => member.close().await,
        }
    }
}

fn group(cluster: &Arc<Cluster>, topics: Subscription, settings: Settings) -> Kind {
    let options = GroupOptions {
        start: settings.start,
        session_timeout: settings.session_timeout,
        rebalance_timeout: settings.rebalance_timeout,
        instance_id: settings.instance_id,
        commit_interval: settings.commit_interval,
        reader: settings.reader,
        ..GroupOptions::new(&settings.group, topics)
    };
    let cluster = Arc::clone(cluster);
    match settings.is_modern {
        true => Kind::Modern(Box::new(ConsumerGroupMember::new(cluster, options))),
        false => Kind::Classic(Box::new(GroupConsumer::new(cluster, options).tolerating_outages())),
    }
}

/// Waits until the topic exists. With `creates_topics`, asks the cluster to auto-create it.
async fn await_topic(cluster: &Cluster, name: &str, creates_topics: bool) -> Result<(), ClientError> {
    loop {
        let metadata = match creates_topics {
            true => cluster.metadata_creating(&[name]).await?,
            false => cluster.metadata(Topics::Named(&[name])).await?,
        };
        match metadata.topic(name).map_or(ErrorCode::UnknownTopicOrPartition, |topic| topic.error) {
            ErrorCode::UnknownTopicOrPartition | ErrorCode::LeaderNotAvailable => {
                tokio::time::sleep(PAUSE).await;
            }
            code => return ClientError::check(code.code(), None, || format!("topic {name}")),
        }
    }
}

/// A partition that is read without a group.
#[derive(Debug)]
struct OnePartition {
    topic: String,
    /// Partition index and start offset.
    wanted: (i32, i64),
    reader: Reader,
    /// Start position if the requested offset is out of range.
    start: Option<OffsetSpec>,
    is_open: bool,
}

impl OnePartition {
    async fn next(&mut self, cluster: &Cluster) -> Result<Vec<Record>, ClientError> {
        while !self.is_open {
            match self.offset(cluster).await {
                Ok(offset) => {
                    self.reader.add(&self.topic, self.wanted.0, offset, None);
                    self.is_open = true;
                }
                // The topic may get more partitions.
                Err(error) if error.code() == Some(ErrorCode::UnknownTopicOrPartition) => {
                    cluster.forget_topic(&self.topic);
                    tokio::time::sleep(PAUSE).await;
                }
                Err(error) => return Err(error),
            }
        }
        self.reader.next().await
    }

    async fn offset(&self, cluster: &Cluster) -> Result<i64, ClientError> {
        let find = async |spec| {
            let wanted = [Wanted::new(&self.topic, self.wanted.0, spec)];
            let found = offsets::starts(cluster, &wanted, false).await?;
            Ok::<_, ClientError>(found.first().map_or(0, |(_, offset)| *offset))
        };
        match self.wanted.1 {
            EARLIEST => find(OffsetSpec::Earliest).await,
            LATEST => find(OffsetSpec::Latest).await,
            wanted => {
                let (first, end) = (find(OffsetSpec::Earliest).await?, find(OffsetSpec::Latest).await?);
                match self.start {
                    _ if (first..=end).contains(&wanted) => Ok(wanted),
                    Some(spec) => find(spec).await,
                    None => {
                        let what = format!("offset {wanted} of {}-{}", self.topic, self.wanted.0);
                        let message = Some(format!("there are {first} to {end}"));
                        Err(ClientError::Refused { code: ErrorCode::OffsetOutOfRange, message, what })
                    }
                }
            }
        }
    }
}
