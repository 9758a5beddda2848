//! ElectLeaders, versions 0 to 2.
//!
//! Version 1 (KIP-460) adds unclean elections. A null partition list means all partitions; those that need no
//! election are then omitted from the response. An unclean election waits for the brokers to report their log ends.
//!
//! A tagged field that Kafka does not have asks for a preview of unclean elections instead. Another consents to abandoning records in
//! remote storage.

use std::ops::RangeInclusive;

use controller::ElectionType;
use model::{ApiError, ErrorCode};
use network::connection::Reply;
use node::context::RequestContext;
use node::responses::entries::truncate_topic_name;
use node::responses::errors::code_and_message;
use node::responses::response_budget::ResponseBudget;
use protocol::messages::elect_leaders::{
    ElectLeadersRequest, ElectLeadersResponse, PartitionResult, ReplicaElectionResult,
};
use protocol::tags;
use protocol::unclean_election::{ElectionPreview, ElectionPreviews, PARTITIONS_MAX};
use protocol::{Decoder, Str};

pub(super) const VERSIONS: RangeInclusive<i16> = 0..=2;
/// Estimated memory for one partition while it is processed and answered, without its topic's name.
const PARTITION_BYTES: usize = 256;

pub(super) fn handle(context: RequestContext, input: Decoder) -> protocol::wire::Result<Reply> {
    context.answer_later(input, elect)
}

async fn elect(context: RequestContext, request: ElectLeadersRequest) -> ElectLeadersResponse {
    if request.unknown_tags.has(tags::ELECTION_PREVIEWS) {
        let mut response = ElectLeadersResponse::default();
        match preview(&context, request.unknown_tags.read(tags::ELECTION_PREVIEWS)).await {
            Ok(previews) => response.unknown_tags.set(tags::ELECTION_PREVIEWS, &previews),
            Err(error) => response.error_code = error.code(),
        }
        return response;
    }
    let named = request.topic_partitions.as_ref().map(|topics| {
        let topics = topics.iter().map(|topic| (topic.topic.clone(), topic.partitions.clone()));
        topics.collect::<Vec<_>>()
    });
    let are_all = named.is_none();
    let election = match request.election_type {
        0 => ElectionType::Preferred,
        1 if request.unknown_tags.has(tags::ABANDON_REMOTE) => ElectionType::UncleanAbandoningRemote,
        1 => ElectionType::Unclean,
        other => return unknown_type(other, named),
    };
    let topics = named.unwrap_or_else(|| all(&context));
    // A partition takes 4 bytes in the request. Here it has a copy of its topic's name and an error message that may quote it.
    let bytes = topics
        .iter()
        .map(|(name, indexes)| (PARTITION_BYTES + 3 * truncate_topic_name(name).len()) * indexes.len());
    if !are_all && let Err(error) = ResponseBudget::new(&context).take(bytes.sum()) {
        // Version 0 has no top-level error code.
        let error_code = if context.api_version == 0 { 0 } else { error.code.code() };
        return ElectLeadersResponse { error_code, ..ElectLeadersResponse::default() };
    }
    let mut partitions: Vec<(String, i32)> = Vec::new();
    for (name, indexes) in &topics {
        let name = truncate_topic_name(name);
        partitions.extend(indexes.iter().map(|index| (name.to_owned(), *index)));
    }
    let mut elected = context.node.controller.elect_leaders(election, &partitions).await.into_iter();
    let results = topics.iter().map(|(topic, indexes)| {
        let results = indexes.iter().zip(elected.by_ref());
        let is_reported = |result: &Result<(), ApiError>| {
            !are_all
                || result.as_ref().is_err_and(|error| error.code != ErrorCode::ElectionNotNeeded)
                || result.is_ok()
        };
        let reported = results.filter(|(_, result)| is_reported(result));
        result(topic, reported.map(|(index, result)| partition(*index, result)).collect())
    });
    ElectLeadersResponse { replica_election_results: results.collect(), ..ElectLeadersResponse::default() }
}

async fn preview(
    context: &RequestContext,
    wanted: Option<ElectionPreviews>,
) -> Result<ElectionPreviews, ErrorCode> {
    let wanted =
        wanted.filter(|it| it.partitions.len() <= PARTITIONS_MAX).ok_or(ErrorCode::InvalidRequest)?;
    let id = |it: &ElectionPreview| (truncate_topic_name(&it.topic).to_owned(), it.partition);
    let wanted: Vec<_> = wanted.partitions.iter().map(id).collect();
    let partitions =
        context.node.controller.preview_unclean_elections(&wanted).await.map_err(|error| error.code)?;
    Ok(ElectionPreviews { partitions, ..ElectionPreviews::default() })
}

fn all(context: &RequestContext) -> Vec<(Str, Vec<i32>)> {
    let image = context.node.image();
    let indexes =
        |topic: &metadata::TopicImage| (0..).zip(&topic.partitions).map(|(index, _)| index).collect();
    image.topics().map(|topic| (Str::from(&*topic.name), indexes(topic))).collect()
}

fn unknown_type(election_type: i8, named: Option<Vec<(Str, Vec<i32>)>>) -> ElectLeadersResponse {
    if named.as_ref().is_some_and(Vec::is_empty) {
        return ElectLeadersResponse::default();
    }
    let message = format!("Unknown election type {election_type}");
    let refused = || Err(ApiError::new(ErrorCode::InvalidRequest, message.as_str()));
    let results = named.into_iter().flatten().map(|(topic, indexes)| {
        let partitions = indexes.into_iter().map(|index| partition(index, refused()));
        result(&topic, partitions.collect())
    });
    ElectLeadersResponse {
        error_code: ErrorCode::InvalidRequest.code(),
        replica_election_results: results.collect(),
        ..ElectLeadersResponse::default()
    }
}

fn result(topic: &Str, partition_result: Vec<PartitionResult>) -> ReplicaElectionResult {
    ReplicaElectionResult { topic: topic.clone(), partition_result, ..ReplicaElectionResult::default() }
}

fn partition(partition_id: i32, result: Result<(), ApiError>) -> PartitionResult {
    let (error_code, error_message) = code_and_message(result);
    PartitionResult { partition_id, error_code, error_message, ..PartitionResult::default() }
}
