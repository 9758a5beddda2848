//! A schema registry client, configured with the property names of Java's serializers. Resolves the schema
//! IDs in records.

mod id;

use std::sync::Arc;

use config::{Secret, Store};
use serde_json::Value;
use transport::tls::ClientTls;
use transport::web::{WebAddress, WebRequest, basic, encoded, without_user};

use super::tls::client_tls;
use super::{ClientError, Properties, PropertyError};
pub use id::SchemaId;

const URL: &str = "schema.registry.url";
const USER: [&str; 2] = ["basic.auth.user.info", "schema.registry.basic.auth.user.info"];

/// A registry client without a cache. Callers that need a schema repeatedly should keep it.
#[derive(Debug)]
pub struct SchemaRegistry {
    url: String,
    address: WebAddress,
    tls: Option<Arc<ClientTls>>,
    authorization: Option<Secret>,
}

/// A schema as stored in the registry.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RegisteredSchema {
    pub id: SchemaId,
    /// `AVRO`, `JSON` or `PROTOBUF`
    pub kind: String,
    pub text: String,
}

impl SchemaRegistry {
    /// Returns `None` if no registry is configured. Credentials in the URL (`http://USER:PASSWORD@HOST`)
    /// apply unless another property sets them.
    ///
    /// # Errors
    /// A setting is invalid.
    pub fn from_properties(properties: &Properties) -> Result<Option<Self>, PropertyError> {
        let mut urls = properties.get(URL).unwrap_or_default().split(',').map(str::trim);
        // Multiple URLs are instances of the same registry, so the first is enough.
        let Some(url) = urls.find(|url| !url.is_empty()) else { return Ok(None) };
        let (url, of_url) = without_user(url);
        let (address, url) = (WebAddress::parse(&url), config::redact_urls(&url));
        let address = address
            .ok_or_else(|| PropertyError(format!("{URL} = {url}: expected http://HOST:PORT or https://…")))?;
        let authority = properties.get("schema.registry.ssl.truststore.location").map(|path| Store::File {
            path: path.into(),
            password: properties
                .get("schema.registry.ssl.truststore.password")
                .map(|text| Secret(text.to_owned())),
        });
        let tls = address.is_tls().then(|| client_tls(authority)).transpose()?;
        let user = properties.first(&USER).filter(|user| !user.is_empty());
        let user = user.or(of_url.as_ref().map(|user| &*user.0));
        let authorization = user.map(basic);
        Ok(Some(Self { url, address, tls, authorization }))
    }

    /// # Errors
    /// The registry does not respond, or has no such schema.
    pub async fn schema(&self, id: SchemaId) -> Result<RegisteredSchema, ClientError> {
        let kind = match id {
            SchemaId::Number(_) => "ids",
            SchemaId::Guid(_) => "guids",
        };
        let response_json = self.ask(&format!("/schemas/{kind}/{id}")).await?;
        self.read(&response_json, Some(id))
    }

    /// Returns the latest schema of a subject.
    ///
    /// # Errors
    /// The registry does not respond, or has no such subject.
    pub async fn latest(&self, subject: &str) -> Result<RegisteredSchema, ClientError> {
        let response_json = self.ask(&format!("/subjects/{}/versions/latest", encoded(subject))).await?;
        self.read(&response_json, None)
    }

    async fn ask(&self, path: &str) -> Result<Value, ClientError> {
        let question = WebRequest { authorization: self.authorization.clone(), body: None };
        let answer = self.address.below(path).ask(self.tls.as_ref(), &question).await;
        let answer = answer.map_err(|error| ClientError::Unreachable {
            address: self.url.clone(),
            reason: error.to_string(),
        })?;
        let response_json: Value = serde_json::from_slice(&answer.body).unwrap_or_default();
        if answer.is_ok() {
            return Ok(response_json);
        }
        let reason = response_json.get("message").and_then(Value::as_str).unwrap_or(&answer.status);
        Err(ClientError::Invalid(format!("schema registry {}{path}: {reason}", self.url)))
    }

    fn read(&self, response_json: &Value, id: Option<SchemaId>) -> Result<RegisteredSchema, ClientError> {
        let returned_id =
            response_json.get("id").and_then(Value::as_i64).and_then(|id| i32::try_from(id).ok());
        let returned_id = returned_id.map(SchemaId::Number);
        let text = response_json.get("schema").and_then(Value::as_str);
        let (id, text) = id.or(returned_id).zip(text).ok_or_else(|| {
            ClientError::Invalid(format!("{} is not a schema registry: its response has no schema", self.url))
        })?;
        let kind = response_json.get("schemaType").and_then(Value::as_str).unwrap_or("AVRO").to_owned();
        Ok(RegisteredSchema { id, kind, text: text.to_owned() })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn registry_is_configured_by_url() {
        let of = |text: &str| SchemaRegistry::from_properties(&Properties::parse(text).unwrap());
        for none in ["", "schema.registry.url=", "schema.registry.url= , "] {
            assert!(of(none).unwrap().is_none(), "{none}");
        }
        let known = of("schema.registry.url=http://a:8081/,http://b\nbasic.auth.user.info=me:sesame")
            .unwrap()
            .unwrap();
        assert!(known.url == "http://a:8081/" && !format!("{known:?}").contains("sesame"));
        assert!(of("schema.registry.url=a:8081").unwrap_err().to_string().contains("http://"));
        let wrong = of("schema.registry.url=mock://me:sesame@a").unwrap_err().to_string();
        assert!(wrong.contains("mock://a:") && !wrong.contains("sesame"), "{wrong}");
    }

    #[test]
    fn url_credentials_apply_unless_a_setting_overrides_them() {
        let url = "schema.registry.url=http://me:sesame@a:8081";
        for (text, user) in
            [(url.to_owned(), "me:sesame"), (format!("{url}\nbasic.auth.user.info=b:c"), "b:c")]
        {
            let known = SchemaRegistry::from_properties(&Properties::parse(&text).unwrap()).unwrap().unwrap();
            assert_eq!(known.url, "http://a:8081");
            assert_eq!(known.authorization.unwrap().0, basic(user).0);
        }
    }
}
