//! Bans what a library or a shared policy has replaced, and comments that do not say when their code may go.

use super::visit;

/// Parts of a line, their remedy, and the files that may have them.
const BANNED: &[(&[&str], &str, &[&str])] = &[
    (
        &["{byte:02x}", "\"0123456789abcdef\"[", "\"0123456789ABCDEF\"[", "at + 2], 16)"],
        "use the `hex` crate",
        &[],
    ),
    (&["split('&')"], "use `form_urlencoded`", &["rest/src/target.rs"]),
    (
        &[
            "backoff * 2",
            "backoff_ms * 2",
            "pause * 2",
            "wait_ms * 2",
            "retry * 2",
            "1 << failures",
            ".failures.min(",
        ],
        "use `backoff::Backoff`",
        // Jitter would keep a seed of the log's model from replaying.
        &["storage/src/log_manager/unreadable.rs"],
    ),
    (
        &["earlier release", "Earlier release", "older release", "Older release"],
        "name the stored format or the peer's release, from the list in docs/development/formats.md",
        &[],
    ),
];

/// Returns the lines of the crates for which `remedy_of` has a remedy, given the file's path and the line.
fn offences(remedy_of: impl Fn(&std::path::Path, &str) -> Option<&'static str>) -> Vec<String> {
    let mut found = Vec::new();
    visit(&tests::dir().join("../crates"), &mut |path, text| {
        for (line, number) in text.lines().zip(1..) {
            found
                .extend(remedy_of(path, line).map(|remedy| format!("{}:{number}: {remedy}", path.display())));
        }
    });
    found
}

#[test]
fn replaced_idioms_do_not_return() {
    let found = offences(|path, line| {
        let mut banned =
            BANNED.iter().filter(|(_, _, exempt)| !exempt.iter().any(|file| path.ends_with(file)));
        banned.find(|(parts, ..)| parts.iter().any(|part| line.contains(part))).map(|(_, remedy, _)| *remedy)
    });
    assert!(found.is_empty(), "{}", found.join("\n"));
}

/// Only two consecutive releases share a cluster. So a new version number fails this test until the branches that it outdates are gone.
#[test]
fn no_code_serves_peers_before_the_previous_release() {
    let minor: u32 = env!("CARGO_PKG_VERSION_MINOR").parse().unwrap();
    let outdated: Vec<String> = (1..minor - 1).map(|old| format!("elease 0.{old}")).collect();
    let found = offences(|path, line| {
        let names = |name: &String| line.split(name).skip(1).any(|rest| !rest.starts_with(char::is_numeric));
        let is_outdated = line.trim_start().starts_with("//") && outdated.iter().any(names);
        // The descriptions of settings are for users, who do not know the formats.
        (is_outdated && !path.iter().any(|part| part == "keys"))
            .then_some("delete the branch, or name the format if it reads stored data")
    });
    assert!(found.is_empty(), "{}", found.join("\n"));
}
