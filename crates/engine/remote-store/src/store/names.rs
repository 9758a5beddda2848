//! The names of objects.
//!
//! ```text
//! <prefix>/ottla-cluster-id
//! <prefix>/<topic>-<topic id>/<partition>/<start offset, 20 digits>-<segment id>.log
//!                                                                               .indexes
//! ```

use model::{Offset, Uuid};
use object_store::path::Path;

use super::{Inner, StoredTopic};
use crate::segment::RemoteSegment;
use crate::topic_id_partition::TopicIdPartition;

pub(super) const MARKER: &str = "ottla-cluster-id";
pub(super) const LOG: &str = "log";
pub(super) const INDEXES: &str = "indexes";
/// Length of an ID in text form.
const ID_CHARS: usize = 22;

impl Inner {
    pub(super) fn path_of(
        &self,
        partition: &TopicIdPartition,
        segment: &RemoteSegment,
        suffix: &str,
    ) -> Path {
        let name = format!("{:020}-{}.{suffix}", segment.start_offset.0, segment.id);
        self.folder_of(partition).join(name)
    }

    pub(super) fn folder_of(&self, partition: &TopicIdPartition) -> Path {
        let topic = StoredTopic { topic_id: partition.topic_id, topic: partition.topic.to_string() };
        self.folder_of_topic(&topic).join(partition.partition.to_string())
    }

    pub(super) fn folder_of_topic(&self, topic: &StoredTopic) -> Path {
        self.objects.path([&*format!("{}-{}", topic.topic, topic.topic_id)])
    }
}

/// Parses a segment's start offset and ID from an object name. Returns `None` if the object is not ours.
pub(super) fn segment_of(path: &Path) -> Option<(Offset, Uuid)> {
    let (name, suffix) = path.filename()?.split_once('.')?;
    let (offset, id) = name.split_once('-')?;
    let is_ours = [LOG, INDEXES].contains(&suffix) && offset.len() == 20;
    is_ours.then(|| Some((Offset(offset.parse().ok()?), id.parse().ok()?)))?
}

/// Parses the topic from a folder name. Returns `None` if the folder is not ours.
pub(super) fn topic_of(folder: &str) -> Option<StoredTopic> {
    let (topic, id) = folder.split_at_checked(folder.len().checked_sub(ID_CHARS)?)?;
    let topic = topic.strip_suffix('-').filter(|topic| !topic.is_empty())?;
    Some(StoredTopic { topic_id: id.parse().ok()?, topic: topic.to_owned() })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn object_names_identify_their_topic_and_segment() {
        let id = Uuid([0xfb; 16]);
        let path = Path::from(format!("a/b/00000000000000000042-{id}.indexes"));
        assert_eq!(segment_of(&path), Some((Offset(42), id)), "the id has a dash in it");
        for other in ["ottla-cluster-id", "x.log", "00000000000000000042-x.log"] {
            assert_eq!(segment_of(&Path::from(other)), None);
        }
        let topic = topic_of(&format!("my-topic-{id}")).unwrap();
        assert_eq!((topic.topic.as_str(), topic.topic_id), ("my-topic", id));
        assert_eq!(topic_of("lost+found"), None);
    }
}
