//! Finds the other groups that would get the jobs again.

use client::admin::{Wait, groups, shares};
use client::{ClientError, Cluster};

use crate::Summary;

/// Returns the groups other than `group` that have offsets in a topic to which letters are sent, or whose offsets cannot be read.
///
/// # Errors
/// The groups cannot be listed.
pub async fn other_readers(
    cluster: &Cluster,
    group: &str,
    summary: &Summary,
) -> Result<Vec<String>, ClientError> {
    let listed = groups::list(cluster, &[]).await?;
    let ids = |is_share: bool| {
        let others = listed
            .iter()
            .filter(|it| *it.group_id != *group && it.group_type.eq_ignore_ascii_case("share") == is_share);
        others.map(|it| &*it.group_id).collect::<Vec<&str>>()
    };
    let (consumers, queues) = (ids(false), ids(true));
    let mut readers = Vec::new();
    for (id, offsets) in
        consumers.iter().zip(groups::offsets_of_all(cluster, &consumers, Wait::ForFailover).await)
    {
        if offsets.ok().is_none_or(|offsets| offsets.iter().any(|it| summary.sent.contains_key(&it.topic))) {
            readers.push((*id).to_owned());
        }
    }
    for (id, topics) in queues.iter().zip(shares::offsets_of_all(cluster, &queues, Wait::ForFailover).await) {
        if topics.ok().is_none_or(|topics| topics.iter().any(|it| summary.sent.contains_key(&*it.topic_name)))
        {
            readers.push((*id).to_owned());
        }
    }
    readers.sort();
    Ok(readers)
}
