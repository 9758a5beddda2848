//! Options that the hosting server passes to the console.

use std::sync::Arc;
use std::time::Duration;

use config::SignOnConfig;
use model::Millis;
use security::Mechanism;
use security::acl::HostPattern;
use transport::peer::PeerSecurity;
use transport::tls::ClientTls;

use crate::access::AccessControl;

/// The settings of single sign-on, and the TLS settings for its provider.
pub type SignOnOptions = (SignOnConfig, Option<Arc<ClientTls>>);

/// The cluster's address, and the ways in which the console may be reached.
#[derive(Clone, Debug)]
pub struct Options {
    /// Host and port of a broker.
    pub bootstrap: (String, u16),
    /// The address under which that broker appears in metadata.
    pub bootstrap_advertised: (String, u16),
    /// TLS settings for connections to brokers, if they use TLS.
    pub security: PeerSecurity,
    /// SASL mechanisms for users with a password.
    pub mechanisms: Vec<Mechanism>,
    pub sign_on: Option<SignOnOptions>,
    /// This machine's host names, other than `localhost` and its IP addresses.
    pub names: Vec<String>,
    /// The console's own port. The session cookie is named after it, because browsers send cookies to all
    /// ports of a host.
    pub port: u16,
    /// The advertised `host:port`, for use in shell commands.
    pub advertised: String,
    pub version: &'static str,
    /// Returns the time in milliseconds since the epoch.
    pub now: fn() -> Millis,
    /// Maximum age of a session.
    pub session_max: Duration,
    /// The reverse proxies whose `X-Forwarded-For` header is believed.
    pub trusted_proxies: Vec<HostPattern>,
    /// Whether every change is refused.
    pub is_read_only: bool,
    /// The topic of the audit log, which the console does not change.
    pub audit_topic: Option<String>,
    pub access: Arc<dyn AccessControl>,
}

impl Options {
    #[must_use]
    pub fn requires_authentication(&self) -> bool {
        !self.mechanisms.is_empty() || self.sign_on.is_some()
    }
}
