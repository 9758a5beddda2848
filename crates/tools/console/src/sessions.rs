//! User sessions. If the brokers require authentication, users log in to the console, which then uses their
//! credentials for all their requests. Only the brokers decide permissions.
//!
//! A session belongs to the address from which the user logged in, because its connections carry that address.
//!
//! The broker on which the user logged in owns the session. Another broker asks the owner at each request, so a load
//! balancer may choose any broker, and a logout applies to all. The owner answers with the credentials, encrypted
//! with a key that only the cookie has, so brokers need no shared secret. For a user who has signed on, the credential is the
//! current bearer token, which only the owner refreshes.

mod signed_on;
mod table;
mod token;

use std::sync::{Arc, Weak};
use std::time::Duration;

use axum::http::{HeaderMap, HeaderValue, StatusCode, header};
use client::Topics;
use config::Secret;
use futures_util::future::join_all;
use parking_lot::Mutex;
use security::Mechanism;
use supervisor::spawn_restarting;
use tokio::sync::{Semaphore, SemaphorePermit};
use tokio::time::Instant;
use transport::peer::PeerLogin;

use crate::answer::Failure;
use crate::arrival::Arrival;
use crate::browser::Browser;
use crate::host::{Host, OwnerUnavailable, SessionAction};
use crate::identity::{Identity, check_address};
use crate::memory::Memory;
use crate::options::Options;
use crate::sign_on_log::SignOnLog;
use crate::user::User;
use table::{Ownership, Session, SessionTable};
use token::{Credentials, Token};

/// Idle time after which a session expires.
const IDLE_MAX: Duration = Duration::from_hours(8);
/// Memory for sessions, however small the broker's budget.
const SESSIONS_BYTES_MIN: usize = 8 << 20;
/// Interval at which ended sessions are removed, with their passwords and connections.
const SWEEP_INTERVAL: Duration = Duration::from_mins(1);
/// Maximum number of concurrent login attempts. Brokers delay their response to a failed one.
const LOGINS_AT_ONCE: usize = 4;
/// Maximum number of running and waiting login attempts. More would displace other users' HTTP connections.
const LOGINS_PENDING_MAX: usize = 16;

#[derive(Debug)]
pub(crate) struct Sessions {
    options: Arc<Options>,
    host: Arc<dyn Host>,
    memory: Arc<Memory>,
    /// If no authentication is required, the browsers at one address share a session.
    open: Mutex<SessionTable>,
    pub(crate) sign_on_log: Arc<SignOnLog>,
    logins: Semaphore,
    pending_logins: Semaphore,
}

impl Sessions {
    pub(crate) fn start(options: Arc<Options>, host: Arc<dyn Host>, memory: Arc<Memory>) -> Arc<Self> {
        let sessions = Arc::new(Self {
            open: Mutex::new(SessionTable::new(host.memory_bytes_max().max(SESSIONS_BYTES_MIN))),
            options,
            host,
            memory,
            sign_on_log: Arc::default(),
            logins: Semaphore::new(LOGINS_AT_ONCE),
            pending_logins: Semaphore::new(LOGINS_PENDING_MAX),
        });
        spawn_restarting("console-sessions", Arc::downgrade(&sessions), sweep_periodically);
        sessions
    }

    /// Returns the user who sent the request, if the console may act for that user.
    pub(crate) async fn user(&self, headers: &HeaderMap, browser: Browser) -> Result<Arc<User>, Failure> {
        let user = if self.options.requires_authentication() {
            let user = match self.token(headers) {
                Some(token) if token.owner == self.host.id() => self.resume(&token.id(), browser),
                Some(token) => Box::pin(self.resume_borrowed(&token, browser)).await?,
                None => None,
            };
            user.ok_or_else(|| Failure::new(StatusCode::UNAUTHORIZED, "log in first"))?
        } else {
            let key = format!("{browser:?}");
            let anonymous = || User::new(&self.options, &self.memory, Identity::anonymous(browser), None);
            self.resume(&key, browser).unwrap_or_else(|| self.insert(key, anonymous(), Ownership::Anonymous))
        };
        user.check()?;
        Ok(user)
    }

    fn resume(&self, id: &str, browser: Browser) -> Option<Arc<User>> {
        let mut open = self.open.lock();
        let session = open.get_mut(id).filter(|session| session.user.identity.browser == browser)?;
        if self.has_ended(session) {
            open.remove(id);
            return None;
        }
        open.serve(id)
    }

    /// Returns the user of a session that another broker owns, if the owner confirms it.
    async fn resume_borrowed(&self, token: &Token, browser: Browser) -> Result<Option<Arc<User>>, Failure> {
        let id = token.id();
        let unavailable = |OwnerUnavailable| {
            let message = format!(
                "failed to confirm your session: broker {} did not respond; try again",
                token.owner.0
            );
            Failure::new(StatusCode::SERVICE_UNAVAILABLE, message)
        };
        let confirmed = self.host.borrow_session(token.owner, &id, SessionAction::Use).await;
        let Some(sealed) = confirmed.map_err(unavailable)? else {
            self.open.lock().remove(&id);
            return Ok(None);
        };
        if let Some(key) = token.bearer_key(browser).filter(|_| self.options.sign_on.is_some())
            && let Some(bearer) = key.open(&sealed)
        {
            return Ok(self.resume_borrowed_bearer(token, (key, bearer), browser));
        }
        Ok(self.resume(&id, browser).or_else(|| self.begin_borrowed(token, sealed, browser)))
    }

    fn begin_borrowed(&self, token: &Token, sealed: Vec<u8>, browser: Browser) -> Option<Arc<User>> {
        let Credentials { user, password, mechanism } = token.open(sealed, browser)?;
        let mechanism = *self.options.mechanisms.iter().find(|known| known.name() == mechanism)?;
        let user = self.new_user(&user, &Secret(password), mechanism, browser);
        Some(self.insert(token.id(), user, Ownership::Borrowed(token.owner)))
    }

    /// Applies another broker's action to a session that this one owns, and returns its sealed credentials.
    pub(crate) fn lend(&self, id: &str, action: SessionAction) -> Option<Vec<u8>> {
        let mut open = self.open.lock();
        let session = open.get_mut(id).filter(|session| !self.has_ended(session))?;
        let sealed = match &session.ownership {
            Ownership::Owned(sealed) => sealed.clone(),
            Ownership::SignedOn(key) => key.seal(session.user.identity.bearer.as_ref()?.current()?)?,
            Ownership::Anonymous | Ownership::Borrowed(_) => return None,
        };
        match action {
            SessionAction::Use => session.used = Instant::now(),
            SessionAction::Check => {}
            SessionAction::End => {
                open.remove(id);
                return None;
            }
        }
        Some(sealed)
    }

    /// Removes the sessions that have ended, here or on their owner, and disconnects idle ones.
    async fn sweep(&self) {
        let borrowed = {
            let mut open = self.open.lock();
            for id in open.select(|session| self.has_ended(session)) {
                open.remove(&id);
            }
            open.disconnect_idle();
            open.borrowed()
        };
        let checks = borrowed.into_iter().map(|(owner, id)| async move {
            if self.host.borrow_session(owner, &id, SessionAction::Check).await == Ok(None) {
                self.open.lock().remove(&id);
            }
        });
        join_all(checks).await;
    }

    fn new_user(&self, name: &str, password: &Secret, mechanism: Mechanism, browser: Browser) -> User {
        let login = PeerLogin::Password { mechanism, user: name.to_owned(), password: password.clone() };
        User::new(
            &self.options,
            &self.memory,
            Identity::of_user(&self.options, name, mechanism, browser),
            Some(login),
        )
    }

    fn has_ended(&self, session: &Session) -> bool {
        let is_idle = self.options.requires_authentication() && session.used.elapsed() >= IDLE_MAX;
        is_idle || session.user.identity.has_ended(&self.options)
    }

    /// Counts a login as pending until the result is dropped.
    pub(crate) fn admit_login(&self) -> Result<SemaphorePermit<'_>, Failure> {
        let too_many = |_| {
            Failure::new(
                StatusCode::TOO_MANY_REQUESTS,
                "too many logins are in progress; try again in a moment",
            )
        };
        self.pending_logins.try_acquire().map_err(too_many)
    }

    /// Verifies the credentials against a broker, and returns the cookie of a new session.
    pub(crate) async fn log_in(
        &self,
        name: &str,
        password: &Secret,
        browser: Browser,
        arrival: Arrival,
    ) -> Result<HeaderValue, Failure> {
        check_address(&self.options, browser)?;
        let _pending = self.admit_login()?;
        let _turn = self.logins.acquire().await;
        let mut refusal = Failure::bad(match self.options.sign_on {
            Some(_) => "this console accepts no passwords; use single sign-on",
            None => "this console does not require authentication",
        });
        for &mechanism in &self.options.mechanisms {
            let user = self.new_user(name, password, mechanism, browser);
            // Request no topics, to keep the response small.
            match user.cluster.metadata(Topics::None).await {
                Ok(_) => {
                    user.check()?;
                    let (password, mechanism) = (password.0.clone(), mechanism.name().to_owned());
                    return Ok(self.begin(
                        user,
                        &Credentials { user: name.to_owned(), password, mechanism },
                        arrival,
                    ));
                }
                Err(error) => refusal = refused(mechanism, &error.to_string()),
            }
        }
        Err(refusal)
    }

    pub(crate) async fn log_out(&self, headers: &HeaderMap) -> HeaderValue {
        if let Some(token) = self.token(headers) {
            let id = token.id();
            if token.owner != self.host.id() {
                drop(self.host.borrow_session(token.owner, &id, SessionAction::End).await);
            }
            self.open.lock().remove(&id);
        }
        self.cookie("", "; Max-Age=0")
    }

    fn begin(&self, user: User, credentials: &Credentials, arrival: Arrival) -> HeaderValue {
        let token = Token::random(self.host.id());
        let sealed = token.seal(credentials, user.identity.browser).unwrap_or_default();
        self.insert(token.id(), user, Ownership::Owned(sealed));
        self.session_cookie(&token, arrival)
    }

    fn session_cookie(&self, token: &Token, arrival: Arrival) -> HeaderValue {
        // `Secure` stops the browser from sending the cookie without TLS.
        self.cookie(&token.to_string(), if arrival == Arrival::Encrypted { "; Secure" } else { "" })
    }

    fn insert(&self, id: String, user: User, ownership: Ownership) -> Arc<User> {
        self.open.lock().insert(id, user, ownership)
    }

    fn cookie_name(&self) -> String {
        format!("ottla-{}", self.options.port)
    }

    /// Builds the session cookie, which scripts cannot read and which is sent only with same-site requests.
    fn cookie(&self, token: &str, more: &str) -> HeaderValue {
        let cookie = format!("{}={token}; Path=/; HttpOnly; SameSite=Strict{more}", self.cookie_name());
        HeaderValue::from_str(&cookie).unwrap_or_else(|_| HeaderValue::from_static(""))
    }

    fn token(&self, headers: &HeaderMap) -> Option<Token> {
        cookie(headers, &self.cookie_name()).and_then(Token::parse)
    }
}

/// Returns the value of a request's cookie.
pub(crate) fn cookie<'a>(headers: &'a HeaderMap, name: &str) -> Option<&'a str> {
    let cookies = headers.get_all(header::COOKIE).into_iter().filter_map(|value| value.to_str().ok());
    let mut pairs =
        cookies.flat_map(|cookies| cookies.split(';')).filter_map(|pair| pair.trim().split_once('='));
    pairs.find(|(known, _)| *known == name).map(|(_, value)| value)
}

async fn sweep_periodically(sessions: Weak<Sessions>) {
    loop {
        tokio::time::sleep(SWEEP_INTERVAL).await;
        let Some(sessions) = sessions.upgrade() else { return };
        sessions.sweep().await;
    }
}

/// Converts a failed login into a response. A rejection is reworded, because its message is meant for a
/// broker's log.
fn refused(mechanism: Mechanism, text: &str) -> Failure {
    if text.contains("rejected the credentials") {
        return Failure::new(StatusCode::UNAUTHORIZED, "invalid user name or password");
    }
    Failure::new(StatusCode::BAD_GATEWAY, format!("failed to authenticate with {}: {text}", mechanism.name()))
}

#[cfg(test)]
mod tests {
    use std::net::IpAddr;

    use model::{BrokerId, Millis};
    use security::Principal;
    use transport::peer::{Introducer, PeerSecurity};

    use super::table::{CONNECTED_MAX, SESSION_BYTES};
    use super::*;
    use crate::access::AccessControl;
    use crate::host::SingleBroker;

    const BROWSER: Browser = Browser { address: IpAddr::V4(std::net::Ipv4Addr::LOCALHOST), is_hidden: false };

    #[derive(Debug)]
    struct Unrestricted;

    impl AccessControl for Unrestricted {
        fn credential_version(&self, _: &str, _: Mechanism) -> u64 {
            0
        }

        fn acl_version(&self, _: &Principal) -> u64 {
            0
        }

        fn depends_on_address(&self, _: &Principal) -> bool {
            false
        }

        fn is_subject_to_acls(&self, _: &Principal) -> bool {
            false
        }

        fn is_barred(&self, _: IpAddr) -> bool {
            false
        }

        fn introducer(&self, _: &Principal, _: IpAddr) -> Option<Arc<dyn Introducer>> {
            None
        }
    }

    fn sessions() -> Arc<Sessions> {
        sessions_within(0)
    }

    fn sessions_within(bytes: usize) -> Arc<Sessions> {
        Sessions::start(
            Arc::new(Options {
                bootstrap: ("localhost".to_owned(), 0),
                bootstrap_advertised: ("localhost".to_owned(), 0),
                is_read_only: false,
                audit_topic: None,
                security: PeerSecurity::default(),
                mechanisms: vec![Mechanism::Plain],
                sign_on: None,
                names: Vec::new(),
                port: 0,
                advertised: String::new(),
                version: "",
                now: || Millis(0),
                session_max: Duration::from_hours(24),
                trusted_proxies: Vec::new(),
                access: Arc::new(Unrestricted),
            }),
            Arc::new(SingleBroker(bytes)),
            Memory::new(Arc::new(SingleBroker(0))),
        )
    }

    /// Starts a session without connecting, and returns the headers of its requests.
    fn begin(sessions: &Sessions, name: &str) -> HeaderMap {
        let identity = Identity::of_user(&sessions.options, name, Mechanism::Plain, BROWSER);
        let credentials =
            Credentials { user: name.to_owned(), password: String::new(), mechanism: String::new() };
        let cookie = sessions.begin(
            User::new(&sessions.options, &sessions.memory, identity, None),
            &credentials,
            Arrival::Plain,
        );
        HeaderMap::from_iter([(header::COOKIE, cookie)])
    }

    #[tokio::test(start_paused = true)]
    async fn session_in_use_ends_at_its_maximum_age_and_an_idle_one_sooner() {
        let sessions = sessions();
        let busy = begin(&sessions, "alice");
        let idle = Arc::downgrade(&sessions.user(&begin(&sessions, "bob"), BROWSER).await.unwrap());
        for _ in 0..4 {
            assert!(sessions.user(&busy, BROWSER).await.is_ok());
            tokio::time::sleep(Duration::from_hours(6)).await;
        }
        assert_eq!(sessions.user(&busy, BROWSER).await.unwrap_err().status, StatusCode::UNAUTHORIZED);
        assert!(idle.upgrade().is_none(), "its password and connections are gone");
    }

    #[tokio::test(start_paused = true)]
    async fn use_on_another_broker_keeps_a_session_alive_but_a_check_does_not() {
        let sessions = sessions();
        let [used, checked] =
            ["alice", "bob"].map(|name| sessions.token(&begin(&sessions, name)).unwrap().id());
        for is_alive in [true, false] {
            tokio::time::sleep(Duration::from_hours(6)).await;
            assert!(sessions.lend(&used, SessionAction::Use).is_some());
            assert_eq!(sessions.lend(&checked, SessionAction::Check).is_some(), is_alive);
        }
    }

    #[tokio::test]
    async fn login_is_refused_while_too_many_are_pending() {
        let sessions = sessions();
        let _pending = sessions.pending_logins.try_acquire_many(LOGINS_PENDING_MAX as u32).unwrap();
        let refused =
            sessions.log_in("alice", &Secret("secret".to_owned()), BROWSER, Arrival::Encrypted).await;
        assert_eq!(refused.unwrap_err().status, StatusCode::TOO_MANY_REQUESTS);
    }

    #[tokio::test]
    async fn logins_of_one_user_do_not_end_the_session_of_another() {
        let sessions = sessions();
        let alice = begin(&sessions, "alice");
        let capacity = SESSIONS_BYTES_MIN / SESSION_BYTES;
        (0..2 * capacity).for_each(|_| drop(begin(&sessions, "script")));
        assert!(sessions.user(&alice, BROWSER).await.is_ok());
        let count = sessions.open.lock().select(|_| true).len();
        assert!((capacity * 9 / 10..capacity).contains(&count), "{count}");
    }

    #[tokio::test(start_paused = true)]
    async fn thousands_of_sessions_fit_and_only_recent_or_busy_ones_stay_connected() {
        let sessions = sessions_within(64 << 20);
        let tail = Arc::downgrade(&sessions.user(&begin(&sessions, "tail"), BROWSER).await.unwrap());
        let mut clients = vec![Arc::downgrade(&tail.upgrade().unwrap().cluster)];
        let cookies: Vec<_> = (0..3_000).map(|user| begin(&sessions, &user.to_string())).collect();
        for cookie in &cookies {
            clients.push(Arc::downgrade(&sessions.user(cookie, BROWSER).await.unwrap().cluster));
        }
        let connected = || clients.iter().filter(|client| client.strong_count() > 0).count();
        assert_eq!(connected(), CONNECTED_MAX + 1);
        tokio::time::sleep(Duration::from_mins(7)).await;
        assert_eq!(connected(), 1);
        assert!(tail.upgrade().is_some() && sessions.user(&cookies[0], BROWSER).await.is_ok());
    }

    #[tokio::test]
    async fn session_outlasts_an_owner_that_does_not_respond() {
        let (sessions, token) = (sessions(), Token::random(BrokerId(2)));
        let user = sessions.new_user("alice", &Secret(String::new()), Mechanism::Plain, BROWSER);
        sessions.insert(token.id(), user, Ownership::Borrowed(token.owner));
        let headers = HeaderMap::from_iter([(header::COOKIE, sessions.cookie(&token.to_string(), ""))]);
        assert_eq!(
            sessions.user(&headers, BROWSER).await.unwrap_err().status,
            StatusCode::SERVICE_UNAVAILABLE
        );
        sessions.sweep().await;
        assert!(sessions.open.lock().get_mut(&token.id()).is_some());
    }
}
