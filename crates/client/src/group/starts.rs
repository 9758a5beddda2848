//! Start offsets of newly assigned partitions: the committed offset, or else `auto.offset.reset`.

use std::collections::BTreeMap;

use super::{GroupOptions, Offsets};
use crate::admin::groups;
use crate::admin::offsets::{self, Wanted};
use crate::{ClientError, Cluster, Seek};

/// Returns the offset at which to resume each assigned partition.
pub(super) async fn starts(
    cluster: &Cluster,
    options: &GroupOptions,
    assigned: &[(String, i32)],
) -> Result<Offsets, ClientError> {
    let mut starts = Offsets::new();
    let mut missing = Vec::new();
    for (key, seek) in seeks(cluster, options, assigned).await? {
        match seek {
            Seek::Exact(offset) => _ = starts.insert(key, offset),
            _ => missing.extend(options.start.map(|spec| Wanted::new(&key.0, key.1, spec))),
        }
    }
    let is_committed = options.reader.committed_only;
    for (wanted, offset) in offsets::starts(cluster, &missing, is_committed).await? {
        starts.insert((wanted.topic, wanted.partition), offset);
    }
    Ok(starts)
}

/// Like [`starts`], but leaves the look-up of a position without a committed offset to the caller.
pub(super) async fn seeks(
    cluster: &Cluster,
    options: &GroupOptions,
    assigned: &[(String, i32)],
) -> Result<BTreeMap<(String, i32), Seek>, ClientError> {
    let committed = groups::offsets(cluster, &options.group).await?;
    let committed: Offsets =
        committed.into_iter().map(|found| ((found.topic, found.partition), found.offset)).collect();
    let mut seeks = BTreeMap::new();
    for key in assigned {
        let Some(seek) = committed.get(key).copied().map(Seek::Exact).or(options.start.map(Seek::At)) else {
            let ((topic, partition), group) = (key, &options.group);
            return Err(ClientError::Invalid(format!(
                "group {group} has no offset for {topic}-{partition}, and auto.offset.reset is none"
            )));
        };
        seeks.insert(key.clone(), seek);
    }
    Ok(seeks)
}
