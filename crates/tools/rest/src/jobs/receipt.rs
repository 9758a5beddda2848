//! The text form of a receipt: URL-safe base64 of a checksum, the receipt and the topic's name.

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use protocol::receipts::Receipt;
use protocol::tags::TagValue as _;

/// Returns the text of a receipt. The topic's name lets any broker find the leader.
pub(super) fn format(group: &str, topic: &str, receipt: &Receipt) -> String {
    let mut body = Vec::with_capacity(size_of::<Receipt>() + topic.len());
    receipt.put(&mut body);
    body.extend_from_slice(topic.as_bytes());
    URL_SAFE_NO_PAD.encode([&checksum(group, &body)[..], &body].concat())
}

/// Returns the topic and the receipt, or `None` if the text was altered or belongs to another group.
pub(super) fn parse(group: &str, text: &str) -> Option<(String, Receipt)> {
    let bytes = URL_SAFE_NO_PAD.decode(text).ok()?;
    let (_, mut body) = bytes.split_first_chunk().filter(|(sum, body)| **sum == checksum(group, body))?;
    let receipt = Receipt::take(&mut body)?;
    Some((str::from_utf8(body).ok()?.to_owned(), receipt))
}

/// Catches mistakes only. The leader checks the caller's permissions, and that the receipt names the job's current delivery.
fn checksum(group: &str, body: &[u8]) -> [u8; 4] {
    crc32c::crc32c_append(crc32c::crc32c(group.as_bytes()), body).to_be_bytes()
}

#[test]
fn a_receipt_is_valid_only_unaltered_and_for_its_group() {
    let receipt = Receipt::take(&mut &[7; 64][..]).unwrap();
    let text = format("packers", "orders", &receipt);
    assert_eq!(parse("packers", &text), Some(("orders".to_owned(), receipt)));
    assert_eq!(parse("billers", &text), None);
    for at in 0..text.len() {
        let other = if text[at..].starts_with('A') { 'B' } else { 'A' };
        assert_eq!(parse("packers", &format!("{}{other}{}", &text[..at], &text[at + 1..])), None);
        assert_eq!(parse("packers", &text[..at]), None);
    }
}
