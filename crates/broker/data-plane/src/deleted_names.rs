//! The names of recently deleted topics. A producer may continue its sequence numbers in a new topic with such a name.

use std::sync::Arc;

use indexmap::IndexSet;
use parking_lot::Mutex;

/// When this many names are known, the older half is forgotten.
const NAMES_MAX: usize = 1 << 14;

/// Topic names, in the order of their deletion.
#[derive(Debug, Default)]
pub(crate) struct DeletedNames(Mutex<IndexSet<Arc<str>>>);

impl DeletedNames {
    pub(crate) fn insert(&self, name: &Arc<str>) {
        let mut names = self.0.lock();
        if names.len() == NAMES_MAX {
            names.drain(..NAMES_MAX / 2);
        }
        names.insert(Arc::clone(name));
    }

    pub(crate) fn contains(&self, name: &str) -> bool {
        self.0.lock().contains(name)
    }
}
