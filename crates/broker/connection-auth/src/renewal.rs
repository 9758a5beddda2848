//! Reloads certificates and revocation lists while the node runs.

use std::sync::Arc;
use std::time::Duration;

use config::{Config, TlsConfig};
use network::file_work;
use network::tls::{ServerTls, Tls};
use node::clock;
use node::failures::Failures;
use node::peers::anonymous_tls;
use supervisor::Task;
use tokio::time::Instant;

use super::serving::Authenticator;

/// Interval between checks for changed files. Dynamic configuration changes apply at once.
const CHECK_INTERVAL: Duration = Duration::from_secs(5);
/// A daily warning is logged from this many days before a certificate expires.
const EXPIRY_WARNING_DAYS: i64 = 14;
const WARNING_INTERVAL: Duration = Duration::from_hours(24);

impl Authenticator {
    /// Reloads changed certificates for as long as it is polled.
    pub async fn reload_certificates(self, failures: Arc<Failures>) {
        let mut last_expiry_warning: Option<Instant> = None;
        loop {
            if last_expiry_warning.is_none_or(|at| at.elapsed() >= WARNING_INTERVAL) {
                last_expiry_warning = Some(Instant::now());
                self.live
                    .listener_tls
                    .lock()
                    .iter()
                    .for_each(|tls| warn_of_expiry(tls, clock::now().0 / 1000));
            }
            let authenticator = self.clone();
            let failures = Arc::clone(&failures);
            drop(
                file_work::begin(Task::restarted("certificate-reload"), move || {
                    authenticator.renew(&failures);
                })
                .await,
            );
            tokio::select! {
                () = tokio::time::sleep(CHECK_INTERVAL) => {}
                () = self.live.listeners_changed.notified() => {}
            }
        }
    }

    /// The same for a node that has not joined the cluster yet, which an expired certificate may be
    /// preventing.
    pub async fn reload_before_join(self) {
        tokio::time::sleep(CHECK_INTERVAL).await;
        self.reload_certificates(Arc::default()).await;
    }

    fn renew(&self, failures: &Failures) {
        let (config, all) = (self.live.listeners_config(), self.live.listener_tls.lock().clone());
        for tls in &all {
            if renew(tls, &config, TlsConfig::of_server, failures) {
                self.check_advertised_host(tls);
            }
        }
        for tls in self.live.peers.tls() {
            renew(tls, &config, TlsConfig::of_client, failures);
        }
        let client_tls = self.live.client_tls.lock().clone();
        for tls in &client_tls {
            renew(tls, &config, anonymous_tls, failures);
        }
    }
}

/// Reloads one TLS configuration, and returns whether new certificates are now in use.
fn renew<T, P>(
    tls: &Tls<T>,
    config: &Config,
    settings: fn(&Config, &str) -> Result<TlsConfig, P>,
    failures: &Failures,
) -> bool {
    let listener = &*tls.config().listener;
    // Invalid settings are rejected when they are made, but some may remain from another release.
    let Ok(wanted) = settings(config, listener) else { return false };
    let renewed = tls.renew(wanted, clock::now().0 / 1000);
    let work = format!("reload the TLS certificates of listener {listener}");
    match &renewed {
        Ok(false) => {}
        Ok(true) => {
            failures.clear(&work);
            tracing::info!(listener, "reloaded TLS certificates");
        }
        Err(error) => {
            failures.failed(&work, error);
            tracing::error!(listener, %error, "failed to reload TLS certificates; keeping the previous ones");
        }
    }
    renewed.unwrap_or(false)
}

fn warn_of_expiry(tls: &ServerTls, now_s: i64) {
    let listener = &*tls.config().listener;
    if tls.crl_expiry_s().is_some_and(|end| end < now_s) {
        tracing::warn!(
            listener,
            "a CRL in ottla.ssl.crl.location has expired; it is still enforced, but lacks later revocations"
        );
    }
    let Some(certificate) = tls.certificate() else { return };
    let days = (certificate.valid.end - now_s).div_euclid(24 * 60 * 60);
    if days < EXPIRY_WARNING_DAYS {
        let subject = certificate.subject;
        tracing::warn!(
            listener,
            subject,
            days,
            "the TLS certificate expires soon; renew it, or clients will reject it"
        );
    }
}
