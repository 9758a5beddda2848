//! A controller on top of an in-memory quorum.

use std::sync::Arc;

use metadata::{ELIGIBLE_LEADER_REPLICAS_VERSION, MetadataImage, MetadataRecord};
use parking_lot::Mutex;
use tokio::sync::Semaphore;

use super::observing::Observers;
use super::{Controller, ControllerError, ControllerOptions};
use crate::ImagePublisher;
use crate::bootstrap::first_records;
use crate::measured::ControllerStats;
use crate::node::Node;
use crate::published::Published;
use crate::sim_quorum::{SimQuorum, SimVoter};

impl Controller {
    /// Creates a voter of a simulated quorum. It starts with no metadata; see [`Self::learn_next`]. It
    /// publishes only after [`Self::go_live`].
    #[must_use]
    pub fn simulated(
        options: ControllerOptions,
        publisher: Arc<dyn ImagePublisher>,
        quorum: &SimQuorum,
    ) -> Arc<Self> {
        let published = Arc::new(Published::new(MetadataImage::new(&*options.cluster_id), publisher));
        let voter =
            SimVoter { id: options.node_id, quorum: quorum.clone(), published: Arc::clone(&published) };
        // There is no bootstrap file, so reading it cannot fail.
        let mut first_records =
            first_records(&*options.fs, &options.metadata_log_dir, options.feature_levels)
                .unwrap_or_default();
        // Clusters run with and without this feature, so the simulation enables it by seed.
        first_records.retain(|record| {
            !matches!(record, MetadataRecord::FeatureLevel(level) if level.name == ELIGIBLE_LEADER_REPLICAS_VERSION)
        });
        Arc::new(Self {
            node: Node::Simulated(voter),
            published,
            options,
            first_records,
            command_lock: Arc::new(Semaphore::new(1)),
            ordinary_queue: Semaphore::new(1),
            sessions: Mutex::new(None),
            observers: Observers::default(),
            measured: ControllerStats::default(),
            log_survey: Mutex::default(),
        })
    }

    /// Applies the next entry that the simulated quorum has committed. Returns `false` if there is none.
    ///
    /// # Errors
    /// The records are inconsistent with the earlier ones.
    pub fn learn_next(&self) -> Result<bool, ControllerError> {
        let Node::Simulated(voter) = &self.node else { return Ok(false) };
        voter.learn_next().map(|offset| offset.is_some()).map_err(|error| ControllerError(error.to_string()))
    }
}
