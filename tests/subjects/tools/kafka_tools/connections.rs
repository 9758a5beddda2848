//! How Ottla's own tools find a cluster: waiting for a broker, addresses without a host, and controllers.

use std::net::{Shutdown, TcpListener, TcpStream};
use std::path::PathBuf;

use tempfile::TempDir;
use tests::broker_process::{BrokerProcess, binary};
use tests::cluster::Cluster;
use tests::tool::Tool;
use tests::wait;

/// A directory with the installed tools.
pub(super) struct Tools(TempDir);

impl Tools {
    pub(super) fn install() -> Self {
        let dir = tempfile::tempdir().unwrap();
        Tool::new(binary()).arg("install-kafka-tools").arg(dir.path()).succeeds();
        Self(dir)
    }

    pub(super) fn call(&self, line: &str) -> Tool {
        let (name, arguments) = line.split_once(' ').unwrap();
        Tool::new(self.0.path().join(format!("kafka-{name}.sh"))).args(arguments.split(' '))
    }

    pub(super) fn write(&self, name: &str, text: &str) -> PathBuf {
        let path = self.0.path().join(name);
        std::fs::write(&path, text).unwrap();
        path
    }
}

#[test]
fn tools_wait_for_a_broker_until_the_api_timeout() {
    let (tools, broker) = (Tools::install(), BrokerProcess::start(&[]));
    // Like Docker's port forwarder, this closes connections until the broker is there.
    let forwarder = TcpListener::bind("127.0.0.1:0").unwrap();
    let (port, target) = (forwarder.local_addr().unwrap().port(), broker.address());
    std::thread::spawn(move || {
        for client in forwarder.incoming().skip(3).map(Result::unwrap) {
            let server = TcpStream::connect(target).unwrap();
            let directions = [(client.try_clone().unwrap(), server.try_clone().unwrap()), (server, client)];
            for (mut from, mut to) in directions {
                std::thread::spawn(move || {
                    drop(std::io::copy(&mut from, &mut to));
                    drop(to.shutdown(Shutdown::Both));
                });
            }
        }
    });
    let created = tools.call(&format!("topics --bootstrap-server 127.0.0.1:{port} --create --topic t")).run();
    assert_eq!((created.code, &*created.stdout), (Some(0), "Created topic t.\n"), "{created}");
    assert_eq!(created.stderr.matches("waiting for the broker").count(), 1, "{created}");
    assert_eq!(tools.call(&format!("topics --bootstrap-server :{} --list", target.port())).stdout(), "t\n");

    // A port that is bound but not listening refuses connections, and no other test can take it.
    let closed = socket2::Socket::new(socket2::Domain::IPV4, socket2::Type::STREAM, None).unwrap();
    closed.bind(&std::net::SocketAddr::from(([127, 0, 0, 1], 0)).into()).unwrap();
    let closed_address = closed.local_addr().unwrap().as_socket().unwrap();
    let short = tools.write("short.properties", "request.timeout.ms=200\ndefault.api.timeout.ms=200");
    let failed = tools.call(&format!("cluster cluster-id -b {closed_address} -c")).arg(short).fails();
    assert!(failed.stderr.contains("TimeoutException: Timed out waiting for a node assignment"), "{failed}");
    let probe = tools.call(&format!("broker-api-versions --bootstrap-server {closed_address}")).fails();
    assert!(!probe.stderr.contains("waiting for the broker"), "{probe}");
}

#[test]
fn tools_work_through_any_controller() {
    let settings = [
        "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        "super.users=User:ANONYMOUS",
    ];
    let (tools, cluster) = (Tools::install(), Cluster::start_with_separate_roles(1, 2, &settings));
    cluster.ottla(&["topic", "create", "t"]).succeeds();
    // The controllers are nodes 2 and 3.
    let standby = 5 - cluster.active_controller();
    let address = cluster.controller_address(standby);
    let call = |line: &str| tools.call(&format!("{line} --bootstrap-controller {address}"));

    let endpoints = call("cluster list-endpoints").stdout();
    assert_eq!(endpoints.matches(" controller").count(), 2, "{endpoints}");
    assert_eq!(call("cluster api-versions").stdout().matches("BrokerHeartbeat(63)").count(), 2);
    let status =
        tools.call(&format!("metadata-quorum --bootstrap-controller {address} describe --status")).stdout();
    assert_eq!(status.matches("\"endpoints\"").count(), 2, "{status}");
    let unknown = call("cluster unregister --id 7").fails();
    assert!(unknown.stderr.contains("BrokerIdNotRegisteredException"), "{unknown}");

    call("acls --add --allow-principal User:alice --operation Read --topic t").succeeds();
    wait::until("the ACL is listed", || call("acls --list").stdout().contains("User:alice"));

    let node = format!("configs --entity-type brokers --entity-name {standby}");
    call(&format!("{node} --alter --add-config max.connections=55")).succeeds();
    wait::until("the setting is listed", || {
        call(&format!("{node} --describe")).stdout().contains("max.connections=55")
    });
    call("configs --entity-type topics --entity-name t --alter --add-config retention.ms=5000").succeeds();
    let quotas = call("configs --entity-type clients --describe").fails();
    assert!(quotas.stderr.contains("UnsupportedEndpointTypeException"), "{quotas}");

    assert_eq!(call("reassign-partitions --list").stdout(), "No partition reassignments found.\n");
    let plan = tools
        .write("plan.json", r#"{"version":1,"partitions":[{"topic":"t","partition":0,"replicas":[1]}]}"#);
    call(&format!("reassign-partitions --cancel --reassignment-json-file {}", plan.display())).succeeds();
}

#[test]
fn metadata_quorum_adds_and_removes_a_voter() {
    let (tools, mut cluster) = (Tools::install(), Cluster::start_standalone(2, &[]));
    cluster.start_all(&[2]);
    let call =
        |line: &str| tools.call(&format!("metadata-quorum --bootstrap-server {} {line}", cluster.address(1)));
    let await_role =
        |role: &str| wait::until(role, || call("describe --replication").stdout().contains(role));
    await_role("Observer");
    let added =
        call(&format!("--command-config {} add-controller", cluster.properties_file(2).display())).stdout();
    let directory =
        added.strip_prefix("Added controller 2 with directory id ").unwrap().split(' ').next().unwrap();
    await_role("Follower");
    call(&format!("remove-controller -i 2 -d {directory}")).succeeds();
    await_role("Observer");
}
