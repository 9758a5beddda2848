//! `ottla debug bundle`: a cluster's state in one archive, for whoever helps with an incident.

mod archive;
mod cluster;
mod nodes;

use std::path::PathBuf;
use std::process::ExitCode;
use std::time::Duration;

use bytes::Bytes;
use clap::{Args, Subcommand};
use client::{ClientError, Topics, now_ms};
use serde_json::{Value, json};

use super::common::{Common, Session};
use super::ui::{Failure, Outcome, escape, print_stderr};
use super::words::{iso, plural};
use archive::Archive;

const HELP: &str = "The archive has health findings, metadata, configuration, disk usage, and each node's metrics and recent log \
    lines. It has no records, passwords or keys. It does name topics, groups, users and hosts.\n\n\
    What cannot be collected is reported, and listed in manifest.json.\n\n\
    Examples:\n  ottla debug bundle\n  ottla debug bundle --file incident.tar.gz";
/// A node that takes longer to answer a small request counts as unresponsive.
const PROBE_TIMEOUT: Duration = Duration::from_secs(5);

#[derive(Subcommand, Debug)]
pub(crate) enum DebugVerb {
    /// Write the cluster's state to one archive, without secrets or records
    #[command(after_help = HELP)]
    Bundle(BundleArgs),
}

#[derive(Args, Debug)]
pub(crate) struct BundleArgs {
    /// The archive to create; it must not exist [default: ottla-debug-TIME.tar.gz]
    #[arg(short, long, value_name = "FILE")]
    file: Option<PathBuf>,
    #[command(flatten)]
    common: Common,
}

/// A file of the archive, or the reason why it is missing.
struct Entry {
    path: String,
    content: Result<Bytes, String>,
}

impl Entry {
    fn json(path: impl Into<String>, value: Result<Value, ClientError>) -> Self {
        let content = value.map(|value| format!("{value:#}\n").into()).map_err(|error| error.to_string());
        Self { path: path.into(), content }
    }
}

pub(crate) fn run(verb: DebugVerb) -> ExitCode {
    let DebugVerb::Bundle(args) = verb;
    args.common.clone().run("debug bundle", async |session| Box::pin(bundle(session, &args)).await)
}

async fn bundle(session: &Session, args: &BundleArgs) -> Result<Outcome, Failure> {
    let started_ms = now_ms();
    let path = args.file.clone().unwrap_or_else(|| default_file(started_ms));
    archive::check_absent(&path)?;

    let metadata = session.cluster.metadata(Topics::All).await;
    let (mut entries, of_nodes) = tokio::join!(
        cluster::collect(&session.cluster, metadata.as_ref()),
        nodes::collect(&session.cluster, metadata.as_ref().ok()),
    );
    entries.extend(of_nodes);
    if let Err(error) = metadata
        && entries.iter().all(|entry| entry.content.is_err())
    {
        return Err(error.into());
    }

    let (mut files, mut missing) = (Vec::new(), Vec::new());
    for Entry { path, content } in entries {
        match content {
            Ok(content) => files.push((path, content)),
            Err(reason) => {
                print_stderr(&escape(&format!("warning: {path} is missing: {reason}")));
                missing.push(json!({ "file": path, "reason": reason }));
            }
        }
    }
    let names: Vec<&str> = files.iter().map(|(name, _)| name.as_str()).collect();
    let manifest = json!({
        "created": iso(started_ms),
        "tool_version": env!("CARGO_PKG_VERSION"),
        "files": names,
        "missing": missing,
    });
    let is_written = !session.common.dry_run;
    if is_written {
        let mut archive = Archive::create(&path, started_ms)?;
        archive.add("manifest.json", format!("{manifest:#}\n").as_bytes())?;
        files.iter().try_for_each(|(name, content)| archive.add(name, content))?;
        archive.finish()?;
    }
    let verb = if is_written { "wrote" } else { "would write" };
    let line =
        format!("{verb} {}: {}, {} missing", path.display(), plural(files.len(), "file"), missing.len());
    let mut outcome = Outcome::default();
    let item =
        json!({ "file": path.to_string_lossy(), "written": is_written, "files": names, "missing": missing });
    outcome.done(&line, item);
    Ok(outcome)
}

/// Returns a name such as `ottla-debug-20260701T120000.tar.gz`.
fn default_file(now_ms: i64) -> PathBuf {
    let time: String =
        iso(now_ms).chars().take("2026-07-01T12:00:00".len()).filter(char::is_ascii_alphanumeric).collect();
    format!("ottla-debug-{time}.tar.gz").into()
}
