//! Asks for the approval of a plan in a command that handles signals itself.

use std::sync::Arc;

use plans::Plan;

use crate::common::Session;
use crate::ui::Failure;

/// Calls [`Session::approve`] on another thread, so that the caller notices Ctrl-C while the question is open.
pub(crate) async fn approve(session: &Session, plan: Plan) -> Result<bool, Failure> {
    if !plan.is_destructive() {
        return session.approve(&plan);
    }
    let session = Session { cluster: Arc::clone(&session.cluster), common: session.common.clone() };
    let answer = tokio::task::spawn_blocking(move || session.approve(&plan)).await;
    answer.unwrap_or_else(|error| Err(Failure::new("STDIN", format!("failed to ask: {error}"))))
}
