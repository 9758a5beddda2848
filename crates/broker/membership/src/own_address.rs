//! Decides whether an entry of `controller.quorum.bootstrap.servers` is this node. A controller whose entries are all itself founds a
//! cluster, so every doubt counts as "another node".

use std::net::{IpAddr, ToSocketAddrs as _, UdpSocket};

use config::{CONTROLLER, Config, Listener};

/// Returns whether `host:port` leads to a controller listener of this node and to nothing else.
pub(super) fn is_this_node(config: &Config, (host, port): &(String, u16)) -> bool {
    let own = if config.has_role(CONTROLLER) { config.controller_listeners() } else { Vec::new() };
    let advertised = config.advertised_listeners();
    own.iter().filter(|listener| listener.port == *port).any(|listener| {
        let advertised = advertised.iter().find(|other| other.name == listener.name);
        listener.host == *host
            || (!may_be_shared(host, advertised)
                && reaches_only(&resolve(host), &resolve(&listener.host), is_local))
    })
}

/// A node that advertises a name of its own may share `host` with controllers that DNS does not list yet, as in a headless service.
fn may_be_shared(host: &str, advertised: Option<&Listener>) -> bool {
    let is_name = |host: &str| !host.is_empty() && host != "localhost" && host.parse::<IpAddr>().is_err();
    is_name(host) && advertised.is_some_and(|own| is_name(&own.host) && own.host != host)
}

/// Returns whether all `addresses` of one IP family reach the listener that is bound to `bound`. One family is enough because
/// `localhost` has an address in both.
fn reaches_only(addresses: &[IpAddr], bound: &[IpAddr], is_local: impl Fn(IpAddr) -> bool) -> bool {
    let is_wildcard = bound.iter().all(IpAddr::is_unspecified);
    let reaches = |address: &IpAddr| if is_wildcard { is_local(*address) } else { bound.contains(address) };
    let (v4, v6): (Vec<IpAddr>, Vec<IpAddr>) = addresses.iter().partition(|address| address.is_ipv4());
    [v4, v6].iter().any(|family| !family.is_empty() && family.iter().all(reaches))
}

fn resolve(host: &str) -> Vec<IpAddr> {
    if host.is_empty() {
        return Vec::new();
    }
    (host, 0).to_socket_addrs().into_iter().flatten().map(|address| address.ip()).collect()
}

/// Only an address of this machine can be bound.
fn is_local(address: IpAddr) -> bool {
    UdpSocket::bind((address, 0)).is_ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_name_is_this_node_only_if_it_has_no_other_addresses() {
        let parse =
            |list: &str| list.split_whitespace().map(|ip| ip.parse().unwrap()).collect::<Vec<IpAddr>>();
        let local = parse("10.0.0.1 127.0.0.1 127.0.0.2");
        let is_own = |name, bound| reaches_only(&parse(name), &parse(bound), |ip| local.contains(&ip));
        assert!(is_own("10.0.0.1", ""));
        assert!(is_own("::1 127.0.0.1", "0.0.0.0"));
        assert!(is_own("::1 127.0.0.1", "127.0.0.1"));
        assert!(!is_own("10.0.0.1 10.0.0.2", ""), "a headless service");
        assert!(!is_own("127.0.0.1", "127.0.0.2"), "another controller on this machine");
        assert!(!is_own("", ""));
    }

    #[test]
    fn a_name_that_differs_from_the_advertised_one_may_be_shared() {
        let config = Config::from_pairs(&[
            ("listeners", "PLAINTEXT://:9092,CONTROLLER://:9093"),
            ("advertised.listeners", "PLAINTEXT://pod-0.kafka:9092,CONTROLLER://pod-0.kafka:9093"),
            ("controller.listener.names", "CONTROLLER"),
        ]);
        let advertised = config.unwrap().advertised_listeners();
        let shared = ["kafka", "pod-0.kafka", "localhost"].map(|host| may_be_shared(host, advertised.last()));
        assert_eq!(shared, [true, false, false]);
    }
}
