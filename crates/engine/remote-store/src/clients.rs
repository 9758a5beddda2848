//! Builds the clients of each cloud's object store, with the same time limits and retries.

use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use object_store::aws::{AmazonS3Builder, AmazonS3ConfigKey, Checksum};
use object_store::azure::{AzureConfigKey, MicrosoftAzureBuilder};
use object_store::gcp::{GoogleCloudStorageBuilder, GoogleConfigKey};
use object_store::{BackoffConfig, ClientConfigKey, ObjectStore, RetryConfig};

use crate::address::{BucketAddress, Cloud};
use crate::http::Connector;
use crate::uploads::Uploads;

/// Maximum wait for a response, and between two parts of its body. A slow transfer continues as long as it
/// makes progress.
pub(crate) const IDLE_TIMEOUT: Duration = Duration::from_secs(20);
/// Upper limit for a request including its body: enough for all concurrent parts of 8 MiB over a link of 1 Mbit/s. Uploads start with a
/// much shorter limit, see `uploads.rs`.
const REQUEST_MAX: Duration = Duration::from_secs(10 * 60);
const CONNECT_TIMEOUT: &str = "3s";
/// Time limit for starting retries. Even with the last retry, a call to an unresponsive store takes less than
/// `remote.list.offsets.request.timeout.ms`.
const RETRY_TIMEOUT: Duration = Duration::from_secs(8);
const RETRIES_MAX: usize = 4;

/// The broker's credentials for an S3-compatible store. Other clouds always use the environment. Never printed.
#[derive(Clone, Default)]
pub enum Credentials {
    /// The usual chain: `AWS_ACCESS_KEY_ID` and `AWS_SECRET_ACCESS_KEY`, a web identity, the container's
    /// role, the instance's role.
    #[default]
    Environment,
    /// Explicit credentials. The environment is ignored.
    Static { access_key_id: String, secret_access_key: String, session_token: Option<String> },
}

impl fmt::Debug for Credentials {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Environment => "Environment",
            Self::Static { .. } => "Static",
        })
    }
}

/// A client for reads, and the clients for uploads.
type Clients = (Arc<dyn ObjectStore>, Arc<Uploads>);

/// Opens a bucket. The responses to reads may not stall for longer than `silence_max`.
pub(crate) fn open(
    address: &BucketAddress,
    credentials: &Credentials,
    silence_max: Duration,
) -> object_store::Result<Clients> {
    let silence_max = format!("{}ms", silence_max.as_millis());
    match address.cloud {
        Cloud::S3 => s3(address, credentials, silence_max),
        Cloud::Azure => azure(address, silence_max),
        Cloud::Google => google(address, silence_max),
    }
}

fn client_settings(address: &BucketAddress) -> impl Iterator<Item = (ClientConfigKey, String)> {
    let limits = [
        (ClientConfigKey::Timeout, format!("{}s", REQUEST_MAX.as_secs())),
        (ClientConfigKey::ConnectTimeout, CONNECT_TIMEOUT.to_owned()),
    ];
    limits.into_iter().chain(address.allow_http.map(|it| (ClientConfigKey::AllowHttp, it.to_string())))
}

fn retries() -> RetryConfig {
    let backoff = BackoffConfig {
        init_backoff: Duration::from_millis(100),
        max_backoff: Duration::from_secs(2),
        ..BackoffConfig::default()
    };
    RetryConfig { backoff, max_retries: RETRIES_MAX, retry_timeout: RETRY_TIMEOUT }
}

fn s3(
    address: &BucketAddress,
    credentials: &Credentials,
    silence_max: String,
) -> object_store::Result<Clients> {
    let builder = s3_builder(address, credentials);
    let store = builder
        .clone()
        .with_config(AmazonS3ConfigKey::Client(ClientConfigKey::ReadTimeout), silence_max)
        .build()?;
    let uploads = builder.with_credentials(Arc::clone(store.credentials()));
    // Object Lock requires a checksum. SHA-256 costs nothing extra, because the signature needs it anyway.
    let with_checksums = match uploads.get_config_value(&AmazonS3ConfigKey::Checksum) {
        Some(_) => uploads.clone(),
        None => uploads.clone().with_checksum_algorithm(Checksum::SHA256),
    };
    let (with_checksums, without) = (Arc::new(with_checksums.build()?), Arc::new(uploads.build()?));
    Ok((Arc::new(store), Uploads::new(with_checksums, without, Some(IDLE_TIMEOUT))))
}

fn s3_builder(address: &BucketAddress, credentials: &Credentials) -> AmazonS3Builder {
    let mut builder = match credentials {
        Credentials::Environment => AmazonS3Builder::from_env(),
        Credentials::Static { access_key_id, secret_access_key, session_token } => {
            let builder = AmazonS3Builder::new()
                .with_access_key_id(access_key_id)
                .with_secret_access_key(secret_access_key);
            match session_token {
                Some(token) => builder.with_token(token),
                None => builder,
            }
        }
    };
    if let Some(region) = &address.region {
        builder = builder.with_region(region);
    }
    if let Some(endpoint) = &address.endpoint {
        // This key overrides all other endpoint settings, including the environment's.
        builder = builder.with_config(AmazonS3ConfigKey::S3Endpoint, endpoint);
    }
    if let Some(is_in_host) = address.virtual_hosted_style {
        builder = builder.with_virtual_hosted_style_request(is_in_host);
    }
    client_settings(address)
        .fold(builder, |builder, (key, value)| builder.with_config(AmazonS3ConfigKey::Client(key), value))
        .with_bucket_name(&address.bucket)
        // Not every store supports bulk deletion.
        .with_disable_bulk_delete(true)
        .with_http_connector(Connector)
        .with_retry(retries())
}

fn azure(address: &BucketAddress, silence_max: String) -> object_store::Result<Clients> {
    let mut builder = MicrosoftAzureBuilder::from_env()
        .with_account(&address.account)
        .with_container_name(&address.bucket)
        .with_http_connector(Connector)
        .with_retry(retries());
    if let Some(endpoint) = &address.endpoint {
        builder = builder.with_endpoint(endpoint.clone());
    }
    for (key, value) in client_settings(address) {
        builder = builder.with_config(AzureConfigKey::Client(key), value);
    }
    let store = builder
        .clone()
        .with_config(AzureConfigKey::Client(ClientConfigKey::ReadTimeout), silence_max)
        .build()?;
    let uploads = builder.with_credentials(Arc::clone(store.credentials())).build()?;
    Ok((Arc::new(store), plain_uploads(Arc::new(uploads))))
}

fn google(address: &BucketAddress, silence_max: String) -> object_store::Result<Clients> {
    let mut builder = GoogleCloudStorageBuilder::from_env()
        .with_bucket_name(&address.bucket)
        .with_http_connector(Connector)
        .with_retry(retries());
    if let Some(endpoint) = &address.endpoint {
        builder = builder.with_base_url(endpoint);
    }
    for (key, value) in client_settings(address) {
        builder = builder.with_config(GoogleConfigKey::Client(key), value);
    }
    let store = builder
        .clone()
        .with_config(GoogleConfigKey::Client(ClientConfigKey::ReadTimeout), silence_max)
        .build()?;
    let uploads = builder.with_credentials(Arc::clone(store.credentials())).build()?;
    Ok((Arc::new(store), plain_uploads(Arc::new(uploads))))
}

fn plain_uploads(client: Arc<dyn ObjectStore>) -> Arc<Uploads> {
    Uploads::new(Arc::clone(&client), client, Some(IDLE_TIMEOUT))
}
