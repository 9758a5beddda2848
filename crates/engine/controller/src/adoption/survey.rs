//! Surveys the contents of Kafka's metadata log and finds anything that cannot be adopted.

use std::io;
use std::path::Path;
use std::sync::Arc;

use metadata::{ConfigResourceKind, METADATA_VERSION, MetadataImage, MetadataVersion, feature};
use model::{BrokerId, LeaderEpoch, Millis, Offset, Uuid};
use storage::fs::Fs;
use storage::meta_properties::{META_PROPERTIES, MetaProperties};

use super::kafka_log::KafkaLog;
use super::name_list::named;
use super::old_records::old_records;
use super::translation::Translation;
use super::{FormerKafkaNode, has_static_directory, static_voter_directory};
use crate::kafka_entry::EntryPayloadKind;
use crate::raft::AdoptedState;
use crate::voters::{Voter, VoterListener};

pub(crate) const REMOTE_STORAGE: &str = "remote.storage.enable";
/// If the quorum was dynamic from the start, its voters are in the first batch, after LeaderChange and
/// KRaftVersion.
const FIRST_VOTERS_MAX: Offset = Offset(2);
/// Until a snapshot contains the voters, a controller may have to roll back to the previous voter set, which
/// was never in the log.
const KRAFT_VERSION_NOT_IN_SNAPSHOT: &str = "kraft.version was raised after Kafka wrote its newest metadata snapshot: run Kafka until it has written another";
const MIGRATING: &str = "the migration from ZooKeeper is not finished: finalize it under Kafka 3.9 first";

/// The state that a start would adopt.
#[derive(Debug)]
pub struct Survey {
    pub cluster_id: String,
    /// The metadata as of the end of Kafka's log.
    pub image: Arc<MetadataImage>,
    /// The end offset of Kafka's log, in Kafka's numbering.
    pub end_offset: Offset,
    /// The reasons why the start will refuse, one clause each. Empty if it will not.
    pub obstacles: Vec<String>,
    /// The initial voters of the new log.
    pub(super) voters: Vec<Voter>,
    /// The directory id with which this node votes, if it differs from its directory's own id.
    pub(super) voter_directory: Option<Uuid>,
}

impl Survey {
    /// The name of the cluster's `metadata.version`, such as `4.4-IV2`.
    #[must_use]
    pub fn metadata_version(&self) -> String {
        let level = self.image.feature_level(METADATA_VERSION);
        MetadataVersion::at(level).map_or_else(|| level.to_string(), |version| version.name.to_owned())
    }
}

/// Reads the whole log.
pub(super) fn read_all(
    node: &FormerKafkaNode,
    fs: &dyn Fs,
    log_dir: &Path,
    log: &KafkaLog<'_>,
) -> io::Result<Survey> {
    let identity = MetaProperties::load(fs, &log_dir.join(META_PROPERTIES)).map_err(io::Error::other)?;
    let mut obstacles = Vec::new();
    let Some(MetaProperties { cluster_id, node_id, directory_id }) = identity else {
        let reason = format!("{} is missing", log_dir.join(META_PROPERTIES).display());
        return Err(io::Error::new(io::ErrorKind::InvalidData, reason));
    };
    obstacles.extend(node.other_node(node_id));
    let mut translation = Translation::default();
    let state = snapshot(log, &mut translation, &cluster_id, &[])?;
    let AdoptedState { mut image, end_offset: from, voters: of_snapshot, .. } = state;
    let mut ids_in_log = None;
    let end_offset = log.batches_from(from, &mut |header, batch| {
        for entry in translation.batch(header, batch)? {
            match entry.meaning {
                EntryPayloadKind::Records(records) => {
                    drop(image.apply(&records, entry.offset).map_err(invalid)?);
                }
                EntryPayloadKind::Voters(voters) if ids_in_log.is_none() => {
                    ids_in_log = Some((entry.offset, voters));
                }
                EntryPayloadKind::Voters(_) | EntryPayloadKind::Nothing => {}
            }
        }
        Ok(())
    })?;
    let electorate = translation.electorate.take().unwrap_or_default();
    let voters = match ids_in_log {
        _ if !of_snapshot.is_empty() => of_snapshot,
        Some((offset, voters)) => {
            if offset > FIRST_VOTERS_MAX && voters.len() > 1 {
                obstacles.push(KRAFT_VERSION_NOT_IN_SNAPSHOT.to_owned());
            }
            voters
        }
        None => static_voters(node, directory_id, &electorate, &mut obstacles),
    };
    let is_own = |voter: &&Voter| voter.id == node.node_id && has_static_directory(voter);
    let voter_directory = voters.iter().find(is_own).map(|voter| voter.directory_id);
    if directory_id.is_none() {
        obstacles.push(
            "meta.properties has no directory.id: Apache Kafka 3.7 or later writes one when it starts"
                .to_owned(),
        );
    }
    if translation.is_migrating_from_zookeeper {
        obstacles.push(MIGRATING.to_owned());
    }
    let unknown = translation.unknown.iter();
    obstacles.extend(unknown.map(|(what, count)| format!("{what} ({count} of them)")));
    obstacles.extend(obstacles_in(&image, node));
    obstacles.extend(old_records(fs, &node.log_dirs));
    Ok(Survey { cluster_id, image: Arc::new(image), end_offset, obstacles, voters, voter_directory })
}

/// Reads the state in Kafka's latest snapshot, or an empty state if there is none. `voters` is used if the
/// snapshot names no voters.
pub(super) fn snapshot(
    log: &KafkaLog<'_>,
    translation: &mut Translation,
    cluster_id: &str,
    voters: &[Voter],
) -> io::Result<AdoptedState> {
    let mut image = MetadataImage::new(cluster_id);
    let (end_offset, epoch) =
        log.snapshot.map_or((Offset(0), LeaderEpoch(0)), |snapshot| (snapshot.end_offset, snapshot.epoch));
    let (mut time, mut voters) = (Millis(0), voters.to_vec());
    log.snapshot_batches(&mut |header, batch| {
        time = Millis(header.max_timestamp);
        for entry in translation.batch(header, batch)? {
            match entry.meaning {
                EntryPayloadKind::Records(records) => {
                    drop(image.apply(&records, end_offset).map_err(invalid)?);
                }
                EntryPayloadKind::Voters(of_snapshot) => voters = of_snapshot,
                EntryPayloadKind::Nothing => {}
            }
        }
        Ok(())
    })?;
    Ok(AdoptedState { image, end_offset, epoch, time, voters, last_vote: log.epoch })
}

/// Returns the voters of a static quorum, which is defined only in the configuration.
fn static_voters(
    node: &FormerKafkaNode,
    directory_id: Option<Uuid>,
    electorate: &[i32],
    obstacles: &mut Vec<String>,
) -> Vec<Voter> {
    let mut ids = node.static_voters.clone();
    if ids.is_empty() {
        ids = vec![node.node_id];
    }
    ids.sort_unstable();
    let mut ids_in_log: Vec<BrokerId> = electorate.iter().copied().map(BrokerId).collect();
    ids_in_log.sort_unstable();
    if !ids_in_log.is_empty() && ids_in_log != ids {
        let [configured, found] =
            [&ids, &ids_in_log].map(|ids| ids.iter().map(ToString::to_string).collect::<Vec<_>>().join(", "));
        obstacles.push(format!(
            "Kafka's voters were {found}, but the configuration lists {configured}: restore the previous value \
             of controller.quorum.voters"
        ));
    }
    let is_alone = ids == [node.node_id];
    let voter = |id: &BrokerId| {
        let directory_id =
            if is_alone { directory_id.unwrap_or_default() } else { static_voter_directory(*id) };
        let listeners: Vec<VoterListener> = Vec::new();
        Voter { id: *id, directory_id, listeners, kraft_version: 0 }
    };
    ids.iter().map(voter).collect()
}

fn obstacles_in(image: &MetadataImage, node: &FormerKafkaNode) -> Vec<String> {
    let mut obstacles = Vec::new();
    for (name, level) in image.features() {
        let known = feature(name).map(|feature| (feature.min_level, feature.max_level(node.feature_levels)));
        match known {
            Some((min, max)) if (min..=max).contains(&level) => {}
            Some((min, max)) => {
                obstacles.push(format!(
                    "the cluster has {name}={level}, but this release supports {min} to {max}"
                ));
            }
            None => obstacles.push(format!(
                "the cluster has the feature {name}={level}, which this release does not know"
            )),
        }
    }
    let remote = tiered_topics(image);
    if !remote.is_empty() {
        let topics = named(&remote);
        obstacles
            .push(format!("topics have segments in remote storage, which cannot be read here: {topics}"));
    }
    obstacles
}

/// Returns the names of the topics with tiered storage.
pub(crate) fn tiered_topics(image: &MetadataImage) -> Vec<&str> {
    let tiered = image.config_resources().filter(|(resource, config)| {
        resource.kind == ConfigResourceKind::Topic && config.get(REMOTE_STORAGE).is_some_and(model::is_true)
    });
    tiered.map(|(resource, _)| &*resource.name).collect()
}

fn invalid(error: impl std::error::Error + Send + Sync + 'static) -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, error)
}
