//! Migration back to Apache Kafka: exports a stopped node's metadata as Kafka's own `__cluster_metadata-0`.
//!
//! Kafka gets the files of a follower that has just fetched a snapshot and has no log yet:
//!
//! ```text
//! <end offset>-<epoch>.checkpoint   everything up to the end of our log (`snapshot.rs`)
//! quorum-state                      JSON: a term in which no node has voted (`quorum_state.rs`)
//! ```
//!
//! Kafka's log continues after the snapshot, so offsets, and the broker epochs derived from them, keep
//! increasing.
//!
//! **Several controllers.** Each is exported separately with its whole log, committed or not, which is what
//! it would replicate to the others as leader. Raft does the rest: committed entries are in the logs of a
//! majority, whose members do not vote for a candidate that lacks them. A snapshot, however, cannot be
//! truncated like a log. So if the logs end differently, because the last controller to stop wrote entries
//! that it could not replicate, all controllers get the snapshot of the most advanced one:
//! [`MetadataExport::take_snapshot`].

mod compatibility;
mod quorum_state;
mod snapshot;

use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use metadata::{ConfigResourceKind, TopicImage};
use model::Millis;
use security::acl::{Acl, PatternType, Permission};
use storage::fs::Fs;

use crate::adoption::{has_static_directory, named, tiered_topics};
use crate::commands::fence_brokers;
use crate::config_rules::ConfigRules;
use crate::partition_change::image_with;
use crate::raft::{LastState, METADATA_LOG_DIR, QUORUM_STATE, SnapshotFiles, SnapshotId};
use crate::replica_evidence::is_locating_log;
use crate::voters::{Voter, kraft_version};
pub use compatibility::Compatibility;
use snapshot::ForeignSnapshot;

/// The metadata of a stopped controller, ready to be written for Apache Kafka.
#[derive(Debug)]
pub struct MetadataExport {
    fs: Arc<dyn Fs>,
    state: LastState,
    /// Another controller's snapshot, which replaces this one's state.
    foreign: Option<ForeignSnapshot>,
    now: Millis,
}

#[derive(Debug, thiserror::Error)]
pub enum ExportError {
    #[error("{} is already in Apache Kafka's format", .0.display())]
    AlreadyKafkaFormat(PathBuf),
    #[error(
        "the metadata log ends during a voter change: start the controllers, wait until `ottla cluster` \
         shows the voters that you want, and stop them"
    )]
    VotersChanging,
    #[error(
        "deleted topic {0} is being restored and its files have not been located yet: start the nodes, wait \
         until all its partitions have leaders, or delete it, and stop them"
    )]
    TopicBeingUndeleted(Arc<str>),
    #[error(
        "the cluster has mirror {0}, whose topics Apache Kafka would make writable: start the nodes, promote or fail over its \
         topics, run `ottla mirror delete {0}`, and stop them"
    )]
    HasMirror(Arc<str>),
    #[error("{} has Iceberg tables, and Apache Kafka does not start with such a directory: move it elsewhere, or remove it", .0.display())]
    HasLocalTables(PathBuf),
    #[error(
        "the cluster has SCRAM users, which Apache Kafka cannot store below metadata.version 3.5-IV2: start the nodes, raise it with \
         kafka-features.sh upgrade, and stop them"
    )]
    ScramUnsupported,
    #[error(
        "an ACL denies access to {0}, and Apache Kafka would ignore it because it has no groups or roles: start the nodes, replace it \
         with ACLs for users, and stop them"
    )]
    DeniesMembers(String),
    #[error("{}: {reason}", path.display())]
    Snapshot { path: PathBuf, reason: String },
    #[error(
        "{} cannot be swapped atomically on this file system, so a crash could leave it unusable by both \
         Ottla and Kafka: specify a directory to copy to",
        .0.display()
    )]
    NoExchange(PathBuf),
    #[error("{}: {source}", path.display())]
    Io { path: PathBuf, source: io::Error },
}

impl MetadataExport {
    /// Reads the metadata log in `dir`, a log directory that no process is using. Returns `None` if there is
    /// none, as on a broker-only node, where Kafka fetches the metadata from the controllers.
    ///
    /// # Errors
    /// The log is already Kafka's, cannot be read, or ends in a state from which Kafka could not continue.
    pub fn read(
        fs: &Arc<dyn Fs>,
        dir: &Path,
        cluster_id: &str,
        clock: fn() -> Millis,
    ) -> Result<Option<Self>, ExportError> {
        let log_dir = dir.join(METADATA_LOG_DIR);
        if quorum_state::is_of_kafka(&**fs, &log_dir.join(QUORUM_STATE)) {
            return Err(ExportError::AlreadyKafkaFormat(log_dir));
        }
        let state = LastState::read(fs, dir, cluster_id, clock).map_err(|source| failed(&log_dir, source))?;
        let Some(mut state) = state else { return Ok(None) };
        if state.are_voters_changing {
            return Err(ExportError::VotersChanging);
        }
        // Kafka would create empty logs in place of the files that are still being searched for.
        if let Some(topic) = state.image.topics().find(|topic| is_any_replica_locating_log(topic)) {
            return Err(ExportError::TopicBeingUndeleted(Arc::clone(&topic.name)));
        }
        if let Some((name, _)) = state.image.mirrors().next() {
            return Err(ExportError::HasMirror(Arc::clone(name)));
        }
        let mut acls = state.image.acls().iter().map(|(_, acl)| acl);
        if let Some(acl) = acls.find(|acl| acl.permission == Permission::Deny && acl.principal.has_members())
        {
            return Err(ExportError::DeniesMembers(acl.principal.to_string()));
        }
        drop(acls);
        if fs.exists(&dir.join(metadata::LOCAL_TABLES_DIR)) {
            return Err(ExportError::HasLocalTables(dir.join(metadata::LOCAL_TABLES_DIR)));
        }
        if !Compatibility::of(&state.image).has_scram() && state.image.scram_credentials().next().is_some() {
            return Err(ExportError::ScramUnsupported);
        }
        // Kafka's controllers do not have the directory ids that were generated at adoption, so none of them
        // could vote. The voters must come from the configuration again.
        if state.voters.iter().any(has_static_directory) {
            state.voters.iter_mut().for_each(|voter| voter.kraft_version = 0);
        }
        // Kafka removes the files of deleted topics.
        state.image = Arc::new(state.image.without_deleted_topics());
        Ok(Some(Self { fs: Arc::clone(fs), state, foreign: None, now: clock() }))
    }

    /// Returns the id of the snapshot from which Kafka continues.
    #[must_use]
    pub fn id(&self) -> SnapshotId {
        self.foreign.as_ref().map_or(self.state.id, |foreign| foreign.id)
    }

    #[must_use]
    pub fn voters(&self) -> &[Voter] {
        &self.state.voters
    }

    /// Returns the number of registered brokers according to this controller's own log.
    #[must_use]
    pub fn broker_count(&self) -> usize {
        self.state.image.brokers().count()
    }

    #[must_use]
    pub fn compatibility(&self) -> Compatibility {
        Compatibility::of(&self.state.image)
    }

    /// Lists the topics with tiered storage, if there are any. They are exported without it, so Kafka serves only their local segments.
    #[must_use]
    pub fn tiered_topics(&self) -> Option<String> {
        let topics = tiered_topics(&self.state.image);
        (!topics.is_empty()).then(|| named(&topics))
    }

    /// Lists the groups whose settings are not exported, if there are any.
    #[must_use]
    pub fn groups_losing_settings(&self) -> Option<String> {
        let resources = self.state.image.config_resources().map(|(resource, _)| resource);
        let groups = resources.filter(|resource| resource.kind == ConfigResourceKind::Group);
        let groups: Vec<&str> = groups.map(|resource| &*resource.name).collect();
        (!groups.is_empty() && !self.compatibility().has_group_configs()).then(|| named(&groups))
    }

    /// Returns the ACLs of groups and roles. They are exported, but Kafka's authorizer ignores them.
    #[must_use]
    pub fn lost_permissions(&self) -> Vec<String> {
        let lost = self.state.image.acls().iter().filter(|(_, acl)| acl.principal.has_members());
        let describe = |acl: &Acl| {
            let star = if acl.pattern_type == PatternType::Prefixed { "*" } else { "" };
            format!(
                "{} {} on {} {}{star}",
                acl.principal,
                acl.operation.title(),
                acl.resource_type.title(),
                acl.resource_name
            )
        };
        let mut lost: Vec<String> = lost.map(|(_, acl)| describe(acl)).collect();
        lost.sort_unstable();
        lost
    }

    /// Lists the tenants, whose rules are not exported, if there are any.
    #[must_use]
    pub fn tenants(&self) -> Option<String> {
        let names: Vec<&str> = self.state.image.tenants().iter().map(|tenant| &*tenant.name).collect();
        (!names.is_empty()).then(|| named(&names))
    }

    /// Returns whether the log lists the voters. Otherwise `controller.quorum.voters` must.
    #[must_use]
    pub fn has_voters_in_log(&self) -> bool {
        kraft_version(&self.state.voters) > 0
    }

    /// Fences the broker of a cluster that has only one, which stops without a controlled shutdown. Kafka would otherwise refuse its
    /// registration until the old session expires, and then interrupt the coordinators that it has begun to load.
    pub fn fence_only_broker(&mut self, rules: &dyn ConfigRules) {
        let image = &self.state.image;
        let brokers: Vec<_> = image.brokers().map(|broker| (broker.id, broker.epoch)).collect();
        if brokers.len() == 1 {
            let records = fence_brokers::decide(image, rules, &brokers).records;
            self.state.image = Arc::new(image_with(image, &records));
        }
    }

    /// Uses the snapshot exported from another controller instead of this one's own log.
    ///
    /// # Errors
    /// The file is not such a snapshot, or is older than this controller's state.
    pub fn take_snapshot(&mut self, path: &Path) -> Result<(), ExportError> {
        let refused = |reason: String| ExportError::Snapshot { path: path.to_owned(), reason };
        let foreign = ForeignSnapshot::read(&*self.fs, path).map_err(|error| refused(error.to_string()))?;
        let order = |id: SnapshotId| (id.epoch, id.end_offset);
        if order(foreign.id) < order(self.state.id) {
            return Err(refused(format!(
                "it ends at offset {} of epoch {}, but this controller has metadata up to offset {} of epoch {}: use \
                 this controller's snapshot for the others",
                foreign.id.end_offset, foreign.id.epoch, self.state.id.end_offset, self.state.id.epoch
            )));
        }
        self.foreign = Some(foreign);
        Ok(())
    }

    /// Writes Kafka's metadata log to `dir`, a copy of the log directory that has no metadata log yet. It is
    /// durable on return.
    ///
    /// # Errors
    /// An I/O error.
    pub fn write_to(&self, dir: &Path) -> Result<(), ExportError> {
        self.write(&dir.join(METADATA_LOG_DIR))
    }

    /// Installs Kafka's metadata log in `dir`, the log directory itself, and returns the new location of
    /// ours.
    ///
    /// ```text
    /// write Kafka's log under another name ── crash: Ottla starts ──▶ exchange the names ── crash: Kafka starts
    /// ```
    ///
    /// # Errors
    /// On error, nothing has changed for Ottla.
    pub fn put_in_place(&self, dir: &Path) -> Result<PathBuf, ExportError> {
        let log_dir = dir.join(METADATA_LOG_DIR);
        // Kafka takes a directory with this name for a stray one, of a topic that it never looks for.
        let other = dir.join(format!("{METADATA_LOG_DIR}.ottla-{}-stray", self.state.id.end_offset));
        if self.fs.exists(&other) {
            self.fs.remove_dir_all(&other).map_err(|source| failed(&other, source))?;
        }
        self.write(&other)?;
        self.fs.exchange(&log_dir, &other).map_err(|source| match source.kind() {
            io::ErrorKind::Unsupported | io::ErrorKind::InvalidInput | io::ErrorKind::CrossesDevices => {
                ExportError::NoExchange(log_dir.clone())
            }
            _ => failed(&log_dir, source),
        })?;
        self.fs.sync_dir(dir).map_err(|source| failed(dir, source))?;
        Ok(other)
    }

    fn write(&self, log_dir: &Path) -> Result<(), ExportError> {
        let written = || {
            self.fs.create_dir_all(log_dir)?;
            match &self.foreign {
                Some(foreign) => foreign.copy(&*self.fs, log_dir)?,
                None => {
                    let files = SnapshotFiles::new(Arc::clone(&self.fs), log_dir.to_owned());
                    files.store_batches(self.state.id, snapshot::batches(&self.state, self.now)?)?;
                }
            }
            quorum_state::store(
                &*self.fs,
                &log_dir.join(QUORUM_STATE),
                self.state.term.max(self.id().epoch),
            )?;
            // Sync the directory's entries, and then its own entry in the parent.
            self.fs.sync_dir(log_dir)?;
            log_dir.parent().map_or(Ok(()), |parent| self.fs.sync_dir(parent))
        };
        written().map_err(|source| failed(log_dir, source))
    }
}

/// Returns whether an in-sync or eligible replica is still searching for its files. The other replicas are
/// refilled by replication anyway.
fn is_any_replica_locating_log(topic: &TopicImage) -> bool {
    topic.partitions.iter().any(|partition| {
        let mut counted_on = partition.electable();
        counted_on.any(|id| is_locating_log(partition, *id))
    })
}

fn failed(path: &Path, source: io::Error) -> ExportError {
    ExportError::Io { path: path.to_owned(), source }
}
