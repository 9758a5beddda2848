//! `kafka-acls.sh` in scripts.

use tests::broker_process::BrokerProcess;
use tests::wait::until;

use super::connections::Tools;

const SETTINGS: [&str; 2] = [
    "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "super.users=User:ANONYMOUS",
];

#[test]
fn a_removal_without_an_answer_fails() {
    let (tools, broker) = (Tools::install(), BrokerProcess::start(&SETTINGS));
    let acls = |line: &str| tools.call(&format!("acls --bootstrap-server {} {line}", broker.address()));
    let is_listed = || acls("--list").stdout().contains("User:alice");
    acls("--add --allow-principal User:alice --operation Read --topic t").succeeds();
    until("the ACL is listed", is_listed);
    for input in ["", "the script's next line\n"] {
        let failed = acls("--remove --topic t").stdin(input).fails();
        assert!(failed.stdout.contains("--force"), "{failed}");
    }
    acls("--remove --topic t").stdin("n\n").succeeds();
    assert!(is_listed());
    acls("--remove --topic t").stdin("y\n").succeeds();
    until("the ACL is removed", || !is_listed());
}

#[test]
fn an_idempotent_producer_of_a_prefix_gets_its_cluster_acl() {
    let (tools, broker) = (Tools::install(), BrokerProcess::start(&SETTINGS));
    let acls = |line: &str| tools.call(&format!("acls --bootstrap-server {} {line}", broker.address()));
    let producer =
        "--allow-principal User:alice --producer --idempotent --topic t --resource-pattern-type prefixed";
    for (action, is_granted) in [("--add", true), ("--remove --force", false)] {
        acls(&format!("{action} {producer}")).succeeds();
        until("the change is listed", || {
            acls("--list --cluster").stdout().contains("IDEMPOTENT_WRITE") == is_granted
        });
    }
}
