//! Determines the host name to advertise for listeners that have none.

use std::net::{IpAddr, ToSocketAddrs};
use std::time::Duration;

use supervisor::Task;

/// Timeout for DNS lookups. The node starts even if its name cannot be resolved.
const LOOKUP_TIMEOUT: Duration = Duration::from_secs(10);
const LOCALHOST: &str = "localhost";

/// Returns this machine's canonical name, as Apache Kafka advertises it for a listener without a host. Falls
/// back to `localhost` if the host name does not resolve, since other machines could not use it either.
pub(super) async fn hostname() -> String {
    let name = platform::host::name().unwrap_or_default();
    let wanted = name.clone();
    let found =
        Task::isolated("hostname").spawn_blocking(move || canonical(&wanted, &addresses_of, &name_of));
    match tokio::time::timeout(LOOKUP_TIMEOUT, found).await {
        Ok(Ok(Some(found))) => found,
        _ => {
            tracing::warn!(
                name,
                "failed to resolve this machine's host name, so only local clients can use listeners without a host; \
                 set advertised.listeners to a name that clients can resolve"
            );
            LOCALHOST.to_owned()
        }
    }
}

/// Resolves a name, with IPv4 addresses first, as Java does.
fn addresses_of(name: &str) -> Vec<IpAddr> {
    let found =
        (name, 0).to_socket_addrs().map(|found| found.map(|address| address.ip()).collect::<Vec<_>>());
    let mut addresses = found.unwrap_or_default();
    addresses.sort_by_key(IpAddr::is_ipv6);
    addresses
}

fn name_of(address: IpAddr) -> Option<String> {
    dns_lookup::lookup_addr(&address).ok()
}

/// Returns the reverse DNS name of the first address of `name`, if it resolves back to that address, and
/// otherwise a fallback. Returns `None` if `name` has no address.
fn canonical(
    name: &str,
    addresses_of: &dyn Fn(&str) -> Vec<IpAddr>,
    name_of: &dyn Fn(IpAddr) -> Option<String>,
) -> Option<String> {
    let address = *addresses_of(name).first()?;
    let full = name_of(address).filter(|full| {
        let is_name = full.parse::<IpAddr>().is_err() && full.split('.').next() != Some(LOCALHOST);
        is_name && addresses_of(full).contains(&address)
    });
    // A loopback address is useless to other machines, so fall back to the host name.
    let otherwise = || if address.is_loopback() { name.to_owned() } else { address.to_string() };
    Some(full.unwrap_or_else(otherwise))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn of(name: &str, hosts: &[(&str, &str)], names: &[(&str, &str)]) -> Option<String> {
        let is = |address: &str, other: IpAddr| address.parse::<IpAddr>().unwrap() == other;
        let addresses = |name: &str| {
            let matching = hosts.iter().filter(|(known, _)| *known == name);
            matching.map(|(_, address)| address.parse().unwrap()).collect()
        };
        let name_of = |address: IpAddr| {
            let found = names.iter().find(|(known, _)| is(known, address));
            found.map(|(_, name)| (*name).to_owned())
        };
        canonical(name, &addresses, &name_of)
    }

    #[test]
    fn canonical_name_is_used_if_it_resolves_back() {
        let full = ("kafka-1.example.org", "10.0.0.1");
        assert_eq!(of("kafka-1", &[("kafka-1", full.1), full], &[(full.1, full.0)]).unwrap(), full.0);
        assert_eq!(of("kafka-1", &[("kafka-1", full.1)], &[(full.1, full.0)]).unwrap(), full.1);
        assert_eq!(of("kafka-1", &[("kafka-1", full.1)], &[]).unwrap(), full.1);
    }

    #[test]
    fn named_machine_never_advertises_localhost() {
        let hosts = [("vm", "127.0.0.1"), ("localhost", "127.0.0.1"), ("vm.example.org", "127.0.1.1")];
        assert_eq!(of("vm", &hosts, &[("127.0.0.1", "localhost")]).unwrap(), "vm");
        assert_eq!(of("vm.example.org", &hosts, &[]).unwrap(), "vm.example.org");
        assert_eq!(of("nowhere", &hosts, &[]), None);
    }
}
