//! Hexadecimal encoding.

use std::fmt;

pub(super) use ::hex::{decode, encode};

/// Compares as bytes, and prints as hexadecimal digits. An assertion thus encodes them only if it fails.
#[derive(PartialEq)]
pub(super) struct Hex<'a>(pub(super) &'a [u8]);

impl fmt::Debug for Hex<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&encode(self.0))
    }
}
