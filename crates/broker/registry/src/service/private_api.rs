//! Serves the private Kafka API, for Ottla's tools and for brokers that forward a change.

use std::sync::Arc;
use std::time::Duration;

use model::{ErrorCode, Offset, Uuid};
use node::api::{Api, ApiId};
use protocol::schema_registry::{ForwardedUser, SchemaRegistryRequest, SchemaRegistryResponse, VERSION};
use protocol::tags;
use schema_store::{Call, Error, Permissions as _, Resource, Response};
use security::Principal;
use security::acl::Operation;
use tokio::time::Instant;

use super::{Registry, Request};
use crate::access::Access;
use crate::call::{Caller, Failure};
use crate::writer::Written;

/// Time in which a forwarded change must get its turn. The forwarding broker retries.
const TURN_TIMEOUT: Duration = Duration::from_secs(5);
const NO_POSITION: (Uuid, Offset) = (Uuid::ZERO, Offset::NONE);
/// The audit log keeps no more of a client id.
const CLIENT_ID_BYTES_MAX: usize = 256;

impl Registry {
    pub(super) fn api(self: &Arc<Self>) -> Api {
        let api = Api::of(self, ApiId::SchemaRegistry, VERSION..=VERSION, |context, input| {
            context.answer_later(input, |context, request| async move {
                // The decoded request is a slice of its frame, and the registry bounds its own work.
                context.resources.hold(0).await;
                context.service.serve(request, Caller::of(&context)).await
            })
        });
        api.inline()
    }

    /// Authorizes and answers a request that arrived on a connection of `peer`.
    async fn serve(self: &Arc<Self>, request: SchemaRegistryRequest, peer: Caller) -> SchemaRegistryResponse {
        let Some(user) = &request.forwarded_for else {
            let answer = if self.node.config.registry_listener().is_some() {
                self.call(&request.method, &request.target, request.body.clone(), peer).await
            } else {
                let id = self.node.node_id;
                Error::forbidden(format!(
                    "the schema registry is disabled on broker {id}: set ottla.registry.listener"
                ))
                .into()
            };
            return response(ErrorCode::None, (answer, NO_POSITION));
        };
        if !Access::new(&self.node, &peer).allows(Operation::ClusterAction, Resource::Cluster) {
            let denied = Error::forbidden(
                "forwarding a change needs ClusterAction on the cluster; add the brokers' principals to super.users",
            );
            return response(ErrorCode::ClusterAuthorizationFailed, (denied.into(), NO_POSITION));
        }
        // Without an authorizer, this is all that keeps a client from choosing the principal in the audit log.
        if !self.node.is_inter_broker_listener(&peer.listener) {
            let denied = Error::forbidden(
                "changes are forwarded only on an inter-broker listener; check inter.broker.listener.name",
            );
            return response(ErrorCode::ClusterAuthorizationFailed, (denied.into(), NO_POSITION));
        }
        let (code, error) = match self.write_forwarded(&request, user, &peer).await {
            Ok(written) => return response(ErrorCode::None, written),
            Err(Failure::Transient(error)) => (ErrorCode::NotLeaderOrFollower, error),
            Err(Failure::Uncertain(error)) => (ErrorCode::RequestTimedOut, error),
            Err(Failure::Permanent(error)) => (ErrorCode::None, error),
        };
        response(code, (error.into(), NO_POSITION))
    }

    async fn write_forwarded(
        &self,
        request: &SchemaRegistryRequest,
        user: &ForwardedUser,
        peer: &Caller,
    ) -> Result<Written, Failure> {
        let address = user.address.parse();
        let groups = user.unknown_tags.read(tags::GROUPS);
        let principal =
            Principal::new(&user.principal_type, &user.principal_name).with_encoded_groups(groups.as_deref());
        let caller = Caller {
            principal: Arc::new(
                principal
                    .ok_or_else(|| Failure::Permanent(Error::new(400, "the user's groups are malformed")))?,
            ),
            address: address.map_err(|_| {
                Failure::Permanent(Error::new(400, "the user's address is not an IP address"))
            })?,
            client_id: Arc::from(&*user.client_id),
            listener: Arc::from(&*user.listener),
        };
        let call = Call::parse(&request.method, &request.target, request.body.clone())
            .map_err(Failure::Permanent)?;
        if !call.is_write() {
            return Err(Failure::Permanent(Error::new(400, "only changes are forwarded")));
        }
        if !self.is_leader() {
            return Err(Failure::no_leader());
        }
        let bytes = request.target.len() + request.body.len();
        let mut job = self.workers.admit(call, caller, bytes).map_err(Failure::Transient)?;
        // Without an authorizer, any client of that listener can claim to forward. The audit log shows who did.
        job.forwarded_by = Some(format!("{} at {}", peer.principal, peer.address));
        self.writer.write(&Arc::new(job), None, Instant::now() + TURN_TIMEOUT).await
    }
}

/// Returns the request that has the leader make a user's change.
pub(super) fn forwarded(request: Request<'_>, caller: &Caller) -> SchemaRegistryRequest {
    let client_id = &caller.client_id[..caller.client_id.floor_char_boundary(CLIENT_ID_BYTES_MAX)];
    let mut user = ForwardedUser {
        principal_type: (&*caller.principal.kind).into(),
        principal_name: (&*caller.principal.name).into(),
        address: caller.address.to_string().as_str().into(),
        client_id: client_id.into(),
        listener: (&*caller.listener).into(),
        ..ForwardedUser::default()
    };
    if let Some(groups) = caller.principal.encode_groups() {
        user.unknown_tags.set(tags::GROUPS, &groups);
    }
    SchemaRegistryRequest {
        method: request.method.into(),
        target: request.target.into(),
        body: request.body.clone(),
        forwarded_for: Some(Box::new(user)),
        ..SchemaRegistryRequest::default()
    }
}

fn response(
    code: ErrorCode,
    (answer, (topic_id, end)): (Response, (Uuid, Offset)),
) -> SchemaRegistryResponse {
    SchemaRegistryResponse {
        error_code: code.code(),
        status: i16::try_from(answer.status).unwrap_or(i16::MAX),
        body: answer.body,
        topic_id,
        end_offset: end.0,
        ..SchemaRegistryResponse::default()
    }
}
