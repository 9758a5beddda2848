//! The parts that all previews and results have in common.

use std::fmt::Display;

use axum::http::StatusCode;
use serde_json::Value;

use crate::answer::{Failure, Page};
use crate::missing::Missing;

#[derive(Debug, Default)]
pub(super) struct Preview {
    /// Risks that the user should read before confirming, as sentences.
    pub(super) warnings: Vec<String>,
    /// The name that the user must type, if the change destroys something.
    pub(super) confirm: Option<String>,
    pub(super) missing: Missing,
    /// The reason why the change is not possible now.
    obstacle: Option<String>,
}

impl Preview {
    pub(super) fn destructive(name: &str) -> Self {
        Self { confirm: Some(name.to_owned()), ..Self::default() }
    }

    /// Records an obstacle, unless there already is one.
    pub(super) fn block(&mut self, obstacle: Option<String>) {
        self.obstacle = self.obstacle.take().or(obstacle);
    }

    /// Adds the common fields to `consequences`, which must be an object. A change that is not possible gets no plan.
    pub(super) fn into_page(self, mut consequences: Value, plan: Value, command: impl Into<String>) -> Page {
        consequences["plan"] = if self.obstacle.is_some() { Value::Null } else { plan };
        consequences["obstacle"] = self.obstacle.into();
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
