//! The ways of deploying a node, with their default paths and ports.

use tests::tool::Tool;

#[test]
#[ignore = "tier 2: needs root, helm, netns, openssl, python"]
fn every_deployment_keeps_records_and_secrets_by_default() {
    Tool::packaging("defaults").succeeds();
}

#[test]
#[ignore = "tier 2: needs root, netns, python"]
fn a_node_never_starts_an_empty_cluster_in_place_of_its_volume() {
    Tool::packaging("volumes").succeeds();
}
