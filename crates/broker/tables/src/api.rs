//! Serves the private Tables API: authorizes each operation, and audits changes.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use client::admin::tables::{self, Action, PreviewRequest};
use metadata::TableState;
use model::{ApiError, BrokerId, ErrorCode};
use node::api::{Api, ApiId, Listeners};
use node::authorization::audit::Change;
use node::caller::{Caller, CallerAccess};
use node::context::denial;
use node::json_calls::{decode, encode, unknown_operation};
use node::newest_image::synchronize;
use protocol::JsonRequest as _;
use protocol::tables::{TablesRequest, VERSION, operation};
use security::acl::{CLUSTER_NAME, Operation, ResourceType};
use supervisor::Task;

use crate::history::{EARLIEST, LATEST, SNAPSHOT};
use crate::host::NodeCall;
use crate::report::waiting_reason;
use crate::{Tables, directory, preview};

/// The name of the API in the audit log and in logged denials.
pub(crate) const API: &str = "Tables";
/// After this long without a controller, a broker answers from the metadata that it has.
const CATCH_UP_TIMEOUT: Duration = Duration::from_secs(1);
/// Tries at a change that the owner's commits overtake.
const CHANGE_TRIES: usize = 5;
/// A user's request is parsed before its topic is known, and so before it is authorized.
const USER_BODY_BYTES_MAX: usize = 64 << 10;

pub(crate) fn declare(tables: &Arc<Tables>) -> Api {
    let api = Api::of(tables, ApiId::Tables, VERSION..=VERSION, |context, input| {
        context.answer_later(input, |context, request: TablesRequest| async move {
            let (service, caller) = (Arc::clone(&context.service), Caller::of(&context));
            let served =
                service.serve(request, caller, context.on_controller, context.authorization.is_none());
            TablesRequest::response(Box::pin(served).await)
        })
    });
    api.on(Listeners::All).inline()
}

fn refusal(message: String) -> ApiError {
    ApiError::new(ErrorCode::InvalidRequest, message)
}

impl Tables {
    /// `allows_all` is set for the node's own requests, which have no principal.
    async fn serve(
        self: Arc<Self>,
        request: TablesRequest,
        caller: Caller,
        on_controller: bool,
        allows_all: bool,
    ) -> Result<Bytes, ApiError> {
        let (node, body) = (&self.host.node, &request.body);
        let require = |operation, resource: (ResourceType, &str)| {
            if allows_all || CallerAccess::new(node, &caller, API).allows(operation, resource) {
                Ok(())
            } else {
                Err(denial(resource.0))
            }
        };
        if request.operation == operation::NODE {
            require(Operation::ClusterAction, (ResourceType::Cluster, CLUSTER_NAME))?;
            return self.serve_node(decode(body)?).await;
        } else if on_controller {
            return Err(ApiError::new(ErrorCode::UnsupportedEndpointType, "Send this request to a broker."));
        } else if body.len() > USER_BODY_BYTES_MAX {
            return Err(refusal(format!("The body has more than {USER_BODY_BYTES_MAX} bytes.")));
        }
        // The caller may just have made a change through another broker.
        drop(synchronize(node, CATCH_UP_TIMEOUT).await);
        match request.operation {
            operation::DESCRIBE => {
                let name: Option<String> = decode(body)?;
                let mut entries = self.visible(&caller);
                entries.retain(|entry| {
                    name.as_ref().is_none_or(|name| entry.name == *name || *entry.topic == **name)
                });
                encode(&Box::pin(self.describe(entries)).await)
            }
            operation::PREVIEW => {
                let request: PreviewRequest = decode(body)?;
                require(Operation::Read, (ResourceType::Topic, &request.topic))?;
                encode(&Box::pin(preview::preview(&self.host, request)).await?)
            }
            // It runs to its end even if the client disconnects, so that it is always audited.
            operation::CHANGE => {
                let changed = Task::isolated("table-request")
                    .spawn(Arc::clone(&self).change(decode(body)?, caller))
                    .await;
                encode(
                    &changed
                        .map_err(|error| ApiError::new(ErrorCode::UnknownServerError, error.to_string()))??,
                )
            }
            other => Err(unknown_operation(other)),
        }
    }

    fn visible(&self, caller: &Caller) -> Vec<directory::Entry> {
        let (access, mut entries) = (
            CallerAccess::new(&self.host.node, caller, API),
            self.directory.entries(&self.host.node.image()),
        );
        entries
            .retain(|entry| access.allows_quietly(Operation::Describe, (ResourceType::Topic, &entry.topic)));
        entries
    }

    async fn serve_node(&self, call: NodeCall) -> Result<Bytes, ApiError> {
        let controller = &self.host.node.controller;
        match call {
            NodeCall::Status => encode(&self.directory.statuses()),
            NodeCall::Wake(table) => {
                self.wake(&table).await;
                encode(&())
            }
            NodeCall::Swap { .. } if !controller.is_active() => Err(ErrorCode::NotController.into()),
            NodeCall::Swap { table, base, state } => {
                controller
                    .swap_table(
                        &table,
                        base.as_ref().map(|(id, version)| (&**id, *version)),
                        state.as_deref(),
                    )
                    .await?;
                encode(&controller.image().offset().0)
            }
        }
    }

    /// Begins a round of a table that this broker owns, once it has the metadata that the caller had.
    async fn wake(&self, table: &str) {
        drop(synchronize(&self.host.node, CATCH_UP_TIMEOUT).await);
        self.directory.reconcile(&self.host);
        self.directory.flush(table);
    }

    async fn change(self: Arc<Self>, change: tables::Change, caller: Caller) -> Result<(), ApiError> {
        let (node, name) = (&self.host.node, &change.table);
        let entry = self.visible(&caller).into_iter().find(|entry| entry.name == *name);
        let entry = entry.ok_or_else(|| {
            ApiError::new(ErrorCode::ResourceNotFound, format!("There is no table {name:.249}."))
        })?;
        let operation =
            if change.action == Action::Drop { Operation::Delete } else { Operation::AlterConfigs };
        let resource = (ResourceType::Topic, &*entry.topic);
        let (is_allowed, reason) = CallerAccess::new(node, &caller, API).decide(operation, resource);
        let (outcome, description) = match &change.action {
            _ if !is_allowed => (Err(denial(ResourceType::Topic)), None),
            Action::Flush => (Ok(()), None),
            Action::Resume { from } => {
                let description = format!(
                    "resume table {name}{}",
                    from.as_ref().map_or_default(|from| format!(" from {from:.20}"))
                );
                let offset = node.image().offset().0;
                let resume = |state| resumed(state, entry.is_waiting, from.as_deref(), offset);
                (Box::pin(self.edit(&entry, &resume)).await, Some(description))
            }
            Action::Rewrite if !entry.is_enabled => {
                (Err(refusal(format!("Table {name} is disabled. Enable it first."))), None)
            }
            Action::Rewrite => (
                Box::pin(self.edit(&entry, &|state| Ok(TableState { is_rewrite_requested: true, ..state })))
                    .await,
                Some(format!("rewrite table {name}")),
            ),
            Action::Drop if entry.is_waiting => {
                let message = format!("Table {name} cannot be dropped: {}.", waiting_reason(name));
                (Err(ApiError::new(ErrorCode::PolicyViolation, message)), None)
            }
            // The last refusal, so that a client disables only a table that it may drop.
            Action::Drop if entry.is_enabled => {
                (Err(refusal(format!("Table {name} is enabled. Disable it first."))), None)
            }
            Action::Drop => (
                Box::pin(self.edit(&entry, &|state| Ok(TableState { is_dropping: true, ..state }))).await,
                Some(format!("drop table {name}")),
            ),
            _ => (Err(ErrorCode::UnsupportedVersion.into()), None),
        };
        let error = outcome.as_ref().err().map(|it| it.code.name());
        let change = description.map(|description| Change { description, error });
        let (is_allowed, reason) = match &outcome {
            Err(error) if is_allowed && change.is_none() => reason.rejected(error.code),
            _ => (is_allowed, reason),
        };
        let audited = CallerAccess::new(node, &caller, API)
            .audit_change(operation, resource, is_allowed, reason, change);
        audited.await;
        if let Some(owner) = entry.owner.filter(|_| outcome.is_ok()) {
            self.wake_owner(owner, name).await;
        }
        outcome
    }

    /// Asks a table's owner for a round. If that fails, the owner begins at its next interval.
    pub(crate) async fn wake_owner(&self, owner: BrokerId, table: &str) {
        if owner == self.host.node.node_id {
            self.wake(table).await;
        } else {
            drop(Box::pin(self.host.call::<()>(owner, &NodeCall::Wake(table.to_owned()))).await);
        }
    }

    async fn edit(
        &self,
        entry: &directory::Entry,
        edit: &(dyn Fn(TableState) -> Result<TableState, ApiError> + Sync),
    ) -> Result<(), ApiError> {
        let (node, name) = (&self.host.node, &entry.name);
        for _ in 0..CHANGE_TRIES {
            let state = node
                .image()
                .table(name)
                .filter(|state| entry.state.as_ref().is_some_and(|authorized| authorized.id == state.id));
            let state = state.ok_or_else(|| refusal(format!("Table {name} has not been created.")))?;
            match self.host.swap(name, Some(&state), Some(edit(state.clone())?)).await {
                Err(error) if error.code == ErrorCode::InvalidUpdateVersion => {
                    drop(synchronize(node, CATCH_UP_TIMEOUT).await);
                }
                outcome => return outcome.map(drop),
            }
        }
        Err(ApiError::new(
            ErrorCode::InvalidUpdateVersion,
            format!("Table {name} keeps changing. Try again."),
        ))
    }
}

fn resumed(
    state: TableState,
    is_waiting: bool,
    from: Option<&str>,
    resumed_at: i64,
) -> Result<TableState, ApiError> {
    match from {
        _ if state.stop.is_none() && !is_waiting => Err(refusal("The table is not stopped.".to_owned())),
        None | Some(EARLIEST | LATEST | SNAPSHOT) => Ok(TableState {
            stop: None,
            resume: Some(from.unwrap_or_default().to_owned()),
            resumed_at,
            ..state
        }),
        Some(other) => {
            Err(refusal(format!("A table cannot resume from {other:.20}. Use earliest, latest or snapshot.")))
        }
    }
}
