//! Tests against mock brokers, for responses that a healthy cluster does not send.

use std::collections::BTreeSet;

use client::{ClientOptions, Cluster};
use model::ErrorCode;
use protocol::header::encode_response_of;
use protocol::messages::api_versions::{ApiVersion, ApiVersionsRequest, ApiVersionsResponse};
use protocol::messages::delete_acls::{
    DeleteAclsFilterResult, DeleteAclsMatchingAcl, DeleteAclsRequest, DeleteAclsResponse,
};
use protocol::messages::list_groups::{ListGroupsRequest, ListGroupsResponse, ListedGroup};
use protocol::messages::metadata::{MetadataRequest, MetadataResponse, MetadataResponseBroker};
use protocol::{ApiKey, Bytes, RequestPrefix};
use security::acl::ResourceType;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::TcpListener;

use super::{Admin, Pattern, PatternKind};
use crate::throwable::Throwable;

/// A broker that serves one connection and answers DeleteAcls with fixed error codes.
#[derive(Clone, Copy)]
struct Broker {
    filter_error: ErrorCode,
    acl_error: ErrorCode,
    /// The port of the controller that its metadata names.
    controller_port: Option<u16>,
}

const HEALTHY: Broker =
    Broker { filter_error: ErrorCode::None, acl_error: ErrorCode::None, controller_port: None };

impl Broker {
    /// Returns its port.
    async fn start(self) -> u16 {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let port = listener.local_addr().unwrap().port();
        tokio::spawn(async move {
            let (mut stream, _) = listener.accept().await.unwrap();
            while let Ok(len) = stream.read_u32().await {
                let mut frame = vec![0; len as usize];
                stream.read_exact(&mut frame).await.unwrap();
                stream.write_all(&self.respond(&frame)).await.unwrap();
            }
        });
        port
    }

    fn respond(self, frame: &[u8]) -> Bytes {
        let RequestPrefix { api_key, api_version, correlation_id } = RequestPrefix::peek(frame).unwrap();
        let encoded = match ApiKey::from_code(api_key).unwrap() {
            ApiKey::ApiVersions => {
                let api = |(key, max_version): (ApiKey, i16)| ApiVersion {
                    api_key: key.code(),
                    max_version,
                    ..Default::default()
                };
                let api_keys = [(ApiKey::Metadata, 9), (ApiKey::DeleteAcls, 3), (ApiKey::ListGroups, 4)]
                    .map(api)
                    .to_vec();
                let response = ApiVersionsResponse { api_keys, ..Default::default() };
                encode_response_of::<ApiVersionsRequest>(&response, api_version, correlation_id)
            }
            ApiKey::Metadata => {
                let port = self.controller_port.unwrap().into();
                let broker = MetadataResponseBroker {
                    node_id: 2,
                    host: "127.0.0.1".into(),
                    port,
                    ..Default::default()
                };
                let response =
                    MetadataResponse { brokers: vec![broker], controller_id: 2, ..Default::default() };
                encode_response_of::<MetadataRequest>(&response, api_version, correlation_id)
            }
            _ => {
                let acl = DeleteAclsMatchingAcl { error_code: self.acl_error.code(), ..Default::default() };
                let result = DeleteAclsFilterResult {
                    error_code: self.filter_error.code(),
                    matching_acls: vec![acl],
                    ..Default::default()
                };
                let response = DeleteAclsResponse { filter_results: vec![result], ..Default::default() };
                encode_response_of::<DeleteAclsRequest>(&response, api_version, correlation_id)
            }
        };
        encoded.unwrap()
    }
}

async fn delete_acls(bootstrap: Broker) -> Result<(), Throwable> {
    let admin = Admin::new(Cluster::new(ClientOptions::new("127.0.0.1", bootstrap.start().await)));
    let pattern =
        Pattern { resource_type: ResourceType::Topic, name: "orders".to_owned(), kind: PatternKind::LITERAL };
    admin.delete_acls(&pattern, &BTreeSet::new()).await
}

#[tokio::test]
async fn a_matching_acl_that_was_not_deleted_is_an_error() {
    let error = delete_acls(Broker { acl_error: ErrorCode::InvalidRequest, ..HEALTHY }).await.unwrap_err();
    assert!(error.is("InvalidRequestException"), "{error}");
}

#[tokio::test]
async fn forwarding_broker_needs_no_controller_lookup() {
    assert_eq!(delete_acls(HEALTHY).await, Ok(()));
}

#[tokio::test]
async fn the_controller_is_asked_if_the_broker_does_not_forward() {
    let controller_port = Some(HEALTHY.start().await);
    let bootstrap = Broker { filter_error: ErrorCode::NotController, controller_port, ..HEALTHY };
    assert_eq!(delete_acls(bootstrap).await, Ok(()));
}

#[tokio::test]
async fn groups_are_listed_despite_a_reset_and_a_coordinator_that_is_not_ready() {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let port = listener.local_addr().unwrap().port();
    tokio::spawn(async move {
        let (mut stream, _) = listener.accept().await.unwrap();
        let mut errors = vec![
            Some(ErrorCode::None),
            Some(ErrorCode::CoordinatorLoadInProgress),
            Some(ErrorCode::CoordinatorNotAvailable),
            None,
        ];
        while let Ok(len) = stream.read_u32().await {
            let mut frame = vec![0; len as usize];
            stream.read_exact(&mut frame).await.unwrap();
            let RequestPrefix { api_key, api_version, correlation_id } = RequestPrefix::peek(&frame).unwrap();
            let response = if api_key != ApiKey::ListGroups.code() {
                Broker { controller_port: Some(port), ..HEALTHY }.respond(&frame)
            } else if let Some(error) = errors.pop().unwrap() {
                let groups = vec![ListedGroup::default(); usize::from(errors.is_empty())];
                let response = ListGroupsResponse { error_code: error.code(), groups, ..Default::default() };
                encode_response_of::<ListGroupsRequest>(&response, api_version, correlation_id).unwrap()
            } else {
                drop(stream);
                (stream, _) = listener.accept().await.unwrap();
                continue;
            };
            stream.write_all(&response).await.unwrap();
        }
    });
    let admin = Admin::new(Cluster::new(ClientOptions::new("127.0.0.1", port)));
    assert_eq!(admin.groups().await.unwrap().len(), 1);
}
