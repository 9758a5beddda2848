//! DescribeCluster, versions 0 to 2.
//!
//! Version 1 (KIP-919) requests either brokers or controllers. A broker listener describes only brokers, and
//! a controller listener only controllers. Version 2 (KIP-1073) can include fenced brokers.

use std::ops::RangeInclusive;

use controller::Voter;
use model::ErrorCode;
use node::context::RequestContext;
use node::responses::{endpoints, operations};
use protocol::Str;
use protocol::messages::describe_cluster::{
    DescribeClusterBroker, DescribeClusterRequest, DescribeClusterResponse,
};

pub(super) const VERSIONS: RangeInclusive<i16> = 0..=2;
const BROKERS: i8 = 1;
const CONTROLLERS: i8 = 2;

pub(super) fn handle(context: &RequestContext, request: DescribeClusterRequest) -> DescribeClusterResponse {
    let listener_type = if context.on_controller { CONTROLLERS } else { BROKERS };
    let refused = match request.endpoint_type {
        wanted if wanted == listener_type => None,
        wanted @ (BROKERS | CONTROLLERS) => Some((
            ErrorCode::MismatchedEndpointType,
            format!(
                "The request was sent to an endpoint of type {}, but we wanted an endpoint of type {}",
                type_name(listener_type),
                type_name(wanted)
            ),
        )),
        other => Some((ErrorCode::UnsupportedEndpointType, format!("Unsupported endpoint type {other}"))),
    };
    if let Some((error, message)) = refused {
        return DescribeClusterResponse {
            error_code: error.code(),
            error_message: Some(message.into()),
            ..DescribeClusterResponse::default()
        };
    }
    if context.on_controller {
        return controllers(context);
    }
    // The same image as for Metadata, so that a broker that is shown as fenced is no longer named as a leader.
    let image = context.node.live.applied_image();
    let is_wanted = |fenced: bool| !fenced || request.include_fenced_brokers;
    let brokers = image.brokers().filter(|broker| is_wanted(broker.fenced)).filter_map(|broker| {
        let address = endpoints::address(broker, &context.listener_name)?;
        Some(DescribeClusterBroker {
            broker_id: address.node_id,
            host: address.host,
            port: address.port,
            rack: address.rack,
            is_fenced: broker.fenced,
            ..DescribeClusterBroker::default()
        })
    });
    DescribeClusterResponse {
        cluster_id: Str::from(&**image.cluster_id()),
        controller_id: endpoints::alive(&image, &context.listener_name)
            .first()
            .map_or(-1, |broker| broker.node_id),
        brokers: brokers.collect(),
        cluster_authorized_operations: operations::cluster(
            context,
            request.include_cluster_authorized_operations,
        ),
        ..DescribeClusterResponse::default()
    }
}

fn type_name(endpoint_type: i8) -> &'static str {
    if endpoint_type == CONTROLLERS { "CONTROLLER" } else { "BROKER" }
}

/// Describes the voters. A sole controller is listed with the address of the listener that received the
/// request.
fn controllers(context: &RequestContext) -> DescribeClusterResponse {
    let node = &context.node;
    let voters = node.controller.voters();
    let voter = |voter: &Voter| {
        let address = voter.address(&context.listener_name).map(|(host, port)| (host.to_owned(), port));
        let (host, port) =
            address.or_else(|| node.controller.address_of(voter.id)).or_else(|| own(context, voter))?;
        Some(DescribeClusterBroker {
            broker_id: voter.id.0,
            host: host.into(),
            port: port.into(),
            ..DescribeClusterBroker::default()
        })
    };
    DescribeClusterResponse {
        cluster_id: Str::from(&**node.image().cluster_id()),
        endpoint_type: CONTROLLERS,
        controller_id: node.controller.leader().map_or(-1, |(leader, _)| leader.0),
        brokers: voters.iter().filter_map(voter).collect(),
        ..DescribeClusterResponse::default()
    }
}

/// Returns the address of the listener that received the request, if the voter is this node.
fn own(context: &RequestContext, voter: &Voter) -> Option<(String, u16)> {
    let listeners = context.node.config.controller_listeners();
    let requested = listeners.into_iter().find(|listener| *listener.name == *context.listener_name)?;
    let host = if requested.host.is_empty() { "localhost".to_owned() } else { requested.host };
    (voter.id == context.node.node_id).then_some((host, requested.port))
}
