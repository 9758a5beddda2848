//! Formats user bytes for display: as text if they are UTF-8, otherwise as hex, and truncated if they are
//! long.

use serde_json::{Value, json};

/// Returns `{"text": …}` or `{"hex": …}`, or null for `None`. If the data is truncated to `bytes_max`,
/// `"bytes"` holds its full length.
pub(crate) fn shown(bytes: Option<&[u8]>, bytes_max: usize) -> Value {
    let Some(bytes) = bytes else { return Value::Null };
    let head = &bytes[..bytes.len().min(bytes_max)];
    let is_cut = head.len() < bytes.len();
    let text = match std::str::from_utf8(head) {
        Ok(text) => Some(text),
        // The truncation split a character.
        Err(error) if is_cut && error.error_len().is_none() => {
            std::str::from_utf8(&head[..error.valid_up_to()]).ok()
        }
        Err(_) => None,
    };
    let mut shown = match text {
        Some(text) => json!({ "text": text }),
        None => json!({ "hex": hex::encode(head) }),
    };
    if is_cut {
        shown["bytes"] = bytes.len().into();
    }
    shown
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn bytes_are_shown_as_text_or_hex_and_mark_truncation() {
        assert_eq!(shown(None, 4), Value::Null);
        assert_eq!(shown(Some(b"<b>\0"), 4), json!({ "text": "<b>\0" }));
        assert_eq!(shown(Some(&[0xff, 0x0a]), 4), json!({ "hex": "ff0a" }));
        assert_eq!(shown(Some("aéé".as_bytes()), 4), json!({ "text": "aé", "bytes": 5 }));
        assert_eq!(shown(Some(&[0xff; 9]), 2), json!({ "hex": "ffff", "bytes": 9 }));
    }
}
