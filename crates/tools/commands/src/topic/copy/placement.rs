//! Chooses the target partitions, so that each key ends up where its producers will write it.

use client::partitioning::{self, KeySample, Partitioner, PlacementError};
use client::{Record, Topic};
use plans::Plan;

use super::target::Target;
use crate::copier::Route;
use crate::ui::Failure;

#[derive(Clone, Copy, Debug)]
pub(super) enum Placement {
    /// Each record keeps its partition, whatever has chosen it.
    Kept,
    ByKey {
        partitioner: Partitioner,
        partitions: i32,
    },
}

/// What is known about the keys before they are sampled.
pub(super) struct Keys {
    pub(super) exist: bool,
    /// Whether they get other schema ids, and with them other hashes.
    pub(super) change: bool,
    /// `--partitioner`
    pub(super) partitioner: Option<Partitioner>,
}

impl Placement {
    pub(super) async fn choose(
        route: &Route,
        source: &Topic,
        target: &Target,
        keys: Keys,
        plan: &mut Plan,
    ) -> Result<Self, Failure> {
        let partitions = target.destination.partition_count;
        let by_key = |partitioner| Self::ByKey { partitioner, partitions };
        let may_keep = target.has_partitions_of(source) && !keys.change;
        let is_hash_irrelevant = !keys.exist || partitions == 1;
        if may_keep && keys.partitioner.is_none() && (is_hash_irrelevant || !target.has_records) {
            return Ok(Self::Kept);
        }
        if !keys.exist {
            return Ok(by_key(keys.partitioner.unwrap_or_default()));
        }
        let name = &source.name;
        let (of_source, disorder) = match partitioning::detect(&route.from.cluster, name).await {
            Ok(placement) if placement.earlier_counts.is_empty() => (Ok(placement.partitioner), None),
            Ok(placement) => (Ok(placement.partitioner), Some(format!("Partitions were added to {name}"))),
            Err(PlacementError::Grown { partitioner, .. }) => (Ok(partitioner), None),
            Err(error @ PlacementError::Unexplained { .. }) => {
                (Err(error), Some(format!("No known partitioner explains the keys of {name}")))
            }
            Err(error) => (Err(error), None),
        };
        let placement = match keys.partitioner.or(is_hash_irrelevant.then(Partitioner::default)) {
            Some(partitioner) => by_key(partitioner),
            None => Self::like_producers(route, target, of_source, may_keep, plan).await?,
        };
        if let (Some(cause), Self::ByKey { .. }) = (disorder, placement) {
            plan.destroys(format!(
                "{cause}, so a key's records from different partitions can change their order."
            ));
        }
        Ok(placement)
    }

    /// Follows the producers of the target, or else those of the source.
    async fn like_producers(
        route: &Route,
        target: &Target,
        of_source: Result<Partitioner, PlacementError>,
        may_keep: bool,
        plan: &mut Plan,
    ) -> Result<Self, Failure> {
        let of_target = other_partitioner(route, target, of_source.as_ref().ok().copied()).await;
        let partitioner = match of_target {
            Ok(Some(partitioner)) if !may_keep || of_source.is_ok() => partitioner,
            _ if may_keep => return Ok(Self::Kept),
            Ok(_) => of_source.map_err(|error| refusal(&error))?,
            Err(error) => return Err(refusal(&error)),
        };
        plan.warn(format!("Keys are placed by {partitioner}, which the producers must use too. --partitioner chooses another."));
        Ok(Self::ByKey { partitioner, partitions: target.destination.partition_count })
    }

    /// Returns `None` if any partition will do.
    pub(super) fn partition(self, record: &Record) -> Option<i32> {
        match self {
            Self::Kept => Some(record.partition),
            Self::ByKey { partitioner, partitions } => {
                Some(partitioner.partition(record.key.as_ref()?, partitions))
            }
        }
    }
}

/// Returns the partitioner of the target's keys, unless `expected` explains them as well.
async fn other_partitioner(
    route: &Route,
    target: &Target,
    expected: Option<Partitioner>,
) -> Result<Option<Partitioner>, PlacementError> {
    if !target.has_records {
        return Ok(None);
    }
    let sample = KeySample::read(&route.to.cluster, &target.destination.name).await?;
    let partitions = target.destination.partition_count;
    if sample.keys().all(|(key, found)| expected.is_some_and(|it| it.partition(key, partitions) == found)) {
        return Ok(None);
    }
    Ok(Some(sample.explain()?.partitioner).filter(|found| Some(*found) != expected))
}

fn refusal(error: &PlacementError) -> Failure {
    match error {
        PlacementError::Cluster(error) => error.clone().into(),
        _ => Failure::new("UNKNOWN_PARTITIONER", error.to_string())
            .with_hint("pass the partitioner that the producers will use with --partitioner"),
    }
}
