//! Common structure of the five share state APIs, used by both client and server. They differ only in the
//! per-partition request and result (`partitions.rs`).

use std::fmt::Debug;
use std::sync::Arc;

use coordinator::share::{
    FailedJobs, SharePartitionKey, ShareRequest, ShareResponse, ShareState, StateSummary,
};
use model::{ApiError, Uuid};
use protocol::messages::{
    delete_share_group_state as delete, initialize_share_group_state as initialize,
    read_share_group_state as read, read_share_group_state_summary as read_summary,
    write_share_group_state as write,
};
use protocol::{Request, Str, UnknownTags};

/// A coordinator's result for one share partition.
pub(crate) type Answer = Result<StateReply, ApiError>;

#[derive(Clone, Debug, PartialEq)]
pub(crate) enum StateReply {
    Done,
    State(ShareState),
    Summary(StateSummary),
    Failed(Arc<FailedJobs>),
}

impl StateReply {
    /// Returns `None` if the response is not about a single share partition.
    pub(crate) fn of(response: ShareResponse) -> Option<Answer> {
        match response {
            ShareResponse::Done(done) => Some(done.map(|()| Self::Done)),
            ShareResponse::Read(state) => Some(state.map(Self::State)),
            ShareResponse::ReadSummary(summary) => Some(summary.map(Self::Summary)),
            ShareResponse::ReadFailed(jobs) => Some(Ok(Self::Failed(jobs))),
            ShareResponse::ListFailed(_) | ShareResponse::RedundantOffset(_) => None,
        }
    }
}

/// By topic id, in the order of the request.
pub(crate) type ByTopic<T> = Vec<(Uuid, Vec<T>)>;

/// One of the five share state APIs.
pub(crate) trait StateApi: Request + Send + Sync {
    type Partition: PartitionRequest;
    type Result: PartitionResponse;
    /// The version used between brokers.
    const VERSION: i16;
    /// Prefix of the error message when the request did not reach the coordinator.
    const FAILURE: &'static str;

    fn new(group_id: Str, topics: ByTopic<Self::Partition>) -> Self;
    fn into_parts(self) -> (Str, ByTopic<Self::Partition>);
    fn response(results: ByTopic<Self::Result>) -> Self::Response;
    fn results(response: Self::Response) -> ByTopic<Self::Result>;
}

/// The per-partition part of a request.
pub(crate) trait PartitionRequest: Clone + Debug + Send + Sync + 'static {
    fn index(&self) -> i32;

    /// # Errors
    /// The partition data is invalid.
    fn request(self, key: SharePartitionKey) -> Result<ShareRequest, ApiError>;
}

/// The per-partition part of a response.
pub(crate) trait PartitionResponse: Send + 'static {
    fn of(index: i32, answer: Answer) -> Self;
    fn index(&self) -> i32;
    fn answer(self) -> Answer;
}

macro_rules! state_apis {
    ($($module:ident: $request:ident of $topic:ident, $response:ident of $result:ident,
        version $version:literal, $failure:literal;)*) => {$(
        impl StateApi for $module::$request {
            type Partition = $module::PartitionData;
            type Result = $module::PartitionResult;
            const VERSION: i16 = $version;
            const FAILURE: &'static str = $failure;

            fn new(group_id: Str, topics: ByTopic<Self::Partition>) -> Self {
                let unknown_tags = UnknownTags::default;
                let topic = |(topic_id, partitions)| {
                    $module::$topic { topic_id, partitions, unknown_tags: unknown_tags() }
                };
                let topics = topics.into_iter().map(topic).collect();
                Self { group_id, topics, unknown_tags: unknown_tags() }
            }

            fn into_parts(self) -> (Str, ByTopic<Self::Partition>) {
                let topics = self.topics.into_iter().map(|topic| (topic.topic_id, topic.partitions));
                (self.group_id, topics.collect())
            }

            fn response(results: ByTopic<Self::Result>) -> Self::Response {
                let unknown_tags = UnknownTags::default;
                let result = |(topic_id, partitions)| {
                    $module::$result { topic_id, partitions, unknown_tags: unknown_tags() }
                };
                let results = results.into_iter().map(result).collect();
                $module::$response { results, unknown_tags: unknown_tags() }
            }

            fn results(response: Self::Response) -> ByTopic<Self::Result> {
                response.results.into_iter().map(|topic| (topic.topic_id, topic.partitions)).collect()
            }
        }
    )*};
}

state_apis! {
    initialize: InitializeShareGroupStateRequest of InitializeStateData,
        InitializeShareGroupStateResponse of InitializeStateResult,
        version 0, "Unable to initialize share group state";
    read: ReadShareGroupStateRequest of ReadStateData, ReadShareGroupStateResponse of ReadStateResult,
        version 0, "Unable to read share group state";
    write: WriteShareGroupStateRequest of WriteStateData, WriteShareGroupStateResponse of WriteStateResult,
        version 1, "Unable to write share group state";
    delete: DeleteShareGroupStateRequest of DeleteStateData, DeleteShareGroupStateResponse of DeleteStateResult,
        version 0, "Unable to delete share group state";
    read_summary: ReadShareGroupStateSummaryRequest of ReadStateSummaryData,
        ReadShareGroupStateSummaryResponse of ReadStateSummaryResult,
        version 1, "Unable to read share group state summary";
}
