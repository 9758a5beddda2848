//! Finds unused public items and dependencies, which the compiler does not report. It reads only the source text, so an
//! item counts as used if its name appears anywhere else.

use std::collections::{HashMap, HashSet};
use std::path::Path;

use regex::Regex;

use super::{crates, manifests, visit};

/// Other programs use the items of these crates, or the compiler does.
const PUBLIC_CRATES: &[&str] = &["client", "model", "protocol", "protocol-derive", "base2histogram"];

fn source(dir: &Path) -> String {
    let mut all = String::new();
    visit(dir, &mut |_, text| all.push_str(text));
    all
}

#[test]
fn every_public_item_is_used() {
    let all = ["../crates", "../benches", "."].map(|dir| source(&tests::dir().join(dir))).concat();
    let mut counts = HashMap::<&str, usize>::new();
    for word in all.split(|c: char| !c.is_ascii_alphanumeric() && c != '_') {
        *counts.entry(word).or_default() += 1;
    }
    let item =
        Regex::new(r"^pub (?:const |async )*(?:fn|struct|enum|const|static|trait|type) ([A-Za-z0-9_]+)")
            .unwrap();
    let mut unused = Vec::new();
    for (name, dir) in crates().iter().filter(|(name, _)| !PUBLIC_CRATES.contains(&name.as_str())) {
        let text = source(dir);
        let lines = text.lines().map(str::trim_start).filter(|line| line.starts_with("pub "));
        let items = lines.filter_map(|line| item.captures(line));
        unused.extend(items.filter(|it| counts[&it[1]] == 1).map(|it| format!("{name}: {}", &it[1])));
    }
    assert!(unused.is_empty(), "remove these unused items:\n{}", unused.join("\n"));
}

#[test]
fn every_dependency_is_used() {
    let mut dirs = crates();
    dirs.extend(["tests", "benches"].map(|name| (name.to_owned(), tests::dir().join("..").join(name))));
    let mut unused = Vec::new();
    for (name, dir) in &dirs {
        // The whole-program tests are a target of `cli`.
        let text = source(dir) + &if name == "cli" { source(&dirs["tests"]) } else { String::new() };
        for used in ["dependencies", "dev-dependencies"].map(|it| manifests::dependencies(dir, it)).concat() {
            let library = if used == "md-5" { "md5".to_owned() } else { used.replace('-', "_") };
            if !text.contains(&format!("{library}::")) && !text.contains(&format!("use {library}")) {
                unused.push(format!("{name}: {used}"));
            }
        }
    }
    // Listed only for its features; see the manifest.
    unused.retain(|unused| unused != "tests: num-traits");
    assert!(unused.is_empty(), "remove these unused dependencies:\n{}", unused.join("\n"));
}

/// A key is read if its constant appears outside the declarations, the validation and the tests, or if it is the default or a bound of one that is.
#[test]
fn every_setting_is_read_or_declared_as_ignored() {
    const NOT_READERS: [&str; 7] =
        ["/keys/", "tests", "/testing/", "rules.rs", "validate", "/image", "ignored_security"];
    let declaration = Regex::new(r#"(?ms)^ +([A-Z][A-Z0-9_]+) =\s+"([^"]+)",(.*?);$"#).unwrap();
    let (mut declarations, mut readers) = (String::new(), String::new());
    visit(&tests::dir().join("../crates"), &mut |path, text| {
        let path = path.to_string_lossy();
        let path = path.rsplit_once("/crates").unwrap().1;
        let is_of_config = path.starts_with("/common/config/");
        if is_of_config && path.contains("/keys/") {
            declarations.push_str(text);
        } else if !NOT_READERS[if is_of_config { 0..7 } else { 1..3 }].iter().any(|part| path.contains(part))
        {
            readers.push_str(text.split("#[cfg(test)]\nmod tests {").next().unwrap());
        }
    });
    let words: HashSet<&str> = readers.split(|c: char| !c.is_ascii_alphanumeric() && c != '_').collect();
    let keys: Vec<[&str; 3]> = declaration.captures_iter(&declarations).map(|it| it.extract().1).collect();
    assert!(keys.len() > 400, "the declarations were not found");
    let is_ignored = |builder: &str| builder.contains(".no_effect()") || builder.contains(".not_yet()");
    let read: Vec<_> = keys
        .iter()
        .filter(|[constant, _, builder]| words.contains(constant) && !is_ignored(builder))
        .collect();
    let is_unread = |[constant, name, builder]: &&[&str; 3]| {
        let quoted = format!("\"{name}\"");
        !is_ignored(builder) && !read.iter().any(|it| it[0] == *constant || it[2].contains(&quoted))
    };
    let unread: Vec<_> = keys.iter().filter(is_unread).map(|it| it[1]).collect();
    assert!(unread.is_empty(), "read these keys, or declare them with no_effect(): {unread:?}");
}
