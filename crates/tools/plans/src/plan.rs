//! What a change does, what it destroys, and why it would be refused.

use client::{ClientError, Cluster};
use model::ErrorCode;

use crate::words::capitalized;
use crate::{Permission, Refusal};

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Plan {
    /// The change as a lower-case imperative, such as `delete topic orders`.
    pub action: String,
    /// What the change destroys, as sentences. The user must confirm a plan that has any.
    pub losses: Vec<String>,
    /// Consequences that destroy nothing, as sentences.
    pub warnings: Vec<String>,
    pub refusal: Option<Refusal>,
}

impl Plan {
    pub fn new(action: impl Into<String>) -> Self {
        Self { action: action.into(), ..Self::default() }
    }

    pub fn destroys(&mut self, sentence: impl Into<String>) {
        self.losses.push(sentence.into());
    }

    pub fn warn(&mut self, sentence: impl Into<String>) {
        self.warnings.push(sentence.into());
    }

    /// Refuses the change. The first reason is kept.
    pub fn refuse(&mut self, code: ErrorCode, message: impl Into<String>) {
        self.refusal.get_or_insert_with(|| Refusal { code, message: message.into() });
    }

    /// Refuses the change if the brokers report that the user lacks `permission`.
    pub async fn require(&mut self, cluster: &Cluster, permission: Permission<'_>) {
        if self.refusal.is_none() {
            self.refusal = permission.refusal(cluster).await;
        }
    }

    /// Returns the value of a check whose failure is no reason to refuse, or warns that `what` is unknown.
    pub fn known<T>(&mut self, what: &str, result: Result<T, ClientError>) -> Option<T> {
        result.map_err(|error| self.warn(format!("Failed to check {what}: {error}."))).ok()
    }

    /// Like [`Self::known`], for a detail that is silently left out if the user may not see it, or the brokers lack it.
    pub fn detail<T>(&mut self, what: &str, result: Result<T, ClientError>) -> Option<T> {
        match result.as_ref().err().and_then(ClientError::code) {
            Some(ErrorCode::ClusterAuthorizationFailed | ErrorCode::UnsupportedVersion) => None,
            _ => self.known(what, result),
        }
    }

    /// Adds the consequences of a change that is part of this one.
    pub fn include(&mut self, part: Self) {
        self.losses.extend(part.losses);
        self.warnings.extend(part.warnings);
        self.refusal = self.refusal.take().or(part.refusal);
    }

    #[must_use]
    pub fn is_destructive(&self) -> bool {
        !self.losses.is_empty()
    }

    /// Returns the question that confirms the change: `Delete topic orders?`
    #[must_use]
    pub fn question(&self) -> String {
        format!("{}?", capitalized(&self.action))
    }
}
