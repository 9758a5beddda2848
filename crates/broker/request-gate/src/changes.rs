//! Audits the requests that change the cluster, with what each of them changed.
//!
//! ```text
//! request ─▶ one of the principal's slots ─▶ gate and handler ─▶ response
//!    └─────────────────────▶ Audited::describe ◀────────────────────┘
//!                                   └─▶ the audit trail's queue of changes ─▶ the response is sent
//! ```
//!
//! The request runs to its end even if the client disconnects. Otherwise a client could hide a change by not
//! waiting for the response.

mod access;
mod cluster;
mod groups;
mod report;
mod topics;

use std::fmt;
use std::future::Future;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, ready};

use bytes::Bytes;
use metadata::MetadataImage;
use network::compute::Lane;
use network::connection::{Reply, ResponseFuture};
use network::response::{Part, Response};
use node::authorization::audit::{AuditTrail, Entry};
use node::context::{RequestContext, Scheduler, settle};
use protocol::header::decode_response;
use protocol::messages::{
    add_raft_voter::AddRaftVoterRequest, alter_client_quotas::AlterClientQuotasRequest,
    alter_configs::AlterConfigsRequest, alter_partition_reassignments::AlterPartitionReassignmentsRequest,
    alter_replica_log_dirs::AlterReplicaLogDirsRequest,
    alter_share_group_offsets::AlterShareGroupOffsetsRequest,
    alter_user_scram_credentials::AlterUserScramCredentialsRequest, create_acls::CreateAclsRequest,
    create_delegation_token::CreateDelegationTokenRequest, create_partitions::CreatePartitionsRequest,
    create_topics::CreateTopicsRequest, delete_acls::DeleteAclsRequest, delete_groups::DeleteGroupsRequest,
    delete_records::DeleteRecordsRequest, delete_share_group_offsets::DeleteShareGroupOffsetsRequest,
    delete_topics::DeleteTopicsRequest, elect_leaders::ElectLeadersRequest,
    expire_delegation_token::ExpireDelegationTokenRequest,
    incremental_alter_configs::IncrementalAlterConfigsRequest, offset_delete::OffsetDeleteRequest,
    remove_raft_voter::RemoveRaftVoterRequest, renew_delegation_token::RenewDelegationTokenRequest,
    unregister_broker::UnregisterBrokerRequest, unregister_controller::UnregisterControllerRequest,
    update_features::UpdateFeaturesRequest, write_txn_markers::WriteTxnMarkersRequest,
};
use protocol::{ApiKey, Decoder};
use supervisor::Task;
use tokio::runtime::Handle;
use tokio::sync::OwnedSemaphorePermit;

use report::{Audited, Item, Report};

/// Length of a frame's size prefix, in bytes.
const FRAME_SIZE_LEN: usize = 4;

/// Describes a request's changes, given its response without the size prefix, if it has one.
type Describe = Box<dyn FnOnce(Option<Bytes>, &mut Report<'_>) + Send>;

macro_rules! audited {
    ($($api:ident => $request:ident;)*) => {
        #[cfg(test)]
        const APIS: &[ApiKey] = &[$(ApiKey::$api,)*];

        /// Returns the request's change, or `None` if it asks for none or is not audited.
        ///
        /// # Errors
        /// The request cannot be decoded.
        #[inline]
        pub fn of(context: &RequestContext, input: &Decoder) -> protocol::wire::Result<Option<RequestedChange>> {
            let Some(trail) = &context.audit else { return Ok(None) };
            decode_change(trail, context, input)
        }

        fn decode_change(
            trail: &Arc<AuditTrail>,
            context: &RequestContext,
            input: &Decoder,
        ) -> protocol::wire::Result<Option<RequestedChange>> {
            match context.api_key.kafka() {
                $(Some(ApiKey::$api) => RequestedChange::decode::<$request>(trail, context, input),)*
                _ => Ok(None),
            }
        }
    };
}

audited! {
    AddRaftVoter => AddRaftVoterRequest;
    AlterClientQuotas => AlterClientQuotasRequest;
    AlterConfigs => AlterConfigsRequest;
    AlterPartitionReassignments => AlterPartitionReassignmentsRequest;
    AlterReplicaLogDirs => AlterReplicaLogDirsRequest;
    AlterShareGroupOffsets => AlterShareGroupOffsetsRequest;
    AlterUserScramCredentials => AlterUserScramCredentialsRequest;
    CreateAcls => CreateAclsRequest;
    CreateDelegationToken => CreateDelegationTokenRequest;
    CreatePartitions => CreatePartitionsRequest;
    CreateTopics => CreateTopicsRequest;
    DeleteAcls => DeleteAclsRequest;
    DeleteGroups => DeleteGroupsRequest;
    DeleteRecords => DeleteRecordsRequest;
    DeleteShareGroupOffsets => DeleteShareGroupOffsetsRequest;
    DeleteTopics => DeleteTopicsRequest;
    ElectLeaders => ElectLeadersRequest;
    ExpireDelegationToken => ExpireDelegationTokenRequest;
    IncrementalAlterConfigs => IncrementalAlterConfigsRequest;
    OffsetDelete => OffsetDeleteRequest;
    RemoveRaftVoter => RemoveRaftVoterRequest;
    RenewDelegationToken => RenewDelegationTokenRequest;
    UnregisterBroker => UnregisterBrokerRequest;
    UnregisterController => UnregisterControllerRequest;
    UpdateFeatures => UpdateFeaturesRequest;
    WriteTxnMarkers => WriteTxnMarkersRequest;
}

/// The reply to a request, and whether it reached its handler.
#[derive(Debug)]
pub enum Routed {
    /// The gate refused the whole request.
    Denied(Reply),
    Handled(Reply),
}

/// A request for a change, before it is handled.
pub struct RequestedChange {
    trail: Arc<AuditTrail>,
    describe: Describe,
    replaces_decisions: bool,
}

impl fmt::Debug for RequestedChange {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("RequestedChange").finish_non_exhaustive()
    }
}

impl RequestedChange {
    fn decode<Q: Audited>(
        trail: &Arc<AuditTrail>,
        context: &RequestContext,
        input: &Decoder,
    ) -> protocol::wire::Result<Option<Self>> {
        let (request, version): (Q, _) = (context.decode(input.clone())?, context.api_version);
        if !request.is_change(context) {
            return Ok(None);
        }
        let describe = move |frame: Option<Bytes>, report: &mut Report<'_>| {
            let response = frame.and_then(|frame| decode_response::<Q>(frame, version).ok());
            report.has_response = response.is_some();
            request.describe(&response.unwrap_or_default(), report);
        };
        let (trail, describe) = (Arc::clone(trail), Box::new(describe));
        Ok(Some(Self { trail, describe, replaces_decisions: Q::REPLACES_DECISIONS }))
    }

    /// Runs `handle`, and records the changes before the response is sent.
    ///
    /// # Errors
    /// The error of `handle`.
    pub fn audit(
        self,
        context: RequestContext,
        handle: impl FnOnce(RequestContext) -> protocol::wire::Result<Routed> + Send + 'static,
    ) -> protocol::wire::Result<Reply> {
        // A broker forwards the requests of all its clients over one connection. That bounds them, and none may
        // wait for a slot, because the others would wait behind it.
        if context.is_forwarded {
            return self.start(None, context, handle);
        }
        let slots = self.trail.changes.slots(&context.principal);
        if let Ok(slot) = Arc::clone(&slots).try_acquire_owned() {
            return self.start(Some(slot), context, handle);
        }
        Ok(Reply::Deferred(Box::pin(async move {
            let Ok(slot) = slots.acquire_owned().await else {
                return Reply::CloseQuietly("the request was abandoned".to_owned());
            };
            let scheduler = context.scheduler();
            let start = async move {
                self.start(Some(slot), context, handle)
                    .unwrap_or_else(|error| Reply::Close(error.to_string()))
            };
            scheduler.defer(Lane::Heavy, Box::pin(start))
        })))
    }

    fn start(
        self,
        slot: Option<OwnedSemaphorePermit>,
        mut context: RequestContext,
        handle: impl FnOnce(RequestContext) -> protocol::wire::Result<Routed>,
    ) -> protocol::wire::Result<Reply> {
        context.audits_outcome = self.replaces_decisions;
        let (image, scheduler) = (context.node.image(), context.scheduler());
        let reply = match handle(context.clone())? {
            // A handler closes the connection only before it has changed anything.
            Routed::Denied(reply) | Routed::Handled(reply @ (Reply::Close(_) | Reply::CloseQuietly(_))) => {
                return Ok(reply);
            }
            Routed::Handled(reply) => reply,
        };
        let mut recorder = Recorder {
            trail: self.trail,
            context,
            image,
            describe: Some(self.describe),
            items: Vec::new().into_iter(),
            next: None,
            _slot: slot,
        };
        let response = Box::pin(async move {
            let response = settle(reply).await;
            recorder.record(response.as_ref().and_then(frame)).await;
            response
        });
        let runtime = Handle::current();
        Ok(Reply::Exclusive(Box::pin(RunToEnd { response: Some(response), scheduler, runtime })))
    }
}

fn frame(response: &Response) -> Option<Bytes> {
    let [Part::Bytes(frame)] = &*response.parts else { return None };
    Some(frame.slice(FRAME_SIZE_LEN.min(frame.len())..))
}

/// Records the changes of a request that has started. If it is dropped early, which happens only at shutdown,
/// it records them with an unknown outcome.
struct Recorder {
    trail: Arc<AuditTrail>,
    context: RequestContext,
    /// The metadata before the request: its ACLs decided, and it has the names of what was deleted.
    image: Arc<MetadataImage>,
    describe: Option<Describe>,
    items: std::vec::IntoIter<Item>,
    /// The entry that waits for room in the queue.
    next: Option<Entry>,
    _slot: Option<OwnedSemaphorePermit>,
}

impl Recorder {
    async fn record(&mut self, response: Option<Bytes>) {
        self.describe(response);
        for item in self.items.by_ref() {
            self.next = item.into_entry(&self.context, &self.image);
            if self.next.is_some() {
                self.trail.changes.push(&mut self.next).await;
            }
        }
    }

    fn describe(&mut self, response: Option<Bytes>) {
        let Some(describe) = self.describe.take() else { return };
        let mut report = Report::new(&self.context, &self.image);
        describe(response, &mut report);
        self.items = report.into_items().into_iter();
    }
}

impl Drop for Recorder {
    fn drop(&mut self) {
        self.describe(None);
        let rest = self.items.by_ref().filter_map(|item| item.into_entry(&self.context, &self.image));
        self.next.take().into_iter().chain(rest).for_each(|entry| self.trail.changes.push_now(entry));
    }
}

/// A pending response that continues in a task of its own if it is dropped.
struct RunToEnd {
    response: Option<ResponseFuture>,
    scheduler: Scheduler,
    runtime: Handle,
}

impl Future for RunToEnd {
    type Output = Option<Response>;

    fn poll(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Self::Output> {
        let Some(response) = &mut self.response else { return Poll::Ready(None) };
        let response = ready!(response.as_mut().poll(context));
        self.response = None;
        Poll::Ready(response)
    }
}

impl Drop for RunToEnd {
    fn drop(&mut self) {
        let Some(response) = self.response.take() else { return };
        let scheduler = self.scheduler.clone();
        Task::isolated("abandoned-request").spawn_on(&self.runtime, async move {
            settle(scheduler.continue_after(Lane::Heavy, Reply::Exclusive(response))).await;
        });
    }
}

#[cfg(test)]
mod tests {
    use node::authorization::permissions;
    use security::acl::Operation;

    use super::*;

    #[test]
    fn every_api_that_needs_a_permission_to_change_something_is_audited() {
        // These create topics through CreateTopics, write records, or only read.
        let others =
            [ApiKey::Metadata, ApiKey::StreamsGroupHeartbeat, ApiKey::Produce, ApiKey::DescribeCluster];
        let changing = [
            Operation::Create,
            Operation::Delete,
            Operation::Alter,
            Operation::AlterConfigs,
            Operation::CreateTokens,
        ];
        for api in ApiKey::ALL.iter().filter(|api| !others.contains(api)) {
            let changes = permissions(*api).iter().any(|permission| changing.contains(&permission.operation));
            assert!(!changes || APIS.contains(api), "add {} to `audited!`", api.name());
        }
    }
}
