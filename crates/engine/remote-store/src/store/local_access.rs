//! Keeps other users out of a store that is a directory. The library creates files with the umask, so the directories above them are closed.

use std::path::Path;

use storage::fs::access;
use supervisor::Task;

use super::names::topic_of;
use super::{Inner, RemoteStore};
use crate::topic_id_partition::TopicIdPartition;

impl RemoteStore {
    /// Removes other users' access to a store that is a directory, or else to the folders of its topics. It blocks on the disk.
    pub fn restrict_local_access(&self) {
        let Some(root) = self.inner.writable_folder() else { return };
        match access::restrict_root(root, |name| topic_of(name).is_some()) {
            Ok(topics) => access::restrict_entries(root, &topics),
            Err(error) => {
                tracing::warn!(dir = %root.display(), %error, "failed to remove other users' access to remote storage");
            }
        }
    }
}

impl Inner {
    fn writable_folder(&self) -> Option<&Path> {
        self.objects.folder().filter(|_| !self.objects.is_read_only())
    }

    /// Creates the folder of a partition's topic without access for others, in case the store's directory is open. An error is left for the upload to report.
    pub(super) async fn create_local_folder(&self, partition: &TopicIdPartition) {
        let Some(root) = self.writable_folder() else { return };
        let folder = self.folder_of(partition);
        let Some(topic) = folder.parts().next().map(|name| root.join(name.as_ref())) else { return };
        let create = move || access::create_dir(&topic).and_then(|()| access::restrict(&topic));
        drop(Task::isolated("remote-upload").spawn_blocking(create).await);
    }
}
