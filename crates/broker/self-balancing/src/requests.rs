//! Serves the private Balancing API. The active controller authorizes, carries out and audits a request, and other nodes forward it.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use controller::{NodeChange, requested_throttle};
use model::{ApiError, BrokerId, ErrorCode};
use network::file_work;
use node::api::{Api, ApiId, Listeners};
use node::authorization::audit::{Change, Reason};
use node::caller::{Caller, CallerAccess};
use node::context::denial;
use node::controller_channel::Requester;
use protocol::balancing::{self, BalancingRequest, BalancingResponse, NO_THROTTLE, operation};
use protocol::tags;
use security::acl::{CLUSTER_NAME, Operation, ResourceType};
use supervisor::Task;

use crate::situation::Settings;
use crate::{Balancing, feasibility};

/// The name of the API in the audit log and in logged denials.
const API: &str = "Balancing";
const CLUSTER: (ResourceType, &str) = (ResourceType::Cluster, CLUSTER_NAME);
const NODES_MAX: usize = 1000;
/// Below the clients' default request timeout of 30 s.
const FORWARD_TIMEOUT: Duration = Duration::from_secs(25);
/// A dry run measures again if the sizes are older.
const DRY_RUN_SIZES_AGE_MAX: Duration = Duration::from_secs(5);

impl Balancing {
    pub(crate) fn api(self: &Arc<Self>) -> Api {
        let api =
            Api::of(self, ApiId::Balancing, balancing::VERSION..=balancing::VERSION, |context, input| {
                context.answer_later(input, |context, request| async move {
                    Arc::clone(&context.service)
                        .serve(request, Caller::of(&context), context.is_forwarded)
                        .await
                })
            });
        api.on(Listeners::All).inline()
    }

    /// `is_forwarded` says that another node has sent the request for its client, so it is not forwarded again.
    async fn serve(
        self: Arc<Self>,
        request: BalancingRequest,
        caller: Caller,
        is_forwarded: bool,
    ) -> BalancingResponse {
        let served = if self.node.controller.is_active() {
            Box::pin(self.serve_here(request, caller)).await
        } else if is_forwarded || request.operation == operation::REPORT_DISK_USAGE {
            Err(ErrorCode::NotController.into())
        } else {
            Box::pin(self.forward(&request, caller)).await
        };
        served.unwrap_or_else(|error| BalancingResponse {
            error_code: error.code.code(),
            error_message: error.message.map(Into::into),
            ..BalancingResponse::default()
        })
    }

    async fn forward(
        &self,
        request: &BalancingRequest,
        caller: Caller,
    ) -> Result<BalancingResponse, ApiError> {
        let requester = Requester {
            principal: caller.principal,
            host: caller.address,
            client_id: (&*caller.client_id).into(),
        };
        self.node.controller_channel.send_balancing(&requester, FORWARD_TIMEOUT, request).await
    }

    async fn serve_here(
        self: Arc<Self>,
        request: BalancingRequest,
        caller: Caller,
    ) -> Result<BalancingResponse, ApiError> {
        let require = |operation| {
            let is_allowed = CallerAccess::new(&self.node, &caller, API).allows(operation, CLUSTER);
            if is_allowed { Ok(()) } else { Err(denial(ResourceType::Cluster)) }
        };
        let mut dry_run = None;
        match request.operation {
            operation::DESCRIBE => require(Operation::Describe)?,
            operation::DRY_RUN => {
                require(Operation::Describe)?;
                let reports = self.disk_usage.collect(DRY_RUN_SIZES_AGE_MAX).await;
                let settings = Settings { is_enabled: true, ..self.settings(&self.node.controller.image()) };
                dry_run = Some(self.plan(settings, reports).await);
            }
            operation::REPORT_DISK_USAGE => {
                require(Operation::ClusterAction)?;
                if let (Some(id), Some(content)) =
                    (request.node_ids.first(), request.unknown_tags.read(tags::DISK_USAGE))
                {
                    self.disk_usage.record(BrokerId(*id), content);
                }
                return Ok(BalancingResponse::default());
            }
            _ => Arc::clone(&self).change(&request, caller).await?,
        }
        Ok(file_work::run(move || self.describe(dry_run.as_ref())).await)
    }

    /// Authorizes and makes a change. It runs to its end even if the client disconnects, so that it is always audited.
    async fn change(self: Arc<Self>, request: &BalancingRequest, caller: Caller) -> Result<(), ApiError> {
        let (is_allowed, reason) =
            CallerAccess::new(&self.node, &caller, API).decide(Operation::Alter, CLUSTER);
        let parsed = if is_allowed { parse(request) } else { Err(denial(ResourceType::Cluster)) };
        let (change, ids) =
            parsed.inspect_err(|_| self.audit_decision(&caller, is_allowed, reason.clone()))?;
        let permit = Arc::clone(&self.changing).acquire_owned().await;
        let changed = Task::isolated("balancing-request").spawn(async move {
            let _permit = permit;
            let checked = self.check(change, &ids).await;
            checked.inspect_err(|error| {
                let (is_allowed, reason) = reason.clone().rejected(error.code);
                self.audit_decision(&caller, is_allowed, reason);
            })?;
            let outcome = self.node.controller.change_nodes(change, &ids, false).await;
            let description = describe_change(change, &ids);
            if outcome.is_ok() {
                tracing::info!(principal = %caller.principal, "accepted a request to {description}");
            }
            let error = outcome.as_ref().err().map(|error| error.code.name());
            self.audit_change(&caller, reason, Change { description, error }).await;
            outcome
        });
        changed
            .await
            .unwrap_or_else(|error| Err(ApiError::new(ErrorCode::UnknownServerError, error.to_string())))
    }

    /// Refuses a change that is invalid, or that can never finish.
    async fn check(&self, change: NodeChange, ids: &BTreeSet<BrokerId>) -> Result<(), ApiError> {
        self.node.controller.change_nodes(change, ids, true).await?;
        let image = self.node.controller.image();
        let new: BTreeSet<BrokerId> = match change {
            NodeChange::StartDecommission { .. } => {
                ids.iter().copied().filter(|id| !image.is_leaving(*id)).collect()
            }
            NodeChange::StartMaintenance | NodeChange::EndMaintenance | NodeChange::CancelDecommission => {
                return Ok(());
            }
        };
        if new.is_empty() {
            return Ok(());
        }
        file_work::run(move || feasibility::check(&image, &new)).await
    }

    /// Audits a request that changed nothing.
    fn audit_decision(&self, caller: &Caller, is_allowed: bool, reason: Reason) {
        if let Some(audit) = &self.node.live.audit {
            audit.note(&CallerAccess::new(&self.node, caller, API).event(
                Operation::Alter,
                CLUSTER,
                is_allowed,
                reason,
            ));
        }
    }

    async fn audit_change(&self, caller: &Caller, reason: Reason, change: Change) {
        let audited = CallerAccess::new(&self.node, caller, API).audit_change(
            Operation::Alter,
            CLUSTER,
            true,
            reason,
            Some(change),
        );
        audited.await;
    }
}

fn parse(request: &BalancingRequest) -> Result<(NodeChange, BTreeSet<BrokerId>), ApiError> {
    let change = match request.operation {
        operation::START_MAINTENANCE => NodeChange::StartMaintenance,
        operation::END_MAINTENANCE => NodeChange::EndMaintenance,
        operation::START_DECOMMISSION => NodeChange::StartDecommission {
            bytes_per_second: requested_throttle(request.throttle_bytes_per_second)?,
        },
        operation::CANCEL_DECOMMISSION => NodeChange::CancelDecommission,
        unknown => {
            let message =
                format!("The active controller does not know operation {unknown}. Upgrade it first.");
            return Err(ApiError::new(ErrorCode::UnsupportedVersion, message));
        }
    };
    let count = request.node_ids.len();
    if !(1..=NODES_MAX).contains(&count) {
        let message = format!("The request names {count} nodes, but must name from 1 to {NODES_MAX}.");
        return Err(ApiError::new(ErrorCode::InvalidRequest, message));
    }
    Ok((change, request.node_ids.iter().copied().map(BrokerId).collect()))
}

fn describe_change(change: NodeChange, ids: &BTreeSet<BrokerId>) -> String {
    let ids = ids.iter().map(ToString::to_string).collect::<Vec<_>>().join(", ");
    match change {
        NodeChange::StartMaintenance => format!("start maintenance of broker {ids}"),
        NodeChange::EndMaintenance => format!("end maintenance of broker {ids}"),
        NodeChange::StartDecommission { bytes_per_second: None } => format!("decommission node {ids}"),
        NodeChange::StartDecommission { bytes_per_second: Some(NO_THROTTLE) } => {
            format!("decommission node {ids} without a throttle")
        }
        NodeChange::StartDecommission { bytes_per_second: Some(rate) } => {
            format!("decommission node {ids} at {rate} bytes per second")
        }
        NodeChange::CancelDecommission => format!("cancel the decommission of node {ids}"),
    }
}
