//! The checks that each record passes between the input and the producer, in a dry run as in a real one.

use std::sync::Arc;

use client::partitioning::{self, Partitioner, Placement, PlacementError};
use client::{Cluster, NewRecord};
use plans::retention::Incoming;

use super::input::InputRecord;
use super::position::Stop;
use super::skip::{Route, Skip};
use crate::destination::Destination;
use crate::ui::Failure;

pub(super) struct Admission<'a> {
    pub(super) cluster: &'a Arc<Cluster>,
    pub(super) destination: &'a Destination,
    pub(super) skip: &'a Skip,
    /// From `--partitioner`, or else detected when the first key needs it.
    pub(super) placement: Option<Placement>,
    /// The retention that no record may have exceeded, unless the user has accepted that.
    pub(super) retention: Option<Incoming>,
}

impl Admission<'_> {
    /// Returns the record's route, or `None` if an earlier run has written the record.
    pub(super) async fn admit(&mut self, input: &InputRecord) -> Result<Option<Route>, Stop> {
        let InputRecord { position, record } = input;
        let unplaced = |error| Stop::at(position.clone(), failure(error));
        let key = record.key.as_ref().filter(|_| record.partition.is_none());
        if key.is_some() && self.placement.is_none() {
            self.placement = Some(Box::pin(self.detect()).await.map_err(unplaced)?);
        }
        let route = Route::of(record, self.partitioner());
        if self.skip.covers(position.record, Some(route)) {
            return Ok(None);
        }
        if let (Some(key), None, Some(placement)) = (key, &record.value, &self.placement) {
            placement.tombstone_partition(key).map_err(unplaced)?;
        }
        if self.is_expired(record) {
            let topic = &self.destination.name;
            let message = format!(
                "the record is so old that the retention of topic {topic} can delete it at once: raise retention.ms, or pass --yes"
            );
            return Err(Stop::at(position.clone(), Failure::usage(message)));
        }
        Ok(Some(route))
    }

    pub(super) fn partitioner(&self) -> Partitioner {
        self.placement.as_ref().map_or_default(|placement| placement.partitioner)
    }

    async fn detect(&self) -> Result<Placement, PlacementError> {
        match &self.destination.topic {
            Some(topic) => partitioning::detect(self.cluster, &topic.name).await,
            None => Ok(Placement::assumed(Partitioner::default(), self.destination.partition_count)),
        }
    }

    fn is_expired(&self, record: &NewRecord) -> bool {
        self.retention.as_ref().zip(record.timestamp).is_some_and(|(retention, ms)| retention.is_expired(ms))
    }
}

fn failure(error: PlacementError) -> Failure {
    let hint = match error {
        PlacementError::Cluster(error) => return error.into(),
        PlacementError::Scattered { .. } => {
            "a tombstone deletes the key only in its own partition: write one to each, with --partition"
        }
        _ => {
            "pass the --partitioner of the topic's producers (murmur2 for Java, crc32 for librdkafka, fnv1a for sarama), or --partition"
        }
    };
    Failure::new("UNKNOWN_PARTITIONER", error.to_string()).with_hint(hint)
}
