//! The topics that a member is authorised to describe; its patterns match no others. The server evaluates the
//! ACLs. The shard queries it topic by topic, and only while it resolves a pattern.

use std::fmt;
use std::sync::Arc;

type MayDescribe = dyn Fn(&str) -> bool + Send + Sync;

/// The default allows all topics, as when there is no authorizer.
#[derive(Clone, Default)]
pub struct VisibleTopics(Option<Arc<MayDescribe>>);

impl VisibleTopics {
    /// Allows only the topics for which `may_describe` returns true.
    pub fn only(may_describe: impl Fn(&str) -> bool + Send + Sync + 'static) -> Self {
        Self(Some(Arc::new(may_describe)))
    }

    pub(super) fn has(&self, topic: &str) -> bool {
        self.0.as_ref().is_none_or(|may_describe| may_describe(topic))
    }
}

impl fmt::Debug for VisibleTopics {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(if self.0.is_some() { "by rights" } else { "all" })
    }
}

impl PartialEq for VisibleTopics {
    fn eq(&self, other: &Self) -> bool {
        match (&self.0, &other.0) {
            (Some(ours), Some(theirs)) => Arc::ptr_eq(ours, theirs),
            (None, None) => true,
            _ => false,
        }
    }
}
