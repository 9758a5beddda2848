//! Client telemetry (KIP-714): receives the metrics that clients push, as subscribed by the `client-metrics`
//! resources.

use std::sync::atomic::{AtomicBool, Ordering};

use config::keys::client_metrics::{INTERVAL_MS, MATCH, METRICS};
use config::{Config, keys};
use metadata::{ConfigResourceKind, MetadataImage};
use model::{ErrorCode, Uuid};
use parking_lot::Mutex;
use pushed_metrics::{Caller, Client, Push, Pushed, Receiver, Subscribed, Subscription};
use timebase::Monotonic;

/// The broker's telemetry receiver.
#[derive(Debug)]
pub struct ClientTelemetry {
    /// `ottla.telemetry.enable`
    is_enabled: bool,
    has_subscriptions: AtomicBool,
    /// `telemetry.max.bytes`: of a push, and of what it has within.
    pub push_bytes_max: usize,
    receiver: Mutex<Receiver>,
}

impl ClientTelemetry {
    #[must_use]
    pub fn new(config: &Config) -> Self {
        let push_bytes_max = config.get_size(keys::TELEMETRY_MAX_BYTES);
        Self {
            is_enabled: config.get_bool(keys::OTTLA_TELEMETRY_ENABLE),
            has_subscriptions: AtomicBool::new(false),
            push_bytes_max,
            receiver: Mutex::new(Receiver::new(push_bytes_max)),
        }
    }

    /// Loads the subscriptions from the metadata image.
    pub fn update(&self, image: &MetadataImage) {
        let resources = image.config_resources();
        let configured = resources.filter(|(resource, _)| resource.kind == ConfigResourceKind::ClientMetrics);
        let subscriptions = configured.map(|(_, configs)| {
            let value = |name: &str| configs.get(name);
            let list = |name: &str| {
                let items = value(name).unwrap_or_default().split(',');
                items.map(|item| item.trim().to_owned()).collect::<Vec<String>>()
            };
            let interval_ms = value(INTERVAL_MS).and_then(|text| text.trim().parse().ok());
            Subscription::new(list(METRICS), interval_ms.unwrap_or(INTERVAL_MS_DEFAULT), &list(MATCH))
        });
        let subscriptions: Vec<Subscription> = subscriptions.collect();
        let has_subscriptions = !subscriptions.is_empty();
        self.receiver.lock().set_subscriptions(subscriptions);
        self.has_subscriptions.store(has_subscriptions, Ordering::Relaxed);
    }

    /// Returns whether ApiVersions advertises the telemetry APIs to a client with this software name and version.
    ///
    /// librdkafka prints a notice when it is assigned a client instance id, so it gets the offer only while a subscription exists.
    /// Other clients always get it, which lets a later subscription reach them without a restart.
    #[must_use]
    pub fn is_offered_to(&self, name: &str, version: &str) -> bool {
        self.is_enabled && (self.has_subscriptions.load(Ordering::Relaxed) || !is_librdkafka(name, version))
    }

    /// Calls [`Receiver::subscribe`].
    ///
    /// # Errors
    /// As there.
    pub fn subscribe(&self, id: Uuid, caller: Caller, now: Monotonic) -> Result<Subscribed, ErrorCode> {
        if !self.is_enabled {
            return Err(ErrorCode::UnsupportedVersion);
        }
        self.receiver.lock().subscribe(id, caller, now)
    }

    /// Accepts a push. `decode` parses it and is called without the lock.
    ///
    /// # Errors
    /// The push is too early, too large or malformed.
    pub fn push(
        &self,
        push: Push,
        caller: Caller,
        now: Monotonic,
        decode: impl FnOnce() -> Result<Pushed, ErrorCode>,
    ) -> Result<(), ErrorCode> {
        if !self.is_enabled {
            return Err(ErrorCode::UnsupportedVersion);
        }
        self.receiver.lock().admit(push, caller, now)?;
        if push.len == 0 {
            return Ok(());
        }
        let pushed = decode();
        let refused = pushed.as_ref().err().copied();
        self.receiver.lock().keep(push.client_instance_id, pushed);
        refused.map_or(Ok(()), Err)
    }

    /// Returns a copy of each client's latest metrics, and the number of values dropped for lack of space.
    #[must_use]
    pub fn clients(&self, now: Monotonic) -> (Vec<(Uuid, Client)>, u64) {
        let mut receiver = self.receiver.lock();
        let mut clients: Vec<_> = receiver.clients(now).map(|(id, client)| (id, client.clone())).collect();
        let lost = receiver.lost;
        drop(receiver);
        clients.sort_by_key(|(id, _)| *id);
        (clients, lost)
    }

    /// Returns the number of clients that have subscribed or pushed recently.
    #[must_use]
    pub fn client_count(&self, now: Monotonic) -> usize {
        self.receiver.lock().clients(now).count()
    }
}

/// Confluent's bindings send their own name; others keep `librdkafka` or add it to the version.
fn is_librdkafka(name: &str, version: &str) -> bool {
    name.starts_with("confluent-kafka-") || name.contains("rdkafka") || version.contains("rdkafka")
}

/// As Kafka has it.
const INTERVAL_MS_DEFAULT: i32 = 300_000;
