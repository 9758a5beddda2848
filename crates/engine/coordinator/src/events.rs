//! Shared by the log lines that report what happened to a group or transaction.
//!
//! Names chosen by clients go into fields as `&str`, never with `%` and never into the message: the log then escapes them.

/// The server rate-limits INFO lines whose target ends in `::events`.
pub(crate) const TARGET: &str = "coordinator::events";

/// The protocol allows names of 32 KiB.
const NAME_BYTES_MAX: usize = 255;

/// Truncates a client-chosen string for the log.
pub(crate) fn shorten(name: &str) -> &str {
    &name[..name.floor_char_boundary(NAME_BYTES_MAX)]
}

#[test]
fn a_long_name_is_truncated_between_characters() {
    assert_eq!(shorten("orders"), "orders");
    assert_eq!(shorten(&"é".repeat(200)), "é".repeat(127));
}
