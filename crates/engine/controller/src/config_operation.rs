//! The ways in which one setting can change.

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ConfigOperation {
    Set,
    /// Removes the value. A topic falls back to its [inherited layer](crate::TopicLayers).
    Delete,
    Append,
    Subtract,
    /// Like `Set`, but stores the value in a topic's inherited layer. Without a value, it moves the current one there.
    Inherit,
    /// Like `Delete`, but also replaces a topic's inherited value with its tenant's default, or removes it.
    Reset,
}
