//! Keeps log targets stable. Operators name them in `OTTLA_LOG` and in rules that read the JSON lines, so a
//! target does not change when its crate is renamed.

/// Crates whose target differs from their name, each with that target.
const TARGETS: &[(&str, &str)] = &[
    ("chart_history", "history"),
    ("connection_auth", "authentication"),
    ("data_plane", "records"),
    ("http_listeners", "web"),
    ("log_maintenance", "cluster"),
    ("membership", "cluster"),
    ("metric_catalog", "metrics"),
    ("pushed_metrics", "telemetry"),
    ("remote_store", "remote"),
    ("request_gate", "access"),
    ("self_balancing", "cluster::balancing"),
];

/// Repeats each filter directive that names one of these targets for the crates that log under it.
pub(super) fn with_crate_names(directives: &str) -> String {
    let mut all = Vec::new();
    for directive in directives.split(',') {
        let trimmed = directive.trim();
        let (path, rest) = trimmed.split_at(trimmed.find(['=', '[']).unwrap_or(trimmed.len()));
        for (name, target) in TARGETS {
            let module = below(path, target).or_else(|| below(target, path).map(|_| ""));
            all.extend(module.map(|module| format!("{name}{module}{rest}")));
        }
        all.push(directive.to_owned());
    }
    all.join(",")
}

/// Returns the name of the crate of `module_path` and its target, if they differ.
pub(super) fn renamed(module_path: &str) -> Option<(&'static str, &'static str)> {
    TARGETS.iter().copied().find(|(name, _)| below(module_path, name).is_some())
}

/// Replaces the crate's name in the `target` field of a JSON line. Returns `None` if the line has no such field.
pub(super) fn retarget(line: &[u8], (name, target): (&str, &str)) -> Option<String> {
    let (before, after) = str::from_utf8(line).ok()?.rsplit_once(&format!("\"target\":\"{name}"))?;
    Some(format!("{before}\"target\":\"{target}{after}"))
}

/// Returns the rest of `path` if it is `parent` or one of its modules.
fn below<'a>(path: &'a str, parent: &str) -> Option<&'a str> {
    path.strip_prefix(parent).filter(|rest| rest.is_empty() || rest.starts_with("::"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_directive_for_a_target_covers_its_crates() {
        for (directive, added) in [
            ("records::handlers=debug", "data_plane::handlers=debug,"),
            ("cluster=off", "log_maintenance=off,membership=off,self_balancing=off,"),
            ("web", "http_listeners,"),
            ("storage=debug", ""),
            ("info", ""),
        ] {
            assert_eq!(with_crate_names(directive), format!("{added}{directive}"));
        }
        assert!(with_crate_names("cluster::balancing::driver=off").contains("self_balancing::driver=off"));
    }

    #[test]
    fn a_json_line_has_the_target_instead_of_the_crate_name() {
        let names = renamed("connection_auth::auth_log").unwrap();
        let line = retarget(br#"{"message":"a","target":"connection_auth::auth_log"}"#, names);
        assert_eq!(line.unwrap(), r#"{"message":"a","target":"authentication::auth_log"}"#);
        assert_eq!(retarget(b"a line of text", names), None);
        assert_eq!(renamed("storage::log"), None);
    }
}
