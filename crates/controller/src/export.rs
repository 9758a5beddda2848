//! The way back to Apache Kafka: the metadata of a stopped node as Kafka's own `__cluster_metadata-0`.
//!
//! Kafka is given what a follower has that has just fetched a snapshot and no log yet:
//!
//! ```text
//! <end offset>-<epoch>.checkpoint   everything up to the end of our log (`snapshot.rs`)
//! quorum-state                      JSON: a term that nobody has voted in (`quorum_state.rs`)
//! ```
//!
//! The log goes on behind the snapshot, so offsets, and the epochs of brokers that are made of them, go up.
//!
//! **Several controllers.** Each of them is exported by itself, with all that is in its log, committed or not. That is what it would
//! have the others follow if it led. Raft does the rest: what was committed is in the logs of a majority, whose members vote for
//! nobody who lacks it. But a snapshot cannot be cut as a log can. So where logs end differently, because the last controller to stop
//! wrote what it could tell nobody, all are given the snapshot of the one that has most: [`MetadataExport::take_snapshot`].

mod compatibility;
mod quorum_state;
mod snapshot;

use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use metadata::{ConfigResourceKind, TopicImage};
use model::Millis;
use storage::fs::Fs;

use crate::adoption::{has_static_directory, named, tiered_topics};
use crate::partition_change::is_searched;
use crate::raft::{LastState, METADATA_LOG_DIR, QUORUM_STATE, SnapshotFiles, SnapshotId};
use crate::voters::{Voter, kraft_version};
pub use compatibility::Compatibility;
use snapshot::ForeignSnapshot;

/// The metadata of a stopped controller, ready to be written for Apache Kafka.
#[derive(Debug)]
pub struct MetadataExport {
    fs: Arc<dyn Fs>,
    state: LastState,
    /// Of another controller, to be taken for all that this one has.
    foreign: Option<ForeignSnapshot>,
    now: Millis,
}

#[derive(Debug, thiserror::Error)]
pub enum ExportError {
    #[error("{} is Apache Kafka's already", .0.display())]
    OfKafka(PathBuf),
    #[error(
        "the metadata log ends in the middle of a change of the voters: start the controllers, wait until `ottla cluster` shows the \
         voters that you want, and stop them"
    )]
    VotersChanging,
    #[error(
        "topic {0} was deleted and is coming back, and its files are not found yet: start the nodes, wait until all its partitions \
         have leaders, or delete it, and stop them"
    )]
    ComingBack(Arc<str>),
    #[error(
        "the cluster has SCRAM users, which Apache Kafka cannot store below metadata.version 3.5-IV2: start the nodes, raise it with \
         kafka-features.sh upgrade, and stop them"
    )]
    ScramUnsupported,
    #[error("{}: {reason}", path.display())]
    Snapshot { path: PathBuf, reason: String },
    #[error(
        "{} cannot be exchanged in one step on this file system, so that a crash in between would leave neither program's: name \
         a directory to copy to",
        .0.display()
    )]
    NoExchange(PathBuf),
    #[error("{}: {source}", path.display())]
    Io { path: PathBuf, source: io::Error },
}

impl MetadataExport {
    /// Reads the metadata log in `dir`, a log directory that no process uses. `None`: there is none, as on a broker that is no
    /// controller; Kafka fetches it from those.
    ///
    /// # Errors
    /// It is Kafka's already, cannot be read, or ends where Kafka could not go on.
    pub fn read(
        fs: &Arc<dyn Fs>,
        dir: &Path,
        cluster_id: &str,
        clock: fn() -> Millis,
    ) -> Result<Option<Self>, ExportError> {
        let log_dir = dir.join(METADATA_LOG_DIR);
        if quorum_state::is_of_kafka(&**fs, &log_dir.join(QUORUM_STATE)) {
            return Err(ExportError::OfKafka(log_dir));
        }
        let state = LastState::read(fs, dir, cluster_id, clock).map_err(|source| failed(&log_dir, source))?;
        let Some(mut state) = state else { return Ok(None) };
        if state.are_voters_changing {
            return Err(ExportError::VotersChanging);
        }
        // Kafka would begin new logs in their place.
        if let Some(topic) = state.image.topics().find(|topic| is_searched_for(topic)) {
            return Err(ExportError::ComingBack(Arc::clone(&topic.name)));
        }
        if !Compatibility::of(&state.image).has_scram() && state.image.scram_credentials().next().is_some() {
            return Err(ExportError::ScramUnsupported);
        }
        // Kafka's controllers have other directory ids than those that were made up when their logs were taken over, so that none could vote:
        // who votes has to stand in the configuration again.
        if state.voters.iter().any(has_static_directory) {
            state.voters.iter_mut().for_each(|voter| voter.kraft_version = 0);
        }
        // Kafka removes their files.
        state.image = Arc::new(state.image.without_deleted_topics());
        Ok(Some(Self { fs: Arc::clone(fs), state, foreign: None, now: clock() }))
    }

    /// Which state of the cluster Kafka goes on from.
    #[must_use]
    pub fn id(&self) -> SnapshotId {
        self.foreign.as_ref().map_or(self.state.id, |foreign| foreign.id)
    }

    #[must_use]
    pub fn voters(&self) -> &[Voter] {
        &self.state.voters
    }

    /// Registered ones, as far as this controller's own log goes.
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

    /// Whether the log itself says who votes; otherwise `controller.quorum.voters` must.
    #[must_use]
    pub fn has_voters_in_log(&self) -> bool {
        kraft_version(&self.state.voters) > 0
    }

    /// Takes the snapshot that the export of another controller has written, in the place of this one's own log.
    ///
    /// # Errors
    /// It is none, or older than what this controller has.
    pub fn take_snapshot(&mut self, path: &Path) -> Result<(), ExportError> {
        let refused = |reason: String| ExportError::Snapshot { path: path.to_owned(), reason };
        let foreign = ForeignSnapshot::read(&*self.fs, path).map_err(|error| refused(error.to_string()))?;
        let order = |id: SnapshotId| (id.epoch, id.end_offset);
        if order(foreign.id) < order(self.state.id) {
            return Err(refused(format!(
                "it ends at offset {} of epoch {}, and this controller has metadata up to offset {} of epoch {}: take the snapshot \
                 of this one for the others",
                foreign.id.end_offset, foreign.id.epoch, self.state.id.end_offset, self.state.id.epoch
            )));
        }
        self.foreign = Some(foreign);
        Ok(())
    }

    /// Makes Kafka's metadata log in `dir`, a copy of the log directory that has none yet. Durable when it returns.
    ///
    /// # Errors
    /// As the system says.
    pub fn write_to(&self, dir: &Path) -> Result<(), ExportError> {
        self.write(&dir.join(METADATA_LOG_DIR))
    }

    /// Puts Kafka's metadata log into `dir`, the log directory itself, and returns where ours lies from now on.
    ///
    /// ```text
    /// Kafka's written under another name ── kill: Ottla starts ──▶ both exchange their names ── kill: Kafka starts
    /// ```
    ///
    /// # Errors
    /// Nothing has changed for Ottla then.
    pub fn put_in_place(&self, dir: &Path) -> Result<PathBuf, ExportError> {
        let log_dir = dir.join(METADATA_LOG_DIR);
        // Kafka takes a directory of this name for one that it has set aside, and of a topic that it looks for nowhere.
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
            // The names of its files, and its own.
            self.fs.sync_dir(log_dir)?;
            log_dir.parent().map_or(Ok(()), |parent| self.fs.sync_dir(parent))
        };
        written().map_err(|source| failed(log_dir, source))
    }
}

/// Whether a replica that counts as in sync still looks for its files. The others are filled anyway.
fn is_searched_for(topic: &TopicImage) -> bool {
    topic.partitions.iter().any(|partition| {
        let mut counted_on = partition.isr.iter().chain(&partition.elr);
        counted_on.any(|id| is_searched(partition, *id))
    })
}

fn failed(path: &Path, source: io::Error) -> ExportError {
    ExportError::Io { path: path.to_owned(), source }
}
