//! A node with SASL and an authorizer on both listeners.

use std::net::SocketAddr;

use protocol::JsonRequest as _;
use protocol::governance::{GovernanceRequest, operation};
use protocol::messages::create_acls::{AclCreation, CreateAclsRequest};
use protocol::messages::delete_acls::DeleteAclsRequest;
use protocol::messages::describe_acls::DescribeAclsRequest;
use protocol::messages::describe_quorum::{DescribeQuorumRequest, RequestPartitionData, RequestTopicData};
use protocol::messages::metadata::MetadataRequest;
use security::acl::{CLUSTER_NAME, Operation, Permission, ResourceType};

use crate::client::Client;
use crate::node::Node;

const JAAS: &str = r#"org.apache.kafka.common.security.plain.PlainLoginModule required
    username="admin" password="admin" user_admin="admin" user_user="user";"#;
const HOUR_MS: &str = "3600000";

/// Settings for SASL and the authorizer. The node's own principal is `admin`.
pub(super) const SECURITY: [(&str, &str); 9] = [
    ("controller.listener.names", "CONTROLLER"),
    ("listener.security.protocol.map", "CLIENTS:SASL_PLAINTEXT,CONTROLLER:SASL_PLAINTEXT"),
    ("sasl.enabled.mechanisms", "PLAIN"),
    ("sasl.mechanism.inter.broker.protocol", "PLAIN"),
    ("sasl.mechanism.controller.protocol", "PLAIN"),
    ("listener.name.clients.plain.sasl.jaas.config", JAAS),
    ("listener.name.controller.plain.sasl.jaas.config", JAAS),
    ("authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer"),
    ("super.users", "User:admin"),
];

const SETTINGS: [(&str, &str); 10] = [
    ("listeners", "CLIENTS://127.0.0.1:0,CONTROLLER://127.0.0.1:0"),
    ("inter.broker.listener.name", "CLIENTS"),
    ("auto.create.topics.enable", "true"),
    ("delegation.token.secret.key", "secret"),
    // No member expires during a test, so only requests change the node's state.
    ("group.consumer.session.timeout.ms", HOUR_MS),
    ("group.consumer.max.session.timeout.ms", HOUR_MS),
    ("group.share.session.timeout.ms", HOUR_MS),
    ("group.share.max.session.timeout.ms", HOUR_MS),
    ("group.streams.session.timeout.ms", HOUR_MS),
    ("group.streams.max.session.timeout.ms", HOUR_MS),
];

pub(super) type Access = (Operation, ResourceType);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Listener {
    Broker,
    Controller,
}

pub(super) struct Secured {
    pub(super) admin: Client,
    controller_address: SocketAddr,
    node: Node,
    /// The principal through which `user` gets its ACLs.
    grantee: &'static str,
}

impl Secured {
    pub(super) fn start() -> Self {
        Self::start_with(&[])
    }

    pub(super) fn start_with(settings: &[(&'static str, &'static str)]) -> Self {
        let node = Node::start_with(&[&SECURITY[..], &SETTINGS, settings].concat());
        let mut admin = Client::connect_as(node.address(), "admin");
        let port = admin.ok(&describe_quorum()).nodes[0].listeners[0].port;
        Self {
            admin,
            controller_address: SocketAddr::new(node.address().ip(), port),
            node,
            grantee: "User:user",
        }
    }

    /// Makes `user` the member of a role, which gets all ACLs in its place.
    pub(super) fn through_a_role(mut self) -> Self {
        let body =
            r#"{"change": {"AddMembers": {"role": "team", "members": ["User:user"]}}, "is_dry_run": false}"#;
        let request = GovernanceRequest::new(operation::CHANGE, body.into());
        GovernanceRequest::result(self.admin.send_in(&request, 0)).unwrap();
        Self { grantee: "Role:team", ..self }
    }

    /// Opens a connection of `user`.
    pub(super) fn user(&self, listener: Listener) -> Client {
        let address = match listener {
            Listener::Broker => self.node.address(),
            Listener::Controller => self.controller_address,
        };
        Client::connect_as(address, "user")
    }

    /// Replaces the ACLs of `user`, which then has only these permissions, on all resources.
    pub(super) fn allow_only(&mut self, allowed: &[Access]) {
        self.set_acls(allowed.iter().map(|access| acl(Permission::Allow, *access, "*")).collect());
    }

    /// Replaces the ACLs of `user`, which then has every permission except these on the named resource.
    pub(super) fn allow_all_but(&mut self, denied: &[Access], name: &str) {
        let all = ResourceType::ALL.iter().map(|kind| acl(Permission::Allow, (Operation::All, *kind), "*"));
        self.set_acls(all.chain(denied.iter().map(|access| acl(Permission::Deny, *access, name))).collect());
    }

    /// A single node applies ACLs before it responds.
    fn set_acls(&mut self, mut creations: Vec<AclCreation>) {
        creations.iter_mut().for_each(|acl| acl.principal = self.grantee.into());
        self.admin.ok(&delete_acls(self.grantee));
        self.admin.ok(&new!(CreateAclsRequest { creations }));
    }

    pub(super) fn topic_names(&mut self) -> Vec<String> {
        let topics = self.admin.ok(&new!(MetadataRequest { topics: None })).topics;
        let mut names: Vec<String> =
            topics.into_iter().map(|topic| topic.name.unwrap().to_string()).collect();
        names.sort();
        names
    }
}

pub(super) fn acl(permission: Permission, (operation, kind): Access, name: &str) -> AclCreation {
    new!(AclCreation {
        resource_type: kind.code(),
        resource_name: if kind == ResourceType::Cluster { CLUSTER_NAME } else { name }.into(),
        principal: "User:user".into(),
        host: "*".into(),
        operation: operation.code(),
        permission_type: permission.code(),
    })
}

pub(super) fn delete_acls(principal: &str) -> DeleteAclsRequest {
    let filter =
        DescribeAclsRequest { principal_filter: Some(principal.into()), ..DescribeAclsRequest::all() };
    new!(DeleteAclsRequest { filters: vec![filter.into()] })
}

pub(super) fn describe_quorum() -> DescribeQuorumRequest {
    let partitions = vec![RequestPartitionData::default()];
    let topic = new!(RequestTopicData { topic_name: "__cluster_metadata".into(), partitions });
    new!(DescribeQuorumRequest { topics: vec![topic] })
}
