//! Reads the crates' manifests.

use std::path::Path;

/// Returns the names in one section of the manifest in `dir`, such as `dev-dependencies`.
pub(super) fn dependencies(dir: &Path, section: &str) -> Vec<String> {
    let manifest: toml::Table = std::fs::read_to_string(dir.join("Cargo.toml")).unwrap().parse().unwrap();
    let table = manifest.get(section).and_then(toml::Value::as_table);
    table.into_iter().flat_map(toml::Table::keys).cloned().collect()
}
