//! Holds the latest image and publishes its changes.

use std::fmt;
use std::sync::Arc;

use arc_swap::ArcSwap;
use metadata::{MetadataDelta, MetadataImage, MetadataRecord, ReplayError};
use model::Offset;
use parking_lot::Mutex;
use tokio::sync::watch;

/// Acts on changes of the cluster's metadata.
pub trait ImagePublisher: Send + Sync {
    /// Called once per change, in order, before the command that caused it returns. It must not block,
    /// because all further changes wait for it.
    fn publish(&self, image: &Arc<MetadataImage>, delta: &MetadataDelta);
}

/// The one place where the image is replaced.
pub(crate) struct Published {
    image: ArcSwap<MetadataImage>,
    publisher: Arc<dyn ImagePublisher>,
    /// False while the log is being replayed, during which nothing is published; the full state is then
    /// published at once. The lock also orders publishing.
    is_live: Mutex<bool>,
    /// The image's offset, updated after the publisher has been called.
    offset: watch::Sender<Offset>,
}

impl fmt::Debug for Published {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Published").field("offset", &self.image.load().offset()).finish_non_exhaustive()
    }
}

impl Published {
    pub(crate) fn new(image: MetadataImage, publisher: Arc<dyn ImagePublisher>) -> Self {
        let offset = watch::Sender::new(image.offset());
        Self { image: ArcSwap::from_pointee(image), publisher, is_live: Mutex::new(false), offset }
    }

    pub(crate) fn image(&self) -> Arc<MetadataImage> {
        self.image.load_full()
    }

    pub(crate) fn apply(&self, records: &[MetadataRecord], offset: Offset) -> Result<(), ReplayError> {
        let is_live = self.is_live.lock();
        let mut image = MetadataImage::clone(&self.image.load());
        let delta = image.apply(records, offset)?;
        let image = Arc::new(image);
        self.image.store(image.clone());
        if *is_live {
            self.publisher.publish(&image, &delta);
        }
        self.offset.send_replace(offset);
        Ok(())
    }

    /// Replaces the whole image with a snapshot.
    pub(crate) fn replace(&self, image: &Arc<MetadataImage>) {
        let is_live = self.is_live.lock();
        let before = self.image.swap(image.clone());
        if *is_live {
            self.publisher.publish(image, &image.delta_from(&before));
        }
        self.offset.send_replace(image.offset());
    }

    /// Returns the offset up to which every change is in the image and has been published.
    pub(crate) fn applied_offset(&self) -> Offset {
        *self.offset.borrow()
    }

    /// Waits until everything up to `offset` is in the image.
    pub(crate) async fn applied(&self, offset: Offset) {
        // The sender lives as long as `self`.
        drop(self.offset.subscribe().wait_for(|applied| *applied >= offset).await);
    }

    /// Publishes the full current state, and every change from now on.
    pub(crate) fn go_live(&self) {
        let mut is_live = self.is_live.lock();
        if *is_live {
            return;
        }
        let image = self.image();
        self.publisher.publish(&image, &image.as_delta());
        *is_live = true;
    }
}
