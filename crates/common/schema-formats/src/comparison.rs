//! The result of a compatibility check.

use std::fmt;

/// Differences beyond this number are not recorded.
pub(crate) const DIFFERENCES_MAX: usize = 100;

/// The kind of the warning that the reader has a Protobuf field with a number that the writer reserves.
pub(crate) const RESERVED_NUMBER_REUSED: &str = "RESERVED_NUMBER_REUSED";

/// The `compatibilityPolicy` setting. It affects only JSON Schema.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Policy {
    #[default]
    Strict,
    Lenient,
}

/// Whether a reader's schema can read what was written with a writer's schema.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Comparison {
    /// Differences that make the schemas incompatible.
    pub errors: Vec<Difference>,
    /// Differences that are compatible, but change the meaning of existing data.
    pub warnings: Vec<Difference>,
}

impl Comparison {
    #[must_use]
    pub fn is_compatible(&self) -> bool {
        self.errors.is_empty()
    }

    /// Drops the warnings that do not apply if the reader is the older schema: reserving a removed field's number is good practice.
    #[must_use]
    pub fn with_older_reader(mut self) -> Self {
        self.warnings.retain(|warning| warning.kind != RESERVED_NUMBER_REUSED);
        self
    }

    pub(crate) fn error(&mut self, difference: Difference) {
        if self.errors.len() < DIFFERENCES_MAX {
            self.errors.push(difference);
        }
    }

    pub(crate) fn warn(&mut self, difference: Difference) {
        if self.warnings.len() < DIFFERENCES_MAX {
            self.warnings.push(difference);
        }
    }
}

/// One difference between two schemas. Its texts call them "the reader" and "the writer"; the caller says which is the new one.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Difference {
    /// A stable identifier, such as `READER_FIELD_MISSING_DEFAULT_VALUE`.
    pub kind: &'static str,
    /// Where it is, such as `Order.items[].price` or `#/properties/price`.
    pub path: String,
    /// The difference in words, without a final full stop.
    pub description: String,
    /// How to avoid it, in the imperative and without a final full stop.
    pub remedy: String,
}

impl fmt::Display for Difference {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {} ({}). Fix: {}.", self.path, self.description, self.kind, self.remedy)
    }
}
