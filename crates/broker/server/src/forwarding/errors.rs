//! Records the errors of a forwarded request. The controller does not know the client, so the broker that forwards decodes the response.

use bytes::Bytes;
use node::context::RequestContext;
use protocol::header::decode_response;
use protocol::messages::create_topics::CreateTopicsRequest;
use protocol::{ApiKey, Decoder, Message as _, Request, messages};

/// A larger response is passed on without being decoded.
const DECODED_BYTES_MAX: usize = 64 << 10;

macro_rules! forwarded {
    ($($api:ident => $module:ident::$request:ident,)*) => {
        pub(super) fn recorder(api: ApiKey) -> Option<fn(&RequestContext, &Bytes)> {
            match api {
                $(ApiKey::$api => Some(note_as::<messages::$module::$request>),)*
                _ => None,
            }
        }
    };
}

forwarded! {
    AddRaftVoter => add_raft_voter::AddRaftVoterRequest,
    AlterClientQuotas => alter_client_quotas::AlterClientQuotasRequest,
    AlterConfigs => alter_configs::AlterConfigsRequest,
    AlterPartitionReassignments => alter_partition_reassignments::AlterPartitionReassignmentsRequest,
    AlterUserScramCredentials => alter_user_scram_credentials::AlterUserScramCredentialsRequest,
    CreateAcls => create_acls::CreateAclsRequest,
    CreateDelegationToken => create_delegation_token::CreateDelegationTokenRequest,
    CreatePartitions => create_partitions::CreatePartitionsRequest,
    CreateTopics => create_topics::CreateTopicsRequest,
    DeleteAcls => delete_acls::DeleteAclsRequest,
    DeleteTopics => delete_topics::DeleteTopicsRequest,
    DescribeQuorum => describe_quorum::DescribeQuorumRequest,
    ElectLeaders => elect_leaders::ElectLeadersRequest,
    ExpireDelegationToken => expire_delegation_token::ExpireDelegationTokenRequest,
    IncrementalAlterConfigs => incremental_alter_configs::IncrementalAlterConfigsRequest,
    ListPartitionReassignments => list_partition_reassignments::ListPartitionReassignmentsRequest,
    RemoveRaftVoter => remove_raft_voter::RemoveRaftVoterRequest,
    RenewDelegationToken => renew_delegation_token::RenewDelegationTokenRequest,
    UnregisterBroker => unregister_broker::UnregisterBrokerRequest,
    UnregisterController => unregister_controller::UnregisterControllerRequest,
    UpdateFeatures => update_features::UpdateFeaturesRequest,
}

/// `answer` is the response frame without its size.
pub(super) fn note(context: &RequestContext, input: &Decoder, answer: &Bytes) {
    if let Some(record) =
        context.api_key.kafka().and_then(recorder).filter(|_| answer.len() <= DECODED_BYTES_MAX)
    {
        record(context, answer);
        if context.api_key == ApiKey::CreateTopics {
            note_refused_topics(context, input.clone(), answer);
        }
    }
}

fn note_refused_topics(context: &RequestContext, mut input: Decoder, answer: &Bytes) {
    let version = context.api_version;
    if CreateTopicsRequest::read(&mut input, version).is_ok_and(|request| !request.validate_only)
        && let Ok(response) = decode_response::<CreateTopicsRequest>(answer.clone(), version)
    {
        context.node.controller_channel.refused_topics.note_response(&context.principal, &response);
    }
}

fn note_as<Q: Request>(context: &RequestContext, answer: &Bytes) {
    if let Ok(response) = decode_response::<Q>(answer.clone(), context.api_version) {
        context.note_errors(&response);
    }
}
