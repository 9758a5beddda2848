//! Keeps a repeated import from undoing what an operator has changed in the target, such as a revoked ACL.
//!
//! The clusters do not show whether an entry that the target lacks was removed there, or is new in the source. So the target remembers
//! which kinds of data it has imported from which cluster, and any later addition needs confirmation.

use std::collections::BTreeMap;

use ::config::keys::OTTLA_IMPORT_HISTORY;
use clap::ValueEnum as _;
use client::admin::configs::{self, Change, Details, KeyChange, Resource, ResourceKind};
use client::{ClientError, Topics};
use plans::Plan;

use super::{Import, Kind};
use crate::ui::Outcome;

/// Number of entries that one sentence names.
const NAMED_MAX: usize = 20;

/// How the target differs from the source, in each kind of data that the source has.
#[derive(Debug, Default)]
pub(super) struct Differences {
    entries: BTreeMap<Kind, Entries>,
    /// What the source's broker settings would destroy in the target's existing topics.
    pub(super) losses: Vec<String>,
}

#[derive(Debug, Default)]
struct Entries {
    has_equal: bool,
    missing: Vec<String>,
    /// The entries that have another value in the target.
    replaced: Vec<String>,
}

impl Differences {
    /// Notes an entry of the source, and the target's value for it. Returns whether the two differ.
    pub(super) fn note<T: PartialEq>(
        &mut self,
        kind: Kind,
        name: String,
        wanted: &T,
        known: Option<&T>,
    ) -> bool {
        let entries = self.entries.entry(kind).or_default();
        match known {
            Some(known) if known == wanted => entries.has_equal = true,
            Some(_) => entries.replaced.push(name),
            None => entries.missing.push(name),
        }
        known != Some(wanted)
    }

    /// Notes the `wanted` settings of `owner`, and keeps those that differ from the `known` ones.
    pub(super) fn retain_settings(
        &mut self,
        kind: Kind,
        owner: &str,
        wanted: &mut Vec<KeyChange>,
        known: &[KeyChange],
    ) {
        wanted.retain(|setting @ (key, _, value)| {
            let name = format!("{key}={} of {owner}", value.as_deref().unwrap_or_default());
            self.note(kind, name, setting, known.iter().find(|(other, ..)| other == key))
        });
    }

    /// Adds the entries that the import would replace, or may restore, to `plan`. `has_copies` is whether the target has imported
    /// topics, the only trace of an import that could not record its history.
    pub(super) async fn review(
        &self,
        import: &Import<'_>,
        has_copies: bool,
        plan: &mut Plan,
    ) -> Result<(), ClientError> {
        let history = read(import).await;
        let source = source_id(import).await?;
        plan.losses.extend(self.losses.iter().cloned());
        for (kind, entries) in &self.entries {
            if !entries.replaced.is_empty() {
                plan.destroys(format!(
                    "The source's values replace the target's own: {}.",
                    list(&entries.replaced)
                ));
            }
            let is_repeated = match &history {
                Some(history) if history.contains(&entry(&source, *kind)) => true,
                Some(_) => entries.has_equal && has_copies,
                None => entries.has_equal || has_copies,
            };
            if is_repeated && !entries.missing.is_empty() {
                plan.destroys(format!(
                    "The target lacks these after an earlier import, perhaps because they were removed on purpose: {}. \
                     --only without {} leaves them out.",
                    list(&entries.missing),
                    name(*kind)
                ));
            }
        }
        Ok(())
    }

    /// Adds the kinds to the target's history.
    pub(super) async fn record(self, import: &Import<'_>, outcome: &mut Outcome) {
        if import.is_dry_run() || self.entries.is_empty() {
            return;
        }
        let recorded = async {
            let source = source_id(import).await?;
            let entries: Vec<String> = self.entries.keys().map(|kind| entry(&source, *kind)).collect();
            let change = (OTTLA_IMPORT_HISTORY.to_string(), Change::Append, Some(entries.join(",")));
            let altered = configs::alter(&import.to, &[(all_brokers(), vec![change])], false).await;
            altered.into_iter().try_for_each(|(_, altered)| altered)
        };
        if let Err(error) = recorded.await {
            outcome.note(&format!(
                "warning: failed to record this import, so another one may restore what you remove: {error}"
            ));
        }
    }
}

/// Returns `None` if the target does not tell.
async fn read(import: &Import<'_>) -> Option<Vec<String>> {
    let keys = [OTTLA_IMPORT_HISTORY.name()];
    let (_, settings) =
        configs::describe_keys(&import.to, &[all_brokers()], &keys, Details::default()).await.pop()?;
    match settings.ok()?.into_iter().find(|setting| *setting.name == *keys[0]) {
        // A broker hides the value of a key that it does not know.
        Some(setting) => Some(setting.value?.split(',').map(|entry| entry.trim().to_owned()).collect()),
        None => Some(Vec::new()),
    }
}

fn all_brokers() -> Resource {
    Resource::new(ResourceKind::Broker, "")
}

async fn source_id(import: &Import<'_>) -> Result<String, ClientError> {
    Ok(import.from.metadata(Topics::None).await?.cluster_id.as_deref().unwrap_or_default().to_owned())
}

fn entry(source: &str, kind: Kind) -> String {
    format!("{source}:{}", name(kind))
}

fn name(kind: Kind) -> String {
    kind.to_possible_value().map_or_default(|value| value.get_name().to_owned())
}

fn list(entries: &[String]) -> String {
    let named = entries[..entries.len().min(NAMED_MAX)].join("; ");
    match entries.len().saturating_sub(NAMED_MAX) {
        0 => named,
        more => format!("{named}; and {more} more"),
    }
}
