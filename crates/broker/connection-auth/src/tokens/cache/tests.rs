//! The cache against a scripted provider, on a paused clock.

use futures_util::future::join_all;
use parking_lot::Mutex;
use tokio::time::sleep;

use super::super::keys::Secrets;
use super::*;

const SECOND: Duration = Duration::from_secs(1);
const SCHEDULE: JwksSchedule = JwksSchedule {
    refresh: Duration::from_hours(1),
    backoff: Duration::from_secs(10),
    backoff_max: Duration::from_secs(30),
};

/// A provider that responds with the key that it had when the request arrived.
struct Provider {
    /// The ID of its only key. An empty ID means no key, and `None` an outage.
    key_id: Mutex<Option<&'static str>>,
    requests: Mutex<Vec<Instant>>,
    cache: Arc<KeyCache>,
}

impl Provider {
    async fn start(key_id: Option<&'static str>, latency: Duration) -> Arc<Self> {
        let cache = Arc::new(KeyCache::new(KeySet::default()));
        let provider =
            Self { key_id: Mutex::new(key_id), requests: Mutex::default(), cache: Arc::clone(&cache) };
        let provider = Arc::new(provider);
        let shared = Arc::clone(&provider);
        tokio::spawn(cache.refresh(String::new(), SCHEDULE, move || {
            shared.requests.lock().push(Instant::now());
            let key_id = *shared.key_id.lock();
            async move {
                sleep(latency).await;
                key_id.map(key_set).ok_or_else(|| "down".to_owned())
            }
        }));
        sleep(Duration::from_millis(1)).await;
        provider
    }

    /// Returns whether a token with this key ID is valid, or `None` if there is no verdict.
    async fn verdict(&self, key_id: &str, len: usize) -> Option<bool> {
        let has_key = |keys: &KeySet| *keys == key_set(key_id);
        self.cache.await_keys(len, has_key).await.then(|| has_key(&self.cache.keys()))
    }

    fn request_count(&self) -> usize {
        self.requests.lock().len()
    }
}

fn key_set(id: &str) -> KeySet {
    let key = if id.is_empty() { String::new() } else { format!(r#"{{"kty":"oct","k":"AA","kid":"{id}"}}"#) };
    KeySet::parse(format!(r#"{{"keys":[{key}]}}"#).as_bytes(), Secrets::Accepted).unwrap()
}

#[tokio::test(start_paused = true)]
async fn token_waits_for_the_first_load() {
    let provider = Provider::start(Some("a"), 5 * SECOND).await;
    assert_eq!(provider.verdict("a", 1).await, Some(true));
    sleep(60 * SECOND).await;
    assert_eq!(provider.request_count(), 1);
}

#[tokio::test(start_paused = true)]
async fn load_that_began_before_the_token_arrived_cannot_reject_it() {
    let provider = Provider::start(Some("a"), SECOND).await;
    *provider.key_id.lock() = Some("b");
    assert_eq!(provider.verdict("b", 1).await, Some(true));
    assert_eq!(provider.verdict("a", 1).await, Some(false), "the old key is withdrawn");
}

#[tokio::test(start_paused = true)]
async fn unknown_keys_share_rate_limited_loads() {
    let provider = Provider::start(Some("a"), Duration::ZERO).await;
    let began = Instant::now();
    for _ in 0..3 {
        let verdicts = join_all((0..100).map(|_| provider.verdict("forged", 1))).await;
        assert_eq!(verdicts, [Some(false); 100]);
    }
    assert_eq!(provider.request_count(), 4);
    assert!(began.elapsed() >= 2 * ON_DEMAND_INTERVAL);
    *provider.key_id.lock() = Some("b");
    assert_eq!(provider.verdict("b", 1).await, Some(true), "the limit only delays a new key");
}

#[tokio::test(start_paused = true)]
async fn outage_keeps_known_keys_and_gives_no_verdict_on_others() {
    let provider = Provider::start(Some("a"), Duration::ZERO).await;
    *provider.key_id.lock() = None;
    assert_eq!(provider.verdict("b", 1).await, None);
    assert_eq!(provider.verdict("a", 1).await, Some(true));
    *provider.key_id.lock() = Some("b");
    assert_eq!(provider.verdict("b", 1).await, Some(true));
}

#[tokio::test(start_paused = true)]
async fn scheduled_load_of_an_empty_set_withdraws_the_keys() {
    let provider = Provider::start(Some("a"), Duration::ZERO).await;
    *provider.key_id.lock() = Some("");
    sleep(SCHEDULE.refresh + SECOND).await;
    assert_eq!(provider.verdict("a", 1).await, None);
}

#[tokio::test(start_paused = true)]
async fn waiting_is_bounded_in_time_and_bytes() {
    let provider = Provider::start(Some("a"), 60 * SECOND).await;
    let began = Instant::now();
    let timed = async |len: usize| (provider.verdict("a", len).await, began.elapsed().as_secs());
    let outcomes = tokio::join!(timed(usize::MAX), timed(1));
    assert_eq!(outcomes, ((None, WAIT_MAX.as_secs()), (None, 0)));
}

#[tokio::test(start_paused = true)]
async fn failed_loads_back_off_exponentially() {
    let provider = Provider::start(None, Duration::ZERO).await;
    sleep(95 * SECOND).await;
    let requests = provider.requests.lock();
    let delays: Vec<u64> = requests.iter().zip(&requests[1..]).map(|(a, b)| (*b - *a).as_secs()).collect();
    assert_eq!(delays, [10, 20, 30, 30]);
}
