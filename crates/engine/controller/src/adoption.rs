//! Adopts the metadata log that Apache Kafka has left in a directory.
//!
//! ```text
//! __cluster_metadata-0 of Kafka ── kafka_log: batches ── translation: entries ──┬─▶ survey: contents and obstacles
//!                                                                               └─▶ raft/adopted: our log, which replaces it
//! ```
//!
//! Nothing is written unless the whole log can be adopted. `paths` describes the order of the steps, and
//! `docs/development/decisions/0008-adopting-kafka.md` explains why this is safe with several controllers.

mod kafka_log;
mod name_list;
mod old_records;
mod paths;
mod survey;
mod translation;
#[cfg(test)]
pub(crate) mod written_by_kafka;

use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use metadata::FeatureLevels;
use model::{BrokerId, Uuid};
use storage::fs::Fs;
use storage::log_manager::is_of_kafka;
use storage::meta_properties::{META_PROPERTIES, MetaProperties};

use crate::raft::{AdoptedLog, write_voter_directory};
use crate::voters::Voter;
use kafka_log::KafkaLog;
pub(crate) use name_list::named;
use old_records::old_records;
use paths::AdoptionPaths;
pub use survey::Survey;
use survey::read_all;
pub(crate) use survey::{REMOTE_STORAGE, tiered_topics};

/// The node's configuration that is needed to read Kafka's log.
#[derive(Clone, Debug)]
pub struct FormerKafkaNode {
    /// `node.id`
    pub node_id: BrokerId,
    /// The ids in `controller.quorum.voters`.
    pub static_voters: Vec<BrokerId>,
    pub feature_levels: FeatureLevels,
    /// The directories that hold partitions. Empty if the node is not a broker.
    pub log_dirs: Vec<PathBuf>,
}

/// The reason why Kafka's log was not adopted.
#[derive(Debug, thiserror::Error)]
pub enum AdoptionError {
    #[error("{}", .0.join("; "))]
    Refused(Vec<String>),
    #[error(transparent)]
    Io(#[from] io::Error),
}

/// The result of an adoption.
#[derive(Debug)]
pub struct Adopted {
    pub survey: Survey,
    /// The new location of Kafka's original log.
    pub kept: PathBuf,
}

impl FormerKafkaNode {
    /// Reports what the next start would adopt from the metadata log in `log_dir`. Returns `None` if Apache
    /// Kafka did not write that log.
    ///
    /// # Errors
    /// Kafka's files cannot be read, or are damaged.
    pub fn survey(&self, fs: &dyn Fs, log_dir: &Path) -> io::Result<Option<Survey>> {
        if !is_of_kafka(fs, log_dir) {
            return Ok(None);
        }
        let dir = AdoptionPaths::new(log_dir).current;
        let log = KafkaLog::open(fs, &dir)?;
        read_all(self, fs, log_dir, &log).map(Some)
    }

    /// Replaces Kafka's log, if there is one, with ours, and completes an adoption that an earlier start
    /// began. The result is durable on return. Returns `None` if there was nothing to adopt.
    ///
    /// # Errors
    /// On error, everything is left as it was.
    pub fn adopt(&self, fs: &Arc<dyn Fs>, log_dir: &Path) -> Result<Option<Adopted>, AdoptionError> {
        let paths = AdoptionPaths::new(log_dir);
        paths.finish(&**fs)?;
        let Some(survey) = self.survey(&**fs, log_dir)? else {
            paths.clear(&**fs)?;
            return Ok(None);
        };
        if !survey.obstacles.is_empty() {
            return Err(AdoptionError::Refused(survey.obstacles));
        }
        paths.clear(&**fs)?;
        let written = self.write(fs, &paths, &survey);
        if written.is_err() {
            // The disk may be full. The next start removes anything that remains.
            drop(paths.clear(&**fs));
        }
        written?;
        let kept = paths.exchange(&**fs)?;
        Ok(Some(Adopted { survey, kept }))
    }

    /// Moves aside the metadata log that a Kafka broker kept in `log_dir`, because a broker-only Ottla node
    /// has none. Returns its new location, if there was one.
    ///
    /// # Errors
    /// See [`Self::adopt`].
    pub fn archive_observed_log(
        &self,
        fs: &dyn Fs,
        log_dir: &Path,
    ) -> Result<Option<PathBuf>, AdoptionError> {
        if !is_of_kafka(fs, log_dir) {
            return Ok(None);
        }
        let obstacles = self.observer_obstacles(fs, log_dir);
        if !obstacles.is_empty() {
            return Err(AdoptionError::Refused(obstacles));
        }
        Ok(Some(AdoptionPaths::new(log_dir).archive_kafka_log(fs)?))
    }

    /// Returns why a broker-only node cannot take over its directories. `log_dir` holds Kafka's copy of the metadata log.
    #[must_use]
    pub fn observer_obstacles(&self, fs: &dyn Fs, log_dir: &Path) -> Vec<String> {
        let identity = MetaProperties::load(fs, &log_dir.join(META_PROPERTIES)).ok().flatten();
        let other_node = identity.and_then(|identity| self.other_node(identity.node_id));
        other_node.into_iter().chain(old_records(fs, &self.log_dirs)).collect()
    }

    /// Returns the obstacle if the directories belong to another node.
    fn other_node(&self, owner: BrokerId) -> Option<String> {
        (owner != self.node_id)
            .then(|| format!("it belongs to node {owner}, but node.id is {}", self.node_id))
    }

    /// Reads the log a second time and writes the adopted log, after the survey found no obstacles.
    fn write(&self, fs: &Arc<dyn Fs>, paths: &AdoptionPaths, survey: &Survey) -> io::Result<()> {
        let log = KafkaLog::open(&**fs, &paths.current)?;
        let mut translation = translation::Translation::default();
        let state = survey::snapshot(&log, &mut translation, &survey.cluster_id, &survey.voters)?;
        let from = state.end_offset;
        let mut adopted = AdoptedLog::begin(fs, &paths.staging, state)?;
        log.batches_from(from, &mut |header, batch| {
            let mut entries = translation.batch(header, batch)?.into_iter();
            entries.try_for_each(|entry| adopted.append(entry))
        })?;
        adopted.finish()?;
        if let Some(id) = survey.voter_directory {
            write_voter_directory(&**fs, &paths.staging, id)?;
        }
        Ok(())
    }
}

/// Returns the directory id with which a controller in `controller.quorum.voters` votes. It is derived from
/// the node id because Kafka's log does not record the voters' directories, and all controllers must write
/// the same values. A controller that returns without its log has a different id and therefore no vote.
fn static_voter_directory(id: BrokerId) -> Uuid {
    let mut bytes = *b"static-voter\0\0\0\0";
    bytes[12..].copy_from_slice(&id.0.to_be_bytes());
    Uuid(bytes)
}

/// Returns whether the voter has a derived directory id. It keeps that id when `kraft.version` is raised.
pub(crate) fn has_static_directory(voter: &Voter) -> bool {
    voter.directory_id == static_voter_directory(voter.id)
}

#[cfg(test)]
mod tests;
