//! The record source of `ottla consume`: directly assigned partitions, or a consumer group.

use std::sync::Arc;

use client::admin::offsets::OffsetSpec;
use client::{
    ClientError, Cluster, GroupConsumer, GroupOptions, Reader, ReaderOptions, Record, Subscription,
};

use super::ConsumeArgs;
use crate::common::Session;
use crate::topic;
use crate::ui::Failure;
use crate::words::{Position, end_of, starts_of};

pub(super) enum Source {
    Partitions { reader: Box<Reader>, follows: bool },
    Group { consumer: Box<GroupConsumer>, cluster: Arc<Cluster>, follows: bool, committed_only: bool },
}

impl Source {
    pub(super) async fn open(session: &Session, args: &ConsumeArgs) -> Result<Self, Failure> {
        let cluster = Arc::clone(&session.cluster);
        let options = ReaderOptions { committed_only: args.committed, ..ReaderOptions::default() };
        if let Some(group) = &args.group {
            if args.topics.iter().any(|(_, partitions)| partitions.is_some()) {
                return Err(Failure::usage(
                    "partitions cannot be selected with --group: the group assigns them".to_owned(),
                ));
            }
            let start = match args.from {
                None | Some(Position::Start | Position::Committed) => OffsetSpec::Earliest,
                Some(Position::End) => OffsetSpec::Latest,
                Some(Position::Time(ms)) => OffsetSpec::At(ms),
                Some(Position::Last(_) | Position::Offset(_)) => {
                    let message = "with --group, --from must be start, end or a time, and applies only where no offset is committed; \
                         use ottla group seek to reset offsets";
                    return Err(Failure::usage(message.to_owned()));
                }
            };
            let topics = args.topics.iter().map(|(topic, _)| topic.clone()).collect();
            let mut group = GroupOptions::new(group, Subscription::Named(topics));
            (group.start, group.reader) = (Some(start), options);
            if session.common.dry_run {
                group.commit_interval = None;
            }
            let consumer = Box::new(GroupConsumer::new(Arc::clone(&cluster), group));
            return Ok(Self::Group {
                consumer,
                cluster,
                follows: args.follow,
                committed_only: args.committed,
            });
        }
        if args.from == Some(Position::Committed) {
            return Err(Failure::usage("--from committed needs --group".to_owned()));
        }
        let mut partitions = Vec::new();
        for (name, requested) in &args.topics {
            partitions.extend(topic::partitions(session, name, requested.as_deref()).await?);
        }
        let last = args.tail.map(|count| Position::Last(i64::try_from(count).unwrap_or(i64::MAX)));
        let default = if args.follow { Position::End } else { Position::Start };
        let from = last.or(args.from).unwrap_or(default);
        let starts = starts_of(&cluster, &partitions, from, args.committed).await?;
        let ends = match args.to {
            Some(position) => starts_of(&cluster, &partitions, position, args.committed).await?,
            None => end_of(&cluster, &partitions, args.committed).await?,
        };
        let follows = args.follow && args.tail.is_none();
        let mut reader = Reader::new(cluster, options);
        for (((topic, index), start), end) in partitions.iter().zip(starts).zip(ends) {
            reader.add(topic, *index, start, Some(end).filter(|_| !follows));
        }
        Ok(Self::Partitions { reader: Box::new(reader), follows })
    }

    pub(super) async fn next(&mut self) -> Result<Vec<Record>, ClientError> {
        match self {
            Self::Partitions { reader, .. } => reader.next().await,
            Self::Group { consumer, .. } => consumer.next().await,
        }
    }

    /// Removes the end offsets, so that reading continues with new records.
    pub(super) fn follow(&mut self) {
        if let Self::Partitions { reader, follows } = self {
            *follows = true;
            let positions: Vec<(String, i32, i64)> =
                reader.positions().map(|(topic, index, next)| (topic.to_owned(), index, next)).collect();
            positions.iter().for_each(|(topic, index, next)| reader.add(topic, *index, *next, None));
        }
    }

    pub(super) async fn is_at_end(&self) -> Result<bool, ClientError> {
        match self {
            Self::Partitions { reader, follows } => Ok(!follows && reader.is_done()),
            Self::Group { follows: true, .. } => Ok(false),
            Self::Group { consumer, cluster, committed_only, .. } => {
                let positions: Vec<_> = consumer.positions().collect();
                if consumer.assigned().is_empty() {
                    return Ok(false);
                }
                let partitions: Vec<_> =
                    positions.iter().map(|(t, index, _)| ((*t).to_owned(), *index)).collect();
                let ends = end_of(cluster, &partitions, *committed_only).await?;
                Ok(positions.iter().zip(ends).all(|((_, _, next), end)| *next >= end))
            }
        }
    }

    /// Marks a record as not consumed by the group.
    pub(super) fn give_back(&mut self, record: &Record) {
        if let Self::Group { consumer, .. } = self {
            consumer.give_back(record);
        }
    }

    /// Marks all records received so far as processed: written or filtered out.
    pub(super) fn mark_written(&mut self) {
        if let Self::Group { consumer, .. } = self {
            consumer.mark_done();
        }
    }

    /// Commits what was written, and leaves the group.
    pub(super) async fn close(self) -> Result<(), ClientError> {
        match self {
            Self::Partitions { .. } => Ok(()),
            Self::Group { consumer, .. } => consumer.leave().await,
        }
    }
}
