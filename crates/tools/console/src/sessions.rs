//! User sessions. If the brokers require authentication, users log in to the console, which then uses their
//! credentials for all their requests. Only the brokers decide permissions.

use std::collections::HashMap;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use axum::http::{HeaderMap, HeaderValue, StatusCode, header};
use client::Topics;
use config::Secret;
use parking_lot::Mutex;
use security::Mechanism;
use tokio::sync::Semaphore;
use tokio::time::Instant;
use transport::peer::{PeerLogin, PeerSecurity};

use crate::answer::Failure;
use crate::arrival::Arrival;
use crate::options::Options;
use crate::user::User;

/// Idle time after which a session expires.
const IDLE_MAX: Duration = Duration::from_hours(8);
const SESSIONS_MAX: usize = 200;
/// Maximum number of concurrent login attempts. Brokers delay their response to a failed one.
const LOGINS_AT_ONCE: usize = 4;

#[derive(Debug)]
pub(crate) struct Sessions {
    options: Arc<Options>,
    /// The shared user when no authentication is required.
    anybody: OnceLock<Arc<User>>,
    open: Mutex<HashMap<String, Session>>,
    logins: Semaphore,
}

#[derive(Debug)]
struct Session {
    user: Arc<User>,
    used: Instant,
}

impl Sessions {
    pub(crate) fn new(options: Arc<Options>) -> Self {
        Self {
            options,
            anybody: OnceLock::new(),
            open: Mutex::default(),
            logins: Semaphore::new(LOGINS_AT_ONCE),
        }
    }

    /// Returns the user who sent the request.
    pub(crate) fn user(&self, headers: &HeaderMap) -> Result<Arc<User>, Failure> {
        if !self.options.requires_authentication() {
            let user = || Arc::new(User::new(&self.options, None, self.options.security.clone()));
            return Ok(Arc::clone(self.anybody.get_or_init(user)));
        }
        let now = Instant::now();
        let mut open = self.open.lock();
        let session = self.token(headers).and_then(|token| open.get_mut(token));
        match session.filter(|session| now - session.used < IDLE_MAX) {
            Some(session) => {
                session.used = now;
                Ok(Arc::clone(&session.user))
            }
            None => Err(Failure::new(StatusCode::UNAUTHORIZED, "log in first")),
        }
    }

    /// Verifies the credentials against a broker, and returns the cookie of a new session.
    pub(crate) async fn log_in(
        &self,
        name: &str,
        password: &Secret,
        arrival: Arrival,
    ) -> Result<HeaderValue, Failure> {
        let _turn = self.logins.acquire().await;
        let mut refusal = Failure::bad("this console does not require authentication");
        for mechanism in &self.options.mechanisms {
            let login = PeerLogin::Password {
                mechanism: *mechanism,
                user: name.to_owned(),
                password: password.clone(),
            };
            let security = PeerSecurity { login: Some(Arc::new(login)), ..self.options.security.clone() };
            let user = User::new(&self.options, Some(name.to_owned()), security);
            // Request no topics, to keep the response small.
            match user.cluster.metadata(Topics::None).await {
                Ok(_) => return Ok(self.begin(user, arrival)),
                Err(error) => refusal = refused(*mechanism, &error.to_string()),
            }
        }
        Err(refusal)
    }

    pub(crate) fn log_out(&self, headers: &HeaderMap) -> HeaderValue {
        if let Some(token) = self.token(headers) {
            self.open.lock().remove(token);
        }
        self.cookie("", "; Max-Age=0")
    }

    fn begin(&self, user: User, arrival: Arrival) -> HeaderValue {
        let now = Instant::now();
        let mut open = self.open.lock();
        open.retain(|_, session| now - session.used < IDLE_MAX);
        // Scripts log in on every run and never log out, so evict the least recently used session.
        if open.len() >= SESSIONS_MAX {
            let oldest = open.iter().min_by_key(|(_, session)| session.used).map(|(token, _)| token.clone());
            if let Some(token) = oldest {
                open.remove(&token);
            }
        }
        let token = format!("{:032x}", rand::random::<u128>());
        // `Secure` stops the browser from sending the cookie without TLS.
        let cookie = self.cookie(&token, if arrival == Arrival::Encrypted { "; Secure" } else { "" });
        open.insert(token, Session { user: Arc::new(user), used: now });
        cookie
    }

    fn cookie_name(&self) -> String {
        format!("ottla-{}", self.options.port)
    }

    /// Builds the session cookie, which scripts cannot read and which is sent only with same-site requests.
    fn cookie(&self, token: &str, more: &str) -> HeaderValue {
        let cookie = format!("{}={token}; Path=/; HttpOnly; SameSite=Strict{more}", self.cookie_name());
        HeaderValue::from_str(&cookie).unwrap_or_else(|_| HeaderValue::from_static(""))
    }

    fn token<'a>(&self, headers: &'a HeaderMap) -> Option<&'a str> {
        let cookies = headers.get_all(header::COOKIE).into_iter().filter_map(|value| value.to_str().ok());
        let mut pairs =
            cookies.flat_map(|cookies| cookies.split(';')).filter_map(|pair| pair.trim().split_once('='));
        pairs.find(|(name, _)| *name == self.cookie_name()).map(|(_, token)| token)
    }
}

/// Converts a failed login into a response. A rejection is reworded, because its message is meant for a
/// broker's log.
fn refused(mechanism: Mechanism, said: &str) -> Failure {
    if said.contains("rejected the credentials") {
        return Failure::new(StatusCode::UNAUTHORIZED, "invalid user name or password");
    }
    Failure::new(StatusCode::BAD_GATEWAY, format!("failed to authenticate with {}: {said}", mechanism.name()))
}
