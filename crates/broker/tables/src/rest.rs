//! The client of an external Iceberg REST catalog. It repeats no request, because a commit whose response is lost may have succeeded.

use std::time::Duration;

use config::{Config, keys};
use futures_util::TryStreamExt as _;
use object_store::ClientOptions;
use object_store::aws::{AmazonS3Builder, AwsAuthorizer, AwsCredentialProvider};
use object_store::client::{HttpClient, HttpConnector as _, HttpRequest};
use parking_lot::Mutex;
use serde_json::{Value as Json, json};
use table_format::TableMetadata;
use tokio::sync::OnceCell;
use tokio::time::Instant;
use url::Url;
use url::form_urlencoded::Serializer;

use crate::resources::FILE_BYTES_MAX;

const TIMEOUT: Duration = Duration::from_secs(30);
const TOKEN_LIFETIME_DEFAULT_S: u64 = 3_600;
const JSON: &str = "application/json";

/// A table's metadata, and the URL of its file.
type Loaded = (Json, Option<String>);

pub(crate) struct RestCatalog {
    client: HttpClient,
    /// Without a slash at its end.
    uri: String,
    warehouse: Option<String>,
    authentication: Authentication,
    /// The URL of the namespaces, which the catalog's configuration determines.
    namespaces: OnceCell<String>,
}

enum Authentication {
    None,
    Bearer(String),
    OAuth2 { uri: String, form: String, token: Mutex<Option<(String, Instant)>> },
    SigV4 { service: String, region: String, credentials: AwsCredentialProvider },
}

impl std::fmt::Debug for RestCatalog {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(&self.uri)
    }
}

struct Response {
    status: u16,
    body: Json,
}

impl Response {
    fn or_refusal(self, action: &str) -> Result<Json, String> {
        if (200..300).contains(&self.status) {
            return Ok(self.body);
        }
        let reasons = [
            &self.body["error"]["message"],
            &self.body["error_description"],
            &self.body["message"],
            &self.body["error"],
        ];
        let reason =
            reasons.into_iter().find_map(Json::as_str).unwrap_or_default().replace(char::is_control, " ");
        Err(format!("failed to {action}: the catalog responded with {} {reason:.300}", self.status))
    }

    fn into_table(self, action: &str) -> Result<Loaded, String> {
        let mut body = self.or_refusal(action)?;
        let metadata = body
            .get_mut("metadata")
            .map(Json::take)
            .ok_or_else(|| format!("failed to {action}: the response has no metadata"))?;
        Ok((metadata, Some(body["metadata-location"].as_str().unwrap_or_default().to_owned())))
    }
}

fn checked_url(key: &str, text: &str) -> Result<String, String> {
    let is_plain = |url: &Url| {
        matches!(url.scheme(), "http" | "https") && url.username().is_empty() && url.password().is_none()
    };
    let url = Url::parse(text)
        .ok()
        .filter(is_plain)
        .ok_or_else(|| format!("{key} must be an http or https URL without credentials"))?;
    Ok(url.as_str().trim_end_matches('/').to_owned())
}

impl Authentication {
    fn of(config: &Config, uri: &str) -> Result<Self, String> {
        let setting = |key| config.get_optional_str(key).filter(|value| !value.is_empty());
        let secret = |key| config.get_optional_str(key).filter(|value| !value.is_empty());
        if let Some(target) = setting(keys::OTTLA_TABLE_CATALOG_SIGV4) {
            let (service, region) = target
                .split_once(':')
                .ok_or_else(|| format!("{} must be SERVICE:REGION", keys::OTTLA_TABLE_CATALOG_SIGV4))?;
            // The library offers its chain of credentials only through a store.
            let store = AmazonS3Builder::from_env()
                .with_bucket_name("unused")
                .with_region(region)
                .build()
                .map_err(|error| error.to_string())?;
            return Ok(Self::SigV4 {
                service: service.to_owned(),
                region: region.to_owned(),
                credentials: store.credentials().clone(),
            });
        }
        let Some(credential) = secret(keys::OTTLA_TABLE_CATALOG_CREDENTIAL) else {
            return Ok(secret(keys::OTTLA_TABLE_CATALOG_TOKEN).map_or(Self::None, Self::Bearer));
        };
        let (id, secret) = credential
            .split_once(':')
            .ok_or_else(|| format!("{} must be CLIENT_ID:SECRET", keys::OTTLA_TABLE_CATALOG_CREDENTIAL))?;
        let scope = config.get_str(keys::OTTLA_TABLE_CATALOG_OAUTH2_SCOPE);
        let form = [
            ("grant_type", "client_credentials"),
            ("client_id", id),
            ("client_secret", secret),
            ("scope", &scope),
        ];
        let uri =
            setting(keys::OTTLA_TABLE_CATALOG_OAUTH2_URI).unwrap_or_else(|| format!("{uri}/v1/oauth/tokens"));
        let uri = checked_url(keys::OTTLA_TABLE_CATALOG_OAUTH2_URI, &uri)?;
        Ok(Self::OAuth2 {
            uri,
            form: Serializer::new(String::new()).extend_pairs(form).finish(),
            token: Mutex::default(),
        })
    }
}

impl RestCatalog {
    /// Does not connect yet. It reads the system's certificates from the disk.
    pub(crate) fn new(config: &Config) -> Result<Self, String> {
        let key = keys::OTTLA_TABLE_CATALOG_URI;
        let uri = checked_url(key, &config.get_optional_str(key).unwrap_or_default())?;
        let options = ClientOptions::new().with_allow_http(true).with_timeout(TIMEOUT);
        Ok(Self {
            client: remote_store::http::Connector.connect(&options).map_err(|error| error.to_string())?,
            warehouse: config.get_optional_str(keys::OTTLA_TABLE_CATALOG_WAREHOUSE),
            authentication: Authentication::of(config, &uri)?,
            namespaces: OnceCell::new(),
            uri,
        })
    }

    /// Returns `None` if there is no such table.
    pub(crate) async fn load(&self, namespace: &str, table: &str) -> Result<Option<Loaded>, String> {
        let response = self.call("GET", &format!("/{namespace}/tables/{table}"), None).await?;
        // A proxy's 404 says nothing about the table.
        let is_missing = response.status == 404 && !response.body.is_null();
        (!is_missing).then(|| response.into_table("load the table")).transpose()
    }

    pub(crate) async fn create(&self, namespace: &str, request: &Json) -> Result<Loaded, String> {
        if self.call("GET", &format!("/{namespace}"), None).await?.status == 404 {
            let created =
                self.call("POST", "", Some(&json!({ "namespace": [namespace], "properties": {} }))).await?;
            if created.status != 409 {
                created.or_refusal("create the namespace")?;
            }
        }
        self.call("POST", &format!("/{namespace}/tables"), Some(request))
            .await?
            .into_table("create the table")
    }

    /// Returns `None` if the table has changed.
    pub(crate) async fn commit(
        &self,
        namespace: &str,
        table: &str,
        request: &Json,
    ) -> Result<Option<Loaded>, String> {
        let response = self.call("POST", &format!("/{namespace}/tables/{table}"), Some(request)).await?;
        (response.status != 409).then(|| response.into_table("commit")).transpose()
    }

    /// Drops a table, unless it is not the one that Ottla created with this id. Returns whether it has.
    pub(crate) async fn drop_table(&self, namespace: &str, table: &str, id: &str) -> Result<bool, String> {
        let loaded = self.load(namespace, table).await?;
        if loaded.is_none_or(|(metadata, _)| TableMetadata::id_in(&metadata) != Some(id)) {
            return Ok(false);
        }
        let path = format!("/{namespace}/tables/{table}");
        // Only the catalog knows the files of other engines, but not every catalog purges.
        if self.call("DELETE", &format!("{path}?purgeRequested=true"), None).await?.or_refusal("").is_err() {
            self.call("DELETE", &path, None).await?.or_refusal("drop the table")?;
        }
        Ok(true)
    }

    /// Calls a path below the namespaces.
    async fn call(&self, method: &str, path: &str, body: Option<&Json>) -> Result<Response, String> {
        let namespaces = Box::pin(self.namespaces.get_or_try_init(|| self.configure())).await?;
        Box::pin(self.send_authenticated(request(
            method,
            &format!("{namespaces}{path}"),
            body.map(|body| (JSON, body.to_string())),
        )?))
        .await
    }

    async fn configure(&self) -> Result<String, String> {
        let query = self.warehouse.as_ref().map(|name| {
            format!("?{}", Serializer::new(String::new()).append_pair("warehouse", name).finish())
        });
        let request = request("GET", &format!("{}/v1/config{}", self.uri, query.unwrap_or_default()), None)?;
        let config =
            self.send_authenticated(request).await?.or_refusal("read the catalog's configuration")?;
        let prefix = ["overrides", "defaults"]
            .into_iter()
            .find_map(|part| config[part]["prefix"].as_str().filter(|it| !it.is_empty()));
        Ok(format!(
            "{}/v1/{}namespaces",
            self.uri,
            prefix.map_or_default(|prefix| format!("{}/", prefix.trim_matches('/')))
        ))
    }

    async fn send_authenticated(&self, mut request: HttpRequest) -> Result<Response, String> {
        let token = match &self.authentication {
            Authentication::None => None,
            Authentication::Bearer(token) => Some(token.clone()),
            Authentication::OAuth2 { uri, form, token } => Some(self.access_token(uri, form, token).await?),
            Authentication::SigV4 { service, region, credentials } => {
                let credential = credentials
                    .get_credential()
                    .await
                    .map_err(|error| format!("failed to find AWS credentials: {error}"))?;
                AwsAuthorizer::new(&credential, service, region)
                    .try_authorize(&mut request, None)
                    .map_err(|error| error.to_string())?;
                None
            }
        };
        if let Some(token) = token {
            request.headers_mut().insert(
                "authorization",
                format!("Bearer {token}")
                    .parse()
                    .map_err(|_| "the catalog's token is not valid in a header")?,
            );
        }
        let response = self.send(request).await?;
        if let (Authentication::OAuth2 { token, .. }, 401 | 419) = (&self.authentication, response.status) {
            *token.lock() = None;
        }
        Ok(response)
    }

    async fn access_token(
        &self,
        uri: &str,
        form: &str,
        cached: &Mutex<Option<(String, Instant)>>,
    ) -> Result<String, String> {
        let known = cached.lock().clone();
        if let Some((token, _)) = known.filter(|(_, renews_at)| Instant::now() < *renews_at) {
            return Ok(token);
        }
        let request = request("POST", uri, Some(("application/x-www-form-urlencoded", form.to_owned())))?;
        let granted = self.send(request).await?.or_refusal("get an OAuth2 token")?;
        let token = granted["access_token"].as_str().ok_or("the OAuth2 response has no access_token")?;
        let lifetime = Duration::from_secs(
            granted["expires_in"].as_u64().unwrap_or(u64::MAX).min(TOKEN_LIFETIME_DEFAULT_S),
        );
        *cached.lock() = Some((token.to_owned(), Instant::now() + lifetime / 2));
        Ok(token.to_owned())
    }

    async fn send(&self, request: HttpRequest) -> Result<Response, String> {
        let host = request.uri().authority().map_or_default(ToString::to_string);
        let failed = |error: object_store::client::HttpError| {
            let causes =
                std::iter::successors(Some(&error as &dyn std::error::Error), |error| error.source());
            format!(
                "failed to reach the catalog at {host}: {}",
                causes.last().map_or_default(ToString::to_string)
            )
        };
        let response = self.client.execute(request).await.map_err(failed)?;
        let (status, mut parts, mut body) =
            (response.status().as_u16(), response.into_body().bytes_stream(), Vec::new());
        while let Some(part) = parts.try_next().await.map_err(failed)? {
            body.extend_from_slice(&part);
            if body.len() as u64 > FILE_BYTES_MAX {
                return Err(format!("the catalog's response has more than {} MiB", FILE_BYTES_MAX >> 20));
            }
        }
        Ok(Response {
            status,
            body: network::file_work::run(move || serde_json::from_slice(&body).unwrap_or_default()).await,
        })
    }
}

/// `body` has a media type and the content.
fn request(method: &str, url: &str, body: Option<(&str, String)>) -> Result<HttpRequest, String> {
    let invalid = || format!("{url:.200} is not a valid URL");
    let (media_type, content) = body.unzip();
    let mut request = HttpRequest::new(content.unwrap_or_default().into());
    *request.method_mut() = method.parse().map_err(|_| invalid())?;
    *request.uri_mut() =
        Url::parse(url).ok().and_then(|url| url.as_str().parse().ok()).ok_or_else(invalid)?;
    if let Some(media_type) = media_type.and_then(|media_type| media_type.parse().ok()) {
        request.headers_mut().insert("content-type", media_type);
    }
    Ok(request)
}
