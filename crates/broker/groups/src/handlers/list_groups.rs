//! ListGroups, versions 0 to 5: lists the groups that this broker coordinates.
//!
//! Version 4 (KIP-518) filters by state, and version 5 (KIP-848) by type; both ignore case. While a shard is
//! loading, the response has an error and no groups, because a partial list would be mistaken for a complete
//! one.

use std::collections::BTreeSet;
use std::ops::RangeInclusive;
use std::sync::Arc;

use coordinator::group::{GroupRequest, GroupResponse};
use model::ErrorCode;
use network::connection::Reply;
use protocol::messages::list_groups::{ListGroupsRequest, ListGroupsResponse, ListedGroup};
use protocol::{Decoder, Str};
use security::acl::{Operation, ResourceType};

use crate::Context;
use crate::replies::{self, Outcome};

pub(super) const VERSIONS: RangeInclusive<i16> = 0..=5;

pub(super) fn handle(context: Context, input: Decoder) -> protocol::wire::Result<Reply> {
    let request: ListGroupsRequest = context.decode(input)?;
    let list = GroupRequest::ListGroups {
        states: names(&request.states_filter),
        types: names(&request.types_filter),
    };
    let submitted = context.service.coordinator.submit_to_all(&list);
    let client = context.clone();
    Ok(replies::answer_all(context, submitted, move |outcomes| {
        let mut response = respond(outcomes);
        let sees_all = client.may_on_cluster(Operation::Describe);
        let is_seen = |id: &Str| client.may_quietly(Operation::Describe, ResourceType::Group, id);
        response.groups.retain(|group| sees_all || is_seen(&group.group_id));
        response
    }))
}

/// Normalizes filter names: lower case, without the underscores of Kafka's constants.
fn names(filter: &[Str]) -> Arc<BTreeSet<String>> {
    Arc::new(filter.iter().map(|name| name.to_lowercase().replace('_', "")).collect())
}

fn respond(outcomes: Vec<Outcome>) -> ListGroupsResponse {
    let mut groups = Vec::new();
    for outcome in outcomes {
        match outcome {
            Ok(GroupResponse::ListGroups(listed)) => groups.extend(listed),
            Ok(other) => return failed(replies::unexpected(&other)),
            // Leadership moved during the request, so another broker lists those groups.
            Err(ErrorCode::NotCoordinator) => {}
            Err(error) => return failed(error),
        }
    }
    groups.sort_by(|a: &ListedGroup, b: &ListedGroup| a.group_id.cmp(&b.group_id));
    ListGroupsResponse { groups, ..ListGroupsResponse::default() }
}

fn failed(error: ErrorCode) -> ListGroupsResponse {
    ListGroupsResponse { error_code: error.code(), ..ListGroupsResponse::default() }
}
