//! Goes on from the metadata log that Apache Kafka has left in a directory.
//!
//! ```text
//! __cluster_metadata-0 of Kafka ── kafka_log: batches ── translation: entries ──┬─▶ survey: what there is, what stands in the way
//!                                                                               └─▶ raft/adopted: a log of ours, put in its place
//! ```
//!
//! Nothing is written unless all of it can be taken over. The order of the steps stands in `places`; why it is sound for several
//! controllers, in `docs/decisions/0008-adopting-kafka.md`.

mod kafka_log;
mod old_records;
mod places;
mod some_names;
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
use old_records::old_records;
use places::Places;
pub(crate) use some_names::named;
pub use survey::Survey;
use survey::read_all;
pub(crate) use survey::{REMOTE_STORAGE, tiered_topics};

/// What a node knows of itself before it reads Kafka's log.
#[derive(Clone, Debug)]
pub struct FormerKafkaNode {
    /// `node.id`
    pub node_id: BrokerId,
    /// The ids in `controller.quorum.voters`.
    pub static_voters: Vec<BrokerId>,
    pub feature_levels: FeatureLevels,
    /// Those with the partitions; none if the node is no broker.
    pub log_dirs: Vec<PathBuf>,
}

/// Why Kafka's log is left as it is.
#[derive(Debug, thiserror::Error)]
pub enum AdoptionError {
    #[error("{}", .0.join("; "))]
    Refused(Vec<String>),
    #[error(transparent)]
    Io(#[from] io::Error),
}

/// What was taken over.
#[derive(Debug)]
pub struct Adopted {
    pub survey: Survey,
    /// Where Kafka's own log is now.
    pub kept: PathBuf,
}

impl FormerKafkaNode {
    /// What the next start would take over of the directory whose metadata log Apache Kafka has written. `None` if it is not of Kafka.
    ///
    /// # Errors
    /// Kafka's files cannot be read, or are damaged.
    pub fn survey(&self, fs: &dyn Fs, log_dir: &Path) -> io::Result<Option<Survey>> {
        if !is_of_kafka(fs, log_dir) {
            return Ok(None);
        }
        let dir = Places::new(log_dir).current;
        let log = KafkaLog::open(fs, &dir)?;
        read_all(self, fs, log_dir, &log).map(Some)
    }

    /// Puts a log of ours in the place of Kafka's, if there is one, and finishes what an earlier start has begun. When this returns, it is
    /// durable. `None` if there was nothing to take over.
    ///
    /// # Errors
    /// Then everything is as it was.
    pub fn adopt(&self, fs: &Arc<dyn Fs>, log_dir: &Path) -> Result<Option<Adopted>, AdoptionError> {
        let places = Places::new(log_dir);
        places.finish(&**fs)?;
        let Some(survey) = self.survey(&**fs, log_dir)? else {
            places.clear(&**fs)?;
            return Ok(None);
        };
        if !survey.obstacles.is_empty() {
            return Err(AdoptionError::Refused(survey.obstacles));
        }
        places.clear(&**fs)?;
        let written = self.write(fs, &places, &survey);
        if written.is_err() {
            // The disk may be full. What is left is removed by the next start.
            drop(places.clear(&**fs));
        }
        written?;
        let kept = places.exchange(&**fs)?;
        Ok(Some(Adopted { survey, kept }))
    }

    /// Sets the metadata log aside that Kafka's broker has in `log_dir`: a broker that is no controller has none here. Returns where it is,
    /// if there was one.
    ///
    /// # Errors
    /// As [`Self::adopt`].
    pub fn set_aside_observed_log(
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
        Ok(Some(Places::new(log_dir).set_aside(fs)?))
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
            .then(|| format!("it belongs to node {owner}, and node.id is {}", self.node_id))
    }

    /// The second reading: the first has found nothing in the way.
    fn write(&self, fs: &Arc<dyn Fs>, places: &Places, survey: &Survey) -> io::Result<()> {
        let log = KafkaLog::open(&**fs, &places.current)?;
        let mut translation = translation::Translation::default();
        let state = survey::snapshot(&log, &mut translation, &survey.cluster_id, &survey.voters)?;
        let from = state.end_offset;
        let mut adopted = AdoptedLog::begin(fs, &places.making, state)?;
        log.batches_from(from, &mut |header, batch| {
            let mut entries = translation.batch(header, batch)?.into_iter();
            entries.try_for_each(|entry| adopted.append(entry))
        })?;
        adopted.finish()?;
        if let Some(id) = survey.voter_directory {
            write_voter_directory(&**fs, &places.making, id)?;
        }
        Ok(())
    }
}

/// With which directory id a controller of `controller.quorum.voters` votes: Kafka's log does not say in which directory each has its
/// log, and all of them must write down the same. One that comes back without its log has another id, and no vote.
fn static_voter_directory(id: BrokerId) -> Uuid {
    let mut bytes = *b"static-voter\0\0\0\0";
    bytes[12..].copy_from_slice(&id.0.to_be_bytes());
    Uuid(bytes)
}

/// Whether the voter has such an id. It keeps it when `kraft.version` is raised.
pub(crate) fn has_static_directory(voter: &Voter) -> bool {
    voter.directory_id == static_voter_directory(voter.id)
}

#[cfg(test)]
mod tests;
