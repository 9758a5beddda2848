//! Metrics of requests, connections and waiting operations.

use metric_catalog::catalog;
use metric_catalog::families::Families;
use metric_catalog::rates::Rates;
use model::ErrorCode;
use network::counters::histogram::Counted;
use network::counters::requests::CountedRequests;
use node::Node;
use node::counters::waiting::Operation;
use timebase::Monotonic;

use super::{ScrapeState, jmx};

/// Kafka's name for consumer and follower fetches combined.
const FETCH: &str = "Fetch";

pub(super) fn collect(node: &Node, memory: &mut ScrapeState, now: Monotonic, families: &mut Families) {
    collect_requests(node, memory, now, families);
    let metrics = &node.metrics;
    families.set(catalog::REQUEST_QUEUE_SIZE, &[], 0);
    families.set(catalog::RESPONSE_QUEUE_SIZE, &[], 0);
    for operation in Operation::ALL {
        let count = metrics.waiting.count(operation);
        families.set(catalog::PURGATORY_SIZE, &[operation.name()], count);
        families.set(catalog::DELAYED_OPERATIONS, &[operation.name()], count);
    }
    collect_connections(node, memory, now, families);
    let mut flushes = Counted::default();
    metrics.flushes.0.add_to(&mut flushes);
    let recent = memory.flush_times.observe(now, &flushes);
    families.quantiles(catalog::FLUSH_TIME_MS, &[], &recent);
    families.set(catalog::FLUSH_COUNT, &[], flushes.count());
    families.histogram(catalog::FLUSH_SECONDS, &[], &flushes);
    jmx::flushes(&recent, memory.flush_rate.observe(now, flushes.count()), families);
}

fn collect_requests(node: &Node, memory: &mut ScrapeState, now: Monotonic, families: &mut Families) {
    let (mut fetches, mut all) = (CountedRequests::default(), Counted::default());
    for (kind, counted) in node.metrics.requests.counted() {
        let name = kind.name();
        for (version, count) in counted.by_version.iter().enumerate().filter(|(_, count)| **count > 0) {
            families.set(catalog::REQUESTS, &[name, &version.to_string()], *count);
        }
        families.set(catalog::REQUEST_TOTAL_TIME_COUNT, &[name], counted.times.count());
        families.histogram(catalog::REQUEST_SECONDS, &[name], &counted.times);
        collect_times(name, &counted, memory, now, families);
        all = all.and(&counted.times);
        if kind.is_fetch() {
            fetches = fetches.and(&counted);
        }
    }
    // Cruise Control skips a broker that lacks the times of one of these.
    for name in jmx::REQUESTS.into_iter().filter(|name| !memory.request_rates.contains_key(name)) {
        jmx::requests(name, [&Counted::default(); 2], Rates::default(), families);
    }
    families.set(catalog::FETCHES, &[], fetches.times.count());
    if fetches.times.count() > 0 {
        collect_times(FETCH, &fetches, memory, now, families);
    }
    families.histogram(catalog::ALL_REQUESTS_SECONDS, &[], &all);
    let mut errors = 0;
    for (kind, code, count) in node.metrics.requests.errors() {
        errors += count;
        families.set(catalog::REQUEST_ERRORS, &[kind.name(), &ErrorCode::from_code(code).to_string()], count);
    }
    families.set(catalog::ALL_ERRORS, &[], errors);
}

/// Collects the recent time breakdown of one request type.
fn collect_times(
    name: &'static str,
    counted: &CountedRequests,
    memory: &mut ScrapeState,
    now: Monotonic,
    families: &mut Families,
) {
    let CountedRequests { times, first_stages, waits, turns, sendings, .. } = counted;
    let windows = memory.request_times.entry(name).or_default();
    let parts = [
        (catalog::REQUEST_TOTAL_TIME_MS, times),
        (catalog::REQUEST_LOCAL_TIME_MS, first_stages),
        (catalog::REQUEST_REMOTE_TIME_MS, waits),
        (catalog::RESPONSE_QUEUE_TIME_MS, turns),
        (catalog::RESPONSE_SEND_TIME_MS, sendings),
    ];
    let mut lately = Vec::with_capacity(parts.len());
    for (window, (metric, counted)) in windows.iter_mut().zip(parts) {
        let recent = window.observe(now, counted);
        families.quantiles(metric, &[name], &recent);
        lately.push(recent);
    }
    let [total, local, ..] = &*lately else { return };
    let at_once = Counted::default().with_zeros(total.count());
    families.quantiles(catalog::REQUEST_QUEUE_TIME_MS, &[name], &at_once);
    if jmx::REQUESTS.contains(&name) {
        let rate = memory.request_rates.entry(name).or_default().observe(now, times.count());
        jmx::requests(name, [total, local], rate, families);
    }
}

fn collect_connections(node: &Node, memory: &mut ScrapeState, now: Monotonic, families: &mut Families) {
    for listener in &node.metrics.listeners {
        let (labels, counted) = ([&*listener.name], listener.counted());
        families.set(catalog::CONNECTIONS, &labels, counted.opened - counted.closed);
        families.set(catalog::CONNECTIONS_CREATED, &labels, counted.opened);
        families.set(catalog::CONNECTIONS_CLOSED, &labels, counted.closed);
        let [created, closed] = memory.connection_rates.entry(listener.name.clone()).or_default();
        families.set(catalog::CONNECTION_CREATION_RATE, &labels, created.observe(now, counted.opened).minute);
        families.set(catalog::CONNECTION_CLOSE_RATE, &labels, closed.observe(now, counted.closed).minute);
        let (logins, failed) = listener.logins();
        families.set(catalog::LOGINS, &labels, logins);
        families.set(catalog::LOGINS_FAILED, &labels, failed);
        families.set(catalog::NETWORK_BYTES_IN, &labels, counted.bytes_in);
        families.set(catalog::NETWORK_BYTES_OUT, &labels, counted.bytes_out);
    }
    for named in node.metrics.software.all() {
        let labels = [&*named.name, &*named.version, &*named.listener];
        families.set(catalog::CONNECTIONS_BY_SOFTWARE, &labels, named.connections());
    }
    for (reason, total) in node.metrics.clients.totals() {
        families.set(catalog::CLIENT_TROUBLES, &[reason.name()], total);
    }
    for tls in &*node.live.listener_tls.lock() {
        if let Some(certificate) = tls.certificate() {
            families.set(catalog::CERTIFICATE_ENDS, &[&*tls.config().listener], certificate.valid.end);
            families.set(catalog::CERTIFICATE_BEGINS, &[&*tls.config().listener], certificate.valid.start);
        }
    }
}
