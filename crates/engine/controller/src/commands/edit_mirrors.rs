//! Turns the decisions of the `mirroring` crate into records, with the same checks as for a client's request.

use metadata::{ConfigResource, MetadataImage, MetadataRecord, MirrorKey, MirrorTopic};
use model::{ApiError, Uuid};
use protocol::records::metadata::access_control_entry_record::AccessControlEntryRecord;
use tenancy::Tenant;

use super::alter_client_quotas::{self, QuotaAlteration};
use super::alter_configs::{self, ConfigChange, Nodes};
use super::change_delegation_token::remove_of_deleted_users;
use super::change_governance::{set_members, store_tenant};
use super::create_acls;
use super::create_partitions::{self, MorePartitions};
use super::create_topics::{self, Defaults, NewTopic};
use crate::config_rules::ConfigRules;
use crate::decision::Decision;
use crate::partition_change::{PartitionChange, image_with};
use crate::placement::placer;
use crate::tenant_rules::TenantRules;

/// The changes of one command. They are committed together.
#[derive(Debug, Default)]
pub struct MirrorEdits {
    pub records: Vec<MetadataRecord>,
    /// Partitions that get a new leader epoch, and keep their leader.
    pub new_leader_epochs: Vec<(Uuid, i32)>,
    /// Topics that are read-only from the start.
    pub new_topics: Vec<(NewTopic, MirrorTopic)>,
    pub new_partitions: Vec<MorePartitions>,
    /// Changes to the settings of topics and groups.
    pub configs: Vec<(ConfigResource, Vec<ConfigChange>)>,
    pub acls: Vec<AccessControlEntryRecord>,
    pub quotas: Vec<QuotaAlteration>,
    /// A role, a member, and whether it is added or removed.
    pub members: Vec<(String, String, bool)>,
    /// Tenants by name, to store or remove. Their owners' ACLs are among `acls`.
    pub tenants: Vec<(String, Option<Tenant>)>,
}

/// The response describes the topics, settings, ACLs and quotas that were refused. The other edits take effect.
pub(crate) fn decide(
    image: &MetadataImage,
    edits: MirrorEdits,
    defaults: Defaults,
    rules: &dyn ConfigRules,
    random: fn() -> u128,
) -> Decision<Vec<String>> {
    let (mut records, mut refusals) = (edits.records, Vec::new());
    records.extend(remove_of_deleted_users(image, &records));
    let mut refuse = |what: &str, error: ApiError| refusals.push(format!("failed to {what}: {error}"));
    for (id, index) in edits.new_leader_epochs {
        let Some(topic) = image.topic_by_id(id) else { continue };
        let Some(partition) = topic.partition(index) else { continue };
        let change =
            PartitionChange::of(image, rules.topic_rules(image, &topic.name), (id, index), partition);
        records.extend(change.new_leadership().build());
    }

    let (topics, states): (Vec<_>, Vec<_>) = edits.new_topics.into_iter().unzip();
    let created = create_topics::decide_with(&TenantRules::waived(image, rules), &topics, defaults, random);
    records.extend(created.records);
    for ((topic, state), created) in topics.iter().zip(states).zip(created.answer) {
        match created {
            Ok(created) => records.push(MirrorKey::Topic(created.id).set(&state)),
            Err(error) => refuse(&format!("create topic {}", topic.name), error),
        }
    }
    let mut placer = placer(image, random);
    for wanted in &edits.new_partitions {
        let Some(topic) = image.topic(&wanted.topic) else { continue };
        match create_partitions::grow(image, topic, wanted, &mut placer) {
            Ok(added) => records.extend(added),
            Err(error) => refuse(&format!("add partitions to topic {}", topic.name), error),
        }
    }
    for (resource, changes) in &edits.configs {
        match alter_configs::incremental(&Nodes { image, controllers: &[] }, resource, changes, rules) {
            Ok(changed) => records.extend(changed),
            Err(error) => refuse(&format!("copy the settings of {}", resource.name), error),
        }
    }

    let (copied, refused) = copy_governance(image, rules, &edits.members, edits.tenants);
    records.extend(copied);
    refused.into_iter().for_each(|error| refuse("copy a role or tenant", error));
    let acls = create_acls::decide(image, &edits.acls, None, random);
    records.extend(acls.records);
    let results = acls.answer.unwrap_or_else(|error| vec![Err(error)]);
    results.into_iter().filter_map(Result::err).for_each(|error| refuse("copy an ACL", error));
    let quotas = alter_client_quotas::decide(image, &edits.quotas);
    records.extend(quotas.records);
    quotas
        .answer
        .into_iter()
        .filter_map(|(_, result)| result.err())
        .for_each(|error| refuse("copy a quota", error));
    Decision { records, answer: refusals }
}

/// Returns the records and the refusals.
fn copy_governance(
    image: &MetadataImage,
    rules: &dyn ConfigRules,
    members: &[(String, String, bool)],
    mut tenants: Vec<(String, Option<Tenant>)>,
) -> (Vec<MetadataRecord>, Vec<ApiError>) {
    let mut results: Vec<_> = members
        .iter()
        .map(|(role, member, is_member)| set_members(image, role, &[member.clone()].into(), *is_member))
        .collect();
    // Each tenant is checked against the earlier ones. Removals come first, because they free prefixes.
    tenants.sort_by_key(|(_, tenant)| tenant.is_some());
    let mut image = image.clone();
    for (name, tenant) in &tenants {
        let stored = store_tenant(&image, rules, name, tenant.as_ref());
        image = image_with(&image, stored.as_deref().unwrap_or_default());
        results.push(stored);
    }
    let refused = results.iter().filter_map(|result| result.as_ref().err().cloned()).collect();
    (results.into_iter().flatten().flatten().collect(), refused)
}
