//! The marker object that identifies a location as a store, with its cluster ID and store ID.
//!
//! An unmounted directory, a directory that is private to each broker and a wrong prefix all look like an
//! empty store. Nothing is therefore written where there is no marker, and a copy counts only in the store
//! whose ID it carries.

use std::sync::Arc;

use model::Uuid;

use super::RemoteStore;
use super::names::MARKER;
use crate::error::RemoteError;
use crate::segment::{RemoteSegment, SegmentState};

const BYTES_MAX: u64 = 4 << 10;
const CLUSTER_ID: &str = "cluster.id=";
const STORE_ID: &str = "store.id=";

impl RemoteStore {
    /// Returns the last seen store ID, or `None` if no marker has been seen since startup or it has
    /// disappeared.
    #[must_use]
    pub fn id(&self) -> Option<Uuid> {
        *self.inner.id.lock()
    }

    /// Verifies that the store belongs to this cluster and returns its ID. Every other call does this first,
    /// until it has succeeded once.
    ///
    /// # Errors
    /// `NoStore`, `OtherCluster`, or the store is unavailable.
    pub async fn check(&self) -> Result<Uuid, RemoteError> {
        match self.id() {
            Some(id) => Ok(id),
            None => self.recheck().await,
        }
    }

    /// Atomically marks an empty location as a new store with this ID, unless another broker did so first,
    /// and returns the store's ID. Call this only if nothing was ever copied, since existing copies are in a
    /// store that has a marker.
    ///
    /// If two brokers race and the store lacks conditional writes, the later marker wins. The other broker
    /// finds out when its first copy fails.
    ///
    /// # Errors
    /// Same as [`RemoteStore::check`].
    pub async fn mark(&self, id: Uuid) -> Result<Uuid, RemoteError> {
        let inner = &*self.inner;
        let content = format!("version=1\n{CLUSTER_ID}{}\n{STORE_ID}{id}\n", inner.cluster_id);
        inner.objects.write_new(&inner.objects.path([MARKER]), content.into()).await?;
        self.recheck().await
    }

    /// Verifies that all finished copies among `segments` are in this store.
    ///
    /// # Errors
    /// `OtherStore`, or the errors of [`RemoteStore::check`].
    pub async fn check_contains(&self, segments: &[Arc<RemoteSegment>]) -> Result<(), RemoteError> {
        let elsewhere = |id| {
            let mut finished = segments.iter().filter(|it| it.state == SegmentState::CopyFinished);
            finished.find(|it| it.store_id() != Some(id))
        };
        if elsewhere(self.check().await?).is_none() {
            return Ok(());
        }
        // The correct store may have been mounted since.
        let id = self.recheck().await?;
        elsewhere(id).map_or(Ok(()), |other| Err(self.other_store(id, other.store_id())))
    }

    /// Verifies that the store still has this ID.
    pub(super) async fn check_id_unchanged(&self, id: Uuid) -> Result<(), RemoteError> {
        let found = self.recheck().await?;
        if found == id { Ok(()) } else { Err(self.other_store(found, Some(id))) }
    }

    /// Like [`RemoteStore::check`], but always rereads the marker: a directory may have been unmounted or
    /// replaced since.
    ///
    /// # Errors
    /// Same as [`RemoteStore::check`].
    pub async fn recheck(&self) -> Result<Uuid, RemoteError> {
        let found = self.read_marker().await;
        match &found {
            Ok(id) => *self.inner.id.lock() = Some(*id),
            // A slow or unreachable store still holds its copies.
            Err(error) if error.is_temporary() => {}
            Err(_) => *self.inner.id.lock() = None,
        }
        found
    }

    async fn read_marker(&self) -> Result<Uuid, RemoteError> {
        let inner = &*self.inner;
        let path = inner.objects.path([MARKER]);
        let content = match inner.objects.read_whole(&path, BYTES_MAX).await {
            Err(RemoteError::Missing { .. }) => {
                let address = inner.objects.address().to_owned();
                return Err(RemoteError::NoStore { address, marker: path.to_string() });
            }
            content => content?,
        };
        let content = String::from_utf8_lossy(&content);
        let value = |name| content.lines().find_map(|line| line.strip_prefix(name));
        let found =
            value(CLUSTER_ID).ok_or_else(|| RemoteError::damaged(&path, "the marker has no cluster id"))?;
        if found != inner.cluster_id {
            return Err(RemoteError::OtherCluster {
                address: inner.objects.address().to_owned(),
                marker: path.to_string(),
                found: found.chars().filter(|c| !c.is_control()).take(100).collect(),
                cluster_id: inner.cluster_id.clone(),
            });
        }
        let id = value(STORE_ID).and_then(|id| id.parse().ok());
        id.ok_or_else(|| RemoteError::damaged(&path, "the marker has no store id"))
    }

    fn other_store(&self, found: Uuid, expected: Option<Uuid>) -> RemoteError {
        let expected = expected.map_or_else(|| "one without an id".to_owned(), |id| id.to_string());
        RemoteError::OtherStore { address: self.inner.objects.address().to_owned(), found, expected }
    }
}
