//! A console user's principal and address, and the checks that end the session when they are no longer valid.

use std::net::IpAddr;
use std::sync::Arc;

use security::{Mechanism, Principal};
use tokio::time::Instant;

use crate::bearer::Bearer;
use crate::browser::Browser;
use crate::options::Options;

#[derive(Debug)]
pub(crate) struct Identity {
    principal: Arc<Principal>,
    pub(crate) browser: Browser,
    /// The token of a user who has signed on.
    pub(crate) bearer: Option<Arc<Bearer>>,
    /// `None` if no authentication is required.
    login: Option<Login>,
}

#[derive(Debug)]
struct Login {
    mechanism: Mechanism,
    credential_version: u64,
    at: Instant,
}

/// The holder of a share of memory: a user or, if no authentication is required, an address.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) enum Holder {
    User(String),
    Address(IpAddr),
}

/// The reason why the console may not act for a user.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Refusal {
    SessionEnded,
    /// The broker's listeners refuse this address.
    Barred(IpAddr),
    /// The user's permissions depend on the address, which the proxy at this one hides.
    HiddenBy(IpAddr),
}

impl Identity {
    pub(crate) fn anonymous(browser: Browser) -> Self {
        Self { principal: Principal::anonymous(), browser, bearer: None, login: None }
    }

    /// Call this before the password is verified, so that a concurrent change of it ends the session.
    pub(crate) fn of_user(options: &Options, name: &str, mechanism: Mechanism, browser: Browser) -> Self {
        let credential_version = options.access.credential_version(name, mechanism);
        let login = Login { mechanism, credential_version, at: Instant::now() };
        Self { principal: Arc::new(Principal::user(name)), browser, bearer: None, login: Some(login) }
    }

    pub(crate) fn of_bearer(options: &Options, bearer: &Arc<Bearer>, browser: Browser) -> Self {
        let user = Self::of_user(options, &bearer.principal().name, Mechanism::OAuthBearer, browser);
        Self { bearer: Some(Arc::clone(bearer)), ..user }
    }

    /// Returns the principal with its current groups.
    pub(crate) fn principal(&self) -> Arc<Principal> {
        self.bearer.as_ref().map_or_else(|| Arc::clone(&self.principal), |bearer| bearer.principal())
    }

    /// Returns the user name, or `None` if no authentication is required.
    pub(crate) fn name(&self) -> Option<&str> {
        self.login.as_ref().map(|_| &*self.principal.name)
    }

    /// Returns whether the session is too old, or its credential has expired, or been changed or deleted. Brokers close
    /// a connection only if its user is deleted.
    pub(crate) fn has_ended(&self, options: &Options) -> bool {
        self.login.as_ref().is_some_and(|login| {
            login.at.elapsed() >= options.session_max
                || self.bearer.as_ref().is_some_and(|bearer| bearer.current().is_none())
                || options.access.credential_version(&self.principal.name, login.mechanism)
                    != login.credential_version
        })
    }

    /// Checks that the console may act for this user now.
    pub(crate) fn check(&self, options: &Options) -> Result<(), Refusal> {
        if self.has_ended(options) {
            return Err(Refusal::SessionEnded);
        }
        check_address(options, self.browser)?;
        if self.browser.is_hidden && options.access.depends_on_address(&self.principal()) {
            return Err(Refusal::HiddenBy(self.browser.address));
        }
        Ok(())
    }
}

/// Refuses an address that the broker's listeners refuse.
pub(crate) fn check_address(options: &Options, browser: Browser) -> Result<(), Refusal> {
    if options.access.is_barred(browser.address) { Err(Refusal::Barred(browser.address)) } else { Ok(()) }
}
