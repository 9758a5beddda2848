//! Start offsets of newly assigned partitions: the committed offset, or else `auto.offset.reset`.

use std::collections::BTreeMap;

use super::GroupOptions;
use crate::admin::groups;
use crate::admin::offsets::{self, Wanted};
use crate::{ClientError, Cluster, FetchedEpochs, Seek};

/// The start of each partition, with the leader epoch that was committed there.
pub(super) type Starts<T> = BTreeMap<(String, i32), (T, FetchedEpochs)>;

/// Returns the offset at which to resume each assigned partition.
pub(super) async fn starts(
    cluster: &Cluster,
    options: &GroupOptions,
    assigned: &[(String, i32)],
) -> Result<Starts<i64>, ClientError> {
    let mut starts = Starts::new();
    let mut missing = Vec::new();
    for (key, (seek, epochs)) in seeks(cluster, options, assigned).await? {
        match seek {
            Seek::Exact(offset) => drop(starts.insert(key, (offset, epochs))),
            _ => missing.extend(options.start.map(|spec| Wanted::new(&key.0, key.1, spec))),
        }
    }
    let is_committed = options.reader.committed_only;
    for (wanted, offset) in offsets::starts(cluster, &missing, is_committed).await? {
        starts.insert((wanted.topic, wanted.partition), (offset, FetchedEpochs::default()));
    }
    Ok(starts)
}

/// Like [`starts`], but leaves the look-up of a position without a committed offset to the caller.
pub(super) async fn seeks(
    cluster: &Cluster,
    options: &GroupOptions,
    assigned: &[(String, i32)],
) -> Result<Starts<Seek>, ClientError> {
    let committed = groups::offsets(cluster, &options.group).await?;
    let committed = committed.into_iter().map(|found| {
        let epochs = FetchedEpochs::since(found.leader_epoch, found.offset);
        ((found.topic, found.partition), (Seek::Exact(found.offset), epochs))
    });
    let mut committed: Starts<Seek> = committed.collect();
    let mut seeks = BTreeMap::new();
    for key in assigned {
        let reset = || Some((Seek::At(options.start?), FetchedEpochs::default()));
        let Some(seek) = committed.remove(key).or_else(reset) else {
            let ((topic, partition), group) = (key, &options.group);
            return Err(ClientError::Invalid(format!(
                "group {group} has no offset for {topic}-{partition}, and auto.offset.reset is none"
            )));
        };
        seeks.insert(key.clone(), seek);
    }
    Ok(seeks)
}
