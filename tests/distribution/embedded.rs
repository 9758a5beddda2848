//! The wheel, the JUnit extension and the recipes of `docs/embedded.md`. The work is done by `embedded/run.sh`.

use std::process::Command;

use tests::broker_process::binary;
use tests::tool::Finished;

fn run(language: &str) {
    // Not a `Tool`, whose time limit is too short for several compilers and JVMs on a busy machine.
    let mut script = Command::new(tests::dir().join("distribution/embedded/run.sh"));
    let finished = Finished::from(script.arg(language).env("OTTLA_BIN", binary()).output().unwrap());
    assert!(finished.code == Some(0), "{finished}");
}

#[test]
#[ignore = "tier 2: needs python"]
fn the_installed_wheel_serves_pytest() {
    run("python");
}

#[test]
#[ignore = "tier 2: needs java"]
fn the_jar_serves_junit_with_and_without_spring() {
    run("java");
}

#[test]
#[ignore = "tier 2: needs go"]
fn the_go_recipe_passes() {
    run("go");
}

#[test]
#[ignore = "tier 2: needs node"]
fn the_node_recipe_passes() {
    run("node");
}

#[test]
#[ignore = "tier 2: needs rdkafka"]
fn the_rust_recipe_passes() {
    run("rust");
}
