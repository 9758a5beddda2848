//! `ottla schema register` and `check`.

use std::path::PathBuf;

use clap::Args;
use client::SchemaRegistry;
use client::schema_registry::{Definition, RegistryError, Version};
use plans::{Operation, Plan};
use serde_json::{Value, json};

use super::file::FileArgs;
use super::messages::{Findings, is_misreading};
use super::plan::{not_permitted, require_writable};
use crate::common::{Common, Session};
use crate::registry::RegistryArgs;
use crate::ui::{Column, Failure, INCOMPATIBLE_SCHEMA, Outcome, col, escape, print_stderr};

const COLUMNS: &[Column] =
    &[col("SUBJECT", "subject"), col("VERSION", "version"), col("ID", "id"), col("CREATED", "created")];
const CHECK_COLUMNS: &[Column] = &[col("SUBJECT", "subject"), col("COMPATIBLE", "compatible")];

/// A schema that is proposed for a subject.
#[derive(Args, Debug)]
struct Proposal {
    /// The subject, such as TOPIC-value
    subject: String,
    /// The schema's file, or - for stdin
    file: PathBuf,
    #[command(flatten)]
    content: FileArgs,
    /// Have the registry normalize the schema first
    #[arg(long)]
    normalize: bool,
    #[command(flatten)]
    registry: RegistryArgs,
}

#[derive(Args, Debug)]
pub(crate) struct RegisterArgs {
    #[command(flatten)]
    proposal: Proposal,
    /// In IMPORT mode: the id to give the schema
    #[arg(long, value_parser = clap::value_parser!(i32).range(0..))]
    id: Option<i32>,
    /// In IMPORT mode: the version to give the schema
    #[arg(long, requires = "id", value_parser = clap::value_parser!(i32).range(1..))]
    version: Option<i32>,
    #[command(flatten)]
    pub(super) common: Common,
}

#[derive(Args, Debug)]
pub(crate) struct CheckArgs {
    #[command(flatten)]
    proposal: Proposal,
    /// Compare with this version only [default: the versions that the compatibility level requires]
    #[arg(long)]
    version: Option<Version>,
    /// Treat all warnings, such as about a renamed Protobuf field, as incompatible
    #[arg(long)]
    deny_warnings: bool,
    #[command(flatten)]
    pub(super) common: Common,
}

impl Proposal {
    async fn open(&self, session: &Session) -> Result<(SchemaRegistry, Definition), Failure> {
        let registry = self.registry.open(session)?;
        let schema = self.content.read(&registry, &self.subject, &self.file).await?;
        Ok((registry, schema))
    }

    async fn check(
        &self,
        registry: &SchemaRegistry,
        schema: &Definition,
        version: Option<Version>,
    ) -> Result<(bool, Findings), RegistryError> {
        let verdict = registry.check(&self.subject, version, schema, self.normalize).await?;
        Ok((verdict.is_compatible, Findings::new(verdict.is_compatible, &verdict.messages)))
    }

    fn verdict(&self, is_compatible: bool, findings: &Findings) -> Value {
        json!({ "subject": self.subject, "compatible": is_compatible, "differences": findings.differences, "warnings": findings.warnings })
    }

    fn refusal(&self, findings: &Findings) -> Outcome {
        let message = format!("{} is not compatible with {}", self.file.display(), self.subject);
        let outcome =
            Outcome::table(CHECK_COLUMNS, vec![self.verdict(false, findings)]).text(findings.text());
        outcome.failed(Failure::new(INCOMPATIBLE_SCHEMA, message))
    }
}

pub(super) async fn check(session: &Session, args: &CheckArgs) -> Result<Outcome, Failure> {
    let proposal = &args.proposal;
    let (registry, schema) = proposal.open(session).await?;
    let (is_compatible, findings) = proposal.check(&registry, &schema, args.version).await?;
    if !is_compatible {
        return Ok(proposal.refusal(&findings));
    }
    let (file, subject) = (proposal.file.display(), &proposal.subject);
    // A misspelled subject accepts everything, so say so.
    let is_new = registry.versions(subject, false).await.is_err_and(|error| error.status() == Some(404));
    let mut item = proposal.verdict(true, &findings);
    item["new_subject"] = json!(is_new);
    let outcome = Outcome::table(CHECK_COLUMNS, vec![item]);
    if !args.common.yes && findings.warnings.iter().any(|warning| is_misreading(warning)) {
        let failure =
            Failure::new(INCOMPATIBLE_SCHEMA, format!("with {file}, records of {subject} would be misread"));
        return Ok(outcome
            .text(findings.text())
            .failed(failure.with_hint("if the change is intended, pass --yes")));
    }
    if args.deny_warnings && !findings.warnings.is_empty() {
        let message =
            format!("{file} is compatible with {subject}, but has warnings and --deny-warnings is set");
        return Ok(outcome.text(findings.text()).failed(Failure::new(INCOMPATIBLE_SCHEMA, message)));
    }
    let note = if is_new { ", which has no versions yet" } else { "" };
    let line = escape(&format!("{file} is compatible with {subject}{note}")) + "\n";
    Ok(outcome.text(if args.common.quiet { findings.text() } else { line + &findings.text() }))
}

pub(super) async fn register(session: &Session, args: &RegisterArgs) -> Result<Outcome, Failure> {
    let proposal = &args.proposal;
    let (registry, schema) = proposal.open(session).await?;
    let (subject, normalize) = (&*proposal.subject, proposal.normalize);
    let report = |line: String, item: Value| {
        let text = if args.common.quiet { String::new() } else { escape(&line) + "\n" };
        Outcome::table(COLUMNS, vec![item]).text(text)
    };
    let item = |version: Option<i32>,
                id: Option<i32>,
                guid: Option<&str>,
                is_created: bool,
                warnings: &[String]| {
        json!({ "subject": subject, "version": version, "id": id, "guid": guid, "created": is_created, "warnings": warnings })
    };
    // The look-up only words the result, so its errors are left to the calls below.
    if args.id.is_none()
        && let Ok(Some(found)) = registry.look_up(subject, &schema, normalize).await
    {
        let line = format!("{subject} already has this schema{}", numbers(found.version, found.id));
        return Ok(report(line, item(found.version, found.id, found.guid.as_deref(), false, &[])));
    }
    require_mode(session, &registry, args).await?;
    let (is_compatible, findings) = match args.id {
        Some(_) => (true, Findings::default()),
        None => proposal.check(&registry, &schema, None).await?,
    };
    if !is_compatible {
        return Ok(proposal.refusal(&findings));
    }
    let (losses, warnings) = findings.warnings.iter().cloned().partition(|warning| is_misreading(warning));
    if !session.approve(&Plan {
        losses,
        warnings,
        ..Plan::new(format!("register the schema in {subject}"))
    })? {
        return Ok(report(
            format!("would register {subject}"),
            item(args.version, args.id, None, false, &findings.warnings),
        ));
    }
    let registered = match args.id {
        Some(id) => registry.import(subject, &schema, normalize, id, args.version).await,
        None => registry.register(subject, &schema, normalize).await,
    };
    let mut registered = registered?;
    let checked = findings.warnings;
    let findings = Findings::new(true, &registered.warnings);
    if registered.version.is_none() {
        let found = registry.look_up(subject, &schema, normalize).await;
        registered.version = found.ok().flatten().and_then(|found| found.version);
    }
    for warning in findings.warnings.iter().filter(|warning| !checked.contains(warning)) {
        print_stderr(&format!("warning: {}", escape(warning)));
    }
    let (version, id) = (registered.version, Some(registered.id));
    let line = format!("registered {subject}{}", numbers(version, id));
    Ok(report(line, item(version, id, registered.guid.as_deref(), true, &findings.warnings)))
}

/// Fails unless the user may register in the subject, and its mode fits `--id`.
async fn require_mode(
    session: &Session,
    registry: &SchemaRegistry,
    args: &RegisterArgs,
) -> Result<(), Failure> {
    let subject = &args.proposal.subject;
    let mode = require_writable(session, registry, Operation::Write, Some(subject)).await?;
    match (mode.as_deref(), args.id) {
        (Some("IMPORT"), None) => Err(not_permitted(format!(
            "{subject} is in IMPORT mode: pass --id, or set the mode to READWRITE"
        ))),
        (Some("READWRITE"), Some(_)) => {
            Err(not_permitted(format!("{subject} is not in IMPORT mode: omit --id")))
        }
        _ => Ok(()),
    }
}

fn numbers(version: Option<i32>, id: Option<i32>) -> String {
    let known = [version.map(|version| format!("version {version}")), id.map(|id| format!("id {id}"))];
    format!(": {}", known.into_iter().flatten().collect::<Vec<_>>().join(", "))
}
