//! Lists the paths of the HTTP listeners from the source of their routers, so that a new route is covered without an edit here.

use std::collections::BTreeSet;

use regex::Regex;

/// The name of the topic, group and subject that exist.
pub(super) const NAME: &str = "t";

fn source(path: &str) -> String {
    let text = std::fs::read_to_string(tests::dir().join("../crates").join(path)).unwrap();
    text.split("#[cfg(test)]").next().unwrap().to_owned()
}

/// Returns the paths that match the slice patterns of a file, such as `["topics", topic, "search" | "export"]`.
fn patterns(path: &str) -> BTreeSet<String> {
    let (pattern, text) = (Regex::new(r#"\[("[a-z0-9-]*"[^\[\]\n]*)\]"#).unwrap(), source(path));
    let mut all = BTreeSet::new();
    for found in pattern.captures_iter(&text) {
        let extend = |paths: Vec<String>, segment| {
            let values = values(segment);
            paths.iter().flat_map(|path| values.iter().map(move |value| format!("{path}/{value}"))).collect()
        };
        all.extend(found[1].split(", ").fold(vec![String::new()], extend));
    }
    all
}

fn values(segment: &str) -> Vec<&str> {
    match segment {
        _ if segment.starts_with('"') => segment.split(" | ").map(|text| text.trim_matches('"')).collect(),
        "partition" | "offset" => vec!["0"],
        "id" | "version" | "version @ .." => vec!["1"],
        "part" => vec!["value", "record"],
        "action @ .." => vec!["maintenance/end", "decommission/cancel"],
        _ => vec![NAME],
    }
}

/// Some of the paths exist for no method. The caller asks the server.
pub(super) fn console() -> Vec<String> {
    let files = ["tools/console/src/routes.rs", "tools/console/src/changes.rs"];
    let paths: BTreeSet<String> = files.into_iter().flat_map(patterns).chain([String::new()]).collect();
    paths.into_iter().map(|path| format!("/api{path}")).collect()
}

/// See [`console`].
pub(super) fn registry() -> Vec<String> {
    let paths = patterns("engine/schema-store/src/call/route.rs");
    let of_subject =
        paths.iter().map(String::as_str).chain([""]).map(|path| format!("/subjects/{NAME}{path}"));
    let settings = ["config", "mode"].into_iter().flat_map(|it| [format!("/{it}"), format!("/{it}/{NAME}")]);
    paths.iter().cloned().chain(of_subject).chain(settings).collect::<BTreeSet<_>>().into_iter().collect()
}

pub(super) fn status() -> Vec<String> {
    let (path, text) =
        (Regex::new(r#""(/[a-z_/-]*)""#).unwrap(), source("broker/http-listeners/src/status/routes.rs"));
    let paths: BTreeSet<String> = path.captures_iter(&text).map(|found| found[1].to_owned()).collect();
    paths.into_iter().collect()
}
