//! Large folios: units of the page cache that are as large as the writes that created them.

use std::fs::File;

use crate::system::{Selected, System as _};

/// Guesses whether the page cache holds `file` in large folios. Always false in the portable implementation.
#[must_use]
pub fn are_used_for(file: &File) -> bool {
    Selected::uses_large_folios(file)
}
