//! Reasons why a topology cannot run, temporarily or permanently.

use model::ApiError;

use crate::group::streams::status::Status;

#[derive(Clone, Debug, PartialEq, Eq)]
pub(in crate::group) struct Problem {
    pub(in crate::group) status: Status,
    pub(in crate::group) detail: String,
}

/// The reason why a topology could not be configured.
#[derive(Debug)]
pub(super) enum Refusal {
    /// The cluster's current topics are unsuitable, but that can change.
    Topics(Problem),
    /// The topology can never run.
    Topology(ApiError),
}

impl Refusal {
    pub(super) fn topics(status: Status, detail: String) -> Self {
        Self::Topics(Problem { status, detail })
    }
}

impl From<ApiError> for Refusal {
    fn from(error: ApiError) -> Self {
        Self::Topology(error)
    }
}
