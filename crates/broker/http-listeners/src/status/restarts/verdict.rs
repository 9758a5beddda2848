//! The result of a check, in a form that can be shown with or without names.

use std::fmt;

/// A check passes if it has no reasons.
#[derive(Debug, Default)]
pub(in crate::status) struct Verdict {
    pub(super) reasons: Vec<Message>,
    /// Facts that the operator should know, but that waiting would not change.
    pub(super) warnings: Vec<Message>,
}

#[derive(Debug)]
pub(super) struct Message {
    /// Contains no names or addresses.
    text: String,
    /// Only for callers that may see all names.
    detail: Option<String>,
}

impl Verdict {
    pub(super) fn refusal(reason: Message) -> Self {
        Self { reasons: vec![reason], warnings: Vec::new() }
    }

    /// Returns the reasons and the warnings.
    pub(in crate::status) fn render(&self, shows_details: bool) -> (Vec<String>, Vec<String>) {
        let render = |message: &Message| match message.detail.as_ref().filter(|_| shows_details) {
            Some(detail) => format!("{}: {detail}", message.text),
            None => message.text.clone(),
        };
        (self.reasons.iter().map(render).collect(), self.warnings.iter().map(render).collect())
    }
}

impl Message {
    pub(super) fn new(text: impl Into<String>) -> Self {
        Self { text: text.into(), detail: None }
    }

    pub(super) fn with_detail(self, detail: impl fmt::Display) -> Self {
        Self { detail: Some(detail.to_string()), ..self }
    }
}
