//! The APIs that this crate serves, with one handler per file.
#![allow(clippy::needless_pass_by_value, reason = "every handler has the shape that dispatch calls")]

mod alter_client_quotas;
mod alter_configs;
mod alter_partition_reassignments;
mod alter_user_scram_credentials;
mod broker_loggers;
mod changed_configs;
mod config_forwarding;
mod config_permissions;
mod create_acls;
mod create_delegation_token;
mod create_partitions;
mod create_topics;
mod delegation_tokens;
mod delete_acls;
mod delete_groups;
mod delete_topics;
pub(crate) mod describe_acls;
mod describe_client_quotas;
mod describe_configs;
mod describe_delegation_token;
mod describe_user_scram_credentials;
mod disabling_tables;
mod elect_leaders;
mod enabling_tiering;
mod expire_delegation_token;
mod governance;
mod incremental_alter_configs;
mod list_config_resources;
mod list_partition_reassignments;
pub(crate) mod lower_offsets;
mod mutation_quota;
mod renew_delegation_token;
mod update_features;

use std::sync::Arc;

use node::api::{Api, ApiId, Listeners};
use protocol::ApiKey;

use crate::Admin;

pub(crate) fn apis(service: &Arc<Admin>) -> Vec<Api> {
    let mut apis = vec![
        Api::of(service, ApiKey::DeleteGroups, delete_groups::VERSIONS, delete_groups::handle),
        lower_offsets::api(service),
        Api::new(ApiKey::CreateTopics, create_topics::VERSIONS, create_topics::handle).forwarded(),
        Api::new(ApiKey::DeleteTopics, delete_topics::VERSIONS, delete_topics::handle)
            .forwarded_with(delete_topics::FORWARDING),
        Api::new(ApiKey::DescribeConfigs, describe_configs::VERSIONS, |context, input| {
            context.answer(input, describe_configs::handle)
        })
        .on(Listeners::All),
        Api::new(ApiKey::AlterConfigs, alter_configs::VERSIONS, alter_configs::handle)
            .forwarded_with(config_forwarding::ALTER),
        Api::new(ApiKey::CreatePartitions, create_partitions::VERSIONS, create_partitions::handle)
            .forwarded(),
        Api::new(
            ApiKey::IncrementalAlterConfigs,
            incremental_alter_configs::VERSIONS,
            incremental_alter_configs::handle,
        )
        .forwarded_with(config_forwarding::INCREMENTAL_ALTER),
        Api::new(ApiKey::ListConfigResources, list_config_resources::VERSIONS, |context, input| {
            context.answer(input, list_config_resources::handle)
        }),
        Api::new(ApiKey::ElectLeaders, elect_leaders::VERSIONS, elect_leaders::handle).forwarded(),
        Api::new(
            ApiKey::AlterPartitionReassignments,
            alter_partition_reassignments::VERSIONS,
            alter_partition_reassignments::handle,
        )
        .forwarded(),
        Api::new(
            ApiKey::ListPartitionReassignments,
            list_partition_reassignments::VERSIONS,
            |context, input| context.answer(input, list_partition_reassignments::handle),
        )
        .forwarded(),
        Api::new(ApiKey::UpdateFeatures, update_features::VERSIONS, update_features::handle).forwarded(),
    ];
    apis.extend(security_apis());
    apis
}

fn security_apis() -> Vec<Api> {
    vec![
        Api::new(ApiId::Governance, governance::VERSIONS, |context, input| {
            context.answer_later(input, governance::handle)
        })
        .on(Listeners::All),
        Api::new(ApiKey::AlterClientQuotas, alter_client_quotas::VERSIONS, alter_client_quotas::handle)
            .forwarded(),
        Api::new(ApiKey::DescribeClientQuotas, describe_client_quotas::VERSIONS, |context, input| {
            context.answer(input, describe_client_quotas::handle)
        }),
        Api::new(ApiKey::DescribeAcls, describe_acls::VERSIONS, |context, input| {
            describe_acls::handle(&context, input)
        })
        .on(Listeners::All),
        Api::new(ApiKey::CreateAcls, create_acls::VERSIONS, create_acls::handle).forwarded(),
        Api::new(ApiKey::DeleteAcls, delete_acls::VERSIONS, delete_acls::handle).forwarded(),
        Api::new(ApiKey::CreateDelegationToken, create_delegation_token::VERSIONS, |context, input| {
            context.answer_later(input, create_delegation_token::handle)
        })
        .forwarded_with(delegation_tokens::FORWARDING),
        Api::new(ApiKey::RenewDelegationToken, renew_delegation_token::VERSIONS, |context, input| {
            context.answer_later(input, renew_delegation_token::handle)
        })
        .forwarded_with(delegation_tokens::FORWARDING),
        Api::new(ApiKey::ExpireDelegationToken, expire_delegation_token::VERSIONS, |context, input| {
            context.answer_later(input, expire_delegation_token::handle)
        })
        .forwarded_with(delegation_tokens::FORWARDING),
        Api::new(ApiKey::DescribeDelegationToken, describe_delegation_token::VERSIONS, |context, input| {
            context.answer_blocking(input, describe_delegation_token::handle)
        })
        .on(Listeners::All),
        Api::new(
            ApiKey::DescribeUserScramCredentials,
            describe_user_scram_credentials::VERSIONS,
            |context, input| context.answer(input, describe_user_scram_credentials::handle),
        )
        .on(Listeners::All),
        Api::new(
            ApiKey::AlterUserScramCredentials,
            alter_user_scram_credentials::VERSIONS,
            alter_user_scram_credentials::handle,
        )
        .forwarded(),
    ]
}
