//! Loads the JWKS from a file or a URL.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use config::{JwksLocation, JwksSchedule, Secret, TokenConfig};
use network::file_work;
use network::tls::ClientTls;
use network::web::{WebAddress, basic, without_user};
use node::clock;

use super::keys::{KeySet, NO_KEYS, Secrets};

/// Interval at which a JWKS file is read again.
const FILE_INTERVAL: Duration = Duration::from_secs(5);

pub(super) enum Source {
    File(PathBuf),
    Web(Endpoint),
}

pub(super) struct Endpoint {
    /// The URL without credentials and query, for the log.
    name: String,
    address: WebAddress,
    /// Basic authorization, built from the credentials in the URL.
    authorization: Option<Secret>,
    tls: Option<Arc<ClientTls>>,
}

impl Source {
    /// Reads the files that `config` names. Returns the source with its initial keys, of which a URL has none.
    pub(super) fn open(config: &TokenConfig) -> Result<(Self, KeySet), String> {
        match &config.jwks {
            JwksLocation::File(path) => {
                let keys = read(path).map_err(|error| format!("{}: {error}", path.display()))?;
                if keys.is_empty() {
                    let reasons = [&[NO_KEYS.to_owned()], keys.skipped()].concat().join("; ");
                    return Err(format!("{}: {reasons}", path.display()));
                }
                Ok((Self::File(path.clone()), keys))
            }
            JwksLocation::Url(url) => {
                let (url, user) = without_user(url);
                let name = ::config::redact_urls(&url).split('?').next().unwrap_or_default().to_owned();
                let address = WebAddress::parse(&url).ok_or_else(|| format!("{name} is not a valid URL"))?;
                let tls = match ClientTls::new(config.tls.clone()) {
                    Ok(tls) => Some(Arc::new(tls)),
                    // Plain HTTP must work on a system without CA certificates.
                    Err(_) if !address.is_tls() => None,
                    Err(error) => return Err(format!("TLS for the JWKS request: {error}")),
                };
                let authorization = user.map(|user| basic(&user.0));
                Ok((Self::Web(Endpoint { name, address, authorization, tls }), KeySet::default()))
            }
        }
    }

    pub(super) fn name(&self) -> String {
        match self {
            Self::File(path) => path.display().to_string(),
            Self::Web(endpoint) => endpoint.name.clone(),
        }
    }

    pub(super) fn schedule(&self, configured: JwksSchedule) -> JwksSchedule {
        match self {
            Self::File(_) => {
                JwksSchedule { refresh: FILE_INTERVAL, backoff: FILE_INTERVAL, backoff_max: FILE_INTERVAL }
            }
            Self::Web(_) => configured,
        }
    }

    pub(super) async fn load(self: Arc<Self>) -> Result<KeySet, String> {
        match &*self {
            Self::File(path) => {
                let path = path.clone();
                file_work::run(move || read(&path)).await
            }
            Self::Web(endpoint) => endpoint.fetch().await,
        }
    }
}

impl Endpoint {
    async fn fetch(&self) -> Result<KeySet, String> {
        if let Some(tls) = self.tls.clone() {
            file_work::run(move || reload(&tls)).await;
        }
        let document = self.address.get(self.tls.as_ref(), self.authorization.as_ref()).await;
        KeySet::parse(&document.map_err(|error| explain(error.to_string()))?, Secrets::Skipped)
    }
}

fn read(path: &Path) -> Result<KeySet, String> {
    KeySet::parse(&std::fs::read(path).map_err(|error| error.to_string())?, Secrets::Accepted)
}

/// Reloads the truststore and the keystore if their files have changed.
fn reload(tls: &ClientTls) {
    if let Err(error) = tls.renew((*tls.config()).clone(), clock::now().0 / 1000) {
        tracing::error!(%error, "failed to reload the TLS files for the JWKS request; keeping the previous ones");
    }
}

/// Adds the remedy to a TLS error, whose type the HTTP client does not preserve.
fn explain(error: String) -> String {
    if !error.to_ascii_lowercase().contains("certificate") {
        return error;
    }
    format!(
        "{error}; the provider's CA belongs in the option ssl.truststore.location of the listener's \
         oauthbearer.sasl.jaas.config, and a client certificate in its option ssl.keystore.location"
    )
}
