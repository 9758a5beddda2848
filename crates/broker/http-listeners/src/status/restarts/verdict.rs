//! The result of a check, in a form that can be shown with or without names.

use std::fmt;

/// A check passes if it has no reasons.
#[derive(Debug, Default)]
pub(in crate::status) struct Verdict {
    pub(super) reasons: Vec<Remark>,
    /// Facts that the operator should know, but that waiting would not change.
    pub(super) warnings: Vec<Remark>,
}

#[derive(Debug)]
pub(super) struct Remark {
    /// Contains no names or addresses.
    text: String,
    /// Only for callers that may read the metrics.
    detail: Option<String>,
}

impl Verdict {
    pub(super) fn refusal(reason: Remark) -> Self {
        Self { reasons: vec![reason], warnings: Vec::new() }
    }

    /// Returns the reasons and the warnings.
    pub(in crate::status) fn render(&self, shows_details: bool) -> (Vec<String>, Vec<String>) {
        let render = |remark: &Remark| match remark.detail.as_ref().filter(|_| shows_details) {
            Some(detail) => format!("{}: {detail}", remark.text),
            None => remark.text.clone(),
        };
        (self.reasons.iter().map(render).collect(), self.warnings.iter().map(render).collect())
    }
}

impl Remark {
    pub(super) fn new(text: impl Into<String>) -> Self {
        Self { text: text.into(), detail: None }
    }

    pub(super) fn with_detail(self, detail: impl fmt::Display) -> Self {
        Self { detail: Some(detail.to_string()), ..self }
    }
}
