//! Signs a person in at an OpenID Connect provider, with a browser redirect or a device code, and refreshes the tokens.
//!
//! Nothing here validates a token's signature. Tokens come straight from the provider, and the brokers validate them.

mod login_file;
mod loopback;

use std::sync::Arc;
use std::time::Duration;

use config::Secret;
use security::token::{pkce_challenge, unverified_claims};
use serde_json::Value;
use tokio::sync::OnceCell;
use transport::tls::ClientTls;
use transport::web::{WebAddress, WebRequest, basic, encoded};

pub use login_file::{LoginFile, Logout};
pub use loopback::LoopbackLogin;
pub(crate) use loopback::LoopbackUri;

use crate::clock::now_ms;

const DEVICE_ENDPOINT: &str = "device_authorization_endpoint";
const REVOCATION_ENDPOINT: &str = "revocation_endpoint";
const DEVICE_GRANT: &str = "urn:ietf:params:oauth:grant-type:device_code";
/// The default interval between polls in RFC 8628, and the amount by which `slow_down` lengthens it.
const POLL_INTERVAL: Duration = Duration::from_secs(5);
/// Assumed lifetime of a token that states none, in seconds.
const LIFETIME_S: i64 = 60;

/// A client's registration at a provider.
#[derive(Clone, Debug)]
pub struct Registration {
    /// The provider's URL. Its discovery document names the endpoints.
    pub issuer: String,
    pub client_id: String,
    pub client_secret: Option<Secret>,
    pub scope: String,
    /// Whether brokers get the ID token instead of the access token.
    pub uses_id_token: bool,
    /// `None` trusts the system's CAs.
    pub tls: Option<Arc<ClientTls>>,
}

#[derive(Debug)]
pub struct Provider {
    registration: Registration,
    parameters: Vec<(String, String)>,
    /// Selects the code flow for a command line, even if the provider has the device flow.
    loopback_uri: Option<LoopbackUri>,
    discovery: OnceCell<Value>,
}

/// The result of a sign-in or a refresh.
#[derive(Clone, Debug)]
pub struct Tokens {
    /// The token for the brokers.
    pub bearer: Secret,
    pub refresh: Option<Secret>,
    /// When `bearer` should be replaced, in Unix seconds. That leaves a third of its lifetime for retries.
    pub renew_s: i64,
    pub expires_s: i64,
}

/// A failed request to the provider. The text never contains a token or the client secret.
#[derive(Clone, Debug, thiserror::Error)]
pub enum OidcError {
    /// There was no usable response, so a retry may succeed.
    #[error("failed to reach the identity provider: {0}")]
    Unavailable(String),
    #[error("the identity provider refused the request: {code}{}{description}", if description.is_empty() { "" } else { ": " })]
    Refused { code: String, description: String },
    #[error("the identity provider's response is invalid: {0}")]
    Invalid(String),
}

/// The random values that tie the steps of one sign-in together.
#[derive(Clone, Debug)]
pub struct Attempt {
    pub state: String,
    pub nonce: String,
    /// The PKCE verifier.
    pub verifier: Secret,
}

/// A sign-in that waits for the user to enter a code in any browser (RFC 8628).
#[derive(Debug)]
pub struct DeviceLogin {
    pub url: String,
    pub user_code: String,
    device_code: Secret,
    verifier: Secret,
    interval: Duration,
    expires_s: i64,
}

impl Attempt {
    #[must_use]
    pub fn random() -> Self {
        let random = || format!("{:032x}", rand::random::<u128>());
        Self { state: random(), nonce: random(), verifier: Secret(random() + &random()) }
    }
}

pub(crate) fn form(pairs: &[(&str, &str)]) -> String {
    pairs
        .iter()
        .map(|(name, value)| format!("{}={}", encoded(name), encoded(value)))
        .collect::<Vec<_>>()
        .join("&")
}

fn text<'a>(response: &'a Value, name: &str) -> Result<&'a str, OidcError> {
    response[name].as_str().ok_or_else(|| OidcError::Invalid(format!("it has no {name}")))
}

fn now_s() -> i64 {
    now_ms() / 1000
}

impl Provider {
    /// Does not contact the provider yet.
    #[must_use]
    pub fn new(registration: Registration) -> Self {
        Self { registration, parameters: Vec::new(), loopback_uri: None, discovery: OnceCell::new() }
    }

    /// Adds parameters to the request that starts a sign-in, such as Auth0's `audience`.
    #[must_use]
    pub fn with_parameters(self, parameters: Vec<(String, String)>) -> Self {
        Self { parameters, ..self }
    }

    pub(crate) fn with_loopback_uri(self, loopback_uri: Option<LoopbackUri>) -> Self {
        Self { loopback_uri, ..self }
    }

    /// Returns whether a command line should call [`Self::begin_device_login`], and not [`Self::begin_loopback_login`].
    ///
    /// # Errors
    /// The discovery document is unavailable or invalid.
    pub async fn uses_device_flow(&self) -> Result<bool, OidcError> {
        Ok(self.loopback_uri.is_none() && self.discovery().await?[DEVICE_ENDPOINT].is_string())
    }

    /// Returns the parameters with which every flow starts.
    fn start_request<'a>(&'a self, challenge: &'a str) -> Vec<(&'a str, &'a str)> {
        let mut request = vec![
            ("client_id", &*self.registration.client_id),
            ("scope", &self.registration.scope),
            ("code_challenge", challenge),
            ("code_challenge_method", "S256"),
        ];
        request.extend(self.parameters.iter().map(|(name, value)| (name.as_str(), value.as_str())));
        request
    }

    /// Returns the URL at which the browser starts a sign-in.
    ///
    /// # Errors
    /// The discovery document is unavailable or invalid.
    pub async fn authorization_url(
        &self,
        redirect_uri: &str,
        attempt: &Attempt,
    ) -> Result<String, OidcError> {
        let endpoint = self.endpoint("authorization_endpoint").await?;
        let challenge = pkce_challenge(&attempt.verifier.0);
        let mut request = self.start_request(&challenge);
        request.extend([
            ("response_type", "code"),
            ("redirect_uri", redirect_uri),
            ("state", &attempt.state),
            ("nonce", &attempt.nonce),
        ]);
        let query = form(&request);
        Ok(format!("{endpoint}{}{query}", if endpoint.contains('?') { '&' } else { '?' }))
    }

    /// Exchanges the code with which the browser came back. The caller has compared the `state`.
    ///
    /// # Errors
    /// The provider is unavailable or refuses the code, or its ID token belongs to another sign-in.
    pub async fn redeem(
        &self,
        redirect_uri: &str,
        attempt: &Attempt,
        code: &str,
    ) -> Result<Tokens, OidcError> {
        let grant = [
            ("grant_type", "authorization_code"),
            ("code", code),
            ("redirect_uri", redirect_uri),
            ("code_verifier", &attempt.verifier.0),
        ];
        let response = self.post("token_endpoint", &grant).await?;
        let claims = unverified_claims(text(&response, "id_token")?).unwrap_or_default();
        let Registration { issuer, client_id, .. } = &self.registration;
        let is_for_us = claims["aud"] == **client_id
            || claims["aud"].as_array().is_some_and(|all| all.iter().any(|one| one == client_id));
        if !is_for_us || claims["iss"] != **issuer || claims["nonce"] != *attempt.nonce {
            return Err(OidcError::Invalid(
                "its ID token has the wrong issuer, audience or nonce".to_owned(),
            ));
        }
        self.tokens(&response, None)
    }

    /// Gets new tokens. Never use a refresh token twice at once: a provider that rotates them takes that for theft, and revokes them all.
    ///
    /// # Errors
    /// The provider is unavailable, or the user's session there has ended.
    pub async fn refresh(&self, refresh: &Secret) -> Result<Tokens, OidcError> {
        let grant = [("grant_type", "refresh_token"), ("refresh_token", &refresh.0)];
        // Entra ID chooses the token's audience by the scope. A provider that has granted only a part of it may refuse it (RFC 6749, section 6).
        let scoped = [grant[0], grant[1], ("scope", &self.registration.scope)];
        let response = match self.post("token_endpoint", &scoped).await {
            Err(OidcError::Refused { code, .. }) if code == "invalid_scope" || code == "invalid_request" => {
                self.post("token_endpoint", &grant).await
            }
            response => response,
        };
        match response {
            // A rate limit must not end a session.
            Err(OidcError::Refused { code, .. }) if code == "slow_down" => Err(OidcError::Unavailable(code)),
            response => self.tokens(&response?, Some(refresh)),
        }
    }

    /// Revokes a refresh token (RFC 7009). Returns `false` if the provider does not offer that.
    async fn revoke(&self, refresh: &str) -> Result<bool, OidcError> {
        if !self.discovery().await?[REVOCATION_ENDPOINT].is_string() {
            return Ok(false);
        }
        self.post(REVOCATION_ENDPOINT, &[("token", refresh)]).await.map(|_| true)
    }

    /// # Errors
    /// The provider is unavailable, or does not allow this client the device flow.
    pub async fn begin_device_login(&self) -> Result<DeviceLogin, OidcError> {
        let verifier = Attempt::random().verifier;
        let challenge = pkce_challenge(&verifier.0);
        let mut request = self.start_request(&challenge);
        // Google requires `client_id` in this body even from a client with a secret, and Okta forbids it.
        let response = match self.post(DEVICE_ENDPOINT, &request).await {
            Err(OidcError::Refused { code, .. })
                if code == "invalid_request" && self.registration.client_secret.is_some() =>
            {
                request.retain(|(name, _)| *name != "client_id");
                self.post(DEVICE_ENDPOINT, &request).await?
            }
            response => response?,
        };
        Ok(DeviceLogin {
            // Google uses the second name.
            url: text(&response, "verification_uri")
                .or_else(|_| text(&response, "verification_url"))?
                .to_owned(),
            user_code: text(&response, "user_code")?.to_owned(),
            device_code: Secret(text(&response, "device_code")?.to_owned()),
            verifier,
            interval: response["interval"]
                .as_u64()
                .map_or(POLL_INTERVAL, |seconds| Duration::from_secs(seconds.clamp(1, 60))),
            expires_s: now_s().saturating_add(response["expires_in"].as_i64().unwrap_or(600)),
        })
    }

    /// Waits until the user has signed in.
    ///
    /// # Errors
    /// The user declined, or the code expired.
    pub async fn finish_device_login(&self, mut login: DeviceLogin) -> Result<Tokens, OidcError> {
        let grant = [
            ("grant_type", DEVICE_GRANT),
            ("device_code", &login.device_code.0),
            ("code_verifier", &login.verifier.0),
        ];
        loop {
            tokio::time::sleep(login.interval).await;
            match self.post("token_endpoint", &grant).await {
                Ok(response) => return self.tokens(&response, None),
                Err(error) if now_s() > login.expires_s => return Err(error),
                Err(OidcError::Refused { code, .. }) if code == "slow_down" => {
                    login.interval += POLL_INTERVAL;
                }
                Err(OidcError::Refused { code, .. }) if code == "authorization_pending" => {}
                Err(OidcError::Unavailable(_)) => {}
                Err(error) => return Err(error),
            }
        }
    }

    /// `previous` stays valid if the response has no new refresh token.
    fn tokens(&self, response: &Value, previous: Option<&Secret>) -> Result<Tokens, OidcError> {
        let bearer =
            text(response, if self.registration.uses_id_token { "id_token" } else { "access_token" })?;
        let (now_s, stated) = (now_s(), unverified_claims(bearer).and_then(|claims| claims["exp"].as_i64()));
        let expires_s = stated
            .unwrap_or_else(|| now_s.saturating_add(response["expires_in"].as_i64().unwrap_or(LIFETIME_S)));
        Ok(Tokens {
            bearer: Secret(bearer.to_owned()),
            refresh: response["refresh_token"]
                .as_str()
                .map(|token| Secret(token.to_owned()))
                .or_else(|| previous.cloned()),
            renew_s: expires_s.saturating_sub(expires_s.saturating_sub(now_s) / 3),
            expires_s,
        })
    }

    async fn discovery(&self) -> Result<&Value, OidcError> {
        let issuer = &self.registration.issuer;
        let discover = async || {
            let url = format!("{}/.well-known/openid-configuration", issuer.trim_end_matches('/'));
            let document = self.send(&url, &WebRequest::default()).await?;
            match text(&document, "issuer")? {
                stated if stated == issuer => Ok(document),
                stated => Err(OidcError::Invalid(format!(
                    "it calls itself {stated:.200}, but is configured as {issuer}"
                ))),
            }
        };
        self.discovery.get_or_try_init(discover).await
    }

    async fn endpoint(&self, name: &str) -> Result<&str, OidcError> {
        let url = text(self.discovery().await?, name)?;
        match WebAddress::parse(url) {
            Some(address) if address.is_tls() || !self.registration.issuer.starts_with("https:") => Ok(url),
            _ => Err(OidcError::Invalid(format!("its {name} {url:.200} is not an https URL"))),
        }
    }

    /// Names the client in the header if it has a secret, and otherwise in the body. Okta refuses a request with both.
    async fn post(&self, endpoint: &str, pairs: &[(&str, &str)]) -> Result<Value, OidcError> {
        let Registration { client_id, client_secret, .. } = &self.registration;
        let authorization = client_secret
            .as_ref()
            .map(|secret| basic(&format!("{}:{}", encoded(client_id), encoded(&secret.0))));
        let is_named = authorization.is_some() || pairs.iter().any(|(name, _)| *name == "client_id");
        let body = if is_named { form(pairs) } else { form(&[pairs, &[("client_id", client_id)]].concat()) };
        let request = WebRequest { authorization, body: Some(("application/x-www-form-urlencoded", &body)) };
        self.send(self.endpoint(endpoint).await?, &request).await.map_err(|error| match error {
            // Some providers quote what they refuse.
            OidcError::Refused { code, description } => {
                // Credentials are hidden first, because a browser chooses the code, and could break them up with it.
                let credentials = request
                    .authorization
                    .iter()
                    .chain(client_secret)
                    .map(|secret| secret.0.trim_start_matches("Basic "));
                let grants = pairs.iter().filter(|(name, _)| {
                    matches!(*name, "refresh_token" | "token" | "code" | "device_code" | "code_verifier")
                });
                let secrets =
                    credentials.chain(grants.map(|(_, value)| *value)).filter(|secret| !secret.is_empty());
                let description = secrets.fold(description, |text, secret| {
                    text.replace(secret, "[hidden]").replace(&encoded(secret), "[hidden]")
                });
                OidcError::Refused { code, description: format!("{description:.300}") }
            }
            other => other,
        })
    }

    /// The response to a revocation needs no body.
    fn is_revocation(&self, url: &str) -> bool {
        self.discovery.get().is_some_and(|document| document[REVOCATION_ENDPOINT] == url)
    }

    async fn send(&self, url: &str, request: &WebRequest<'_>) -> Result<Value, OidcError> {
        let address =
            WebAddress::parse(url).ok_or_else(|| OidcError::Invalid(format!("{url} is not a URL")))?;
        let response = address.ask(self.registration.tls.as_ref(), request).await;
        let response = response.map_err(|error| OidcError::Unavailable(format!("{url}: {error}")))?;
        let body: Value = serde_json::from_slice(&response.body).unwrap_or_default();
        let is_verdict = response.code().starts_with('4') && !matches!(response.code(), "408" | "429");
        // Okta uses the second names if it does not know the client.
        let field = |names: [&str; 2]| names.into_iter().find_map(|name| body[name].as_str());
        match field(["error", "errorCode"]) {
            None if response.is_ok() && (body.is_object() || self.is_revocation(url)) => Ok(body),
            // Auth0 sends `slow_down` with status 429.
            Some(code) if code == "slow_down" || (is_verdict && code != "temporarily_unavailable") => {
                Err(OidcError::Refused {
                    code: format!("{code:.100}"),
                    description: field(["error_description", "errorSummary"]).unwrap_or_default().to_owned(),
                })
            }
            _ => Err(OidcError::Unavailable(format!("{url} responded with {}", response.status))),
        }
    }
}
