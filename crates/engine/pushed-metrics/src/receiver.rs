//! Tracks the clients that recently subscribed or pushed, and the latest metrics of each.
//!
//! ```text
//!             subscribe                    push                     push, terminating
//!   unknown ───────────▶ may push at once ─────▶ waits its interval ─────────────────▶ refused until it reconnects
//!                              ▲                        │ subscribe, after the interval or a change
//!                              └────────────────────────┘
//! ```

use std::collections::HashMap;

use model::{ErrorCode, Uuid};
use timebase::Monotonic;

use super::otlp::{Attribute, Point, Pushed};
use super::subscription::{Details, RequestedMetrics, Subscription};

/// Maximum number of tracked clients.
const CLIENTS_MAX: usize = 16_384;
/// Memory limit for the stored metrics of all clients together.
const BYTES_MAX: usize = 64 << 20;
/// Estimated memory per data point, excluding its strings.
const POINT_BYTES: usize = 100;
/// Estimated memory per attribute, excluding its strings.
const ATTRIBUTE_BYTES: usize = 100;
/// A client is evicted after being idle for this long or for three push intervals, whichever is longer.
const IDLE_TIMEOUT_MS_MIN: i64 = 60_000;

/// The client that sent a request, and its connection.
#[derive(Clone, Debug)]
pub struct Caller {
    pub connection: u64,
    pub details: Details,
}

/// The properties of a push request that are checked before its payload is decoded.
#[derive(Clone, Copy, Debug)]
pub struct Push {
    pub client_instance_id: Uuid,
    pub subscription_id: i32,
    pub is_terminating: bool,
    pub len: usize,
}

/// The response to a subscription request: which metrics to push, and how often.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Subscribed {
    pub client_instance_id: Uuid,
    pub subscription_id: i32,
    pub interval_ms: i32,
    pub metrics: Vec<String>,
}

/// A tracked client and its latest metrics.
#[derive(Clone, Debug)]
pub struct Client {
    pub details: Details,
    /// Attributes of the client itself, such as its group or rack.
    pub resource: Vec<Attribute>,
    pub points: Vec<Point>,
    connection: u64,
    /// Version of the subscription set from which `wanted` was computed.
    version: u64,
    wanted: RequestedMetrics,
    subscribed_at: Option<Monotonic>,
    pushed_at: Option<Monotonic>,
    is_terminating: bool,
    last_error: ErrorCode,
    seen_at: Monotonic,
    bytes: usize,
}

/// A broker's client telemetry state.
#[derive(Debug)]
pub struct Receiver {
    push_bytes_max: usize,
    subscriptions: Vec<Subscription>,
    version: u64,
    clients: HashMap<Uuid, Client>,
    bytes: usize,
    /// Number of data points dropped because of a size limit.
    pub lost: u64,
}

impl Receiver {
    #[must_use]
    pub fn new(push_bytes_max: usize) -> Self {
        Self {
            push_bytes_max,
            subscriptions: Vec::new(),
            version: 0,
            clients: HashMap::new(),
            bytes: 0,
            lost: 0,
        }
    }

    /// Replaces the subscriptions. Each client is matched again on its next request.
    pub fn set_subscriptions(&mut self, subscriptions: Vec<Subscription>) {
        self.subscriptions = subscriptions;
        self.version += 1;
    }

    /// Returns the subscription for a client. `id` is the client's instance id, or a newly assigned one.
    ///
    /// # Errors
    /// `THROTTLING_QUOTA_EXCEEDED` if the client asks again within its push interval, unless its last push
    /// failed in a way that requires a new subscription.
    pub fn subscribe(&mut self, id: Uuid, caller: Caller, now: Monotonic) -> Result<Subscribed, ErrorCode> {
        let client = self.client(id, caller, now);
        let has_reason = matches!(
            client.last_error,
            ErrorCode::UnknownSubscriptionId | ErrorCode::UnsupportedCompressionType
        );
        if client.is_due(now) {
            client.subscribed_at = Some(now);
        } else if !has_reason {
            return Err(ErrorCode::ThrottlingQuotaExceeded);
        }
        client.last_error = ErrorCode::None;
        let RequestedMetrics { metrics, interval_ms } = client.wanted.clone();
        Ok(Subscribed { client_instance_id: id, subscription_id: client.wanted.id(id), interval_ms, metrics })
    }

    /// Checks whether a push is acceptable, before its payload is decoded.
    ///
    /// # Errors
    /// `INVALID_REQUEST`, `THROTTLING_QUOTA_EXCEEDED`, `UNKNOWN_SUBSCRIPTION_ID` or `TELEMETRY_TOO_LARGE`.
    pub fn admit(&mut self, push: Push, caller: Caller, now: Monotonic) -> Result<(), ErrorCode> {
        let id = push.client_instance_id;
        if id.is_reserved() {
            return Err(ErrorCode::InvalidRequest);
        }
        let push_bytes_max = self.push_bytes_max;
        let client = self.client(id, caller, now);
        let admitted = client.admit(push, push_bytes_max, now);
        client.is_terminating |= push.is_terminating && admitted.is_ok();
        client.last_error = admitted.err().unwrap_or(ErrorCode::None);
        admitted
    }

    /// Stores the metrics of an admitted push, replacing the client's previous ones.
    pub fn keep(&mut self, id: Uuid, pushed: Result<Pushed, ErrorCode>) {
        let Some(client) = self.clients.get_mut(&id) else { return };
        let mut pushed = match pushed {
            Ok(pushed) => pushed,
            Err(error) => {
                client.last_error = error;
                return;
            }
        };
        accumulate_deltas(&client.points, &mut pushed.points);
        self.bytes -= client.bytes;
        client.bytes = 0;
        let room = BYTES_MAX.saturating_sub(self.bytes);
        let resource_attributes = text_len(&pushed.resource);
        client.resource = if resource_attributes <= room { pushed.resource } else { Vec::new() };
        client.bytes += text_len(&client.resource);
        let fitting = pushed.points.iter().take_while(|point| {
            let len = POINT_BYTES + point.name.len() + text_len(&point.attributes);
            let fits = client.bytes + len <= room;
            client.bytes += if fits { len } else { 0 };
            fits
        });
        let fitting = fitting.count();
        self.lost += (pushed.lost + pushed.points.len() - fitting) as u64;
        pushed.points.truncate(fitting);
        client.points = pushed.points;
        self.bytes += client.bytes;
    }

    /// Evicts idle clients and iterates over the rest.
    pub fn clients(&mut self, now: Monotonic) -> impl Iterator<Item = (Uuid, &Client)> {
        self.forget_silent(now);
        self.clients.iter().map(|(id, client)| (*id, client))
    }

    fn client(&mut self, id: Uuid, caller: Caller, now: Monotonic) -> &mut Client {
        if !self.clients.contains_key(&id) && self.clients.len() >= CLIENTS_MAX {
            self.forget_silent(now);
            let oldest = self.clients.iter().min_by_key(|(_, client)| client.seen_at).map(|(id, _)| *id);
            if let Some(oldest) = oldest.filter(|_| self.clients.len() >= CLIENTS_MAX) {
                self.forget(oldest);
            }
        }
        let Self { subscriptions, version, clients, .. } = self;
        let client = clients.entry(id).or_insert_with(|| Client::new(caller.clone(), now));
        let is_new = client.version != *version || client.connection != caller.connection;
        if is_new {
            let wanted = RequestedMetrics::of(subscriptions, id, &caller.details);
            // Reset the client's state, but keep exposing the metrics that it already pushed.
            let (resource, points) =
                (std::mem::take(&mut client.resource), std::mem::take(&mut client.points));
            let bytes = client.bytes;
            *client =
                Client { version: *version, wanted, resource, points, bytes, ..Client::new(caller, now) };
        }
        client.seen_at = now;
        client
    }

    fn forget_silent(&mut self, now: Monotonic) {
        let silent: Vec<Uuid> =
            self.clients.iter().filter(|(_, client)| client.is_idle(now)).map(|(id, _)| *id).collect();
        silent.into_iter().for_each(|id| self.forget(id));
    }

    fn forget(&mut self, id: Uuid) {
        if let Some(client) = self.clients.remove(&id) {
            self.bytes -= client.bytes;
        }
    }
}

impl Client {
    fn new(caller: Caller, now: Monotonic) -> Self {
        Self {
            details: caller.details,
            resource: Vec::new(),
            points: Vec::new(),
            connection: caller.connection,
            version: u64::MAX,
            wanted: RequestedMetrics { metrics: Vec::new(), interval_ms: i32::MAX },
            subscribed_at: None,
            pushed_at: None,
            is_terminating: false,
            last_error: ErrorCode::None,
            seen_at: now,
            bytes: 0,
        }
    }

    fn admit(&mut self, push: Push, push_bytes_max: usize, now: Monotonic) -> Result<(), ErrorCode> {
        if self.is_terminating {
            return Err(ErrorCode::InvalidRequest);
        }
        // The first push may arrive at any time, because clients add jitter.
        if self.subscribed_at > self.pushed_at || self.is_due(now) {
            self.pushed_at = Some(now);
        } else if !push.is_terminating {
            return Err(ErrorCode::ThrottlingQuotaExceeded);
        }
        if push.subscription_id != self.wanted.id(push.client_instance_id) {
            return Err(ErrorCode::UnknownSubscriptionId);
        }
        if push.len > push_bytes_max {
            return Err(ErrorCode::TelemetryTooLarge);
        }
        Ok(())
    }

    /// Returns whether the push interval has elapsed since the last request.
    fn is_due(&self, now: Monotonic) -> bool {
        let last = self.subscribed_at.max(self.pushed_at);
        last.is_none_or(|last| now.0.saturating_sub(last.0) >= self.wanted.interval_ms.into())
    }

    fn is_idle(&self, now: Monotonic) -> bool {
        let patience_ms = (3 * i64::from(self.wanted.interval_ms)).max(IDLE_TIMEOUT_MS_MIN);
        now.0.saturating_sub(self.seen_at.0) > patience_ms
    }
}

/// Turns delta values into running totals by adding the previously stored values.
fn accumulate_deltas(before: &[Point], points: &mut [Point]) {
    if !points.iter().any(|point| point.is_delta) {
        return;
    }
    let known: HashMap<_, f64> =
        before.iter().map(|point| ((&point.name, &point.attributes), point.value)).collect();
    for point in points.iter_mut().filter(|point| point.is_delta) {
        point.value += known.get(&(&point.name, &point.attributes)).copied().unwrap_or(0.0);
    }
}

fn text_len(attributes: &[Attribute]) -> usize {
    attributes.iter().map(|(name, value)| ATTRIBUTE_BYTES + name.len() + value.len()).sum()
}

#[cfg(test)]
mod tests {
    use super::super::otlp::{decode, tests::message};
    use super::*;

    const ID: Uuid = Uuid::from_u128(1 << 100);
    const MAX: usize = 1000;

    fn caller(connection: u64) -> Caller {
        Caller { connection, details: Details::default() }
    }

    fn receiver() -> Receiver {
        let mut receiver = Receiver::new(MAX);
        receiver.set_subscriptions(vec![Subscription::new(vec!["a".to_owned()], 1000, &[])]);
        receiver
    }

    fn push(subscribed: &Subscribed) -> Push {
        Push {
            client_instance_id: ID,
            subscription_id: subscribed.subscription_id,
            is_terminating: false,
            len: 10,
        }
    }

    #[test]
    fn a_client_pushes_once_in_its_interval_and_once_more_when_it_ends() {
        let mut receiver = receiver();
        let subscribed = receiver.subscribe(ID, caller(1), Monotonic(0)).unwrap();
        assert_eq!((subscribed.interval_ms, &*subscribed.metrics), (1000, &["a".to_owned()][..]));
        let mut admit = |push, ms| receiver.admit(push, caller(1), Monotonic(ms));
        assert_eq!(admit(push(&subscribed), 10), Ok(()));
        assert_eq!(admit(push(&subscribed), 1000), Err(ErrorCode::ThrottlingQuotaExceeded));
        assert_eq!(admit(push(&subscribed), 1010), Ok(()));
        assert_eq!(
            admit(Push { len: MAX + 1, ..push(&subscribed) }, 2010),
            Err(ErrorCode::TelemetryTooLarge)
        );
        let last = Push { is_terminating: true, ..push(&subscribed) };
        assert_eq!(admit(last, 2020), Ok(()));
        assert_eq!(admit(push(&subscribed), 9000), Err(ErrorCode::InvalidRequest));
        assert_eq!(receiver.admit(push(&subscribed), caller(2), Monotonic(9000)), Ok(()), "connected anew");
        let nobody = Push { client_instance_id: Uuid::ZERO, ..push(&subscribed) };
        assert_eq!(receiver.admit(nobody, caller(1), Monotonic(0)), Err(ErrorCode::InvalidRequest));
    }

    #[test]
    fn only_an_admitted_push_terminates_a_client() {
        let mut receiver = receiver();
        let subscribed = receiver.subscribe(ID, caller(1), Monotonic(0)).unwrap();
        let mut admit = |push, ms| receiver.admit(push, caller(1), Monotonic(ms));
        let last = Push { is_terminating: true, ..push(&subscribed) };
        let stale = Push { subscription_id: last.subscription_id ^ 1, ..last };
        assert_eq!(admit(stale, 10), Err(ErrorCode::UnknownSubscriptionId));
        assert_eq!(admit(last, 20), Ok(()));
        // A refused push does not undo the termination either.
        assert_eq!(admit(push(&subscribed), 2000), Err(ErrorCode::InvalidRequest));
        assert_eq!(admit(push(&subscribed), 4000), Err(ErrorCode::InvalidRequest));
    }

    #[test]
    fn client_with_a_stale_subscription_can_resubscribe_immediately() {
        let mut receiver = receiver();
        let old = receiver.subscribe(ID, caller(1), Monotonic(0)).unwrap();
        assert_eq!(receiver.subscribe(ID, caller(1), Monotonic(10)), Err(ErrorCode::ThrottlingQuotaExceeded));
        receiver.set_subscriptions(vec![Subscription::new(vec!["b".to_owned()], 1000, &[])]);
        assert_eq!(
            receiver.admit(push(&old), caller(1), Monotonic(20)),
            Err(ErrorCode::UnknownSubscriptionId)
        );
        let new = receiver.subscribe(ID, caller(1), Monotonic(30)).unwrap();
        assert_eq!(new.metrics, ["b"]);
        assert_ne!(new.subscription_id, old.subscription_id);
    }

    #[test]
    fn latest_push_is_kept_and_deltas_accumulate() {
        let mut receiver = receiver();
        receiver.subscribe(ID, caller(1), Monotonic(0)).unwrap();
        let mut keep = |temporality, value| {
            receiver.keep(ID, decode(0, &message("a", "t", value, temporality), 1000));
            receiver.clients(Monotonic(0)).next().unwrap().1.points[0].value
        };
        assert_eq!([keep(Some(2), 5.0), keep(Some(2), 7.0)], [5.0, 7.0]);
        assert_eq!([keep(Some(1), 1.0), keep(Some(1), 2.0)], [8.0, 10.0]);
        assert_eq!(receiver.clients(Monotonic(60_001)).count(), 0, "silent for too long");
        assert_eq!(receiver.bytes, 0);
    }

    #[test]
    fn client_count_and_stored_bytes_are_bounded() {
        let mut receiver = receiver();
        let large = Pushed {
            points: vec![
                Point {
                    name: "x".repeat(1 << 20),
                    attributes: Vec::new(),
                    value: 0.0,
                    is_counter: false,
                    is_delta: false,
                };
                3
            ],
            ..Pushed::default()
        };
        for n in 0..CLIENTS_MAX as u128 + 10 {
            let id = Uuid::from_u128((1 << 100) + n);
            receiver.subscribe(id, caller(1), Monotonic(0)).unwrap();
            if n < 40 {
                receiver.keep(id, Ok(large.clone()));
            }
        }
        assert_eq!(receiver.clients.len(), CLIENTS_MAX);
        assert!(receiver.bytes <= BYTES_MAX && receiver.lost > 50, "{} {}", receiver.bytes, receiver.lost);
    }
}
