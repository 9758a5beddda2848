//! Deletes topics along with their configuration. They can be undeleted for a limited time; see
//! `undelete_topic`.

use std::collections::BTreeSet;

use metadata::{ConfigResource, MetadataImage, MetadataRecord, remove_topic};
use model::{ApiError, ErrorCode, Millis, Uuid};

use super::alter_configs;
use crate::config_rules::ConfigRules;
use crate::decision::Decision;
use crate::tenant_rules::TenantRules;

/// Maximum number of deleted topics that are kept for undeleting. At this limit, further topics are deleted
/// permanently right away.
const KEPT_MAX: usize = 10_000;

pub(crate) fn decide(
    image: &MetadataImage,
    rules: &dyn ConfigRules,
    now: Millis,
    topics: &[Uuid],
) -> Decision<Vec<Result<(), ApiError>>> {
    let mut records: Vec<MetadataRecord> = Vec::new();
    let mut answer = Vec::with_capacity(topics.len());
    let mut seen = BTreeSet::new();
    let mut kept = image.deleted_topic_count();
    let tenants = TenantRules::new(image, rules);
    for id in topics {
        let Some(topic) = image.topic_by_id(*id) else {
            answer.push(Err(ErrorCode::UnknownTopicId.into()));
            continue;
        };
        if !seen.insert(id) {
            answer.push(Err(ApiError::new(ErrorCode::InvalidRequest, "Duplicate topic id.")));
            continue;
        }
        if let Err(error) =
            rules.check_deletion(image, &topic.name).and_then(|()| tenants.check_deletion(&topic.name))
        {
            answer.push(Err(error));
            continue;
        }
        let delay_ms = rules.topic_rules(image, &topic.name).file_delete_delay_ms;
        let until = (delay_ms > 0 && kept < KEPT_MAX).then(|| Millis(now.0.saturating_add(delay_ms)));
        kept += usize::from(until.is_some());
        // This record comes first, so that the configuration is retained with the deleted topic.
        records.push(remove_topic(*id, until));
        records.extend(alter_configs::remove_all(image, &ConfigResource::topic(&*topic.name)));
        answer.push(Ok(()));
    }
    Decision { records, answer }
}
