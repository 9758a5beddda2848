//! Previews of unclean leader elections. Only Ottla controllers support this.

use protocol::messages::elect_leaders::ElectLeadersRequest;
use protocol::tags;
use protocol::unclean_election::{ElectionPreview, ElectionPreviews, PARTITIONS_MAX};

use super::private::read_tag;
use crate::{ClientError, Cluster};

/// Returns, for each partition, the replica that an unclean election would choose and the log ends of all replicas. Returns `None`
/// if the cluster has no previews. Elects nobody.
///
/// # Errors
/// The controller does not respond, or rejects the whole request.
pub async fn unclean(
    cluster: &Cluster,
    partitions: &[(String, i32)],
) -> Result<Option<Vec<ElectionPreview>>, ClientError> {
    let named = |(topic, partition): &(String, i32)| ElectionPreview {
        topic: topic.as_str().into(),
        partition: *partition,
        ..ElectionPreview::default()
    };
    let mut previews = Vec::with_capacity(partitions.len());
    for batch in partitions.chunks(PARTITIONS_MAX) {
        let wanted =
            ElectionPreviews { partitions: batch.iter().map(named).collect(), ..ElectionPreviews::default() };
        // The empty list keeps a controller that ignores the tagged field from electing anybody.
        let mut request =
            ElectLeadersRequest { topic_partitions: Some(Vec::new()), ..ElectLeadersRequest::default() };
        request.unknown_tags.set(tags::ELECTION_PREVIEWS, &wanted);
        let response = cluster.send_to_controller(&request).await?;
        ClientError::check(response.error_code, None, || "the election".to_owned())?;
        let Some(found) = read_tag(&response.unknown_tags, tags::ELECTION_PREVIEWS)? else { return Ok(None) };
        previews.extend(found.partitions);
    }
    Ok(Some(previews))
}
