//! The wheel, the JUnit extension and the recipes of `docs/embedded.md`. The work is done by `embedded/run.sh`.

use tests::broker_process::binary;
use tests::tool::Tool;

fn run(language: &str) {
    let script = Tool::new(tests::dir().join("embedded/run.sh")).arg(language);
    script.env("OTTLA_BIN", binary().to_str().unwrap()).succeeds();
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
