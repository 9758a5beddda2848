//! The wire codec: every request, response, header and record schema, in every version.
//!
//! Input: two bytes that select the message type, then its body, which is decoded in each version.

use std::sync::LazyLock;

use bytes::Bytes;
use protocol::every::{self, Visitor};
use protocol::{ApiKey, Decoder, Error, Message, RequestHeader, ResponseHeader};

/// One round-trip check per message type.
struct Checks(Vec<fn(&Bytes)>);

impl Visitor for Checks {
    fn visit<M: Message>(&mut self) {
        self.0.push(|body| {
            (M::LEGACY_VERSION_MIN..=M::VERSION_MAX).for_each(|version| round_trip::<M>(body, version));
        });
    }
}

static CHECKS: LazyLock<Checks> = LazyLock::new(|| {
    let mut checks = Checks(Vec::new());
    checks.visit::<RequestHeader>();
    checks.visit::<ResponseHeader>();
    every::visit(&mut checks);
    assert!(checks.0.len() > 2 * ApiKey::ALL.len());
    checks
});

pub fn run(input: &[u8]) {
    let Some((selector, body)) = input.split_first_chunk() else { return };
    let check = CHECKS.0[usize::from(u16::from_be_bytes(*selector)) % CHECKS.0.len()];
    check(&Bytes::copy_from_slice(body));
}

/// Checks that a decoded message can be encoded, and that the encoding decodes to the same message.
fn round_trip<M: Message>(body: &Bytes, version: i16) {
    let name = M::NAME;
    // Trailing bytes are ignored, so that the fuzzer need not find the exact length.
    let Ok(message) = M::read(&mut Decoder::new(body.clone()), version) else { return };
    let encode = |message: &M| {
        message
            .to_bytes(version)
            .unwrap_or_else(|error| panic!("failed to encode {name} v{version}: {error}"))
    };
    let encoded = encode(&message);
    let decoded = match M::from_bytes(encoded.clone(), version) {
        Ok(decoded) => decoded,
        // The memory budget is proportional to the frame, which has lost its trailing bytes.
        Err(Error::Budget) if encoded.len() < body.len() => return,
        Err(error) => panic!("failed to decode the encoding of {name} v{version}: {error}"),
    };
    // A message that contains NaN is not equal to its own clone.
    assert!(decoded == message || message != message.clone(), "{name} v{version} changed in a round trip");
    assert_eq!(encode(&decoded), encoded, "{name} v{version}");
}
