//! A client of the Kubernetes API server, with the credentials of the pod's service account.

use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use client::{ClientOptions, Properties};
use config::Secret;
use config::listeners::host_and_port;
use serde_json::{Value, json};
use transport::tls::ClientTls;
use transport::web::{WebAddress, WebCall, WebRequest, WebResponse};

use super::waiter::runtime;

const ACCOUNT_DIR: &str = "/var/run/secrets/kubernetes.io/serviceaccount";
const TIMEOUT: Duration = Duration::from_secs(10);
/// Twice the size of the largest object that Kubernetes stores.
const OBJECT_MIB_MAX: usize = 3;
const JSON: &str = "application/json";
const MERGE_PATCH: &str = "application/merge-patch+json";

pub(super) struct Api {
    server: WebAddress,
    tls: Option<Arc<ClientTls>>,
}

impl Api {
    /// Reads the server's address and CA from the pod's environment. Sends nothing yet.
    pub(super) fn in_pod() -> Result<Self, String> {
        let variable = |name: &str| {
            std::env::var(name)
                .map_err(|_| format!("{name} is not set: run this command in a Kubernetes pod"))
        };
        let (host, port) = (variable("KUBERNETES_SERVICE_HOST")?, variable("KUBERNETES_SERVICE_PORT")?);
        let url = port.parse().ok().map(|port| format!("https://{}", host_and_port(&host, port)));
        let server = url.and_then(|url| WebAddress::parse(&url));
        let server = server.ok_or_else(|| format!("invalid address of the API server: {host}:{port}"))?;
        let mut trust = Properties::default();
        trust.set("security.protocol", "SSL");
        trust.set("ssl.ca.location", &format!("{ACCOUNT_DIR}/ca.crt"));
        let options = ClientOptions::from_properties(&trust).map_err(|error| error.to_string())?;
        Ok(Self { server, tls: options.security.tls })
    }

    /// Returns the object at `path`, or `None` if it does not exist.
    pub(super) async fn find(&self, path: &str) -> Result<Option<Value>, String> {
        let response = self.send("GET", path, None).await?;
        if response.code() == "404" { Ok(None) } else { parse(path, &response).map(Some) }
    }

    pub(super) async fn get(&self, path: &str) -> Result<Value, String> {
        parse(path, &self.send("GET", path, None).await?)
    }

    /// Adds an object to the collection at `path`. Returns false if one with its name exists.
    async fn create(&self, path: &str, object: &Value) -> Result<bool, String> {
        let response = self.send("POST", path, Some((JSON, &object.to_string()))).await?;
        if response.code() == "409" { Ok(false) } else { parse(path, &response).map(|_| true) }
    }

    /// Merges `patch` into the object at `path`.
    pub(super) async fn patch(&self, path: &str, patch: &Value) -> Result<(), String> {
        parse(path, &self.send("PATCH", path, Some((MERGE_PATCH, &patch.to_string()))).await?).map(drop)
    }

    async fn send(
        &self,
        method: &str,
        path: &str,
        body: Option<(&str, &str)>,
    ) -> Result<WebResponse, String> {
        // Read for each request, because the kubelet replaces the token.
        let file = Path::new(ACCOUNT_DIR).join("token");
        let token = std::fs::read_to_string(&file).map_err(|error| format!("{}: {error}", file.display()))?;
        let request = WebRequest { authorization: Some(Secret(format!("Bearer {}", token.trim()))), body };
        let call = WebCall { method, timeout: TIMEOUT, body_mib_max: OBJECT_MIB_MAX };
        let response = self.server.below(path).call(self.tls.as_ref(), &request, call).await;
        response.map_err(|error| format!("failed to reach the Kubernetes API server: {error}"))
    }
}

/// Creates a Secret unless it exists. This relies on the API server to refuse a second one, and so needs no permission
/// to read or change Secrets.
pub(super) fn create_secret(namespace: &str, name: &str, kind: &str, data: &Value) -> Result<(), String> {
    let secret = json!({
        "apiVersion": "v1",
        "kind": "Secret",
        "type": kind,
        "metadata": { "name": name, "labels": { "app.kubernetes.io/name": "ottla" } },
        "stringData": data,
    });
    let path = format!("/api/v1/namespaces/{namespace}/secrets");
    if runtime()?.block_on(Api::in_pod()?.create(&path, &secret))? {
        tracing::info!("created Secret {name}");
    } else {
        tracing::info!("Secret {name} already exists");
    }
    Ok(())
}

fn parse(path: &str, response: &WebResponse) -> Result<Value, String> {
    let body: Option<Value> = serde_json::from_slice(&response.body).ok();
    match body {
        Some(object) if response.code().starts_with('2') => Ok(object),
        _ => {
            let message = body.as_ref().and_then(|status| status["message"].as_str());
            let message = message.unwrap_or("unexpected response");
            Err(format!("the Kubernetes API server responded to {path} with {}: {message}", response.code()))
        }
    }
}

#[test]
fn an_error_carries_the_servers_explanation() {
    let parsed = |status: &str, body: &str| {
        parse("/x", &WebResponse { status: format!("HTTP/1.1 {status}"), body: body.into() })
    };
    assert_eq!(parsed("201 Created", "{}"), Ok(serde_json::json!({})));
    let denied = parsed("403 Forbidden", r#"{"message": "cannot get nodes"}"#).unwrap_err();
    assert!(denied.ends_with("/x with 403: cannot get nodes"), "{denied}");
    assert!(parsed("200 OK", "<html>").is_err());
}
