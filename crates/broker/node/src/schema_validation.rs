//! The interface through which the produce path has records validated, without depending on the schema registry.

use std::fmt::Debug;
use std::sync::Arc;

use bytes::Bytes;
use futures_util::future::BoxFuture;
use metric_catalog::families::Families;
use model::record::Record;
use replication::Topic;
use storage::log::SchemaValidation;
use storage::validate::{InvalidBatch, RecordObserver};

use crate::context::Resources;

/// The schema validation of one broker.
pub trait SchemaValidator: Debug + Send + Sync {
    /// Returns the observer for the pass over one batch of `topic`.
    fn screen<'a>(self: Arc<Self>, topic: &'a Topic, settings: SchemaValidation)
    -> Box<dyn BatchScreen + 'a>;

    /// Drops the counters of deleted topics. Call this periodically.
    fn forget_deleted_topics(&self);

    /// Sets the metrics of the topics that validate, or did so earlier.
    fn collect(&self, families: &mut Families);
}

/// The cheap checks of one batch, made in the broker's one pass over its records.
pub trait BatchScreen: RecordObserver + Send {
    /// Returns `None` if the pass has cleared the batch, whose encoding is `bytes`.
    fn into_suspect(self: Box<Self>, bytes: &Bytes) -> Option<Box<dyn Suspect>>;
}

impl RecordObserver for Box<dyn BatchScreen + '_> {
    fn begin(&mut self, block_bytes: usize) {
        (**self).begin(block_bytes);
    }

    fn observe(&mut self, record: &Record<'_>) {
        (**self).observe(record);
    }
}

/// A batch that its [`BatchScreen`] did not clear.
pub trait Suspect: Send {
    /// Judges the batch. The future yields before it does any work, and must then be continued in the compute pool.
    /// Audit mode has no errors.
    fn inspect<'a>(
        self: Box<Self>,
        resources: &'a Arc<Resources>,
        catch_up: &'a mut CatchUp,
    ) -> BoxFuture<'a, Result<(), Rejection>>;
}

/// Why a batch must not be appended.
#[derive(Debug)]
pub enum Rejection {
    Invalid(InvalidBatch),
    /// The batch has an id that only the registry's leader could judge. The producer should retry.
    Unavailable,
}

/// The result of a request's catch-up. All its batches share it, so a request waits for the registry at most once.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum CatchUp {
    #[default]
    NotTried,
    Done,
    Failed,
}
