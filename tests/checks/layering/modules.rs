//! Derives a crate's module dependencies from `use` declarations and qualified paths.
//!
//! Dependencies are recorded between sibling modules: if a file in `broker/` uses something in `handlers/`,
//! that is an edge from `broker` to `handlers`. A module and its descendants count as one from the outside
//! and may use each other. Tests are ignored.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::path::Path;

/// A module's path within its crate. Empty for `lib.rs`.
type ModulePath = Vec<String>;

/// The edges in each directory: source module, target module, and the path that causes the edge.
pub(super) type Arrows = BTreeMap<ModulePath, BTreeMap<String, BTreeMap<String, String>>>;

/// Maximum length of a chain of aliases that is followed.
const ALIASES_MAX: usize = 8;

#[derive(Default)]
struct Module {
    /// The segments of each path that the module mentions.
    paths: Vec<Vec<String>>,
    /// The module's imports by name. Other modules may import them from here.
    names: BTreeMap<String, Vec<String>>,
}

/// Returns the dependency edges of the crate whose sources are in `src`.
pub(super) fn arrows(src: &Path) -> Arrows {
    let mut modules = BTreeMap::new();
    let mut of_tests = BTreeSet::new();
    super::visit(src, &mut |path, text| {
        let place = place_of(path.strip_prefix(src).unwrap());
        let (module, tests) = read(text);
        of_tests.extend(tests.into_iter().map(|name| within(&place, &[name])));
        modules.insert(place, module);
    });
    modules.retain(|place, _| !(1..=place.len()).any(|len| of_tests.contains(&place[..len])));
    let mut arrows = Arrows::new();
    for (from, module) in &modules {
        for path in &module.paths {
            let Some(to) = absolute(&modules, from, path).map(|path| owner(&modules, &path, 0)) else {
                continue;
            };
            let shared = from.iter().zip(&to).take_while(|(a, b)| a == b).count();
            if let (Some(a), Some(b)) = (from.get(shared), to.get(shared)) {
                let folder = arrows.entry(from[..shared].to_vec()).or_default();
                let example = format!("{} names {}", from.join("::"), path.join("::"));
                folder.entry(a.clone()).or_default().entry(b.clone()).or_insert(example);
            }
        }
    }
    arrows
}

/// Returns the shortest cycle, one line per edge.
pub(super) fn circle(folder: &BTreeMap<String, BTreeMap<String, String>>) -> Option<Vec<String>> {
    folder.keys().filter_map(|start| way_back(folder, start)).min_by_key(Vec::len)
}

fn way_back(folder: &BTreeMap<String, BTreeMap<String, String>>, start: &str) -> Option<Vec<String>> {
    let mut seen = BTreeSet::new();
    let mut ways = VecDeque::from([(start, Vec::new())]);
    while let Some((at, way)) = ways.pop_front() {
        for (next, example) in folder.get(at).into_iter().flatten() {
            let mut way = way.clone();
            way.push(format!("{at} -> {next}: {example}"));
            if next == start {
                return Some(way);
            }
            if seen.insert(next) {
                ways.push_back((next, way));
            }
        }
    }
    None
}

fn place_of(file: &Path) -> ModulePath {
    let mut place: ModulePath =
        file.with_extension("").iter().map(|part| part.to_string_lossy().into_owned()).collect();
    if place == ["lib"] || place == ["main"] {
        place.clear();
    }
    place
}

fn within(place: &[String], rest: &[String]) -> ModulePath {
    [place, rest].concat()
}

/// Resolves a path from the crate root. Returns `None` if it starts with another crate or an imported name.
fn absolute(modules: &BTreeMap<ModulePath, Module>, at: &[String], path: &[String]) -> Option<ModulePath> {
    let (first, rest) = path.split_first()?;
    match first.as_str() {
        "crate" => Some(rest.to_vec()),
        "self" => Some(within(at, rest)),
        "super" => {
            let ups = path.iter().take_while(|part| *part == "super").count();
            Some(within(&at[..at.len().checked_sub(ups)?], &path[ups..]))
        }
        _ => modules.contains_key(&within(at, &path[..1])).then(|| within(at, path)),
    }
}

/// Returns the module that defines the item at `path`, following re-exports.
fn owner(modules: &BTreeMap<ModulePath, Module>, path: &[String], aliases: usize) -> ModulePath {
    let len = (0..=path.len()).rev().find(|len| modules.contains_key(&path[..*len])).unwrap_or(0);
    let (place, rest) = path.split_at(len);
    let alias = rest.first().and_then(|name| modules.get(place)?.names.get(name));
    match alias.and_then(|alias| absolute(modules, place, alias)) {
        Some(target) if aliases < ALIASES_MAX => owner(modules, &within(&target, &rest[1..]), aliases + 1),
        _ => place.to_vec(),
    }
}

/// Returns the paths that a file mentions and the names of its test modules.
fn read(text: &str) -> (Module, Vec<String>) {
    let tokens = tokens(text);
    let mut module = Module::default();
    let mut tests = Vec::new();
    let mut at = 0;
    while at < tokens.len() {
        if tokens[at..].starts_with(&["#", "[", "cfg", "(", "test", ")", "]"]) {
            let end = end_of_item(&tokens, at + 7);
            if let Some(name) = tokens[at..end].iter().position(|token| *token == "mod") {
                tests.push(tokens[at + name + 1].to_owned());
            }
            at = end;
        } else if tokens[at] == "use" {
            let end = at + tokens[at..].iter().position(|token| *token == ";").unwrap_or(1);
            let mut tree = tokens[at + 1..end].iter().copied().peekable();
            use_tree(&mut tree, &[], &mut module);
            at = end;
        } else if is_name(tokens[at]) && tokens.get(at + 1) == Some(&"::") {
            let mut path = vec![tokens[at].to_owned()];
            at += 1;
            while let ["::", name, ..] = tokens[at..]
                && is_name(name)
            {
                path.push(name.to_owned());
                at += 2;
            }
            module.paths.push(path);
        } else {
            at += 1;
        }
    }
    (module, tests)
}

/// Returns the index after the item's body or semicolon.
fn end_of_item(tokens: &[&str], start: usize) -> usize {
    let mut depth = 0;
    for (at, token) in tokens.iter().enumerate().skip(start) {
        match *token {
            "{" => depth += 1,
            "}" => depth -= 1,
            ";" if depth == 0 => return at + 1,
            _ => continue,
        }
        if depth == 0 {
            return at + 1;
        }
    }
    tokens.len()
}

/// Records all paths in a tree such as `a::{b, c as d}`, and the names they are imported under.
fn use_tree<'a>(
    tokens: &mut std::iter::Peekable<impl Iterator<Item = &'a str>>,
    before: &[String],
    module: &mut Module,
) {
    let mut path = before.to_vec();
    while let Some(token) = tokens.next() {
        match token {
            "::" => {}
            "{" => {
                while tokens.peek().is_some_and(|next| *next != "}") {
                    use_tree(tokens, &path, module);
                }
                tokens.next();
                tokens.next_if_eq(&",");
                return;
            }
            "," => break,
            "as" => {
                let name = tokens.next().unwrap_or_default();
                module.names.insert(name.to_owned(), path.clone());
            }
            "self" if !path.is_empty() => {}
            part => path.push(part.to_owned()),
        }
        if tokens.peek() == Some(&"}") {
            break;
        }
    }
    if let Some(name) = path.last() {
        module.names.entry(name.clone()).or_insert_with(|| path.clone());
        module.paths.push(path);
    }
}

fn is_name(token: &str) -> bool {
    token.starts_with(|c: char| c.is_alphabetic() || c == '_')
}

/// Splits source into identifiers, `::` and single characters, dropping comments and string literals.
fn tokens(text: &str) -> Vec<&str> {
    let mut tokens = Vec::new();
    let mut rest = text;
    while let Some(first) = rest.chars().next() {
        let name_len = rest.find(|c: char| !c.is_alphanumeric() && c != '_').unwrap_or(rest.len());
        let hashes = rest.get(1..).unwrap_or("").chars().take_while(|c| *c == '#').count();
        let len = if rest.starts_with("//") {
            rest.find('\n').unwrap_or(rest.len())
        } else if rest.starts_with("/*") {
            rest.find("*/").map_or(rest.len(), |end| end + 2)
        } else if first == '"' {
            quoted_len(rest, '"')
        } else if first == 'r' && rest[1 + hashes..].starts_with('"') {
            let end = format!("\"{}", "#".repeat(hashes));
            let start = 2 + hashes;
            rest[start..].find(&end).map_or(rest.len(), |len| start + len + end.len())
        } else if first == '\'' && (rest[1..].starts_with('\\') || rest.chars().nth(2) == Some('\'')) {
            quoted_len(rest, '\'')
        } else if name_len > 0 {
            tokens.push(&rest[..name_len]);
            name_len
        } else if rest.starts_with("::") {
            tokens.push(&rest[..2]);
            2
        } else {
            if !first.is_whitespace() {
                tokens.push(&rest[..first.len_utf8()]);
            }
            first.len_utf8()
        };
        rest = &rest[len..];
    }
    tokens
}

/// Returns the length of a quoted literal, including both quotes.
fn quoted_len(text: &str, quote: char) -> usize {
    let mut escaped = false;
    for (at, c) in text.char_indices().skip(1) {
        if c == quote && !escaped {
            return at + c.len_utf8();
        }
        escaped = c == '\\' && !escaped;
    }
    text.len()
}

#[test]
fn cycle_through_re_exports_is_found_and_explained() {
    let dir = tempfile::tempdir().unwrap();
    let write = |name: &str, text: &str| std::fs::write(dir.path().join(name), text).unwrap();
    std::fs::create_dir(dir.path().join("low")).unwrap();
    write("lib.rs", "mod low; mod high; pub use high::{Thing, other as renamed};");
    write(
        "high.rs",
        "use crate::low; // crate::nothing\n pub struct Thing; #[cfg(test)] mod tests { use crate::x; }",
    );
    write("low.rs", "mod part; const TEXT: &str = \"crate::high::Thing\";");
    write("low/part.rs", "use super::Parent; fn f() {}");
    assert_eq!(arrows(dir.path()).values().find_map(circle), None);
    write("low/part.rs", "fn f() -> crate::Thing {}");
    let found = arrows(dir.path()).values().find_map(circle).unwrap();
    assert_eq!(found, ["high -> low: high names crate::low", "low -> high: low::part names crate::Thing"]);
}
