//! Server and client TLS configurations that are reloaded when their files or settings change.

use std::path::PathBuf;
use std::sync::Arc;
use std::time::SystemTime;

use arc_swap::ArcSwap;
use config::{Store, TlsConfig};
use parking_lot::Mutex;
use rustls::{ClientConfig, ServerConfig};
use security::{Certificate, crl_next_update};

use super::material::{Material, TlsError, keystore_files};
use super::settings::{client_config, server_config};

/// The TLS configuration of one listener.
pub type ServerTls = Tls<ServerConfig>;
/// The TLS configuration of this node's outgoing connections.
pub type ClientTls = Tls<ClientConfig>;

#[derive(Debug)]
pub struct Tls<T> {
    make: fn(&TlsConfig, Material) -> Result<Arc<T>, TlsError>,
    /// The configuration for new connections.
    current: ArcSwap<T>,
    state: Mutex<State>,
}

/// Seconds before a rejected configuration is retried. It may have become valid or readable by then.
const RETRY_S: i64 = 60;

#[derive(Debug)]
struct State {
    active: ActiveConfig,
    /// Unix time in seconds at which the rejected configuration is retried. `None` if the last one was
    /// accepted.
    retry_at_s: Option<i64>,
    /// The configuration that was last accepted or rejected.
    tried: LoadAttempt,
}

#[derive(Clone, Debug)]
struct ActiveConfig {
    config: Arc<TlsConfig>,
    own: Option<Certificate>,
    crl_expiry_s: Option<i64>,
}

#[derive(Clone, Debug, PartialEq)]
struct LoadAttempt {
    config: Arc<TlsConfig>,
    /// Modification time and length of each file.
    files: Vec<(PathBuf, Option<(SystemTime, u64)>)>,
}

impl ServerTls {
    /// Builds a listener's TLS configuration. Reads files.
    ///
    /// # Errors
    /// The keys or settings are invalid.
    pub fn new(config: TlsConfig) -> Result<Self, TlsError> {
        Self::made(config, server_config)
    }

    /// Checks that a listener could switch from the settings `before` to `after`. Reads files but changes
    /// nothing.
    ///
    /// # Errors
    /// The same as for [`Tls::renew`].
    pub fn check(before: &TlsConfig, after: &TlsConfig, now_s: i64) -> Result<(), TlsError> {
        let material = Material::load(after)?;
        // The old files may no longer exist.
        let before = Material::load(before).ok().as_ref().and_then(own_certificate);
        check_change(after, before.as_ref(), own_certificate(&material).as_ref(), now_s)?;
        server_config(after, material).map(drop)
    }
}

impl ClientTls {
    /// Builds a client's TLS configuration. Reads files.
    ///
    /// # Errors
    /// The keys or settings are invalid.
    pub fn new(config: TlsConfig) -> Result<Self, TlsError> {
        Self::made(config, client_config)
    }
}

impl<T> Tls<T> {
    fn made(
        config: TlsConfig,
        make: fn(&TlsConfig, Material) -> Result<Arc<T>, TlsError>,
    ) -> Result<Self, TlsError> {
        let tried = LoadAttempt::of(config);
        let material = Material::load(&tried.config)?;
        let active = ActiveConfig::of(&tried.config, &material);
        let current = ArcSwap::new(make(&tried.config, material)?);
        Ok(Self { make, current, state: Mutex::new(State { active, retry_at_s: None, tried }) })
    }

    #[must_use]
    pub fn current(&self) -> Arc<T> {
        self.current.load_full()
    }

    /// Returns the active settings.
    #[must_use]
    pub fn config(&self) -> Arc<TlsConfig> {
        Arc::clone(&self.state.lock().active.config)
    }

    /// Returns the certificate that is presented to peers.
    #[must_use]
    pub fn certificate(&self) -> Option<Certificate> {
        self.state.lock().active.own.clone()
    }

    /// Returns the earliest time at which a CRL is due for replacement, as Unix time in seconds.
    #[must_use]
    pub fn crl_expiry_s(&self) -> Option<i64> {
        self.state.lock().active.crl_expiry_s
    }

    /// Reloads the configuration for new connections if the files or settings have changed. Returns whether
    /// it was reloaded.
    ///
    /// # Errors
    /// The new configuration is invalid. The old one stays active, and the new one is retried a minute later.
    pub fn renew(&self, wanted: TlsConfig, now_s: i64) -> Result<bool, TlsError> {
        let tried = LoadAttempt::of(wanted);
        let config = Arc::clone(&tried.config);
        let before = {
            let mut state = self.state.lock();
            if state.tried == tried && state.retry_at_s.is_none_or(|at| now_s < at) {
                return Ok(false);
            }
            state.tried = tried;
            state.retry_at_s = Some(now_s.saturating_add(RETRY_S));
            state.active.own.clone()
        };
        let material = Material::load(&config)?;
        let active = ActiveConfig::of(&config, &material);
        check_change(&config, before.as_ref(), active.own.as_ref(), now_s)?;
        self.current.store((self.make)(&config, material)?);
        let mut state = self.state.lock();
        (state.active, state.retry_at_s) = (active, None);
        Ok(true)
    }
}

impl LoadAttempt {
    fn of(config: TlsConfig) -> Self {
        let stores = [&config.keystore, &config.truststore].into_iter().flatten();
        let stores = stores.filter_map(|store| match store {
            Store::File { path, .. } => Some(keystore_files(path)),
            Store::Inline(_) => None,
        });
        let changed = |path: &PathBuf| {
            let metadata = std::fs::metadata(path).ok()?;
            Some((metadata.modified().ok()?, metadata.len()))
        };
        let paths = stores.flatten().chain(config.revocations.clone());
        let files = paths.map(|path| (path.clone(), changed(&path))).collect();
        Self { config: Arc::new(config), files }
    }
}

impl ActiveConfig {
    fn of(config: &Arc<TlsConfig>, material: &Material) -> Self {
        let ends = material.revocations.iter().filter_map(|list| crl_next_update(list));
        Self { config: Arc::clone(config), own: own_certificate(material), crl_expiry_s: ends.min() }
    }
}

fn own_certificate(material: &Material) -> Option<Certificate> {
    material.own.as_ref().and_then(|(chain, _)| Certificate::parse(chain.first()?))
}

/// Rejects a new certificate that is not currently valid or belongs to another node, because it would lock
/// all clients out.
fn check_change(
    config: &TlsConfig,
    before: Option<&Certificate>,
    after: Option<&Certificate>,
    now_s: i64,
) -> Result<(), TlsError> {
    let (Some(before), Some(after)) = (before, after) else { return Ok(()) };
    if before == after {
        return Ok(());
    }
    let refuse = |reason: String| Err(TlsError::Settings { listener: config.listener.clone(), reason });
    if !after.valid.contains(&now_s) {
        return refuse("the new certificate has expired or is not valid yet".to_owned());
    }
    if !config.allow_dn_changes && before.subject != after.subject {
        return refuse(format!(
            "the new certificate has subject {}, but the old one has {}; ssl.allow.dn.changes=true allows it",
            after.subject, before.subject
        ));
    }
    if !config.allow_san_changes
        && !before.alternative_names.iter().all(|name| after.alternative_names.contains(name))
    {
        return refuse(
            "the new certificate lacks alternative names that the old one has; ssl.allow.san.changes=true allows it".to_owned(),
        );
    }
    Ok(())
}
