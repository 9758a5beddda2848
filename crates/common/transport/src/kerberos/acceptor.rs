//! The server's side of SASL GSSAPI.

use std::sync::Arc;

use bytes::Bytes;
use config::KerberosConfig;
use platform::gssapi::{self, Context, Credential, ErrorKind, Name, Usage};
use security::kerberos::{KerberosFault, KerberosRules};
use tokio::sync::Semaphore;

use super::{NO_SECURITY_LAYER, allows_no_layer, keytab_name, load_library, run_limited};

/// Limit on the threads that one listener's exchanges occupy.
const THREADS_MAX: usize = 4;
/// Variables with which an operator chooses the library's replay cache.
const REPLAY_CACHE_VARIABLES: [&str; 3] = ["KRB5RCACHENAME", "KRB5RCACHETYPE", "KRB5RCACHEDIR"];
const ANONYMOUS: &str = "WELLKNOWN/ANONYMOUS@";

/// Verifies the tickets of one listener's clients. It reads the keytab for each ticket, so new keys apply at
/// once.
#[derive(Debug)]
pub struct Acceptor {
    /// The service's principal, with its realm.
    principal: String,
    keytab: Option<String>,
    replay_cache: Option<String>,
    rules: KerberosRules,
    default_realm: Option<String>,
    permits: Arc<Semaphore>,
}

/// The token that an exchange is waiting for.
#[derive(Debug, Default)]
pub enum AcceptorState {
    #[default]
    Ticket,
    /// The empty response to our proof of identity.
    Acknowledgement {
        context: Context,
        client: String,
    },
    LayerChoice {
        context: Context,
        client: String,
    },
}

/// The result of a step that did not fail.
#[derive(Debug)]
pub enum AcceptorStep {
    Challenge(AcceptorState, Vec<u8>),
    Done { user: String },
}

/// A failed exchange.
#[derive(Debug)]
pub struct KerberosFailure {
    pub fault: KerberosFault,
    /// The client's principal, once its ticket has been verified.
    pub client: Option<String>,
    /// Details for the log. They may contain text from the client.
    pub detail: String,
}

impl Acceptor {
    /// Loads the Kerberos library, and checks that the keytab has the principal's key. Blocks.
    ///
    /// # Errors
    /// The library, its configuration or the key is missing.
    pub fn new(config: &KerberosConfig) -> Result<Self, String> {
        let KerberosConfig { principal, keytab, rules } = config.clone();
        let default_realm = load_library()?;
        let principal = match &default_realm {
            _ if principal.contains('@') => principal,
            Some(realm) => format!("{principal}@{realm}"),
            None => {
                return Err(format!(
                    "the principal {principal} has no realm, and krb5.conf has no default_realm"
                ));
            }
        };
        if default_realm.is_none() && rules.has_default() {
            tracing::warn!(
                principal,
                "krb5.conf has no default_realm, so DEFAULT in sasl.kerberos.principal.to.local.rules matches no \
                 client"
            );
        }
        // The library's default is a file in /var/tmp, which fails on a read-only or full file system, or if
        // another user has created it.
        let is_chosen = REPLAY_CACHE_VARIABLES.iter().any(|name| std::env::var_os(name).is_some());
        let replay_cache = if is_chosen { None } else { gssapi::memory_replay_cache() };
        let permits = Arc::new(Semaphore::new(THREADS_MAX));
        let acceptor = Self { principal, keytab, replay_cache, rules, default_realm, permits };
        acceptor.credential(Name::Principal(&acceptor.principal))?;
        Ok(acceptor)
    }

    /// Processes the client's next token on the blocking pool.
    ///
    /// # Errors
    /// Authentication failed, which ends the exchange.
    pub async fn step(
        self: &Arc<Self>,
        state: AcceptorState,
        token: Bytes,
    ) -> Result<AcceptorStep, KerberosFailure> {
        let acceptor = Arc::clone(self);
        let outcome = run_limited(&self.permits, move || acceptor.advance(state, &token)).await;
        outcome.map_err(|error| KerberosFailure::new(KerberosFault::Unavailable, error.to_string()))?
    }

    fn advance(&self, state: AcceptorState, token: &[u8]) -> Result<AcceptorStep, KerberosFailure> {
        match state {
            AcceptorState::Ticket => {
                let (context, proof) = self.accept(token)?;
                let (client, _) = context.principals()?;
                if proof.is_empty() {
                    return offer_layers(context, client);
                }
                Ok(AcceptorStep::Challenge(AcceptorState::Acknowledgement { context, client }, proof))
            }
            AcceptorState::Acknowledgement { context, client } if token.is_empty() => {
                offer_layers(context, client)
            }
            AcceptorState::Acknowledgement { client, .. } => {
                Err(KerberosFailure::new(KerberosFault::Invalid, "expected an empty token").of(client))
            }
            AcceptorState::LayerChoice { mut context, client } => {
                match self.conclude(&mut context, &client, token) {
                    Ok(user) => Ok(AcceptorStep::Done { user }),
                    Err(failure) => Err(failure.of(client)),
                }
            }
        }
    }

    fn accept(&self, token: &[u8]) -> Result<(Context, Vec<u8>), KerberosFailure> {
        let credential = self.credential(Name::Principal(&self.principal));
        let credential =
            credential.map_err(|detail| KerberosFailure::new(KerberosFault::Unavailable, detail))?;
        match credential.accept(token) {
            Err(error) if error.kind == ErrorKind::MissingKey => match self.accept_any_version(token) {
                Some(Ok(accepted)) => Ok(accepted),
                Some(Err(other)) if is_after_decryption(other.kind) => Err(other.into()),
                _ => Err(error.into()),
            },
            outcome => Ok(outcome?),
        }
    }

    /// Tries the principal's keys regardless of their version. Keytabs made for Active Directory often have
    /// the right key under the wrong kvno, which Java tolerates. The library does so only for a service name
    /// without a host, so we check which principal's key it has used.
    fn accept_any_version(&self, token: &[u8]) -> Option<Result<(Context, Vec<u8>), gssapi::Error>> {
        let (service, _) = self.principal.split_once('/')?;
        let outcome = self.credential(Name::Service(service)).ok()?.accept(token);
        match &outcome {
            Ok((context, _)) if context.principals().ok()?.1 != self.principal => None,
            _ => Some(outcome),
        }
    }

    fn credential(&self, name: Name<'_>) -> Result<Credential, String> {
        let keytab = self.keytab.as_deref().map(keytab_name).transpose()?;
        let store = [(c"keytab", &keytab), (c"rcache", &self.replay_cache)];
        let store: Vec<_> = store.iter().filter_map(|(key, value)| Some((*key, value.as_deref()?))).collect();
        Credential::acquire(Usage::Accept, Some(name), &store).map_err(|error| {
            let (principal, path) = (&self.principal, self.keytab.as_deref().unwrap_or_default());
            let path = if path.is_empty() { String::new() } else { model::shell::quote(path) };
            format!(
                "failed to load the key of {principal}: {error}; list the keytab's keys with klist -k {path}"
            )
        })
    }

    /// Checks the client's last token, and returns the user name.
    fn conclude(&self, context: &mut Context, client: &str, token: &[u8]) -> Result<String, KerberosFailure> {
        // An authorization ID may follow the choice. Kafka ignores it: the user is always the ticket's principal.
        if !allows_no_layer(&context.unwrap_token(token)?) {
            return Err(KerberosFailure::new(KerberosFault::SecurityLayer, ""));
        }
        if client.starts_with(ANONYMOUS) {
            return Err(KerberosFailure::new(KerberosFault::Anonymous, ""));
        }
        let realm = self.default_realm.as_deref();
        self.rules.user(client, realm).ok_or_else(|| {
            let detail = format!("the default realm is {}", realm.unwrap_or("not set"));
            KerberosFailure::new(KerberosFault::NoRule, detail)
        })
    }
}

fn offer_layers(mut context: Context, client: String) -> Result<AcceptorStep, KerberosFailure> {
    let offer = context.wrap(&NO_SECURITY_LAYER)?;
    Ok(AcceptorStep::Challenge(AcceptorState::LayerChoice { context, client }, offer))
}

fn is_after_decryption(kind: ErrorKind) -> bool {
    matches!(kind, ErrorKind::ClockSkew | ErrorKind::TicketExpired | ErrorKind::Replay)
}

impl KerberosFailure {
    fn new(fault: KerberosFault, detail: impl Into<String>) -> Self {
        Self { fault, client: None, detail: detail.into() }
    }

    fn of(self, client: String) -> Self {
        Self { client: Some(client), ..self }
    }
}

impl From<gssapi::Error> for KerberosFailure {
    fn from(error: gssapi::Error) -> Self {
        let fault = match error.kind {
            ErrorKind::ClockSkew => KerberosFault::ClockSkew,
            ErrorKind::TicketExpired => KerberosFault::Expired,
            ErrorKind::MissingKey => KerberosFault::MissingKey,
            ErrorKind::WrongKey => KerberosFault::WrongKey,
            ErrorKind::WrongPrincipal => KerberosFault::WrongPrincipal,
            ErrorKind::Replay => KerberosFault::Replay,
            ErrorKind::System | ErrorKind::NoLibrary => KerberosFault::Unavailable,
            ErrorKind::UnknownService
            | ErrorKind::KdcUnreachable
            | ErrorKind::NoTicketCache
            | ErrorKind::Other => KerberosFault::Invalid,
        };
        Self::new(fault, error.message)
    }
}
