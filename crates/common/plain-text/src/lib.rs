//! Turns bytes into text, and reads Java's properties files.
//!
//! A byte order mark decides the encoding, then the one that the user named, and otherwise the text is UTF-8. Nothing is guessed.

mod decoding;
pub mod properties;

pub use decoding::{Reader, TextError, decode, decode_lossy};
pub use encoding_rs::Encoding;
