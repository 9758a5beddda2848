//! Ottla's private Governance API, for roles and tenants. Any node describes them. The active controller authorizes, makes and audits a
//! change, and other nodes forward it.

use std::ops::RangeInclusive;
use std::time::Duration;

use bytes::Bytes;
use model::{ApiError, ErrorCode};
use network::file_work;
use node::authorization::audit;
use node::caller::{Caller, CallerAccess};
use node::context::{RequestContext, denial};
use node::json_calls::{decode, encode, unknown_operation};
use node::responses::response_budget::ResponseBudget;
use protocol::JsonRequest as _;
use protocol::governance::{GovernanceRequest, GovernanceResponse, VERSION, operation};
use security::acl::{CLUSTER_NAME, Operation, ResourceType};
use supervisor::Task;
use tenancy::api::{Change, ChangeRequest};

use crate::governance_reports as reports;

pub(super) const VERSIONS: RangeInclusive<i16> = VERSION..=VERSION;
const CLUSTER: (ResourceType, &str) = (ResourceType::Cluster, CLUSTER_NAME);
/// Below the clients' default request timeout of 30 s.
const FORWARD_TIMEOUT: Duration = Duration::from_secs(25);
/// A change is audited in full, so this also limits an entry of the audit log.
const BODY_BYTES_MAX: usize = 64 << 10;

pub(super) async fn handle(context: RequestContext, request: GovernanceRequest) -> GovernanceResponse {
    GovernanceRequest::response(Box::pin(serve(context, request)).await)
}

async fn serve(context: RequestContext, request: GovernanceRequest) -> Result<Bytes, ApiError> {
    if request.body.len() > BODY_BYTES_MAX {
        let message = format!(
            "The request has {} bytes, and may have {BODY_BYTES_MAX}. Split it into several.",
            request.body.len()
        );
        return Err(ApiError::new(ErrorCode::InvalidRequest, message));
    }
    match request.operation {
        operation::DESCRIBE => {
            let wanted = decode(&request.body)?;
            let body = file_work::run({
                let context = context.clone();
                move || encode(&reports::overview(&context, &wanted))
            });
            let body = body.await?;
            ResponseBudget::new(&context).take(body.len())?;
            Ok(body)
        }
        operation::WHO_AM_I => encode(&reports::identity(&context)),
        operation::TENANT_OF => {
            let (topic, image): (String, _) = (decode(&request.body)?, context.node.image());
            let is_visible = context.may_quietly(Operation::Describe, ResourceType::Topic, &topic);
            encode(
                &image
                    .tenants()
                    .of(ResourceType::Topic, &topic)
                    .filter(|_| is_visible)
                    .map(|tenant| &tenant.name),
            )
        }
        operation::CHANGE if context.node.controller.is_active() => {
            // The task runs to its end even if the client disconnects, so that the change is always audited.
            let changed =
                Task::isolated("governance-change").spawn(change(context, decode(&request.body)?)).await;
            changed
                .unwrap_or_else(|error| Err(ApiError::new(ErrorCode::UnknownServerError, error.to_string())))
        }
        operation::CHANGE if context.is_forwarded => Err(ErrorCode::NotController.into()),
        operation::CHANGE => forward(&context, &request).await,
        other => Err(unknown_operation(other)),
    }
}

async fn forward(context: &RequestContext, request: &GovernanceRequest) -> Result<Bytes, ApiError> {
    let channel = &context.node.controller_channel;
    GovernanceRequest::result(
        channel.send_for(&context.requester(), FORWARD_TIMEOUT, VERSION, request).await?,
    )
}

async fn change(context: RequestContext, request: ChangeRequest) -> Result<Bytes, ApiError> {
    let (node, caller) = (&context.node, Caller::of(&context));
    let access = || CallerAccess::new(node, &caller, context.api_key.name());
    let (is_allowed, reason) = access().decide(Operation::Alter, CLUSTER);
    let changed = async {
        if !is_allowed {
            return Err(denial(ResourceType::Cluster));
        }
        check(&context, &request.change)?;
        node.controller.change_governance(&request.change, request.is_dry_run).await
    };
    let changed = changed.await;
    // After these errors, the change may still take effect.
    let is_uncertain = |error: &ApiError| {
        matches!(
            error.code,
            ErrorCode::NotController | ErrorCode::RequestTimedOut | ErrorCode::UnknownServerError
        )
    };
    let entry =
        (!request.is_dry_run && changed.as_ref().err().is_none_or(is_uncertain)).then(|| audit::Change {
            description: request.change.to_string(),
            error: changed.as_ref().err().map(|error| error.code.name()),
        });
    let (is_allowed, reason) = match &changed {
        Err(error) if is_allowed && !request.is_dry_run && entry.is_none() => reason.rejected(error.code),
        _ => (is_allowed, reason),
    };
    let audited = access().audit_change(Operation::Alter, CLUSTER, is_allowed, reason, entry);
    audited.await;
    let images = changed?;
    file_work::run(move || encode(&reports::consequences(&context.node, &request.change, &images))).await
}

/// Refuses what would have no effect. Removals are always possible.
fn check(context: &RequestContext, change: &Change) -> Result<(), ApiError> {
    let needs_authorizer = match change {
        Change::AddMembers { .. } => true,
        Change::CreateTenant(tenant) => !tenant.owners.is_empty(),
        Change::SetTenant(change) => !change.added_owners.is_empty(),
        Change::RemoveMembers { .. } | Change::DeleteRole { .. } | Change::DeleteTenant { .. } => false,
    };
    if needs_authorizer && context.node.authorization.is_none() {
        let message = "Roles and owners need ACLs, which are disabled. Set authorizer.class.name.";
        return Err(ApiError::new(ErrorCode::SecurityDisabled, message));
    }
    Ok(())
}
