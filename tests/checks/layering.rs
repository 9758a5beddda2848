//! Defines and enforces the allowed crate dependencies, and forbids cycles between modules.

mod idioms;
mod manifests;
mod modules;
mod unused;

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

/// The workspace crates that each crate may depend on. Test-only dependencies do not count.
const MAY_USE: &[(&str, &[&str])] = &[
    ("base2histogram", &[]),
    ("backoff", &[]),
    ("model", &[]),
    ("plain-text", &[]),
    ("platform", &[]),
    ("supervisor", &["backoff"]),
    ("timebase", &["model"]),
    ("virtual-os", &["model"]),
    ("fuzz", &["client", "config", "model", "protocol", "query", "rest", "security", "storage", "values"]),
    ("protocol-derive", &[]),
    ("protocol", &["model", "protocol-derive"]),
    ("log-config", &["model"]),
    ("config-resource", &["model"]),
    ("diagnosis", &[]),
    ("findings", &["model", "protocol"]),
    ("topic-pattern", &[]),
    ("units", &[]),
    ("values", &[]),
    ("varint", &[]),
    ("tenancy", &["security", "topic-pattern", "units"]),
    ("chart-history", &["model"]),
    ("balancer", &["model"]),
    ("schema-formats", &["values", "varint"]),
    ("schema-store", &["security", "schema-formats"]),
    ("table-format", &["config", "model", "schema-formats", "values", "varint"]),
    ("storage", &["model", "plain-text", "platform", "timebase", "log-config", "supervisor"]),
    ("remote-store", &["model", "protocol", "storage", "supervisor", "transport"]),
    ("metadata", &["balancer", "config-resource", "log-config", "model", "protocol", "security", "tenancy"]),
    ("security", &["model", "timebase"]),
    ("config", &["model", "config-resource", "log-config", "plain-text", "security"]),
    ("transport", &["backoff", "model", "platform", "protocol", "security", "config", "supervisor"]),
    (
        "network",
        &[
            "diagnosis",
            "model",
            "platform",
            "timebase",
            "protocol",
            "storage",
            "metadata",
            "security",
            "transport",
            "supervisor",
        ],
    ),
    ("client", &["backoff", "model", "protocol", "security", "tenancy", "config", "transport", "units"]),
    ("health", &["balancer", "diagnosis", "findings", "model", "protocol", "client"]),
    ("record-codec", &["model", "protocol", "client", "schema-formats"]),
    ("query", &["model", "client", "schema-formats", "units", "values"]),
    ("redrive", &["model", "protocol", "config", "diagnosis", "client", "plans", "query", "record-codec"]),
    (
        "rest",
        &[
            "model",
            "protocol",
            "security",
            "supervisor",
            "client",
            "record-codec",
            "schema-formats",
            "values",
        ],
    ),
    ("plans", &["model", "protocol", "security", "config", "client", "health"]),
    ("command-support", &["model", "config", "platform", "client", "plans", "query"]),
    (
        "record-commands",
        &[
            "platform",
            "config",
            "model",
            "client",
            "health",
            "plans",
            "command-support",
            "query",
            "record-codec",
            "redrive",
            "schema-formats",
            "plain-text",
            "values",
        ],
    ),
    (
        "commands",
        &[
            "backoff",
            "model",
            "balancer",
            "tenancy",
            "protocol",
            "metadata",
            "security",
            "config",
            "client",
            "plans",
            "command-support",
            "record-commands",
            "diagnosis",
            "plain-text",
            "health",
            "query",
            "record-codec",
            "redrive",
            "schema-formats",
        ],
    ),
    ("pushed-metrics", &["model", "timebase", "varint"]),
    (
        "controller",
        &[
            "balancer",
            "model",
            "timebase",
            "protocol",
            "metadata",
            "security",
            "tenancy",
            "storage",
            "supervisor",
        ],
    ),
    ("replication", &["backoff", "model", "timebase", "metadata", "storage", "supervisor"]),
    ("coordinator", &["model", "timebase", "metadata", "protocol", "topic-pattern", "supervisor", "varint"]),
    ("logging", &["platform"]),
    ("metric-catalog", &[]),
    ("node", &["metric-catalog"]),
    ("request-gate", &["node"]),
    ("connection-auth", &["node"]),
    ("http-listeners", &["metric-catalog", "node", "connection-auth", "monitoring"]),
    ("membership", &["metric-catalog", "node"]),
    ("log-maintenance", &["metric-catalog", "node", "membership"]),
    ("self-balancing", &["metric-catalog", "node", "membership"]),
    ("mirroring", &["metric-catalog", "node", "groups", "share", "client"]),
    ("tables", &["metric-catalog", "node", "registry", "client"]),
    ("groups", &["metric-catalog", "node"]),
    ("monitoring", &["metric-catalog", "node"]),
    ("registry", &["metric-catalog", "node"]),
    ("tiering", &["metric-catalog", "node"]),
    ("share", &["metric-catalog", "node", "groups"]),
    ("transactions", &["metric-catalog", "node", "groups"]),
    ("data-plane", &["metric-catalog", "node", "transactions"]),
    ("admin", &["node", "groups", "share"]),
    ("discovery", &["node", "groups", "share", "transactions"]),
    (
        "server",
        &[
            "metric-catalog",
            "node",
            "request-gate",
            "connection-auth",
            "http-listeners",
            "admin",
            "membership",
            "log-maintenance",
            "self-balancing",
            "mirroring",
            "tables",
            "discovery",
            "groups",
            "monitoring",
            "data-plane",
            "registry",
            "share",
            "tiering",
            "transactions",
            "client",
            "console",
            "rest",
        ],
    ),
    (
        "cli",
        &[
            "model",
            "plans",
            "platform",
            "protocol",
            "storage",
            "metadata",
            "security",
            "config",
            "network",
            "controller",
            "logging",
            "node",
            "admin",
            "server",
            "transport",
            "remote-store",
            "client",
            "kafka-tools",
            "commands",
            "health",
        ],
    ),
    (
        "kafka-tools",
        &["balancer", "model", "protocol", "security", "topic-pattern", "config", "client", "record-codec"],
    ),
    (
        "console",
        &[
            "model",
            "protocol",
            "security",
            "config",
            "transport",
            "client",
            "plans",
            "supervisor",
            "chart-history",
            "diagnosis",
            "tenancy",
            "health",
            "query",
            "record-codec",
            "redrive",
            "schema-formats",
        ],
    ),
    ("testkit", &["model", "protocol"]),
    ("simulation", &[]),
];

/// Crates in `crates/broker` may also use these, and every crate in `crates/common` and `crates/engine`.
const BELOW_THE_BROKER: &[&str] = &["model", "protocol"];

/// Returns the directory of every crate by its name. Crates are in `crates/` or in a group directly below it.
fn crates() -> BTreeMap<String, PathBuf> {
    let children = |dir: &Path| std::fs::read_dir(dir).unwrap().map(|entry| entry.unwrap().path()).collect();
    let top: Vec<PathBuf> = children(&tests::dir().join("../crates"));
    top.into_iter()
        .flat_map(|dir| if dir.join("Cargo.toml").exists() { vec![dir] } else { children(&dir) })
        .filter(|dir| dir.is_dir())
        .map(|dir| (dir.file_name().unwrap().to_str().unwrap().to_owned(), dir))
        .collect()
}

#[test]
fn crates_use_only_what_the_table_allows() {
    let crates = crates();
    let table: BTreeMap<_, BTreeSet<_>> =
        MAY_USE.iter().map(|(name, used)| (*name, used.iter().copied().collect())).collect();
    let names: BTreeSet<String> = crates.keys().cloned().collect();
    assert_eq!(names, table.keys().map(ToString::to_string).collect(), "every crate has a row");
    for (name, allowed) in table {
        let manifest = std::fs::read_to_string(crates[name].join("Cargo.toml")).unwrap();
        let manifest: toml::Table = manifest.parse().unwrap();
        let used: BTreeSet<&str> = manifest
            .get("dependencies")
            .and_then(|d| d.as_table())
            .into_iter()
            .flat_map(|d| d.keys())
            .map(String::as_str)
            .collect();
        let ours: BTreeSet<&str> = used.into_iter().filter(|d| names.contains(*d)).collect();
        let is_in = |name: &str, group| crates[name].parent().unwrap().ends_with(group);
        let is_below =
            |used: &str| BELOW_THE_BROKER.contains(&used) || is_in(used, "common") || is_in(used, "engine");
        let extra = ours.difference(&allowed).filter(|used| !(is_in(name, "broker") && is_below(used)));
        let extra: Vec<_> = extra.collect();
        assert!(extra.is_empty(), "crate {name} uses {extra:?}, which the table does not allow");
    }
}

/// The table allows single dependencies. These rules hold whatever a later row says.
#[test]
fn layers_do_not_reach_upwards_even_indirectly() {
    let crates = crates();
    let layer = |name: &str| crates[name].parent().unwrap().file_name().unwrap().to_str().unwrap();
    for name in crates.keys() {
        let mut pending = vec![name.clone()];
        let mut reached = BTreeSet::new();
        while let Some(next) = pending.pop() {
            let used = manifests::dependencies(&crates[&next], "dependencies").into_iter();
            pending.extend(used.filter(|used| crates.contains_key(used) && reached.insert(used.clone())));
        }
        for used in &reached {
            let is_forbidden = match (layer(name), name.as_str()) {
                ("common", _) => ["engine", "broker", "tools"].contains(&layer(used)),
                // It embeds the console and the HTTP API, which are clients.
                (_, "server") => false,
                // It is a client of another cluster.
                (_, "mirroring") if used == "client" => false,
                // It shares the bodies of its API, and the decoding of batches.
                (_, "tables") if used == "client" => false,
                (_, "data-plane") if used == "registry" => true,
                (_, "registry") if used == "groups" => true,
                ("engine" | "broker", _) => used == "client" || layer(used) == "tools",
                _ => false,
            };
            assert!(!is_forbidden, "{name} must not depend on {used}");
        }
    }
}

/// An edit in the log engine or a coordinator must not rebuild the client tools, nor their tests.
#[test]
fn client_tools_do_not_depend_on_the_engine_even_indirectly() {
    const TOOLS: &[&str] = &[
        "config",
        "transport",
        "client",
        "health",
        "command-support",
        "record-commands",
        "commands",
        "kafka-tools",
        "console",
        "rest",
    ];
    const ENGINE: &[&str] =
        &["storage", "coordinator", "remote-store", "network", "replication", "controller"];
    let crates = crates();
    let dependencies = |name: &str, section: &str| -> Vec<String> {
        let names = manifests::dependencies(&crates[name], section).into_iter();
        names.filter(|name| crates.contains_key(name)).collect()
    };
    assert!(ENGINE.iter().all(|name| crates.contains_key(*name)), "an engine crate was renamed");
    for tool in TOOLS {
        let direct = [dependencies(tool, "dependencies"), dependencies(tool, "dev-dependencies")].concat();
        let mut pending: Vec<_> =
            direct.into_iter().map(|name| (format!("{tool} -> {name}"), name)).collect();
        let mut visited = BTreeSet::new();
        while let Some((path, name)) = pending.pop() {
            assert!(!ENGINE.contains(&&*name), "{path}");
            if visited.insert(name.clone()) {
                let next = dependencies(&name, "dependencies").into_iter();
                pending.extend(next.map(|next| (format!("{path} -> {next}"), next)));
            }
        }
    }
}

/// Clippy does not merge its files, so the one that forbids unsupervised tasks must repeat the rules of the workspace.
#[test]
fn node_crates_keep_the_clippy_rules_of_the_workspace() {
    let read = |path: &str| std::fs::read_to_string(tests::dir().join("..").join(path)).unwrap();
    let stricter = read("crates/broker/clippy.toml");
    for line in read("clippy.toml").lines() {
        assert!(stricter.lines().any(|other| other == line), "crates/broker/clippy.toml lacks {line}");
    }
}

#[test]
fn modules_have_no_dependency_cycles() {
    let crates = crates();
    let mut cycles = Vec::new();
    for (name, _) in MAY_USE {
        for (folder, arrows) in modules::arrows(&crates[*name].join("src")) {
            let Some(circle) = modules::circle(&arrows) else { continue };
            let module = [vec![(*name).to_owned()], folder].concat().join("::");
            cycles.push(format!("{module}:\n    {}", circle.join("\n    ")));
        }
    }
    assert!(cycles.is_empty(), "modules that use each other:\n{}", cycles.join("\n"));
}

#[test]
fn openraft_is_named_only_in_the_controllers_raft_module() {
    let crates = tests::dir().join("../crates");
    let mut offenders = Vec::new();
    visit(&crates, &mut |path, text| {
        let inside =
            path.components().any(|c| c.as_os_str() == "raft") || path.ends_with("controller/src/raft.rs");
        let named =
            text.lines().any(|line| !line.trim_start().starts_with("//") && line.contains("openraft::"));
        if named && !inside {
            offenders.push(path.to_path_buf());
        }
    });
    assert!(offenders.is_empty(), "{offenders:?}");
}

#[test]
fn only_platform_has_unsafe_code_and_system_specific_calls() {
    const SYSTEM_CRATES: [&str; 4] = ["libc", "memmap2", "nix", "rustix"];
    // Test code may inspect the process through `/proc`, so these count only outside of it.
    const SYSTEM_NAMES: [&str; 5] = ["\"/proc", "\"/sys/", "os::linux", "target_os", "target_env"];
    let mut offenders = Vec::new();
    for (name, dir) in crates() {
        if name == "platform" || dir.parent().unwrap().ends_with("testing") {
            continue;
        }
        let manifest: toml::Table = std::fs::read_to_string(dir.join("Cargo.toml")).unwrap().parse().unwrap();
        let get = |table: &str, key: &str| manifest.get(table).and_then(|table| table.get(key));
        for used in SYSTEM_CRATES.iter().filter(|used| get("dependencies", used).is_some()) {
            offenders.push(format!("{name} depends on {used}"));
        }
        if get("lints", "workspace").is_none() {
            offenders.push(format!("{name} lacks the workspace lints, which deny unsafe code"));
        }
        visit(&dir.join("src"), &mut |path, text| {
            let is_test =
                path.strip_prefix(&dir).unwrap().with_extension("").iter().any(|part| part == "tests");
            let product = if is_test { "" } else { text.split("#[cfg(test)]\nmod tests {").next().unwrap() };
            let names = SYSTEM_NAMES.into_iter().filter(|name| product.contains(name));
            for found in names.chain(text.contains("unsafe_code").then_some("unsafe_code")) {
                offenders.push(format!("{} contains {found}", path.display()));
            }
        });
    }
    assert!(offenders.is_empty(), "move these to the platform crate:\n{}", offenders.join("\n"));
}

fn visit(dir: &Path, f: &mut impl FnMut(&Path, &str)) {
    for entry in std::fs::read_dir(dir).unwrap() {
        let path = entry.unwrap().path();
        if path.is_dir() {
            visit(&path, f);
        } else if path.extension().is_some_and(|e| e == "rs") {
            f(&path, &std::fs::read_to_string(&path).unwrap());
        }
    }
}
