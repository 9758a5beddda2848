//! Validates produced records against the registry.
//!
//! ```text
//! batch ─▶ Screen, in the broker's one pass over the records ──every id is the topic's──▶ append
//!            └─ payloads to check, a schema to parse, or a fault ─▶ inspection in the compute pool ─▶ append or reject
//!                                                                     └─ unknown id ─▶ catch up, inspect again
//! ```
//!
//! A broker's view of the registry may lag, so an id is refused only after a catch-up that began after the request arrived. In audit
//! mode that happens in the background.

mod checker;
mod fault;
mod inspection;
mod screen;
mod statistics;

use std::sync::Arc;

use bytes::Bytes;
use metric_catalog::families::Families;
use network::compute::{JobOptions, Lane};
use node::Node;
use node::context::Resources;
use replication::Topic;
use storage::log::SchemaValidation;
use storage::validate::InvalidBatch;
use supervisor::Task;
use tokio::sync::Semaphore;

use crate::service::{Registry, Unavailable};
use inspection::Findings;
pub use inspection::SuspectBatch;
pub use screen::Screen;
use statistics::Statistics;

/// Total size of the batches that audit mode keeps while it waits for the registry. Further ones are counted as unchecked.
const DEFERRED_BYTES_MAX: u32 = 8 << 20;
/// The least that a deferred batch counts for, which covers its task.
const DEFERRED_BYTES_MIN: u32 = 8 << 10;

/// The schema validation of one broker.
#[derive(Debug)]
pub struct Validator {
    node: Arc<Node>,
    registry: Arc<Registry>,
    statistics: Statistics,
    deferred_bytes: Arc<Semaphore>,
}

/// Why a batch must not be appended.
#[derive(Debug)]
pub enum Rejection {
    Invalid(InvalidBatch),
    /// The batch has an id that only the registry's leader could judge. The producer should retry.
    Unavailable,
}

/// The result of a request's catch-up. All its batches share it, so a request waits for the registry at most once.
#[derive(Debug, Default)]
pub struct CatchUp(Option<Result<(), Unavailable>>);

impl Validator {
    #[must_use]
    pub fn new(node: &Arc<Node>, registry: &Arc<Registry>) -> Arc<Self> {
        Arc::new(Self {
            node: Arc::clone(node),
            registry: Arc::clone(registry),
            statistics: Statistics::default(),
            deferred_bytes: Arc::new(Semaphore::new(DEFERRED_BYTES_MAX as usize)),
        })
    }

    /// Returns the observer for the pass over one batch of `topic`.
    #[must_use]
    pub fn screen<'a>(&self, topic: &'a Topic, settings: SchemaValidation) -> Screen<'a> {
        Screen::new(topic, settings, self.registry.snapshot().as_ref())
    }

    /// Judges a batch that its [`Screen`] did not clear. The future yields before it does any work, and must then be
    /// continued in the compute pool.
    ///
    /// # Errors
    /// See [`Rejection`]. Audit mode has no errors.
    pub async fn inspect(
        self: &Arc<Self>,
        batch: SuspectBatch,
        resources: &Arc<Resources>,
        catch_up: &mut CatchUp,
    ) -> Result<(), Rejection> {
        let is_current = catch_up.0 == Some(Ok(()));
        let findings = match batch.inspect(self.registry.snapshot(), is_current, resources).await {
            Some(findings) => Some(findings),
            None if batch.settings.is_audit => {
                self.audit_later(batch, resources);
                return Ok(());
            }
            None => self.inspect_after_catch_up(&batch, resources, catch_up).await,
        };
        self.statistics.record(&batch, findings.as_ref());
        match findings {
            _ if batch.settings.is_audit => Ok(()),
            Some(findings) => findings.into_error().map(Rejection::Invalid).map_or(Ok(()), Err),
            None => Err(Rejection::Unavailable),
        }
    }

    /// Returns `None` if the registry is unavailable.
    async fn inspect_after_catch_up(
        &self,
        batch: &SuspectBatch,
        resources: &Resources,
        catch_up: &mut CatchUp,
    ) -> Option<Findings> {
        if catch_up.0.is_none() {
            catch_up.0 = Some(self.registry.catch_up().await);
        }
        catch_up.0?.ok()?;
        batch.inspect(self.registry.snapshot(), true, resources).await
    }

    fn audit_later(self: &Arc<Self>, mut batch: SuspectBatch, resources: &Arc<Resources>) {
        let bytes = u32::try_from(batch.bytes.len()).unwrap_or(u32::MAX);
        let bytes = bytes.clamp(DEFERRED_BYTES_MIN, DEFERRED_BYTES_MAX);
        let Ok(permit) = Arc::clone(&self.deferred_bytes).try_acquire_many_owned(bytes) else {
            return self.statistics.record(&batch, None);
        };
        // The bytes are a slice of the request's frame, and the resources hold the request's memory. Neither may outlive it.
        batch.bytes = Bytes::copy_from_slice(&batch.bytes);
        let (validator, resources) = (Arc::clone(self), resources.detached());
        let of_job = Arc::clone(&resources);
        let job = Box::pin(async move {
            let findings = validator.inspect_after_catch_up(&batch, &of_job, &mut CatchUp::default()).await;
            validator.statistics.record(&batch, findings.as_ref());
            drop(permit);
        });
        Task::isolated("schema-audit")
            .spawn(resources.offload(JobOptions { lane: Lane::Heavy, needs_response_memory: false }, job));
    }

    /// Drops the counters of deleted topics. Call this periodically.
    pub fn forget_deleted_topics(&self) {
        self.statistics.retain(|id| self.node.replicas.topic_by_id(id).is_some());
    }

    /// Sets the metrics of the topics that validate, or did so earlier.
    pub fn collect(&self, families: &mut Families) {
        for topic in self.node.replicas.topics() {
            self.statistics.collect(&topic, families);
        }
    }
}
