//! `ottla schema delete`

use std::collections::BTreeSet;

use clap::Args;
use client::SchemaRegistry;
use client::schema_registry::{RegistryError, Version};
use plans::{Operation, Plan};
use serde_json::json;

use super::plan::require_writable;
use crate::common::{Common, Session};
use crate::registry::RegistryArgs;
use crate::ui::{Failure, Outcome};

#[derive(Args, Debug)]
pub(crate) struct DeleteArgs {
    subject: String,
    /// Delete only this version
    #[arg(long)]
    version: Option<Version>,
    /// Remove the schemas for good, so that records written with them can no longer be decoded [default: hide them, but still serve them by id]
    #[arg(long)]
    permanent: bool,
    #[command(flatten)]
    registry: RegistryArgs,
    #[command(flatten)]
    pub(super) common: Common,
}

pub(super) async fn delete(session: &Session, args: &DeleteArgs) -> Result<Outcome, Failure> {
    let registry = args.registry.open(session)?;
    let subject = &args.subject;
    // `latest` is resolved first, so that the version that the user confirms is the one that is deleted.
    let (versions, version, what) = if let Some(version) = args.version {
        let stored = registry.version(subject, version, args.permanent && version != Version::Latest).await?;
        let version = stored.version.map_or(version, Version::Number);
        (Vec::from_iter(stored.version), Some(version), format!("version {version} of {subject}"))
    } else {
        let versions = registry.versions(subject, args.permanent).await?;
        let what =
            format!("{subject} ({} version{})", versions.len(), if versions.len() == 1 { "" } else { "s" });
        (versions, None, what)
    };
    require_writable(session, &registry, Operation::Delete, Some(subject)).await?;
    require_unreferenced(&registry, subject, &versions).await?;
    let mut plan = Plan::new(format!("{}delete {what}", if args.permanent { "permanently " } else { "" }));
    if args.permanent {
        plan.destroys("Records written with it may become unreadable.");
    }
    let is_confirmed = session.ask(&plan)?;
    let mut outcome = Outcome::default();
    let mut done = |verb: &str, is_permanent: bool| {
        let item = json!({ "subject": subject, "versions": versions, "deleted": is_confirmed, "permanent": is_permanent });
        outcome.done(&format!("{verb} {what}{}", if is_permanent { " permanently" } else { "" }), item);
    };
    if !is_confirmed {
        done("would delete", args.permanent);
        return Ok(outcome);
    }
    // A registry removes only what is soft-deleted. If that has been done already, the status is 404.
    let was_live = match remove(&registry, subject, version, false).await {
        Err(error) if args.permanent && error.status() == Some(404) => false,
        other => other.map(|()| true)?,
    };
    let removed = if args.permanent { remove(&registry, subject, version, true).await } else { Ok(()) };
    if was_live || removed.is_ok() {
        done("deleted", args.permanent && removed.is_ok());
    }
    Ok(match removed {
        Ok(()) => outcome,
        Err(error) => outcome.failed(error),
    })
}

/// Fails if a schema that stays refers to one of `versions`. References that the user may not read are left to the registry.
async fn require_unreferenced(
    registry: &SchemaRegistry,
    subject: &str,
    versions: &[i32],
) -> Result<(), Failure> {
    let mut referrers = BTreeSet::new();
    for version in versions {
        match registry.referenced_by(subject, Version::Number(*version)).await {
            Ok(ids) => referrers.extend(ids),
            // It is soft-deleted.
            Err(error) if error.status() == Some(404) => {}
            Err(_) => return Ok(()),
        }
    }
    for version in versions {
        if !referrers.is_empty()
            && let Some(id) = registry.version(subject, Version::Number(*version), true).await?.id
        {
            referrers.remove(&id);
        }
    }
    let Some(id) = referrers.first() else { return Ok(()) };
    Err(Failure::new("REFERENCE_EXISTS", format!("{subject} is referenced by the schema with id {id}"))
        .with_hint("delete the schemas that refer to it first"))
}

async fn remove(
    registry: &SchemaRegistry,
    subject: &str,
    version: Option<Version>,
    permanent: bool,
) -> Result<(), RegistryError> {
    match version {
        Some(version) => registry.delete_version(subject, version, permanent).await.map(drop),
        None => registry.delete_subject(subject, permanent).await.map(drop),
    }
}
