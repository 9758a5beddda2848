//! Server cost of TLS and ACLs.

use std::path::Path;
use std::time::Duration;

use anyhow::ensure;

use super::memory::settle;
use super::{Cost, FetchPlan, ProducePlan, Target, cost_of, fetch, produce};
use crate::admin;
use crate::connection::Connection;
use crate::floor::Mode;
use crate::load::{Peer, Report, latencies, record};
use crate::server::{Broker, FloorServer, System};
use crate::tls::Certificates;
use crate::{clock, proc_stat};

const ACLS: usize = 10_000;

/// A server whose only client listener uses TLS.
struct TlsServer {
    target: Target,
    _server: Running,
    _certificates: Certificates,
}

enum Running {
    Floor { _server: FloorServer },
    Broker { _server: Broker },
}

impl TlsServer {
    fn start(system: System, floor: Mode) -> anyhow::Result<Self> {
        let certificates = Certificates::new()?;
        let (address, pid, peer, server) = if system == System::Floor {
            let server = FloorServer::start_in(floor, Some(&certificates.node()))?;
            (server.address(), server.pid(), Peer::Floor, Running::Floor { _server: server })
        } else {
            let lines = tls_settings(system, &certificates.node(), &certificates.authority());
            let lines: Vec<&str> = lines.iter().map(String::as_str).collect();
            let server = Broker::start_with(system, &lines)?;
            (server.address(), server.pid(), Peer::Kafka, Running::Broker { _server: server })
        };
        certificates.enable_for(address)?;
        let target = Target { address, pid, peer };
        Ok(Self { target, _server: server, _certificates: certificates })
    }
}

/// Returns the settings of a broker whose only client listener uses TLS.
pub(crate) fn tls_settings(system: System, node: &Path, authority: &Path) -> Vec<String> {
    let mut lines = vec![
        "ssl.keystore.type=PEM".to_owned(),
        format!("ssl.keystore.location={}", node.display()),
        "ssl.truststore.type=PEM".to_owned(),
        format!("ssl.truststore.location={}", authority.display()),
    ];
    let listeners: &[&str] = match system {
        System::Kafka => &[
            "listeners=SSL://{address},CONTROLLER://{controller}",
            "advertised.listeners=SSL://{address}",
            "listener.security.protocol.map=SSL:SSL,CONTROLLER:PLAINTEXT",
            "inter.broker.listener.name=SSL",
        ],
        _ => &["listeners=SSL://{address}"],
    };
    lines.extend(listeners.iter().map(ToString::to_string));
    lines
}

/// Runs the load. Apache Kafka first gets an extra run to warm up its JIT compiler.
fn warmed(system: System, mut load: impl FnMut(&str) -> anyhow::Result<Cost>) -> anyhow::Result<Cost> {
    if system == System::Kafka {
        load("warm-up")?;
    }
    load("measured")
}

/// # Errors
/// When the server does not come up or the load fails.
pub fn produce_through_tls(system: System, plan: &ProducePlan) -> anyhow::Result<Cost> {
    let server = TlsServer::start(system, Mode::Tls)?;
    warmed(system, |topic| produce(server.target, &ProducePlan { topic: topic.to_owned(), ..plan.clone() }))
}

/// # Errors
/// When the server does not come up or the load fails.
pub fn fetch_through_tls(system: System, plan: &FetchPlan) -> anyhow::Result<Cost> {
    let server = TlsServer::start(system, Mode::TlsFetch)?;
    warmed(system, |topic| fetch(server.target, &FetchPlan { topic: topic.to_owned(), ..plan.clone() }))
}

/// Connects and disconnects `count` times in total, with four concurrent clients.
///
/// # Errors
/// When a handshake fails.
pub fn handshakes(system: System, count: u64) -> anyhow::Result<Cost> {
    let server = TlsServer::start(system, Mode::Tls)?;
    let target = server.target;
    warmed(system, |_| {
        cost_of(target, || {
            let started = clock::now();
            let threads: Vec<_> = (0..4)
                .map(|_| {
                    std::thread::spawn(move || {
                        let mut latencies = latencies()?;
                        for _ in 0..count / 4 {
                            let began = clock::now();
                            Connection::open(target.address)?;
                            record(&mut latencies, began.elapsed());
                        }
                        anyhow::Ok(latencies)
                    })
                })
                .collect();
            let mut all = latencies()?;
            for thread in threads {
                all.add(thread.join().map_err(|_| anyhow::anyhow!("a client panicked"))??)?;
            }
            Ok(Report { requests: all.len(), bytes: 0, elapsed: started.elapsed(), latencies: all })
        })
    })
}

/// Returns the resident KiB per connection for `count` connections that stay idle after the handshake.
///
/// # Errors
/// When a handshake fails.
pub fn memory_of_tls(system: System, count: usize) -> anyhow::Result<f64> {
    let server = TlsServer::start(system, Mode::Tls)?;
    let Target { address, pid, .. } = server.target;
    // Exclude the one-time allocations caused by the first connection.
    let first = Connection::open(address)?;
    settle(pid)?;
    let before = proc_stat::memory(pid)?.total_kib;
    let connections = (0..count).map(|_| Connection::open(address)).collect::<Result<Vec<_>, _>>()?;
    settle(pid)?;
    let after = proc_stat::memory(pid)?.total_kib;
    drop((first, connections));
    Ok(after.saturating_sub(before) as f64 / count as f64)
}

/// Runs the same load on a broker with an authorizer: first without ACLs, then with one that allows it and
/// 10,000 for other users and topics.
///
/// # Errors
/// When the broker refuses.
pub fn produce_with_acls(system: System, plan: &ProducePlan) -> anyhow::Result<[Cost; 2]> {
    let lines = [
        "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        "allow.everyone.if.no.acl.found=true",
    ];
    let broker = Broker::start_with(system, &lines)?;
    let target = Target { address: broker.address(), pid: broker.pid(), peer: Peer::Kafka };
    let load = |topic: &str| produce(target, &ProducePlan { topic: topic.to_owned(), ..plan.clone() });
    let without = warmed(system, load)?;
    admin::create_acls(target.address, "with-acls", ACLS)?;
    std::thread::sleep(Duration::from_secs(1));
    let with = load("with-acls")?;
    ensure!(with.report.requests == without.report.requests, "another load");
    Ok([without, with])
}
