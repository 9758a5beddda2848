//! Suggestions for misspelled keys.

/// Returns the known key that `key` almost certainly stands for: the same but for case, separators and two edits.
/// This is stricter than `config::nearest`, because it is applied to keys that nothing has rejected.
pub fn misspelling_of<'a>(key: &str, known: impl Iterator<Item = &'a str>) -> Option<&'a str> {
    const EDITS_MAX: usize = 2;
    let normal = |key: &str| key.to_lowercase().replace(['_', '-'], ".");
    let written = normal(key);
    let ranked = known
        .filter(|known| known.len().abs_diff(written.len()) <= EDITS_MAX)
        .map(|known| (known != key, strsim::osa_distance(&written, &normal(known)), known));
    ranked.min().filter(|(differs, edits, _)| *differs && *edits <= EDITS_MAX).map(|(.., known)| known)
}
