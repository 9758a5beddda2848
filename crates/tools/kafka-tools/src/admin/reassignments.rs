//! Partition reassignments and leader elections.

use std::collections::BTreeMap;

use client::admin::partitions::{self, ReassignOptions};

use super::{Admin, ByPartition, Partition, REQUEST_TIMEOUT_MS};
use crate::throwable::Throwable;

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Reassignment {
    pub(crate) replicas: Vec<i32>,
    pub(crate) adding: Vec<i32>,
    pub(crate) removing: Vec<i32>,
}

impl Admin {
    /// Lists the ongoing reassignments of `partitions`, or of all partitions for `None`.
    pub(crate) async fn reassignments(
        &self,
        partitions: Option<&[Partition]>,
    ) -> Result<BTreeMap<Partition, Reassignment>, Throwable> {
        let wanted = partitions.map(Partition::pairs);
        let mut found = BTreeMap::new();
        for topic in
            partitions::reassignments_of(&self.cluster, wanted.as_deref(), REQUEST_TIMEOUT_MS).await?
        {
            for partition in topic.partitions {
                let reassignment = Reassignment {
                    replicas: partition.replicas,
                    adding: partition.adding_replicas,
                    removing: partition.removing_replicas,
                };
                found.insert(Partition::new(&topic.name, partition.partition_index), reassignment);
            }
        }
        Ok(found)
    }

    /// Starts reassignments, or cancels those whose replicas are `None`. Returns the rejected partitions.
    pub(crate) async fn reassign(
        &self,
        partitions: &BTreeMap<Partition, Option<Vec<i32>>>,
        allows_other_factor: bool,
    ) -> Result<BTreeMap<Partition, Throwable>, Throwable> {
        let moves = partitions.iter().map(|(it, replicas)| (it.topic.clone(), it.index, replicas.clone()));
        let options = ReassignOptions {
            allow_replication_factor_change: allows_other_factor,
            timeout_ms: REQUEST_TIMEOUT_MS,
        };
        let answers = partitions::reassign_with(&self.cluster, &moves.collect::<Vec<_>>(), options).await?;
        let refused = answers
            .into_iter()
            .filter_map(|((topic, index), answer)| Some((Partition { topic, index }, answer.err()?.into())));
        Ok(refused.collect())
    }

    /// Elects leaders for `partitions`, or for all that need an election. Returns one result per partition.
    pub(crate) async fn elect_leaders(
        &self,
        is_unclean: bool,
        partitions: Option<&[Partition]>,
    ) -> Result<ByPartition<()>, Throwable> {
        let wanted = partitions.map(Partition::pairs);
        let answers =
            partitions::elect_leaders(&self.cluster, wanted.as_deref(), is_unclean, REQUEST_TIMEOUT_MS)
                .await?;
        let elected = answers
            .into_iter()
            .map(|((topic, index), answer)| (Partition { topic, index }, answer.map_err(Throwable::from)));
        Ok(elected.collect())
    }
}
