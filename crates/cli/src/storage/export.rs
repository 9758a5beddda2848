//! `ottla storage export-to-kafka`: the way back. Apache Kafka 3.9 or later starts on the directories, or on a copy of them.

mod properties;

use std::path::{Path, PathBuf};
use std::sync::Arc;

use admin::config_rules::KeyRules;
use clap::Args;
use config::{Config, keys};
use controller::{Compatibility, MetadataExport};
use node::clock;
use storage::fs::{Fs, RealFs, access};
use storage::log_manager::StoppedDir;

use super::ConfigArgs;
use super::format::directories;
use properties::missing_for_kafka;

#[derive(Args, Debug)]
pub(crate) struct ExportArgs {
    /// Export a copy to this directory and leave the log directories unchanged [default: convert them in place]
    #[arg(value_name = "DIR")]
    to: Option<PathBuf>,
    /// With several controllers: use the metadata snapshot (a *.checkpoint file) exported from another one
    #[arg(long, value_name = "FILE")]
    snapshot: Option<PathBuf>,
    /// Export even if topics use tiered storage. Kafka then serves only the records on the local disks
    #[arg(long)]
    abandon_remote_records: bool,
    #[command(flatten)]
    pub(super) config: ConfigArgs,
}

/// The arguments other than the configuration.
#[derive(Default)]
pub(super) struct ExportOptions {
    to: Option<PathBuf>,
    snapshot: Option<PathBuf>,
    abandon_remote_records: bool,
}

impl ExportArgs {
    pub(super) fn split(self) -> (ConfigArgs, ExportOptions) {
        let Self { to, snapshot, abandon_remote_records, config } = self;
        (config, ExportOptions { to, snapshot, abandon_remote_records })
    }
}

/// Prepares the directories for Apache Kafka and returns the lines of a report.
///
/// # Errors
/// The node runs, was not stopped cleanly, or has something that Kafka could not go on from; nothing is changed then.
pub(super) fn export(config: &Config, options: &ExportOptions) -> Result<Vec<String>, String> {
    let fs: Arc<dyn Fs> = Arc::new(RealFs::default());
    let dirs = stopped_dirs(config, &*fs)?;
    let metadata_dir = config.metadata_log_dir();
    let cluster_id = dirs.first().map_or("", |dir| &dir.properties().cluster_id);
    let mut metadata = MetadataExport::read(&fs, &metadata_dir, cluster_id, clock::now).map_err(text)?;
    if let Some(metadata) = &mut metadata {
        metadata.fence_only_broker(&KeyRules { config: Arc::new(config.clone()) });
    }
    if let Some(snapshot) = &options.snapshot {
        let of_controller =
            metadata.as_mut().ok_or("--snapshot applies only to controllers, and this node is not one")?;
        of_controller.take_snapshot(snapshot).map_err(text)?;
    }
    if let Some(topics) = metadata.as_ref().and_then(MetadataExport::tiered_topics)
        && !options.abandon_remote_records
    {
        return Err(format!(
            "Apache Kafka cannot read the remote segments of these tiered topics: {topics}. Nothing was changed. Copy their records to \
             topics without remote.storage.enable and delete them, or pass --abandon-remote-records to keep only the records on the \
             local disks"
        ));
    }
    let (mut lines, settings) = match &options.to {
        Some(to) => copy(&*fs, config, &dirs, metadata.as_ref(), to)?,
        None => (convert_in_place(&*fs, &dirs, metadata.as_ref(), &metadata_dir)?, Vec::new()),
    };
    lines.extend(limits(config, metadata.as_ref()));
    if let Some(metadata) = metadata.as_ref().filter(|metadata| metadata.voters().len() > 1) {
        let id = metadata.id();
        lines.push(format!(
            "This controller's metadata ends at offset {} of epoch {}. All controllers must report the same \
             before any of them starts. Export a controller that is behind with --snapshot FILE, using this file \
             from the most advanced one: __cluster_metadata-0/{:020}-{:010}.checkpoint",
            id.end_offset, id.epoch, id.end_offset.0, id.epoch.0
        ));
    }
    let mut missing = missing_for_kafka(config, metadata.as_ref());
    if options.to.is_none() {
        missing.extend(properties::log_dirs(config));
    }
    if !settings.is_empty() || !missing.is_empty() {
        lines.push("Its server.properties must contain:".to_owned());
        lines.extend(settings.into_iter().chain(missing).map(|line| format!("  {line}")));
    }
    Ok(lines)
}

/// Returns which releases of Kafka can start, and what they will lack.
fn limits(config: &Config, metadata: Option<&MetadataExport>) -> Vec<String> {
    let Some(metadata) = metadata else {
        let warning = "Kafka cannot read Ottla's remote segments. This node has no metadata: export the controllers to see which topics are tiered.";
        let has_remote_storage = config.get_bool(keys::REMOTE_LOG_STORAGE_SYSTEM_ENABLE);
        return has_remote_storage.then(|| warning.to_owned()).into_iter().collect();
    };
    let Compatibility { metadata_version, oldest_release: (major, minor) } = metadata.compatibility();
    let release = metadata_version.map(|version| {
        format!(
            "Use Kafka {major}.{minor} or later, as the feature levels require (metadata.version {}).",
            version.name
        )
    });
    let tiered = metadata.tiered_topics().map(|topics| {
        format!("Tiered storage is turned off, and Kafka serves only the local records of: {topics}.")
    });
    let groups = metadata.groups_losing_settings().map(|groups| {
        format!("Kafka 3.9 has no group configuration, so that of these groups is omitted: {groups}.")
    });
    let tenants = metadata
        .tenants()
        .map(|tenants| format!("Kafka has no tenants, so the rules of these are omitted: {tenants}."));
    let lost = metadata.lost_permissions().into_iter().map(|permission| {
        format!("Kafka has no groups or roles, so this permission is lost: {}", commands::escape(&permission))
    });
    [release, tiered, groups, tenants].into_iter().flatten().chain(lost).collect()
}

/// The directories of the node, locked.
fn stopped_dirs(config: &Config, fs: &dyn Fs) -> Result<Vec<StoppedDir>, String> {
    let dirs = directories(config).iter().map(|dir| StoppedDir::lock(fs, dir)).collect::<Result<Vec<_>, _>>();
    let dirs = dirs.map_err(text)?;
    let with_logs = config.log_dirs();
    match dirs.iter().find(|dir| with_logs.iter().any(|path| path == dir.path()) && !dir.is_clean(fs)) {
        None => Ok(dirs),
        Some(unclean) => Err(format!(
            "the node was not stopped cleanly, so records may be missing from the files in {}: start it once and \
             stop it with SIGTERM",
            unclean.path().display()
        )),
    }
}

fn convert_in_place(
    fs: &dyn Fs,
    dirs: &[StoppedDir],
    metadata: Option<&MetadataExport>,
    metadata_dir: &Path,
) -> Result<Vec<String>, String> {
    for dir in dirs {
        dir.remove_own_files(fs).map_err(|error| format!("{}: {error}", dir.path().display()))?;
    }
    let kept = metadata.map(|metadata| metadata.put_in_place(metadata_dir)).transpose().map_err(text)?;
    let mut lines: Vec<String> =
        dirs.iter().map(|dir| format!("Apache Kafka can start on {}.", dir.path().display())).collect();
    lines.extend(kept.map(|kept| {
        format!("Ottla's own metadata is kept in {}; remove it when you no longer need it.", kept.display())
    }));
    Ok(lines)
}

/// Copies each directory. Returns report lines and the settings that point to the copies.
fn copy(
    fs: &dyn Fs,
    config: &Config,
    dirs: &[StoppedDir],
    metadata: Option<&MetadataExport>,
    to: &Path,
) -> Result<(Vec<String>, Vec<String>), String> {
    let is_free = std::fs::read_dir(to).map_or(true, |mut entries| entries.next().is_none());
    if !is_free {
        return Err(format!("{} is not empty: specify a new directory", to.display()));
    }
    let created = access::create_dir_all(to).and_then(|()| access::restrict_root(to, |_| true));
    created.map_err(|error| format!("{}: {error}", to.display()))?;
    let to = to.canonicalize().map_err(|error| format!("{}: {error}", to.display()))?;
    let place = |number: usize| if dirs.len() == 1 { to.clone() } else { to.join((number + 1).to_string()) };
    let metadata_dir = config.metadata_log_dir();
    let (mut of_logs, mut settings) = (Vec::new(), Vec::new());
    for (number, dir) in dirs.iter().enumerate() {
        let copy = place(number);
        dir.copy_logs(fs, &copy).map_err(text)?;
        if config.log_dirs().iter().any(|path| path == dir.path()) {
            of_logs.push(copy.display().to_string());
        }
        if metadata_dir == dir.path() {
            metadata.map_or(Ok(()), |metadata| metadata.write_to(&copy)).map_err(text)?;
            settings.push(format!("metadata.log.dir={}", copy.display()));
        }
    }
    for (number, dir) in dirs.iter().enumerate() {
        dir.finish_copy(&place(number)).map_err(text)?;
    }
    settings.insert(0, format!("log.dirs={}", of_logs.join(",")));
    Ok((vec![format!("Apache Kafka can start on the copy in {}.", to.display())], settings))
}

fn text(error: impl std::fmt::Display) -> String {
    error.to_string()
}

#[cfg(test)]
mod tests;
