//! Remembers verified credentials, because HTTP repeats them in every request.

use std::collections::HashMap;
use std::fmt;
use std::sync::Arc;

use aws_lc_rs::digest::{Context, SHA256};
use bytes::Bytes;
use parking_lot::Mutex;
use security::Principal;
use security::scram::ScramMechanism;

/// Only valid credentials are stored, so strangers cannot displace them.
const LOGINS_MAX: usize = 4096;

/// A salted hash of credentials. The cache keeps no password or token.
pub(super) type Fingerprint = [u8; 32];

/// Verified credentials.
#[derive(Clone)]
pub(super) struct Login {
    pub(super) principal: Arc<Principal>,
    pub(super) proof: Proof,
}

/// The condition under which a [`Login`] stays valid.
#[derive(Clone)]
pub(super) enum Proof {
    /// PLAIN passwords change only with a restart.
    Plain,
    /// The user still has this stored key.
    Scram(ScramMechanism, Bytes),
    /// It is before `recheck_s`. Both times are in Unix seconds.
    Token { recheck_s: i64, expires_s: i64 },
}

pub(super) struct LoginCache {
    salt: [u8; 16],
    logins: Mutex<HashMap<Fingerprint, Login>>,
}

impl LoginCache {
    pub(super) fn new() -> Self {
        Self { salt: rand::random(), logins: Mutex::default() }
    }

    pub(super) fn fingerprint(&self, scheme: u8, credentials: &str) -> Fingerprint {
        let mut context = Context::new(&SHA256);
        for part in [&self.salt[..], &[scheme], credentials.as_bytes()] {
            context.update(part);
        }
        let mut fingerprint = Fingerprint::default();
        fingerprint.copy_from_slice(context.finish().as_ref());
        fingerprint
    }

    pub(super) fn get(&self, fingerprint: &Fingerprint) -> Option<Login> {
        self.logins.lock().get(fingerprint).cloned()
    }

    /// Adds a login. A full cache first drops about half of its entries, at random.
    pub(super) fn insert(&self, fingerprint: Fingerprint, login: Login) {
        let mut logins = self.logins.lock();
        while logins.len() >= LOGINS_MAX {
            logins.retain(|_, _| rand::random());
        }
        logins.insert(fingerprint, login);
    }
}

impl fmt::Debug for LoginCache {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("LoginCache").finish_non_exhaustive()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_cache_is_bounded_and_keeps_the_newest_login() {
        let cache = LoginCache::new();
        for number in 0..2 * LOGINS_MAX {
            let fingerprint = cache.fingerprint(0, &number.to_string());
            cache.insert(fingerprint, Login { principal: Principal::anonymous(), proof: Proof::Plain });
            assert!(cache.get(&fingerprint).is_some() && cache.logins.lock().len() <= LOGINS_MAX);
        }
    }

    #[test]
    fn fingerprints_depend_on_the_scheme_and_the_cache() {
        let cache = LoginCache::new();
        assert_ne!(cache.fingerprint(0, "secret"), cache.fingerprint(1, "secret"));
        assert_ne!(cache.fingerprint(0, "secret"), LoginCache::new().fingerprint(0, "secret"));
    }
}
