//! The subscriptions configured by administrators, which select metrics and the clients that must push them.

use model::Uuid;
use regex::{Regex, RegexBuilder};

/// Kafka's default push interval. A client that matches no subscription pushes nothing and asks again after
/// this long.
pub(crate) const INTERVAL_MS_DEFAULT: i32 = 300_000;
/// Selects all metrics.
const ALL: &str = "*";
/// Size limit for a compiled match pattern.
const REGEX_BYTES_MAX: usize = 1 << 20;

/// One client-metrics resource.
#[derive(Clone, Debug)]
pub struct Subscription {
    /// Metric name prefixes, or `*`.
    metrics: Vec<String>,
    interval_ms: i32,
    conditions: Vec<(String, Regex)>,
}

/// The properties of a client that match conditions can test.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Details {
    pub client_id: String,
    pub software_name: String,
    pub software_version: String,
    pub address: String,
    pub port: u16,
}

/// The metrics and push interval requested from one client.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct RequestedMetrics {
    pub(crate) metrics: Vec<String>,
    pub(crate) interval_ms: i32,
}

impl Subscription {
    /// Creates a subscription. `matching` holds conditions such as `client_id=app.*`. If a pattern is
    /// invalid, the subscription requests no metrics; the controller rejects such patterns.
    #[must_use]
    pub fn new(metrics: Vec<String>, interval_ms: i32, matching: &[String]) -> Self {
        let conditions = matching.iter().filter(|condition| !condition.is_empty()).map(|condition| {
            let (key, pattern) = condition.split_once('=').unwrap_or((condition, ""));
            // Anchor the pattern, because it must match the whole value.
            let whole = format!("^(?:{})$", pattern.trim());
            let compiled = RegexBuilder::new(&whole).size_limit(REGEX_BYTES_MAX).build().ok();
            Some((key.trim().to_owned(), compiled?))
        });
        let conditions: Option<Vec<_>> = conditions.collect();
        let metrics = if conditions.is_some() { metrics } else { Vec::new() };
        Self { metrics, interval_ms, conditions: conditions.unwrap_or_default() }
    }

    fn fits(&self, id: Uuid, client: &Details) -> bool {
        self.conditions.iter().all(|(key, pattern)| match key.as_str() {
            "client_instance_id" => pattern.is_match(&id.to_string()),
            "client_id" => pattern.is_match(&client.client_id),
            "client_software_name" => pattern.is_match(&client.software_name),
            "client_software_version" => pattern.is_match(&client.software_version),
            "client_source_address" => pattern.is_match(&client.address),
            "client_source_port" => pattern.is_match(&client.port.to_string()),
            _ => false,
        })
    }
}

impl RequestedMetrics {
    /// Merges the subscriptions that match a client: the union of their metrics, at the shortest interval.
    pub(crate) fn of(subscriptions: &[Subscription], id: Uuid, client: &Details) -> Self {
        let (mut metrics, mut interval_ms) = (Vec::new(), INTERVAL_MS_DEFAULT);
        for subscription in subscriptions.iter().filter(|subscription| subscription.fits(id, client)) {
            metrics.extend(subscription.metrics.iter().filter(|name| !name.is_empty()).cloned());
            interval_ms = interval_ms.min(subscription.interval_ms);
        }
        metrics.sort();
        metrics.dedup();
        if metrics.iter().any(|name| name == ALL) {
            metrics = vec![ALL.to_owned()];
        }
        Self { metrics, interval_ms }
    }

    /// Returns the subscription id, a hash that changes with the subscription and is the same on every
    /// broker.
    pub(crate) fn id(&self, client: Uuid) -> i32 {
        // FNV-1a with 32 bits.
        let text = format!("{:?} {} {client}", self.metrics, self.interval_ms);
        let hash = text
            .bytes()
            .fold(0x811c_9dc5_u32, |hash, byte| (hash ^ u32::from(byte)).wrapping_mul(0x0100_0193));
        hash.cast_signed()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn subscription(metrics: &str, interval_ms: i32, matching: &str) -> Subscription {
        let list = |text: &str| text.split(',').map(str::to_owned).collect::<Vec<_>>();
        Subscription::new(list(metrics), interval_ms, &list(matching))
    }

    #[test]
    fn client_gets_the_union_of_matching_subscriptions() {
        let client = Details { client_id: "app-1".to_owned(), port: 7, ..Details::default() };
        let id = Uuid::from_u128(1 << 100);
        let wanted = |subscriptions: &[Subscription]| {
            let wanted = RequestedMetrics::of(subscriptions, id, &client);
            (wanted.metrics.join(","), wanted.interval_ms)
        };
        assert_eq!(wanted(&[]), (String::new(), 300_000));
        let own = subscription("b,a", 2000, "client_id=app.*,client_source_port=7");
        let others = subscription("c", 100, "client_id=app");
        assert_eq!(wanted(&[own.clone(), others]), ("a,b".to_owned(), 2000), "the whole id must fit");
        assert_eq!(wanted(&[own, subscription("*", 5000, "")]), ("*".to_owned(), 2000));
        assert_eq!(wanted(&[subscription("a", 100, "client_id=(")]).0, "", "no such pattern");
    }

    #[test]
    fn subscription_id_depends_on_client_and_metrics() {
        let wanted = |name: &str| RequestedMetrics { metrics: vec![name.to_owned()], interval_ms: 1 };
        let id = |name, client| wanted(name).id(Uuid::from_u128(client));
        assert_eq!(id("a", 1), id("a", 1));
        assert!(id("a", 1) != id("b", 1) && id("a", 1) != id("a", 2));
    }
}
