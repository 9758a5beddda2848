//! The clients of recent callers. The host has verified a request's credentials before they select one.

use std::collections::HashMap;
use std::net::IpAddr;
use std::sync::{Arc, Weak};
use std::time::Duration;

use model::clamp;
use parking_lot::Mutex;
use security::Principal;
use supervisor::Task;
use tokio::time::{Instant, sleep_until};
use tokio_util::task::AbortOnDropHandle;

use crate::caller::Client;
use crate::failure::{Failure, NOT_AUTHORIZED};
use crate::host::{Caller, Host};
use crate::resources::Resources;

const CLIENTS_MAX: usize = 256;
const IDLE_MAX: Duration = Duration::from_mins(5);
/// Bounds the deadline of a token that claims to be valid for centuries.
const LIFETIME_MAX: Duration = Duration::from_hours(24 * 365);

type Clients = Mutex<HashMap<Key, Entry>>;

pub(crate) struct Pool {
    host: Arc<dyn Host>,
    resources: Arc<Resources>,
    clients: Arc<Clients>,
}

#[derive(Clone, PartialEq, Eq, Hash)]
struct Key {
    /// The SASL mechanism and the credentials.
    login: Option<(&'static str, String)>,
    address: Option<IpAddr>,
}

struct Entry {
    client: Arc<Client>,
    used: Instant,
    _expiry: AbortOnDropHandle<()>,
}

impl Entry {
    fn is_busy(&self) -> bool {
        Arc::strong_count(&self.client) > 1
    }
}

impl Pool {
    pub(crate) fn new(host: Arc<dyn Host>) -> Self {
        Self { resources: Arc::new(Resources::new(Arc::clone(&host))), host, clients: Arc::default() }
    }

    /// Returns the caller's client. A new one replaces the least recently used if the pool is full.
    pub(crate) fn get(&self, caller: &Caller<'_>) -> Result<Arc<Client>, Failure> {
        if caller.login.is_none() && *caller.principal != *Principal::anonymous() {
            let message = "a client certificate cannot be passed on to the brokers; connect without one";
            return Err(Failure::new(403, NOT_AUTHORIZED, message));
        }
        let key = Key {
            login: caller.login.map(|login| (login.mechanism.name(), login.text.to_owned())),
            address: self.host.needs_addresses().then_some(caller.address),
        };
        let now = Instant::now();
        if let Some(entry) = self.clients.lock().get_mut(&key) {
            entry.used = now;
            return Ok(Arc::clone(&entry.client));
        }
        let bootstrap = self.host.bootstrap(caller).map_err(|reason| {
            Failure::of_status(500, format!("failed to set up the connections to the brokers: {reason}"))
        })?;
        let mut clients = self.clients.lock();
        if clients.len() >= CLIENTS_MAX && !clients.contains_key(&key) {
            let idle = clients.iter().filter(|(_, entry)| !entry.is_busy());
            let oldest = idle.min_by_key(|(_, entry)| entry.used).map(|(key, _)| key.clone());
            let busy = || {
                format!(
                    "{CLIENTS_MAX} other callers have requests in progress; try again, or use another broker"
                )
            };
            clients.remove(&oldest.ok_or_else(|| Failure::unavailable(busy()))?);
        }
        let entry = clients.entry(key).or_insert_with_key(|key| {
            let expires = caller.login.and_then(|login| login.expires);
            let lifetime =
                expires.map_or(LIFETIME_MAX, |time| clamp::timeout(time.0.saturating_sub(client::now_ms())));
            let expiry = expire(Arc::downgrade(&self.clients), key.clone(), now + lifetime.min(LIFETIME_MAX));
            Entry {
                client: Arc::new(Client::new(bootstrap, &self.resources)),
                used: now,
                _expiry: AbortOnDropHandle::new(Task::isolated("rest-client").spawn(expiry)),
            }
        });
        Ok(Arc::clone(&entry.client))
    }
}

/// Removes a client once it is idle for too long, or at `end`. Its connections close when its last request has ended.
async fn expire(clients: Weak<Clients>, key: Key, end: Instant) {
    let mut idle_until = Instant::now() + IDLE_MAX;
    loop {
        sleep_until(idle_until.min(end)).await;
        let Some(clients) = clients.upgrade() else { return };
        let mut clients = clients.lock();
        let Some(entry) = clients.get(&key) else { return };
        let now = Instant::now();
        idle_until = if entry.is_busy() { now } else { entry.used } + IDLE_MAX;
        if now >= idle_until.min(end) {
            clients.remove(&key);
            return;
        }
    }
}

#[cfg(test)]
mod tests {
    use model::Millis;
    use security::Mechanism;
    use tokio::time::sleep;

    use super::*;
    use crate::host::{Login, Unreachable};

    fn pool() -> Pool {
        Pool::new(Arc::new(Unreachable(1 << 20)))
    }

    fn get(pool: &Pool, text: &str, expires: Option<Millis>) -> Result<Arc<Client>, Failure> {
        let login = Some(Login { mechanism: Mechanism::OAuthBearer, text, expires });
        pool.get(&Caller { principal: &Principal::user("a"), address: [127, 0, 0, 1].into(), login })
    }

    #[tokio::test(start_paused = true)]
    async fn a_client_is_closed_when_it_is_idle_or_its_token_has_expired() {
        let pool = pool();
        let expiring = Arc::downgrade(&get(&pool, "a", Some(Millis(client::now_ms() + 60_000))).unwrap());
        let lasting = Arc::downgrade(&get(&pool, "b", None).unwrap());
        sleep(Duration::from_mins(4)).await;
        assert!(expiring.upgrade().is_none());
        drop(get(&pool, "b", None));
        sleep(Duration::from_mins(4)).await;
        assert!(lasting.upgrade().is_some());
        sleep(Duration::from_mins(2)).await;
        assert!(lasting.upgrade().is_none());
    }

    #[tokio::test]
    async fn a_full_pool_replaces_only_idle_clients() {
        let pool = pool();
        let mut busy: Vec<_> =
            (0..CLIENTS_MAX).map(|it| get(&pool, &it.to_string(), None).unwrap()).collect();
        assert_eq!(get(&pool, "new", None).err().unwrap().status, 503);
        assert!(Arc::ptr_eq(&get(&pool, "0", None).unwrap(), &busy[0]));
        let idle = Arc::downgrade(&busy.pop().unwrap());
        assert!(get(&pool, "new", None).is_ok() && idle.upgrade().is_none());
    }

    #[tokio::test]
    async fn the_owner_of_a_certificate_does_not_act_as_somebody_else() {
        let caller =
            Caller { principal: &Principal::user("CN=a"), address: [127, 0, 0, 1].into(), login: None };
        assert_eq!(pool().get(&caller).err().unwrap().status, 403);
    }
}
