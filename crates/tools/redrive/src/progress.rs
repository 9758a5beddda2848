//! Stores which dead letters need not be read again.
//!
//! The position is a setting of the group, which does not expire. A setting cannot be part of a transaction, so each transaction also
//! commits the position as the metadata of a helper group's offsets. That covers a run that is killed, or overtaken by another, before
//! it saves the setting. The offsets themselves are −1, so the helper group has no lag.
//!
//! Apache Kafka lacks the setting, so there the position lasts only as long as committed offsets do.

use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::Arc;

use client::admin::groups::GroupOffset;
use client::admin::offsets::{self, OffsetSpec, Wanted};
use client::{ClientError, Cluster, CoordinatorKind, Target, Topic};
use model::ErrorCode;
use protocol::messages::offset_fetch::{
    OffsetFetchRequest, OffsetFetchRequestGroup, OffsetFetchRequestTopics,
};

use crate::position::Position;
use crate::settings;

/// The default of `offset.metadata.max.bytes`.
const METADATA_BYTES_MAX: usize = 4_096;
/// The last version of OffsetFetch that identifies topics by name.
const OFFSET_FETCH_VERSION_MAX: i16 = 9;

/// Returns the name of the helper group, which is also the transactional id. An ACL for the group's prefix covers it.
pub(crate) fn helper_name(group: &str) -> String {
    format!("{group}.ottla-redrive")
}

pub(crate) struct Progress<'a> {
    cluster: &'a Cluster,
    group: &'a str,
    pub(crate) topic: Arc<Topic>,
    /// The position to save.
    pub(crate) position: Position,
    /// The setting, as it was last read or saved. `None` if the brokers lack it.
    saved: Option<String>,
    /// The position that transactions have committed.
    pub(crate) committed: Position,
    /// The partitions with a committed position that is void, because the user has unset the setting.
    void: Vec<i32>,
}

impl<'a> Progress<'a> {
    /// Returns `None` if the group has no dead-letter topic. `is_exclusive` says that other runs are fenced.
    pub(crate) async fn load(
        cluster: &'a Cluster,
        group: &'a str,
        is_exclusive: bool,
    ) -> Result<Option<Self>, ClientError> {
        let (Some(name), saved) = settings::read(cluster, group).await? else { return Ok(None) };
        let topic = match cluster.topic(&name).await {
            Err(error) if error.code() == Some(ErrorCode::UnknownTopicOrPartition) => return Ok(None),
            topic => topic?,
        };
        let position = Position::parse(saved.as_deref().unwrap_or_default(), topic.id)?;
        let committed = Position::empty(topic.id);
        let mut progress = Self { cluster, group, topic, position, saved, committed, void: Vec::new() };
        progress.read_committed(is_exclusive).await?;
        Ok(Some(progress))
    }

    pub(crate) async fn read_committed(&mut self, is_exclusive: bool) -> Result<(), ClientError> {
        let helper = helper_name(self.group);
        let topic = OffsetFetchRequestTopics {
            name: (&*self.topic.name).into(),
            partition_indexes: self.topic.partitions.iter().map(|partition| partition.index).collect(),
            ..OffsetFetchRequestTopics::default()
        };
        let group = OffsetFetchRequestGroup {
            group_id: helper.as_str().into(),
            topics: Some(vec![topic]),
            ..OffsetFetchRequestGroup::default()
        };
        let request = OffsetFetchRequest {
            groups: vec![group],
            require_stable: is_exclusive,
            ..OffsetFetchRequest::default()
        };
        let target = Target::Coordinator(CoordinatorKind::Group, &helper);
        let what = || format!("the position in group {helper}");
        let response = self.cluster.send_at_most(target, OFFSET_FETCH_VERSION_MAX, &request).await;
        let groups = response.and_then(|response| {
            response.groups.iter().try_for_each(|group| ClientError::check(group.error_code, None, what))?;
            Ok(response.groups)
        });
        let groups = match groups {
            // Such a user writes without transactions.
            Err(error) if !is_exclusive && error.code() == Some(ErrorCode::GroupAuthorizationFailed) => {
                return Ok(());
            }
            groups => groups?,
        };
        let is_unset =
            self.saved.as_ref().is_some_and(|saved| !saved.starts_with(&self.topic.id.to_string()));
        for partition in groups.iter().flat_map(|group| &group.topics).flat_map(|topic| &topic.partitions) {
            ClientError::check(partition.error_code, None, what)?;
            match partition.metadata.as_deref().filter(|text| !text.is_empty()) {
                Some(_) if is_unset => self.void.push(partition.partition_index),
                Some(text) => self.committed.merge(&Position::parse(text, self.topic.id)?),
                None => {}
            }
        }
        Ok(())
    }

    /// Returns whether the position can be stored without a transaction.
    pub(crate) fn has_setting(&self) -> bool {
        self.saved.is_some()
    }

    /// Returns the offsets to read, by partition.
    pub(crate) async fn ranges(&mut self) -> Result<BTreeMap<i32, Range<i64>>, ClientError> {
        let mut bounds = Vec::new();
        for spec in [OffsetSpec::Earliest, OffsetSpec::Latest] {
            let wanted: Vec<_> = self
                .topic
                .partitions
                .iter()
                .map(|it| Wanted::new(&self.topic.name, it.index, spec))
                .collect();
            bounds.push(offsets::starts(self.cluster, &wanted, false).await?);
        }
        let mut ranges = BTreeMap::new();
        for ((wanted, start), (_, end)) in bounds[0].iter().zip(&bounds[1]) {
            self.committed.fit(wanted.partition, *start..*end);
            ranges.insert(wanted.partition, self.position.fit(wanted.partition, *start..*end)..*end);
        }
        Ok(ranges)
    }

    /// Returns the offsets that erase the void positions. They must be committed before the setting is saved.
    pub(crate) fn take_erasures(&mut self) -> Vec<GroupOffset> {
        std::mem::take(&mut self.void)
            .into_iter()
            .map(|partition| self.offset(partition, String::new()))
            .collect()
    }

    /// Returns the offset to commit with the letters `sent` of one partition.
    pub(crate) fn offset_after(&self, partition: i32, sent: &Position) -> Result<GroupOffset, ClientError> {
        let Some(saved) = &self.saved else {
            let mut all = self.position.only(partition);
            all.merge(&self.committed.only(partition));
            all.merge(sent);
            return Ok(self.offset(partition, all.text_within(METADATA_BYTES_MAX)?));
        };
        // Not `self.position`: a letter that is committed and not saved must be one whose job was written.
        let mut all = Position::parse(saved, self.topic.id)?.only(partition);
        all.merge(&self.committed.only(partition));
        all.merge(sent);
        let text = all.text_within(METADATA_BYTES_MAX).or_else(|_| sent.text_within(METADATA_BYTES_MAX))?;
        Ok(self.offset(partition, text))
    }

    fn offset(&self, partition: i32, metadata: String) -> GroupOffset {
        GroupOffset { topic: self.topic.name.to_string(), partition, offset: -1, leader_epoch: -1, metadata }
    }

    /// Saves the position if it has changed, together with what another run has saved meanwhile.
    pub(crate) async fn save(&mut self) -> Result<(), ClientError> {
        let Some(saved) = &self.saved else { return Ok(()) };
        if self.position.to_text()? == *saved {
            return Ok(());
        }
        let (_, current) = settings::read(self.cluster, self.group).await?;
        if let Some(current) = current.filter(|current| current != saved) {
            self.position.merge(&Position::parse(&current, self.topic.id)?);
        }
        let text = self.position.to_text()?;
        settings::save(self.cluster, self.group, &text).await?;
        self.saved = Some(text);
        Ok(())
    }
}
