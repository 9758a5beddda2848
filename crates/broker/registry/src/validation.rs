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
use futures_util::future::BoxFuture;
use metric_catalog::families::Families;
use model::record::Record;
use network::compute::{JobOptions, Lane};
use node::Node;
use node::context::Resources;
use node::schema_validation::{BatchScreen, CatchUp, Rejection, SchemaValidator, Suspect};
use replication::Topic;
use storage::log::SchemaValidation;
use storage::validate::RecordObserver;
use supervisor::Task;
use tokio::sync::Semaphore;

use crate::service::Registry;
use inspection::Findings;
use inspection::SuspectBatch;
use screen::Screen;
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

    /// See [`Suspect::inspect`].
    async fn inspect(
        self: &Arc<Self>,
        batch: SuspectBatch,
        resources: &Arc<Resources>,
        catch_up: &mut CatchUp,
    ) -> Result<(), Rejection> {
        let is_current = *catch_up == CatchUp::Done;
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
        if *catch_up == CatchUp::NotTried {
            *catch_up = self.registry.catch_up().await.map_or(CatchUp::Failed, |()| CatchUp::Done);
        }
        if *catch_up == CatchUp::Failed {
            return None;
        }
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
}

impl SchemaValidator for Validator {
    fn screen<'a>(
        self: Arc<Self>,
        topic: &'a Topic,
        settings: SchemaValidation,
    ) -> Box<dyn BatchScreen + 'a> {
        let batch = Screen::new(topic, settings, self.registry.snapshot().as_ref());
        Box::new(Validating { validator: self, batch })
    }

    fn forget_deleted_topics(&self) {
        self.statistics.retain(|id| self.node.replicas.topic_by_id(id).is_some());
    }

    fn collect(&self, families: &mut Families) {
        for topic in self.node.replicas.topics() {
            self.statistics.collect(&topic, families);
        }
    }
}

/// A batch at one stage of its validation.
struct Validating<Stage> {
    validator: Arc<Validator>,
    batch: Stage,
}

impl RecordObserver for Validating<Screen<'_>> {
    fn begin(&mut self, block_bytes: usize) {
        self.batch.begin(block_bytes);
    }

    fn observe(&mut self, record: &Record<'_>) {
        self.batch.observe(record);
    }
}

impl BatchScreen for Validating<Screen<'_>> {
    fn into_suspect(self: Box<Self>, bytes: &Bytes) -> Option<Box<dyn Suspect>> {
        let batch = self.batch.into_suspect(bytes)?;
        Some(Box::new(Validating { validator: self.validator, batch }))
    }
}

impl Suspect for Validating<SuspectBatch> {
    fn inspect<'a>(
        self: Box<Self>,
        resources: &'a Arc<Resources>,
        catch_up: &'a mut CatchUp,
    ) -> BoxFuture<'a, Result<(), Rejection>> {
        let Self { validator, batch } = *self;
        Box::pin(async move { validator.inspect(batch, resources, catch_up).await })
    }
}
