//! Findings that are shown together.

use crate::{Finding, Severity};

/// Root causes, and the findings that follow from them.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Problem {
    /// Never empty. Several causes share a problem if they share a consequence.
    pub causes: Vec<Finding>,
    pub consequences: Vec<Finding>,
}

impl Problem {
    /// Returns the words that introduce the consequences. A client's trouble is not known to be the cause of its group's findings.
    #[must_use]
    pub fn heading(&self) -> &'static str {
        if self.causes.iter().all(|cause| cause.groups.is_empty()) {
            "As a result"
        } else {
            "In the same group"
        }
    }

    /// Returns the causes, then the consequences.
    pub fn findings(&self) -> impl Iterator<Item = &Finding> {
        self.causes.iter().chain(&self.consequences)
    }

    /// Returns the most urgent severity of the causes and the consequences.
    #[must_use]
    pub fn severity(&self) -> Severity {
        self.findings().map(|finding| finding.severity).min().unwrap_or(Severity::Warning)
    }
}
