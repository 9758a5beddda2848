//! Resolves the bootstrap addresses before a client is created, as Java's clients do.

use std::net::ToSocketAddrs as _;
use std::time::Duration;

use tokio::time::Instant;

use crate::throwable::Throwable;

pub(super) const TIMEOUT_KEY: &str = "bootstrap.resolve.timeout.ms";
const PAUSE: Duration = Duration::from_millis(100);

pub(super) fn has_address(host: &str) -> bool {
    (host, 0).to_socket_addrs().is_ok_and(|mut found| found.next().is_some())
}

/// Returns once one of `hosts` resolves. A zero `limit`, which is Java's default, allows one attempt.
pub(super) fn await_any(
    hosts: &[&str],
    limit: Duration,
    resolves: &dyn Fn(&str) -> bool,
) -> Result<(), Throwable> {
    let start = Instant::now();
    while !hosts.iter().any(|host| resolves(host)) {
        let hosts = hosts.join(", ");
        if limit.is_zero() {
            return Err(super::config_exception(format!(
                "No resolvable bootstrap urls given in bootstrap.servers ({hosts}); to wait for DNS, set {TIMEOUT_KEY}"
            )));
        }
        if start.elapsed() >= limit {
            return Err(Throwable::new(
                "org.apache.kafka.common.errors.BootstrapResolutionException",
                format!("Failed to resolve bootstrap servers after {}ms ({hosts})", limit.as_millis()),
            ));
        }
        std::thread::sleep(PAUSE.min(limit));
    }
    Ok(())
}

#[test]
fn unresolved_names_fail_at_once_unless_a_timeout_is_set() {
    assert_eq!(await_any(&["a", "b"], Duration::ZERO, &|host| host == "b"), Ok(()));
    let error = await_any(&["a"], Duration::ZERO, &|_| false).unwrap_err();
    assert!(error.message().starts_with("No resolvable bootstrap urls"), "{error}");
    let error = await_any(&["a"], Duration::from_millis(1), &|_| false).unwrap_err();
    assert!(error.is("BootstrapResolutionException"), "{error}");
    let is_published = std::cell::Cell::new(false);
    assert_eq!(await_any(&["a"], Duration::from_secs(3600), &|_| is_published.replace(true)), Ok(()));
}
