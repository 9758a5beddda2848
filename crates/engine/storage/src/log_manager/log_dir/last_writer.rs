//! Infers from a directory's files which program wrote it last. [`Facts::gather`] reads, and [`LastWriter::of`] is pure.
//!
//! | hidden files | data | last writer |
//! |---|---|---|
//! | one that only Ottla keeps | any | `Ottla` |
//! | only others | any | `KafkaOrNone` |
//! | none | has Ottla's checkpoint | `OttlaElsewhere` |
//! | none, and no lock file | has logs or a vote, but no checkpoint and no metadata log of Kafka | `OttlaElsewhere` |
//! | none | any other | `KafkaOrNone` |

use std::io;
use std::path::Path;

use super::lock::{first_byte_of_quorum_state, is_of_kafka};
use super::meta_copy::META_COPY;
use super::{BOOT_ID, CLEAN_SHUTDOWN, LOCK_FILE};
use crate::checkpoint::{RECOVERY_POINT_CHECKPOINT, load_checkpoint};
use crate::fs::Fs;
use crate::log_manager::{METADATA_TOPIC, parse_dir_name};
use crate::reserve::RESERVE_FILE;

/// Contains the first of its own [`Fs::file_identities`], which a copy does not keep.
pub(crate) const IDENTITY: &str = ".identity";
/// Created by an operator to declare a directory restored. A volume snapshot keeps file identities, so nothing else reveals it.
pub const RESTORED: &str = ".restored";

/// The hidden files that are evidence. Any of them shows that the directory was not copied with a shell's `*`.
const HIDDEN_FILES: [(&str, KeptBy); 6] = [
    (IDENTITY, KeptBy::Ottla),
    (BOOT_ID, KeptBy::Ottla),
    (RESERVE_FILE, KeptBy::Ottla),
    (META_COPY, KeptBy::Both),
    (CLEAN_SHUTDOWN, KeptBy::Both),
    (RESTORED, KeptBy::Both),
];

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum KeptBy {
    /// An export to Apache Kafka must remove the file (`StoppedDir::remove_own_files`).
    Ottla,
    /// The file can also be in a directory that Apache Kafka runs on.
    Both,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum LastWriter {
    Ottla,
    /// Ottla wrote the data in another directory, which was copied without its hidden files.
    OttlaElsewhere,
    /// Apache Kafka, unless the directory is new.
    KafkaOrNone,
}

impl LastWriter {
    pub(super) fn of(facts: &Facts) -> Self {
        // A node that was killed before its first checkpoint leaves its lock file.
        let is_copied_data = facts.has_data && !facts.has_lock_file && !facts.has_kafka_metadata;
        if facts.hidden_files.contains(&KeptBy::Ottla) {
            Self::Ottla
        } else if facts.hidden_files.is_empty() && facts.checkpoint_has_checksum.unwrap_or(is_copied_data) {
            Self::OttlaElsewhere
        } else {
            Self::KafkaOrNone
        }
    }
}

#[derive(Debug, Default)]
pub(super) struct Facts {
    /// An entry for each of the [`HIDDEN_FILES`] that exists. The other facts matter, and are read, only if there is none.
    hidden_files: Vec<KeptBy>,
    /// `None` without a readable recovery point checkpoint. Apache Kafka's has no checksum.
    checkpoint_has_checksum: Option<bool>,
    has_lock_file: bool,
    has_kafka_metadata: bool,
    /// The directory has a log, or a controller has run on it.
    has_data: bool,
}

impl Facts {
    pub(super) fn gather(fs: &dyn Fs, dir: &Path) -> io::Result<Self> {
        let has = |name| fs.exists(&dir.join(name));
        let hidden_files: Vec<KeptBy> =
            HIDDEN_FILES.into_iter().filter_map(|(name, kept_by)| has(name).then_some(kept_by)).collect();
        if !hidden_files.is_empty() {
            return Ok(Self { hidden_files, ..Self::default() });
        }
        let checkpoint = load_checkpoint(fs, &dir.join(RECOVERY_POINT_CHECKPOINT)).ok().flatten();
        // A format leaves `quorum-state` zeroed.
        let has_voted = first_byte_of_quorum_state(fs, dir).is_ok_and(|first| first != 0);
        Ok(Self {
            hidden_files,
            checkpoint_has_checksum: checkpoint.map(|(_, has_checksum)| has_checksum),
            has_lock_file: has(LOCK_FILE),
            has_kafka_metadata: is_of_kafka(fs, dir),
            has_data: has_voted || fs.read_dir(dir)?.iter().any(|name| is_log(name)),
        })
    }
}

/// Returns whether `name` is that of a partition's directory, even a deleted, stray or moving one.
pub(super) fn is_log(name: &str) -> bool {
    let has_suffix = ["-delete", "-stray", "-future"].iter().any(|it| name.ends_with(it));
    !name.starts_with(METADATA_TOPIC) && (has_suffix || parse_dir_name(name).is_some())
}

#[cfg(test)]
mod tests {
    use super::LastWriter::{KafkaOrNone, Ottla, OttlaElsewhere};
    use super::{Facts, KeptBy, LastWriter};

    #[test]
    fn hidden_files_outrank_the_checkpoint_and_that_outranks_the_data() {
        let data = || Facts { has_data: true, ..Facts::default() };
        let checkpointed = || Facts { checkpoint_has_checksum: Some(true), has_lock_file: true, ..data() };
        for (facts, writer) in [
            (Facts { hidden_files: vec![KeptBy::Both, KeptBy::Ottla], ..data() }, Ottla),
            (Facts { hidden_files: vec![KeptBy::Both], ..checkpointed() }, KafkaOrNone),
            (checkpointed(), OttlaElsewhere),
            (Facts { checkpoint_has_checksum: Some(false), ..data() }, KafkaOrNone),
            (data(), OttlaElsewhere),
            (Facts { has_lock_file: true, ..data() }, KafkaOrNone),
            (Facts { has_kafka_metadata: true, ..data() }, KafkaOrNone),
            (Facts::default(), KafkaOrNone),
        ] {
            assert_eq!(LastWriter::of(&facts), writer, "{facts:?}");
        }
    }
}
