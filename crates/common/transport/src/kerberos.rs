//! SASL GSSAPI (RFC 4752), for servers and clients.
//!
//! ```text
//! client                                   server
//!   ticket and authenticator ────────────▶
//!                            ◀──────────── proof of the service's key ┐ only with mutual authentication,
//!   empty token ─────────────────────────▶                            ┘ which Java does not request
//!                            ◀──────────── the security layers on offer, wrapped
//!   the chosen layer, wrapped ───────────▶
//! ```
//!
//! Like Kafka, we offer no security layer: encryption is the job of TLS. The Kerberos library reads files and
//! waits for the KDC, so it runs on the blocking pool.

mod acceptor;
mod initiator;

pub use acceptor::{Acceptor, AcceptorState, AcceptorStep, KerberosFailure};
pub use initiator::Initiator;

use std::fs::File;
use std::io;
use std::sync::Arc;

use platform::gssapi::{self, CONFIG_VARIABLE, ErrorKind};
use supervisor::Task;
use tokio::sync::Semaphore;

/// The bit for "no security layer", followed by a maximum message size of zero.
const NO_SECURITY_LAYER: [u8; 4] = [1, 0, 0, 0];

/// Returns whether an unwrapped offer or choice allows a connection without a security layer.
fn allows_no_layer(message: &[u8]) -> bool {
    message.len() >= NO_SECURITY_LAYER.len() && message[0] & NO_SECURITY_LAYER[0] != 0
}

/// Loads the library and its configuration, and returns the default realm.
fn load_library() -> Result<Option<String>, String> {
    let realm = gssapi::default_realm().map_err(|error| match error.kind {
        ErrorKind::NoLibrary => format!(
            "failed to load the Kerberos library: {error}; GSSAPI needs a dynamically linked ottla and the \
             package libgssapi-krb5-2 (Debian, Ubuntu), krb5-libs (Red Hat) or krb5 (Homebrew)"
        ),
        _ => error.to_string(),
    })?;
    // The library skips a missing file, and would then run with defaults that nobody chose.
    if let Ok(path) = std::env::var(CONFIG_VARIABLE)
        && !path.is_empty()
        && !path.contains(':')
        && let Err(error) = File::open(&path)
    {
        return Err(format!(
            "failed to read {path}: {error}; correct -Djava.security.krb5.conf or {CONFIG_VARIABLE}"
        ));
    }
    Ok(realm)
}

/// Checks that a keytab can be opened, because the library's errors do not distinguish that from a missing
/// key. Returns the library's name for it.
fn keytab_name(path: &str) -> Result<String, String> {
    File::open(path).map_err(|error| format!("failed to read the keytab {path}: {error}"))?;
    Ok(format!("FILE:{path}"))
}

/// Runs `work` on the blocking pool. It holds a permit until it ends, even if the caller stops waiting.
async fn run_limited<T: Send + 'static>(
    permits: &Arc<Semaphore>,
    work: impl FnOnce() -> T + Send + 'static,
) -> io::Result<T> {
    let permit = Arc::clone(permits).acquire_owned().await.map_err(io::Error::other)?;
    let work = move || {
        let _permit = permit;
        work()
    };
    Task::isolated("kerberos").spawn_blocking(work).await.map_err(io::Error::other)
}
