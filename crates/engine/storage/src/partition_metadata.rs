//! `partition.metadata`: the ID of the topic that a partition directory belongs to, so that a deleted topic's
//! files are never mistaken for those of a new topic with the same name.
//!
//! ```text
//! version: 0
//! topic_id: jSkPXlYWRYy8DdgBBpjTtA
//! ```

use std::path::Path;

use model::Uuid;

use crate::checkpoint::{TextFileError, load_text, store_text};
use crate::fs::Fs;

/// The file's name in a partition directory.
pub const PARTITION_METADATA: &str = "partition.metadata";

/// Returns the topic ID in `path`, or `None` if the file does not exist.
///
/// # Errors
/// The file cannot be read or is not in Kafka's format. The error names the file and the line.
pub fn load_topic_id(fs: &dyn Fs, path: &Path) -> Result<Option<Uuid>, TextFileError> {
    // A crash or a full disk during log creation can leave an empty or partial file.
    let text = load_text(fs, path)?.filter(|text| !is_truncated(text.trim_matches('\0')));
    text.map(|text| parse(path, &text)).transpose()
}

/// Writes `path`. When it returns, the file is durable.
///
/// # Errors
/// A step failed; an older file is then still in place.
pub fn store_topic_id(fs: &dyn Fs, path: &Path, topic_id: Uuid) -> Result<(), TextFileError> {
    store_text(fs, path, &encode_topic_id(topic_id))
}

/// Returns the contents of the file.
pub(crate) fn encode_topic_id(topic_id: Uuid) -> String {
    format!("version: 0\ntopic_id: {topic_id}")
}

/// Returns whether the text is a truncated prefix of a valid file.
fn is_truncated(text: &str) -> bool {
    let whole = encode_topic_id(Uuid::ZERO);
    let before_id = whole.split_at(whole.len() - Uuid::ZERO.to_string().len()).0;
    text.len() < whole.len() && (before_id.starts_with(text) || text.starts_with(before_id))
}

fn parse(path: &Path, text: &str) -> Result<Uuid, TextFileError> {
    let mut lines = text.lines();
    let mut value = |line: usize, key: &str| {
        lines
            .next()
            .and_then(|text| text.split_once(':'))
            .filter(|(found, _)| found.trim() == key)
            .map(|(_, value)| value.trim())
            .ok_or_else(|| TextFileError::malformed(path, line, format!("expected `{key}: …`")))
    };
    match value(1, "version")? {
        "0" => {}
        other => return Err(TextFileError::malformed(path, 1, format!("unknown version `{other}`"))),
    }
    let topic_id: Uuid =
        value(2, "topic_id")?.parse().map_err(|e| TextFileError::malformed(path, 2, format!("{e}")))?;
    if topic_id.is_zero() {
        return Err(TextFileError::malformed(path, 2, "the topic id is zero"));
    }
    Ok(topic_id)
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use model::Uuid;

    use super::{PARTITION_METADATA, load_topic_id, parse, store_topic_id};
    use crate::checkpoint::load_text;
    use crate::fs::Fs;
    use crate::sim_fs::SimFs;

    #[test]
    fn format_matches_kafka_and_round_trips() {
        let fs = SimFs::new();
        let dir = Path::new("/data/orders-0");
        fs.create_dir_all(dir).unwrap();
        let path = dir.join(PARTITION_METADATA);
        assert_eq!(load_topic_id(&fs, &path).unwrap(), None);
        let id: Uuid = "jSkPXlYWRYy8DdgBBpjTtA".parse().unwrap();
        store_topic_id(&fs, &path, id).unwrap();
        assert_eq!(
            load_text(&fs, &path).unwrap().as_deref(),
            Some("version: 0\ntopic_id: jSkPXlYWRYy8DdgBBpjTtA")
        );
        assert_eq!(load_topic_id(&fs, &path).unwrap(), Some(id));
    }

    #[test]
    fn parse_errors_name_file_and_line() {
        let message = |text| parse(Path::new("/d/p"), text).unwrap_err().to_string();
        assert_eq!(message(""), "/d/p:1: expected `version: …`");
        assert_eq!(message("version: 1\n"), "/d/p:1: unknown version `1`");
        assert_eq!(message("version: 0\n"), "/d/p:2: expected `topic_id: …`");
        assert_eq!(message("version: 0\ntopic_id: AAAAAAAAAAAAAAAAAAAAAA\n"), "/d/p:2: the topic id is zero");
        assert!(message("version: 0\ntopic_id: x\n").starts_with("/d/p:2:"));
    }
}
