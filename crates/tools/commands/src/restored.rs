//! `ottla cluster confirm-original`: lets a restored cluster use the stores, catalogs and mirror sources of its original.

use client::admin::configs::{self, Change, Resource, ResourceKind};
use config::keys::OTTLA_RESTORED_BROKERS;
use serde_json::json;

use crate::common::Session;
use crate::ui::{Failure, Outcome};

const PROMPT: &str = "Let this cluster write to and delete from its stores, catalogs and mirror sources? If the cluster that it was \
     copied from still runs, that destroys its data.";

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
    let is_confirmed = session.confirm_destructive(PROMPT)?;
    let removal = vec![(OTTLA_RESTORED_BROKERS.to_string(), Change::Delete, None)];
    let answers = configs::alter(&session.cluster, &[(all_brokers(), removal)], !is_confirmed).await;
    answers.into_iter().try_for_each(|(_, answer)| answer)?;
    let verb = if is_confirmed { "confirmed" } else { "would confirm" };
    outcome.done(&format!("{verb} the cluster as the original"), json!({ "confirmed": is_confirmed }));
    Ok(outcome)
}
