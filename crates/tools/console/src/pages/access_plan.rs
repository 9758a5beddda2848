//! Presents the plans for changes to ACLs, users and quotas.

use plans::Plan;
use serde_json::Value;

use crate::answer::{Failure, Page, refused};
use crate::missing::Missing;

/// Fails if the plan is refused.
pub(super) fn check(plan: &Plan) -> Result<(), Failure> {
    let Some(refusal) = &plan.refusal else { return Ok(()) };
    refused(refusal.code.code(), Some(&refusal.message), "nothing was changed")
}

/// Adds the plan's warnings and losses to `body`, which must be an object.
pub(super) fn preview(plan: &Plan, mut body: Value, command: String) -> Page {
    body["warnings"] = plan.losses.iter().chain(&plan.warnings).map(String::as_str).collect();
    Page::new(body, command, Missing::default())
}
