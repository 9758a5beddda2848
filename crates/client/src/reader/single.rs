//! One fetch of one partition, for servers. Nothing is prefetched, and the caller decides where and how much to decode.

use std::ops::ControlFlow;
use std::sync::Arc;

use bytes::Bytes;
use model::ErrorCode;
use protocol::messages::fetch::PartitionData;

use super::batches::Fetched;
use super::epochs::NO_EPOCH;
use super::fetch::{Fetch, FetchPosition, batches_of};
use super::{Key, ReaderOptions};
use crate::{ClientError, Cluster, Record};

/// The undecoded records of one fetch.
#[derive(Debug)]
pub struct SingleFetch {
    key: Key,
    offset: i64,
    data: PartitionData,
    /// The broker's throttle time is not zero, so it may have withheld records.
    pub is_throttled: bool,
}

impl SingleFetch {
    /// Fetches from the partition's leader, without retries.
    ///
    /// # Errors
    /// The partition has no leader, or the leader fails or refuses the fetch.
    pub async fn send(
        cluster: &Cluster,
        options: &ReaderOptions,
        topic: &str,
        partition: i32,
        offset: i64,
    ) -> Result<Self, ClientError> {
        let leader = cluster.current_leader(topic, partition).await?;
        let topic_id = cluster.topic(topic).await?.id;
        let key: Key = (Arc::from(topic), partition);
        let wanted = [(key.clone(), FetchPosition { topic_id, offset, last_epoch: NO_EPOCH })];
        let response = Fetch::new(options, 0, &wanted).send(cluster, leader).await?;
        // A broker that throttles the client responds without partitions.
        let throttled = || PartitionData {
            error_code: ErrorCode::ThrottlingQuotaExceeded.code(),
            ..PartitionData::default()
        };
        let data = response.partitions.into_iter().next().map_or_else(throttled, |(_, data)| data);
        ClientError::check(data.error_code, None, || format!("{topic}-{partition} at offset {offset}"))?;
        Ok(Self { key, offset, data, is_throttled: response.is_throttled })
    }

    /// Returns the batches as they were fetched.
    #[must_use]
    pub fn batches(&self) -> Bytes {
        batches_of(&self.data)
    }

    /// Returns the offset up to which the partition has committed records.
    #[must_use]
    pub fn last_stable_offset(&self) -> i64 {
        self.data.last_stable_offset
    }

    /// Passes the records to `accept` until it refuses one, and returns the next offset to fetch.
    ///
    /// # Errors
    /// A batch is damaged, or larger than `batch_bytes_max` when it is decompressed. Earlier records may have been passed.
    pub fn visit(
        self,
        batch_bytes_max: usize,
        accept: impl FnMut(Record) -> ControlFlow<()>,
    ) -> Result<i64, String> {
        let fetched = Fetched {
            topic: &self.key.0,
            partition: self.key.1,
            bytes: self.batches(),
            wanted: self.offset..i64::MAX,
            aborted: self.data.aborted_transactions.unwrap_or_default(),
        };
        fetched.visit(batch_bytes_max, accept)
    }
}
