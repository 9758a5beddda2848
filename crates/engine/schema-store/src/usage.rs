//! Counts the memory of what is stored, and refuses changes that would exceed its [limits](crate::memory).

use rpds::RedBlackTreeMapSync;

use crate::error::{Error, Quoted};
use crate::memory::{Limits, Size};
use crate::subject::Subject;

/// Estimated size of a version, config, mode or context in the indexes, without its name and content.
const ENTRY_BYTES: usize = 512;

/// Estimated sizes in bytes.
#[derive(Clone, Debug, Default)]
pub(crate) struct Usage {
    total: usize,
    /// By the topic whose ACLs apply, in all contexts. No entry is 0.
    by_topic: RedBlackTreeMapSync<Box<str>, usize>,
    contexts: usize,
}

/// The size of a version, config or mode.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Cost {
    /// What it adds to the total. A schema that another version has too counts only once.
    total: usize,
    /// What it adds to its topic's share.
    topic: usize,
}

impl Cost {
    pub(crate) fn new(subject: &Subject, content_bytes: usize) -> Self {
        let bytes = ENTRY_BYTES + subject.as_str().len() + content_bytes;
        Self { total: bytes, topic: bytes }
    }

    /// Adds a schema, which other versions may have too.
    pub(crate) fn with_schema(self, bytes: usize, is_shared: bool) -> Self {
        Self { total: self.total + if is_shared { 0 } else { bytes }, topic: self.topic + bytes }
    }

    /// Returns the cost of replacing `old` with this.
    pub(crate) fn replacing(self, old: Self) -> Self {
        Self { total: self.total.saturating_sub(old.total), topic: self.topic.saturating_sub(old.topic) }
    }
}

impl Usage {
    pub(crate) fn add(&mut self, subject: &Subject, cost: Cost) {
        self.total += cost.total;
        self.by_topic.insert_mut(subject.topic().into(), self.of_topic(subject) + cost.topic);
    }

    pub(crate) fn remove(&mut self, subject: &Subject, cost: Cost) {
        self.total -= cost.total;
        match self.of_topic(subject) - cost.topic {
            0 => _ = self.by_topic.remove_mut(subject.topic()),
            bytes => self.by_topic.insert_mut(subject.topic().into(), bytes),
        }
    }

    pub(crate) fn add_context(&mut self, name: &str) {
        self.contexts += ENTRY_BYTES + name.len();
    }

    fn of_topic(&self, subject: &Subject) -> usize {
        self.by_topic.get(subject.topic()).copied().unwrap_or(0)
    }

    pub(crate) fn require_room(&self, limits: Limits, subject: &Subject, cost: Cost) -> Result<(), Error> {
        let (of_topic, total) = (self.of_topic(subject) + cost.topic, self.total + cost.total);
        let (what, bytes, limit) = if cost.topic > 0 && of_topic > limits.share_bytes() {
            (format!("the subjects of topic {}", Quoted(subject.topic())), of_topic, limits.share_bytes())
        } else if cost.total > 0 && total > limits.stored_bytes() {
            ("all subjects".to_owned(), total, limits.stored_bytes())
        } else {
            return Ok(());
        };
        Err(Error::schema_too_large(format!(
            "{what} would take {} of each broker's memory, and the limit is {}: delete old versions permanently, or \
             raise ottla.memory.budget.bytes",
            Size(bytes),
            Size(limit)
        )))
    }

    pub(crate) fn require_room_for_context(&self, limits: Limits) -> Result<(), Error> {
        if self.contexts < limits.share_bytes() {
            return Ok(());
        }
        Err(Error::schema_too_large(
            "too many contexts have been created: use an existing one, or raise ottla.memory.budget.bytes",
        ))
    }

    /// Returns the total, and the number of topics that have a part in it.
    #[cfg(test)]
    pub(crate) fn summary(&self) -> (usize, usize) {
        (self.total, self.by_topic.size())
    }
}
