//! Single sign-on: the authorization code flow of OpenID Connect, with PKCE.
//!
//! ```text
//! /sso/start ──redirect──▶ provider ──redirect──▶ /sso/callback ──page that navigates──▶ the console
//! ```
//!
//! The state of an attempt is in a cookie and not on a broker, so any broker can take the callback.

use std::sync::Arc;

use axum::body::Body;
use axum::http::{HeaderMap, HeaderValue, StatusCode, header};
use axum::response::Response;
use client::oidc::{Attempt, OidcError, Provider, Registration};
use config::{Secret, SignOnConfig};
use transport::tls::ClientTls;
use transport::web::encoded;

use crate::answer::Failure;
use crate::arrival::Arrival;
use crate::browser::Browser;
use crate::parameters::Parameters;
use crate::sessions::{Sessions, cookie};

const COOKIE: &str = "ottla-sign-on";
const ATTEMPT_SECONDS: u32 = 600;
const RETURN_BYTES_MAX: usize = 1_000;

#[derive(Debug)]
pub(crate) struct SignOn {
    config: SignOnConfig,
    provider: Arc<Provider>,
}

impl SignOn {
    pub(crate) fn new(config: &SignOnConfig, tls: Option<Arc<ClientTls>>) -> Self {
        let SignOnConfig { issuer, client_id, client_secret, scope, parameters, uses_id_token, .. } =
            config.clone();
        let provider =
            Provider::new(Registration { issuer, client_id, client_secret, scope, uses_id_token, tls })
                .with_parameters(parameters);
        Self { config: config.clone(), provider: Arc::new(provider) }
    }

    /// Returns the URL that starts a sign-on. It has the callback's host, which must receive the cookie.
    pub(crate) fn start_url(&self) -> String {
        format!("{}/sso/start", self.config.origin)
    }

    /// Sends the browser to the provider.
    pub(crate) async fn start(&self, sessions: &Sessions, query: &Parameters) -> Response {
        let started = async {
            let (_pending, attempt) = (sessions.admit_login()?, Attempt::random());
            let url = self
                .provider
                .authorization_url(&self.config.redirect_uri(), &attempt)
                .await
                .inspect_err(|error| sessions.sign_on_log.sign_in_failed(error))
                .map_err(|error| failed(&error))?;
            let Attempt { state, nonce, verifier } = attempt;
            let value = format!(
                "state={state}&nonce={nonce}&verifier={}&return={}",
                verifier.0,
                encoded(local_path(query))
            );
            let mut response = page(StatusCode::SEE_OTHER, "Continuing to the identity provider.", None);
            response.headers_mut().extend(HeaderValue::from_str(&url).map(|url| (header::LOCATION, url)));
            response.headers_mut().extend(
                self.attempt_cookie(&value, ATTEMPT_SECONDS).map(|cookie| (header::SET_COOKIE, cookie)),
            );
            Ok(response)
        };
        started.await.unwrap_or_else(|failure| failure_page(&failure))
    }

    /// Serves the browser's return from the provider. A failure shows its reason, and never starts another attempt.
    pub(crate) async fn finish(
        &self,
        sessions: &Sessions,
        headers: &HeaderMap,
        query: &Parameters,
        browser: Browser,
        arrival: Arrival,
    ) -> Response {
        let saved =
            cookie(headers, COOKIE).and_then(|value| Parameters::parse(value).ok()).unwrap_or_default();
        let field = |name: &str| saved.get(name).unwrap_or_default().to_owned();
        let attempt =
            Attempt { state: field("state"), nonce: field("nonce"), verifier: Secret(field("verifier")) };
        if query.get("state") != Some(&attempt.state) {
            return failure_page(&Failure::bad(
                "this sign-in did not start in this browser, is complete, or took over ten minutes",
            ));
        }
        let signed_on = async {
            let Some(code) = query.get("code") else {
                let [code, description] =
                    ["error", "error_description"].map(|name| query.get(name).unwrap_or_default().to_owned());
                return Err(failed(&OidcError::Refused { code, description }));
            };
            let _pending = sessions.admit_login()?;
            let tokens = self
                .provider
                .redeem(&self.config.redirect_uri(), &attempt, code)
                .await
                .inspect_err(|error| sessions.sign_on_log.sign_in_failed(error))
                .map_err(|error| failed(&error))?;
            let arrival = if self.is_encrypted() { Arrival::Encrypted } else { arrival };
            sessions.sign_on(&self.provider, tokens, browser, arrival).await
        };
        let mut response = match signed_on.await {
            // After a redirect that began on another site, the browser would withhold the session's `Strict` cookie.
            Ok(session) => {
                let mut response = page(StatusCode::OK, "You are signed in.", Some(local_path(&saved)));
                response.headers_mut().append(header::SET_COOKIE, session);
                response
            }
            Err(failure) => failure_page(&failure),
        };
        if let Some(removal) = self.attempt_cookie("", 0) {
            response.headers_mut().append(header::SET_COOKIE, removal);
        }
        response
    }

    fn is_encrypted(&self) -> bool {
        self.config.origin.starts_with("https:")
    }

    /// `Lax`, because the callback is a navigation from the provider's site.
    fn attempt_cookie(&self, value: &str, seconds: u32) -> Option<HeaderValue> {
        let secure = if self.is_encrypted() { "; Secure" } else { "" };
        HeaderValue::from_str(&format!(
            "{COOKIE}={value}; Path=/sso; HttpOnly; SameSite=Lax; Max-Age={seconds}{secure}"
        ))
        .ok()
    }
}

fn failed(error: &OidcError) -> Failure {
    let status = if matches!(error, OidcError::Refused { .. }) {
        StatusCode::UNAUTHORIZED
    } else {
        StatusCode::BAD_GATEWAY
    };
    Failure::new(status, error.to_string())
}

/// Returns the parameter `return` if it is a page of this console. Browsers read `//host` and `/\host` as other sites.
fn local_path(parameters: &Parameters) -> &str {
    let is_local = |path: &&str| {
        let is_plain = path.len() <= RETURN_BYTES_MAX
            && path.bytes().all(|byte| byte.is_ascii_graphic() && byte != b'\\');
        is_plain && path.starts_with('/') && !path.starts_with("//") && !path.contains("/sso/")
    };
    parameters.get("return").filter(is_local).unwrap_or("/")
}

fn failure_page(failure: &Failure) -> Response {
    page(failure.status, &format!("Failed to sign in: {failure}."), None)
}

/// Returns a page with a message, which navigates to `next` if there is one.
fn page(status: StatusCode, message: &str, next: Option<&str>) -> Response {
    let escape = |text: &str| {
        text.replace('&', "&amp;").replace('<', "&lt;").replace('>', "&gt;").replace('"', "&quot;")
    };
    let refresh = next
        .map_or_default(|path| format!(r#"<meta http-equiv="refresh" content="0; url={}">"#, escape(path)));
    let mut response = Response::new(Body::from(format!(
        r#"<!doctype html><html lang="en"><meta charset="utf-8">{refresh}<title>Ottla</title><p>{}</p><p><a href="{}">Continue to the console</a></p></html>"#,
        escape(message),
        escape(next.unwrap_or("/"))
    )));
    *response.status_mut() = status;
    response.headers_mut().insert(header::CONTENT_TYPE, HeaderValue::from_static("text/html; charset=utf-8"));
    response
}

#[test]
fn the_return_address_is_always_local() {
    let path =
        |text: &str| local_path(&Parameters::parse(&format!("return={}", encoded(text))).unwrap()).to_owned();
    assert_eq!(path("/topics/a?key=b%20c"), "/topics/a?key=b%20c");
    for other in [
        "",
        "https://example.com",
        "//example.com",
        "/\\example.com",
        "/\t/example.com",
        "javascript:a",
        "/sso/start",
    ] {
        assert_eq!(path(other), "/", "{other}");
    }
}
