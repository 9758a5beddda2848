//! `ottla cluster confirm-original`: lets a restored cluster use the stores, catalogs and mirror sources of its original.

use client::admin::configs::{self, Change, Resource, ResourceKind};
use config::keys::OTTLA_RESTORED_BROKERS;
use plans::Plan;
use serde_json::json;

use crate::common::Session;
use crate::ui::{Failure, Outcome};

fn all_brokers() -> Resource {
    Resource::new(ResourceKind::Broker, "")
}

/// Returns the controller's list of the brokers that wait for the confirmation, if there are any.
///
/// # Errors
/// The cluster's settings cannot be read.
pub async fn restored_brokers(session: &Session) -> Result<Option<String>, Failure> {
    let described = configs::describe(&session.cluster, &[all_brokers()], false).await;
    let Some((_, settings)) = described.into_iter().next() else { return Ok(None) };
    let setting = settings?.into_iter().find(|it| &*it.name == OTTLA_RESTORED_BROKERS.name());
    Ok(setting.and_then(|it| it.value).map(|list| list.to_string()))
}

pub(crate) async fn confirm_original(session: &Session) -> Result<Outcome, Failure> {
    let mut outcome = Outcome::default();
    if restored_brokers(session).await?.is_none() {
        outcome.done("the cluster is not waiting to be confirmed", json!({ "confirmed": false }));
        return Ok(outcome);
    }
    let removal = [(all_brokers(), vec![(OTTLA_RESTORED_BROKERS.to_string(), Change::Delete, None)])];
    let alter = async |is_dry_run| {
        let answers = configs::alter(&session.cluster, &removal, is_dry_run).await;
        answers.into_iter().try_for_each(|(_, answer)| answer)
    };
    alter(true).await?;
    let mut plan =
        Plan::new("let this cluster write to and delete from its stores, catalogs and mirror sources");
    plan.destroys("If the cluster that this one was copied from still runs, its data is destroyed.");
    let is_confirmed = session.approve(&plan)?;
    if is_confirmed {
        alter(false).await?;
    }
    let verb = if is_confirmed { "confirmed" } else { "would confirm" };
    outcome.done(&format!("{verb} the cluster as the original"), json!({ "confirmed": is_confirmed }));
    Ok(outcome)
}
