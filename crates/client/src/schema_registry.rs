//! A schema registry client.
//!
//! With `schema.registry.url`, it uses HTTP and works with any registry that has Confluent's API; the other property
//! names are also those of Java's serializers. Without it, the same calls go to Ottla's built-in registry over a
//! broker connection, and are authorized for that connection's principal.

mod error;
mod http;
mod id;
mod references;
mod settings;
mod subjects;
#[cfg(test)]
mod tests;
mod types;

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use protocol::schema_registry::SchemaRegistryRequest;
use serde_json::Value;

use super::{ClientError, Cluster, Properties, PropertyError};
pub use error::RegistryError;
use http::Http;
pub use id::SchemaId;
pub use types::{
    Definition, Reference, ReferencedSchema, RegisteredSchema, Registration, StoredSchema, Verdict, Version,
};

/// Time limit for one HTTP request, if there is no cluster to take it from.
const TIMEOUT: Duration = Duration::from_secs(10);

/// A registry client without a cache. Callers that need a schema repeatedly should keep it.
///
/// Texts in results and errors come from the registry, and may contain control characters.
#[derive(Clone, Debug)]
pub struct SchemaRegistry(Transport);

#[derive(Clone, Debug)]
enum Transport {
    Http(Arc<Http>),
    Cluster(Arc<Cluster>),
}

impl SchemaRegistry {
    /// Returns the registry at `schema.registry.url`, or else the one built into `cluster`. Does not connect yet.
    ///
    /// # Errors
    /// A setting is invalid.
    pub fn new(properties: &Properties, cluster: &Arc<Cluster>) -> Result<Self, PropertyError> {
        let http = Http::from_properties(properties, cluster.options().request_timeout)?;
        Ok(http.map_or_else(
            || Self::of_cluster(Arc::clone(cluster)),
            |http| Self(Transport::Http(Arc::new(http))),
        ))
    }

    /// Returns the registry built into `cluster`. If there is none, calls fail with [`RegistryError::Absent`].
    #[must_use]
    pub fn of_cluster(cluster: Arc<Cluster>) -> Self {
        Self(Transport::Cluster(cluster))
    }

    /// Returns `None` if `schema.registry.url` is not set. Credentials in a URL (`http://USER:PASSWORD@HOST`)
    /// apply unless another property sets them.
    ///
    /// # Errors
    /// A setting is invalid.
    pub fn from_properties(properties: &Properties) -> Result<Option<Self>, PropertyError> {
        Ok(Http::from_properties(properties, TIMEOUT)?.map(|http| Self(Transport::Http(Arc::new(http)))))
    }

    /// Returns whether this is the cluster's own registry, rather than one that was named by URL.
    #[must_use]
    pub fn is_built_in(&self) -> bool {
        matches!(self.0, Transport::Cluster(_))
    }

    /// # Errors
    /// The registry does not respond, or has no such schema.
    pub async fn schema(&self, id: SchemaId) -> Result<RegisteredSchema, ClientError> {
        let Definition { kind, text, .. } = self.by_id(id, None).await?.definition;
        Ok(RegisteredSchema { id, kind, text })
    }

    /// Returns the latest schema of a subject.
    ///
    /// # Errors
    /// The registry does not respond, or has no such subject.
    pub async fn latest(&self, subject: &str) -> Result<RegisteredSchema, ClientError> {
        let stored = self.version(subject, Version::Latest, false).await?;
        let id = stored.id.ok_or_else(|| RegistryError::unexpected("a schema id"))?;
        let Definition { kind, text, .. } = stored.definition;
        Ok(RegisteredSchema { id: SchemaId::Number(id), kind, text })
    }

    /// Calls any route and returns its JSON response. `target` is the percent-encoded path and query.
    ///
    /// # Errors
    /// The registry does not respond, refuses the call, or responds with something other than JSON.
    pub async fn call(
        &self,
        method: &str,
        target: &str,
        body: Option<&Value>,
    ) -> Result<Value, RegistryError> {
        let body = body.map(Value::to_string);
        // Boxed to keep the callers' futures small.
        let (status, response) = match &self.0 {
            Transport::Http(http) => Box::pin(http.call(method, target, body.as_deref())).await?,
            Transport::Cluster(cluster) => Box::pin(call_cluster(cluster, method, target, body)).await?,
        };
        let json = serde_json::from_slice::<Value>(&response);
        match status {
            204 => Ok(Value::Null),
            200..300 => json.map_err(|_| RegistryError::unexpected("JSON")),
            _ => Err(RegistryError::refused(target, status, &json.unwrap_or_default())),
        }
    }
}

async fn call_cluster(
    cluster: &Cluster,
    method: &str,
    target: &str,
    body: Option<String>,
) -> Result<(u16, Bytes), RegistryError> {
    let request = SchemaRegistryRequest {
        method: method.into(),
        target: target.into(),
        body: body.unwrap_or_default().into(),
        forwarded_for: None,
        ..SchemaRegistryRequest::default()
    };
    let response = cluster.send_any(&request).await.map_err(RegistryError::from_broker)?;
    let checked = ClientError::check(response.error_code, None, || "schema registry".to_owned());
    checked.map_err(RegistryError::Broker)?;
    Ok((response.status.unsigned_abs(), response.body))
}
