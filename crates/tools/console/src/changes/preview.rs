//! The parts that all previews and results have in common.

use std::fmt::Display;

use axum::http::StatusCode;
use client::ClientError;
use plans::{Permission, Plan, Reader, Refusal};
use serde_json::{Value, json};

use crate::answer::{Failure, Page};
use crate::missing::Missing;

#[derive(Debug, Default)]
pub(super) struct Preview {
    /// What the change destroys, as sentences.
    losses: Vec<String>,
    /// Risks that the user should read before confirming, as sentences.
    pub(super) warnings: Vec<String>,
    /// The name that the user must type, if the change destroys something.
    pub(super) confirm: Option<String>,
    pub(super) missing: Missing,
    /// The reason why the change is not possible now.
    obstacle: Option<String>,
}

impl Preview {
    /// Converts the plan of a change to the resource `name`.
    pub(super) fn of(plan: Plan, name: &str) -> Self {
        Self {
            confirm: plan.is_destructive().then(|| name.to_owned()),
            obstacle: plan.refusal.as_ref().map(Refusal::sentence),
            losses: plan.losses,
            warnings: plan.warnings,
            missing: Missing::default(),
        }
    }

    /// Records an obstacle, unless there already is one.
    pub(super) fn block(&mut self, obstacle: Option<String>) {
        self.obstacle = self.obstacle.take().or(obstacle);
    }

    /// Adds the common fields to `consequences`, which must be an object. A change that is not possible gets no plan.
    pub(super) fn into_page(self, mut consequences: Value, plan: Value, command: impl Into<String>) -> Page {
        consequences["plan"] = if self.obstacle.is_some() { Value::Null } else { plan };
        consequences["obstacle"] = self.obstacle.into();
        consequences["losses"] = self.losses.into();
        consequences["warnings"] = self.warnings.into();
        consequences["confirm"] = self.confirm.into();
        Page::new(consequences, command, self.missing)
    }
}

/// Returns the result of a change. `failures` lists the parts that were not applied.
pub(super) fn applied(mut body: Value, failures: Missing) -> Page {
    body["done"] = failures.is_empty().into();
    Page::new(body, "", failures)
}

/// Returns the error for a plan whose preview no longer holds.
pub(super) fn outdated(reason: impl Display) -> Failure {
    Failure::new(StatusCode::CONFLICT, format!("nothing was changed: {reason}"))
}

/// Converts the error of `action`, such as `delete the topic`, and names the permission if that is lacking.
pub(super) fn failure(permission: Permission<'_>, action: &str, error: ClientError) -> Failure {
    let failure = Failure::about(&format!("failed to {action}"), error);
    if failure.status != StatusCode::FORBIDDEN {
        return failure;
    }
    Failure::new(StatusCode::FORBIDDEN, format!("failed to {action}: you need {permission}"))
}

pub(super) fn groups(readers: &[Reader]) -> Value {
    readers.iter().map(|it| json!({ "group": it.group, "state": it.state, "unread": it.unread })).collect()
}
