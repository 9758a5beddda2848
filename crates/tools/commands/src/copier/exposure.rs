//! Refuses a copy from a cluster that needs credentials into one that does not. The brokers apply the same rule to mirrors.

use client::admin::configs::{Resource, ResourceKind};
use client::{Cluster, Topics};
use model::ErrorCode;
use plans::{Plan, Settings};

pub(super) async fn refuse(source: &Cluster, target: &Cluster, plan: &mut Plan) {
    if has_credentials(source) && (!has_credentials(target) || has_open_listener(target).await) {
        plan.refuse(
            ErrorCode::SecurityDisabled,
            "the source needs credentials, but any client of the target cluster could read the copied records without them. Require \
             authentication on that cluster's listeners, or pass --yes to accept this",
        );
    }
}

/// Returns whether the client authenticates, with SASL or with a certificate.
fn has_credentials(cluster: &Cluster) -> bool {
    let security = &cluster.options().security;
    security.login.is_some() || security.tls.as_ref().is_some_and(|tls| tls.config().keystore.is_some())
}

/// Returns whether a broker reports another way in than ours. That needs DescribeConfigs on the cluster.
async fn has_open_listener(cluster: &Cluster) -> bool {
    let Ok(metadata) = cluster.metadata(Topics::None).await else { return false };
    let Some(broker) = metadata.brokers.first() else { return false };
    let settings = Settings::of(cluster, Resource::new(ResourceKind::Broker, &broker.id.to_string())).await;
    settings.is_ok_and(|settings| is_open(|key| settings.text(key)))
}

/// Returns whether a broker with these settings lets a client without credentials read a topic that has no ACL.
fn is_open<'a>(value_of: impl Fn(&str) -> Option<&'a str>) -> bool {
    let list =
        |key: &str| value_of(key).unwrap_or_default().split(',').map(|item| item.trim().to_uppercase());
    let admits_anyone = |name: &str| {
        let mapped = list("listener.security.protocol.map")
            .find_map(|entry| Some(entry.strip_prefix(name)?.strip_prefix(':')?.to_owned()));
        let own_auth = value_of(&format!("listener.name.{}.ssl.client.auth", name.to_lowercase()));
        match mapped.as_deref().unwrap_or(name) {
            "PLAINTEXT" => true,
            "SSL" => own_auth.or_else(|| value_of("ssl.client.auth")) != Some("required"),
            _ => false,
        }
    };
    let mut names = list("listeners").filter_map(|listener| Some(listener.split_once("://")?.0.to_owned()));
    let is_authorized = value_of("authorizer.class.name").is_none_or(str::is_empty)
        || value_of("allow.everyone.if.no.acl.found") == Some("true")
        || value_of("super.users")
            .is_some_and(|users| users.split(';').any(|user| user.trim() == "User:ANONYMOUS"));
    is_authorized
        && names.any(|name| !list("controller.listener.names").any(|it| it == name) && admits_anyone(&name))
}

#[test]
fn a_broker_is_open_if_a_client_listener_and_the_authorizer_admit_anyone() {
    let is_open_with = |listeners: &str, more: &[(&str, &str)]| {
        let usual = [
            ("listeners", listeners),
            ("listener.security.protocol.map", "IN:PLAINTEXT,APPS:SASL_SSL,TLS:SSL,CONTROLLER:PLAINTEXT"),
            ("controller.listener.names", "CONTROLLER"),
        ];
        is_open(|key| usual.iter().chain(more).find(|(name, _)| *name == key).map(|(_, value)| *value))
    };
    let authorizer = ("authorizer.class.name", "StandardAuthorizer");
    assert!(!is_open_with("APPS://:1,CONTROLLER://:2", &[]));
    assert!(is_open_with("APPS://:1, in://:2", &[]));
    assert!(!is_open_with("IN://:2", &[authorizer]));
    assert!(is_open_with("IN://:2", &[authorizer, ("super.users", "User:admin;User:ANONYMOUS")]));
    assert!(is_open_with("TLS://:2", &[("ssl.client.auth", "requested")]));
    assert!(!is_open_with("TLS://:2", &[("listener.name.tls.ssl.client.auth", "required")]));
}
