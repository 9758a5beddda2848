//! The client's side of SASL GSSAPI.

use std::io;
use std::sync::Arc;

use bytes::Bytes;
use config::{KerberosCredentials, TicketSource};
use platform::gssapi::{self, Context, Credential, ErrorKind, Initiation, Name, Usage};
use supervisor::Task;
use tokio::sync::Semaphore;

use super::{NO_SECURITY_LAYER, allows_no_layer, keytab_name, load_library, run_limited};

/// Obtains tickets for brokers. The library caches them, and renews those from a keytab when they are needed.
#[derive(Clone, Debug)]
pub struct Initiator {
    credentials: Arc<KerberosCredentials>,
    /// One request to the KDC at a time, so that an unreachable KDC occupies only one thread.
    permit: Arc<Semaphore>,
}

impl Initiator {
    /// Does not load the Kerberos library or contact the KDC.
    #[must_use]
    pub fn new(credentials: KerberosCredentials) -> Self {
        Self { credentials: Arc::new(credentials), permit: Arc::new(Semaphore::new(1)) }
    }

    /// Returns the first token for the broker on `host`.
    pub(crate) async fn begin(&self, host: &str) -> io::Result<(Initiation, Bytes)> {
        let (credentials, host) = (Arc::clone(&self.credentials), host.to_owned());
        let begun = run_limited(&self.permit, move || {
            initiate(&credentials, &host).map_err(|reason| {
                format!("failed to get a Kerberos ticket for {}/{host}: {reason}", credentials.service_name)
            })
        });
        let (initiation, token) = begun.await?.map_err(io::Error::other)?;
        Ok((initiation, token.into()))
    }

    /// Verifies the broker's proof of identity.
    pub(crate) async fn verify(initiation: Initiation, proof: Bytes) -> io::Result<Context> {
        Task::isolated("kerberos")
            .spawn_blocking(move || initiation.finish(&proof))
            .await?
            .map_err(unverified)
    }

    /// Returns the last token, which answers the broker's offer of security layers.
    pub(crate) async fn choose_layer(mut context: Context, offer: Bytes) -> io::Result<Bytes> {
        let choose = move || {
            if !allows_no_layer(&context.unwrap_token(&offer).map_err(unverified)?) {
                return Err(io::Error::other(
                    "the peer requires a Kerberos security layer, which is not supported",
                ));
            }
            context.wrap(&NO_SECURITY_LAYER).map(Bytes::from).map_err(io::Error::other)
        };
        Task::isolated("kerberos").spawn_blocking(choose).await?
    }
}

#[allow(clippy::needless_pass_by_value)]
fn unverified(error: gssapi::Error) -> io::Error {
    io::Error::other(format!("failed to verify the peer's Kerberos identity: {error}"))
}

fn initiate(credentials: &KerberosCredentials, host: &str) -> Result<(Initiation, Vec<u8>), String> {
    load_library()?;
    let service = &credentials.service_name;
    let error = match acquire(credentials)?.initiate(Name::Service(&format!("{service}@{host}"))) {
        Ok(begun) => return Ok(begun),
        Err(error) => error,
    };
    if error.kind != ErrorKind::UnknownService {
        return Err(with_remedy(&error, "check krb5.conf"));
    }
    // By default, the library replaces the host with its canonical name from DNS, but Java does not. The empty
    // realm leaves the choice to the KDC.
    let literal = format!("{service}/{}@", host.to_lowercase());
    acquire(credentials)?.initiate(Name::Principal(&literal)).map_err(|_| {
        format!("{error}; check sasl.kerberos.service.name, and use the host name in the broker's principal")
    })
}

/// Returns the credential of the first source that has one.
fn acquire(credentials: &KerberosCredentials) -> Result<Credential, String> {
    let mut reasons = Vec::new();
    for source in &credentials.sources {
        match acquire_from(source, credentials.principal.as_deref()) {
            Ok(credential) => return Ok(credential),
            Err(reason) => reasons.push(reason),
        }
    }
    Err(reasons.join("; "))
}

fn acquire_from(source: &TicketSource, principal: Option<&str>) -> Result<Credential, String> {
    let name = principal.map(Name::Principal);
    match source {
        TicketSource::Cache(cache) => {
            let store = cache.as_deref().map(|cache| (c"ccache", cache));
            Credential::acquire(Usage::Initiate, name, store.as_slice())
                .map_err(|error| with_remedy(&error, "run kinit"))
        }
        TicketSource::Keytab(path) => {
            let keytab = path.as_deref().map(keytab_name).transpose()?;
            let (principal, path) = (principal.unwrap_or_default(), path.as_deref().unwrap_or_default());
            // A cache of our own, so that the user's tickets are neither used nor replaced.
            let cache = format!("MEMORY:ottla {principal} {path}");
            let mut store = vec![(c"ccache", &*cache)];
            store.extend(keytab.as_deref().map(|keytab| (c"client_keytab", keytab)));
            Credential::acquire(Usage::Initiate, name, &store).map_err(|error| {
                let [path, principal] = [path, principal].map(model::shell::quote);
                match error.kind {
                    // Without a key, the library only reports that our cache is empty.
                    ErrorKind::NoTicketCache => {
                        format!("the keytab has no key for the principal; list its keys with klist -k {path}")
                    }
                    _ => {
                        with_remedy(&error, &format!("check the keytab with kinit -k -t {path} {principal}"))
                    }
                }
            })
        }
    }
}

fn with_remedy(error: &gssapi::Error, otherwise: &str) -> String {
    let remedy = match error.kind {
        ErrorKind::KdcUnreachable => "check the realm's kdc in krb5.conf",
        ErrorKind::ClockSkew => "synchronize this host's clock with the KDC",
        _ => otherwise,
    };
    format!("{error}; {remedy}")
}
