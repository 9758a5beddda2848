//! Start offsets of newly assigned partitions: the committed offset, or else `auto.offset.reset`.

use super::{GroupOptions, Offsets};
use crate::admin::groups;
use crate::admin::offsets::{self, Wanted};
use crate::{ClientError, Cluster};

/// Returns the offset at which to resume each assigned partition.
pub(super) async fn starts(
    cluster: &Cluster,
    options: &GroupOptions,
    assigned: &[(String, i32)],
) -> Result<Offsets, ClientError> {
    let committed = groups::offsets(cluster, &options.group).await?;
    let committed: Offsets =
        committed.into_iter().map(|found| ((found.topic, found.partition), found.offset)).collect();
    let mut starts = Offsets::new();
    let mut missing = Vec::new();
    for key in assigned {
        match (committed.get(key), options.start) {
            (Some(offset), _) => _ = starts.insert(key.clone(), *offset),
            (None, Some(spec)) => missing.push(Wanted::new(&key.0, key.1, spec)),
            (None, None) => {
                let (topic, partition) = key;
                let group = &options.group;
                return Err(ClientError::Invalid(format!(
                    "group {group} has no offset for {topic}-{partition}, and auto.offset.reset is none"
                )));
            }
        }
    }
    let is_committed = options.reader.committed_only;
    for (wanted, offset) in offsets::starts(cluster, &missing, is_committed).await? {
        starts.insert((wanted.topic, wanted.partition), offset);
    }
    Ok(starts)
}
