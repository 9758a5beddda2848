//! Secures an outgoing connection with TLS, SASL, both or neither.

use std::fmt;
use std::io;
use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use config::Secret;
use model::ErrorCode;
use protocol::Request;
use protocol::header::{decode_response, encode_request};
use protocol::messages::api_versions::ApiVersionsRequest;
use protocol::messages::sasl_authenticate::SaslAuthenticateRequest;
use protocol::messages::sasl_handshake::SaslHandshakeRequest;
use protocol::tags;
use rustls::pki_types::ServerName;
use security::Mechanism;
use security::scram::{ScramClient, ScramMechanism};
use supervisor::Task;
use tokio::net::TcpStream;

use super::introduction::{Introducer, Ticket};
use crate::frame::{FrameLens, FrameReader};
use crate::kerberos::Initiator;
use crate::stream::Stream;
use crate::tls::{ClientTls, TlsStream};

/// The first version of ApiVersions with tagged fields.
const INTRODUCTION_VERSION: i16 = 3;
const HANDSHAKE_VERSION: i16 = 1;
const AUTHENTICATE_VERSION: i16 = 2;
const RESPONSE_BYTES_MAX: usize = 16 << 10;
/// The console and the command line match on "rejected the credentials". The command line also matches on
/// "during authentication", "no token", "invalid OAuth token" and "Kerberos" in other errors.
const REFUSED: &str = "the peer rejected the credentials";

/// The TLS and SASL settings that another node's listener requires.
#[derive(Clone, Debug, Default)]
pub struct PeerSecurity {
    pub tls: Option<Arc<ClientTls>>,
    pub login: Option<Arc<PeerLogin>>,
    /// If set, every connection attempt fails with this message.
    pub refusal: Option<Arc<str>>,
    /// Set if connections are made for a client at another address.
    pub introducer: Option<Arc<dyn Introducer>>,
}

/// The SASL credentials of this node or of a client tool.
#[derive(Debug)]
pub enum PeerLogin {
    /// PLAIN or SCRAM.
    Password { mechanism: Mechanism, user: String, password: Secret },
    /// `hmac` is in base64, as issued with the token.
    DelegationToken { mechanism: ScramMechanism, id: String, hmac: Secret },
    /// OAUTHBEARER.
    Bearer(BearerLogin),
    /// GSSAPI.
    Kerberos(Initiator),
}

/// OAUTHBEARER credentials: tokens from an identity provider, and SASL extensions.
#[derive(Debug)]
pub struct BearerLogin {
    pub tokens: Arc<dyn TokenSource>,
    /// SASL extensions (KIP-342) as names and values. Some clusters require them.
    pub extensions: Vec<(String, String)>,
}

/// A source of bearer tokens, called for each connection.
pub trait TokenSource: fmt::Debug + Send + Sync {
    /// Returns a token that is currently valid.
    fn token(&self) -> Pin<Box<dyn Future<Output = io::Result<Secret>> + Send + '_>>;
}

/// A stream that is ready for requests, its reader with any buffered bytes, the SASL session lifetime, and the
/// introducer if the peer did not accept its ticket.
pub(super) type SecuredStream = (Stream, FrameReader, Option<Duration>, Option<Arc<dyn Introducer>>);

impl PeerLogin {
    fn mechanism(&self) -> Mechanism {
        match self {
            Self::Password { mechanism, .. } => *mechanism,
            Self::DelegationToken { mechanism, .. } => Mechanism::Scram(*mechanism),
            Self::Bearer(_) => Mechanism::OAuthBearer,
            Self::Kerberos(_) => Mechanism::Gssapi,
        }
    }
}

impl PeerSecurity {
    /// Prefetches a bearer token or a Kerberos ticket if one is needed. Their sources cache them.
    pub(super) async fn prepare(&self, host: &str) -> io::Result<()> {
        match self.login.as_deref() {
            Some(PeerLogin::Bearer(login)) => login.tokens.token().await.map(drop),
            Some(PeerLogin::Kerberos(initiator)) => initiator.begin(host).await.map(drop),
            _ => Ok(()),
        }
    }

    pub(super) async fn secure(
        &self,
        socket: TcpStream,
        host: &str,
        client_id: &str,
    ) -> io::Result<SecuredStream> {
        if let Some(refusal) = &self.refusal {
            return Err(io::Error::other(refusal.to_string()));
        }
        let stream = match &self.tls {
            None => Stream::Plain(socket),
            Some(tls) => {
                let name = ServerName::try_from(host.to_owned()).map_err(io::Error::other)?;
                let shaken = TlsStream::connect(socket, tls.current(), name).await;
                let failed = |error| io::Error::other(format!("TLS handshake failed: {error}"));
                Stream::Tls(Box::new(shaken.map_err(failed)?))
            }
        };
        let mut sasl = SaslExchange { stream, reader: FrameReader::default(), client_id, correlation_id: 0 };
        let unaccepted = match &self.introducer {
            Some(introducer) if !sasl.introduce(&**introducer).await? => Some(Arc::clone(introducer)),
            _ => None,
        };
        let session = match &self.login {
            None => None,
            Some(login) => sasl.log_in(login, host).await?,
        };
        Ok((sasl.stream, sasl.reader, session, unaccepted))
    }
}

struct SaslExchange<'a> {
    stream: Stream,
    reader: FrameReader,
    client_id: &'a str,
    correlation_id: i32,
}

impl SaslExchange<'_> {
    /// Presents a ticket, and returns whether the peer accepted it. Fails if it did not, but had to.
    async fn introduce(&mut self, introducer: &dyn Introducer) -> io::Result<bool> {
        let ticket = Ticket::issue(introducer);
        let mut request = ApiVersionsRequest {
            client_software_name: "ottla".into(),
            client_software_version: env!("CARGO_PKG_VERSION").into(),
            ..ApiVersionsRequest::default()
        };
        request.unknown_tags.set(tags::TICKET, &ticket.bytes);
        let response = self.round_trip(INTRODUCTION_VERSION, &request).await?;
        let is_accepted = response.unknown_tags.has(tags::TICKET);
        if !is_accepted && introducer.is_required() {
            return Err(io::Error::other(
                "the broker did not accept your address, on which your permissions depend; check \
                 that it can reach the console's broker",
            ));
        }
        Ok(is_accepted)
    }

    async fn log_in(&mut self, login: &Arc<PeerLogin>, host: &str) -> io::Result<Option<Duration>> {
        let name = login.mechanism().name();
        let request = SaslHandshakeRequest { mechanism: name.into(), ..SaslHandshakeRequest::default() };
        let response = self.round_trip(HANDSHAKE_VERSION, &request).await?;
        if response.error_code != ErrorCode::None.code() {
            let known: Vec<&str> = response.mechanisms.iter().map(|known| &**known).collect();
            return Err(io::Error::other(format!(
                "the peer does not accept SASL mechanism {name}; it offers {}",
                known.join(", ")
            )));
        }
        let nonce = format!("{:032x}", rand::random::<u128>());
        match &**login {
            PeerLogin::Password { mechanism: Mechanism::Plain, user, password } => {
                let token = format!("\0{user}\0{}", password.0);
                Ok(self.send_token(token.into()).await?.1)
            }
            PeerLogin::Password { mechanism: Mechanism::Scram(mechanism), user, password } => {
                self.log_in_with_scram(ScramClient::begin(*mechanism, user, &nonce), password).await
            }
            PeerLogin::DelegationToken { mechanism, id, hmac } => {
                self.log_in_with_scram(ScramClient::begin_with_token(*mechanism, id, &nonce), hmac).await
            }
            PeerLogin::Bearer(login) => self.log_in_with_bearer(login).await,
            PeerLogin::Password { mechanism: Mechanism::OAuthBearer, .. } => {
                Err(io::Error::other("no token is configured for OAUTHBEARER authentication"))
            }
            PeerLogin::Kerberos(initiator) => self.log_in_with_kerberos(initiator, host).await,
            PeerLogin::Password { mechanism: Mechanism::Gssapi, .. } => {
                Err(io::Error::other("Kerberos needs a ticket cache or a keytab, not a password"))
            }
        }
    }

    async fn log_in_with_kerberos(
        &mut self,
        initiator: &Initiator,
        host: &str,
    ) -> io::Result<Option<Duration>> {
        let (initiation, ticket) = initiator.begin(host).await?;
        let (proof, _) = self.send_token(ticket).await?;
        let context = Initiator::verify(initiation, proof).await?;
        let (offer, _) = self.send_token(Bytes::new()).await?;
        let choice = Initiator::choose_layer(context, offer).await?;
        Ok(self.send_token(choice).await?.1)
    }

    async fn log_in_with_bearer(&mut self, login: &BearerLogin) -> io::Result<Option<Duration>> {
        let token = login.tokens.token().await?;
        let mut message = format!("n,,\x01auth=Bearer {}\x01", token.0);
        for (name, value) in &login.extensions {
            message.push_str(&format!("{name}={value}\x01"));
        }
        message.push('\x01');
        let (response, session) = self.send_token(message.into()).await?;
        if response.is_empty() {
            return Ok(session);
        }
        // The response describes why the token is invalid. The broker fails the authentication once we
        // acknowledge it, which tells nothing new.
        drop(self.send_token(Bytes::from_static(b"\x01")).await);
        Err(io::Error::other(format!(
            "{REFUSED}: invalid OAuth token: {}",
            String::from_utf8_lossy(&response)
        )))
    }

    async fn log_in_with_scram(
        &mut self,
        (client, first): (ScramClient, String),
        password: &Secret,
    ) -> io::Result<Option<Duration>> {
        let (response, _) = self.send_token(first.into()).await?;
        // The proof takes thousands of hash iterations, so compute it on the blocking pool.
        let password = password.clone();
        let proved =
            Task::isolated("scram-proof").spawn_blocking(move || client.prove(&response, &password.0)).await;
        let (last, expected) = proved.map_err(io::Error::other)?.map_err(io::Error::other)?;
        let (response, session) = self.send_token(last.into()).await?;
        expected.check(&response).map_err(io::Error::other)?;
        Ok(session)
    }

    async fn send_token(&mut self, token: Bytes) -> io::Result<(Bytes, Option<Duration>)> {
        let request = SaslAuthenticateRequest { auth_bytes: token, ..SaslAuthenticateRequest::default() };
        let response = self.round_trip(AUTHENTICATE_VERSION, &request).await?;
        if response.error_code != ErrorCode::None.code() {
            let error_text = response.error_message.map_or_default(|error_text| error_text.to_string());
            return Err(io::Error::other(format!("{REFUSED}: {error_text}")));
        }
        let lifetime = u64::try_from(response.session_lifetime_ms).ok().filter(|ms| *ms > 0);
        Ok((response.auth_bytes, lifetime.map(Duration::from_millis)))
    }

    async fn round_trip<Q: Request>(&mut self, version: i16, request: &Q) -> io::Result<Q::Response> {
        self.correlation_id += 1;
        let frame = encode_request(request, version, self.correlation_id, self.client_id)
            .map_err(io::Error::other)?;
        self.stream.write_all(&frame).await?;
        let response = self.reader.next(&self.stream, FrameLens::up_to(RESPONSE_BYTES_MAX), || {}).await;
        let response = response.map_err(io::Error::other)?;
        let response = response
            .ok_or_else(|| io::Error::other("the peer closed the connection during authentication"))?;
        decode_response::<Q>(response, version).map_err(io::Error::other)
    }
}
