//! `ottla schema list` and `get`.

use std::collections::HashSet;
use std::io::IsTerminal as _;

use clap::Args;
use client::schema_registry::{Reference, StoredSchema, Version};
use client::{SchemaId, SchemaRegistry};
use futures_util::{StreamExt as _, TryStreamExt as _, stream};
use regex::Regex;
use schema_formats::{Format, diff};
use serde_json::{Value, json};

use crate::common::{Common, Session};
use crate::registry::RegistryArgs;
use crate::ui::{Column, Failure, Outcome, Output, col, escape, wide};
use crate::words::iso;

/// Number of versions that are fetched at a time.
const CONCURRENCY: usize = 8;

const COLUMNS: &[Column] = &[
    col("SUBJECT", "subject"),
    col("VERSION", "version"),
    col("ID", "id"),
    col("TYPE", "type"),
    wide("REGISTERED", "registered"),
    wide("GUID", "guid"),
];
const VERSION_COLUMNS: &[Column] = &[
    col("VERSION", "version"),
    col("ID", "id"),
    col("TYPE", "type"),
    col("REGISTERED", "registered"),
    col("DELETED", "deleted"),
    wide("GUID", "guid"),
];

#[derive(Args, Debug)]
pub(crate) struct ListArgs {
    /// List the versions of this subject
    subject: Option<String>,
    /// Only subjects whose names match this regular expression
    #[arg(long = "match", value_name = "PATTERN", value_parser = Regex::new, conflicts_with = "subject")]
    pattern: Option<Regex>,
    /// Include what is soft-deleted; such a subject is listed without a version
    #[arg(long)]
    deleted: bool,
    #[command(flatten)]
    registry: RegistryArgs,
    #[command(flatten)]
    pub(super) common: Common,
}

#[derive(Args, Debug)]
pub(crate) struct GetArgs {
    #[arg(required_unless_present = "id")]
    subject: Option<String>,
    /// The version of the subject
    #[arg(long, default_value = "latest", conflicts_with = "id")]
    version: Version,
    /// The schema's id or GUID, instead of a version. A subject selects the context of the id
    #[arg(long)]
    id: Option<SchemaId>,
    /// Also find a soft-deleted version
    #[arg(long)]
    deleted: bool,
    #[command(flatten)]
    registry: RegistryArgs,
    #[command(flatten)]
    pub(super) common: Common,
}

pub(super) async fn list(session: &Session, args: &ListArgs) -> Result<Outcome, Failure> {
    let registry = args.registry.open(session)?;
    let (columns, wanted): (_, Vec<(String, Version)>) = if let Some(subject) = &args.subject {
        let versions = registry.versions(subject, args.deleted).await?.into_iter();
        (VERSION_COLUMNS, versions.map(|number| (subject.clone(), Version::Number(number))).collect())
    } else {
        let mut subjects = registry.subjects(args.deleted).await?;
        subjects.retain(|subject| args.pattern.as_ref().is_none_or(|pattern| pattern.is_match(subject)));
        subjects.sort_unstable();
        (COLUMNS, subjects.into_iter().map(|subject| (subject, Version::Latest)).collect())
    };
    let rows = stream::iter(&wanted).map(|(subject, version)| row(&registry, args, subject, *version));
    let mut rows: Vec<Value> = rows.buffered(CONCURRENCY).try_collect().await?;
    // Older registries do not say which versions are deleted.
    if let Some(subject) = args.subject.as_ref().filter(|_| args.deleted) {
        let live: HashSet<i64> = match registry.versions(subject, false).await {
            Err(error) if error.status() == Some(404) => HashSet::new(),
            versions => versions?.into_iter().map(i64::from).collect(),
        };
        for row in &mut rows {
            row["deleted"] = json!(row["version"].as_i64().is_some_and(|version| !live.contains(&version)));
        }
    }
    Ok(Outcome::table(columns, rows))
}

async fn row(
    registry: &SchemaRegistry,
    args: &ListArgs,
    subject: &str,
    version: Version,
) -> Result<Value, Failure> {
    let number = match version {
        Version::Number(number) => Some(number),
        Version::Latest => None,
    };
    let bare = json!({ "subject": subject, "version": number });
    // No URL can name the subjects `.` and `..`.
    if args.common.output == Output::Name || matches!(subject, "." | "..") {
        return Ok(bare);
    }
    match registry.version(subject, version, args.deleted && number.is_some()).await {
        Ok(stored) => Ok(summary(&stored, Some(subject))),
        // The subject is deleted, or the user may list it but not read it.
        Err(error) if matches!(error.status(), Some(403 | 404)) => Ok(bare),
        Err(error) => Err(error.into()),
    }
}

fn summary(stored: &StoredSchema, subject: Option<&str>) -> Value {
    json!({
        "subject": subject.or(stored.subject.as_deref()),
        "version": stored.version,
        "id": stored.id,
        "guid": stored.guid,
        "type": stored.definition.kind,
        "registered": stored.timestamp_ms.map(iso),
        "deleted": stored.is_deleted,
    })
}

pub(super) async fn get(session: &Session, args: &GetArgs) -> Result<Outcome, Failure> {
    let registry = args.registry.open(session)?;
    let stored = match args.id {
        Some(id) => registry.by_id(id, args.subject.as_deref()).await?,
        None => {
            registry.version(args.subject.as_deref().unwrap_or_default(), args.version, args.deleted).await?
        }
    };
    let definition = &stored.definition;
    let mut item = summary(&stored, args.subject.as_deref().filter(|_| args.id.is_none()));
    item["schema"] = json!(definition.text);
    item["references"] = definition.references.iter().map(Reference::to_json).collect();
    item["metadata"] = json!(definition.metadata);
    item["rule_set"] = json!(definition.rule_set);
    // An unknown type is printed line by line, as Protobuf is.
    let mut text = diff::layout(definition.kind.parse().unwrap_or(Format::Protobuf), &definition.text);
    // In a file or pipe, the text must remain the schema.
    if std::io::stdout().is_terminal() {
        text = text.lines().map(|line| escape(line) + "\n").collect();
    }
    Ok(Outcome::table(COLUMNS, vec![item]).text(text))
}
