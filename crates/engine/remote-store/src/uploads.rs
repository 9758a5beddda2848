//! Time limits and checksums of upload requests.
//!
//! The HTTP client does not report upload progress, so a slow link looks like a store that never responds. The time limit starts
//! short and doubles after each timeout: a lost response costs seconds, and a slow link still succeeds after a few attempts.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU32, Ordering};
use std::time::Duration;

use object_store::ObjectStore;
use object_store::path::Path;
use tokio::time::{Instant, timeout};

use crate::error::{RemoteError, http_status};

/// 32 times the first limit exceeds the HTTP client's own limit for a request.
const DOUBLINGS_MAX: u32 = 5;
/// Every this many bytes add a second to the first limit.
const BYTES_PER_SECOND: usize = 1 << 20;

pub(crate) struct Uploads {
    with_checksums: Arc<dyn ObjectStore>,
    without_checksums: Arc<dyn ObjectStore>,
    rejects_checksums: AtomicBool,
    /// Time limit of a request without a body. `None` for a local folder, whose writes cannot be cancelled.
    first_limit: Option<Duration>,
    doublings: AtomicU32,
}

impl Uploads {
    /// Takes two clients of the same bucket, of which the first sends checksums.
    pub(crate) fn new(
        with_checksums: Arc<dyn ObjectStore>,
        without_checksums: Arc<dyn ObjectStore>,
        first_limit: Option<Duration>,
    ) -> Arc<Self> {
        let (rejects_checksums, doublings) = Default::default();
        Arc::new(Self { with_checksums, without_checksums, rejects_checksums, first_limit, doublings })
    }

    /// Returns the client for the next upload.
    pub(crate) fn client(&self) -> Arc<dyn ObjectStore> {
        let rejects_checksums = self.rejects_checksums.load(Ordering::Relaxed);
        Arc::clone(if rejects_checksums { &self.without_checksums } else { &self.with_checksums })
    }

    /// Awaits a request with a body of `bytes` bytes, within the current time limit.
    pub(crate) async fn send<T>(
        &self,
        path: &Path,
        bytes: usize,
        request: impl Future<Output = object_store::Result<T>>,
    ) -> Result<T, RemoteError> {
        self.within_limit(path, bytes, request).await?.map_err(|error| self.failed(path, &error))
    }

    /// Like [`Self::send`], but leaves the store's error to the caller. The outer error is a timeout.
    pub(crate) async fn within_limit<T>(
        &self,
        path: &Path,
        bytes: usize,
        request: impl Future<Output = T>,
    ) -> Result<T, RemoteError> {
        let Some(first_limit) = self.first_limit else { return Ok(request.await) };
        let first_limit = first_limit + Duration::from_secs((bytes / BYTES_PER_SECOND) as u64);
        let doublings = self.doublings.load(Ordering::Relaxed);
        let (limit, started) = (first_limit * (1 << doublings), Instant::now());
        let Ok(response) = timeout(limit, request).await else {
            // Requests that time out together count once.
            self.doublings.fetch_max((doublings + 1).min(DOUBLINGS_MAX), Ordering::Relaxed);
            let reason = format!("no response within {limit:?}");
            return Err(RemoteError::Unavailable { action: "write", object: path.to_string(), reason });
        };
        // A small request says nothing about the speed of the link.
        if bytes >= BYTES_PER_SECOND && started.elapsed() < limit / 4 {
            self.doublings.fetch_min(doublings.saturating_sub(1), Ordering::Relaxed);
        }
        Ok(response)
    }

    /// Converts the error of an upload. If the store does not support checksums, later uploads go without.
    pub(crate) fn failed(&self, path: &Path, error: &object_store::Error) -> RemoteError {
        let failure = RemoteError::of("write", path, error);
        let is_about_checksums = match (&failure, http_status(error)) {
            (_, Some(501)) => true,
            (RemoteError::Refused { reason, .. }, Some(400)) => {
                reason.replace(path.as_ref(), "").to_ascii_lowercase().contains("checksum")
            }
            _ => false,
        };
        if is_about_checksums && !self.rejects_checksums.swap(true, Ordering::Relaxed) {
            tracing::warn!(error = %failure, "the object store rejects checksums; uploading without them from now on");
        }
        failure
    }
}
