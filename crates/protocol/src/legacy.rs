//! The *legacy* versions of messages, which Kafka 4 has removed (KIP-896) and old clients still send.
//!
//! Most of them only lack fields. Four fields exist in no later version. They are kept in `unknown_tags`, which a legacy version has no
//! other use for, so that the structs of the messages have exactly the fields of Kafka 4.

use crate::tags::TagValue;
use crate::wire::{Context, Decoder, Encoder, Result, UnknownTags, Wire};

/// In a partition of a ListOffsets request: the limit on the length of [`OLD_STYLE_OFFSETS`].
pub static MAX_NUM_OFFSETS: RemovedField<i32> = RemovedField { version: 0, default: 1 };
/// In a partition of a ListOffsets response: the offsets, in descending order.
pub static OLD_STYLE_OFFSETS: RemovedField<Vec<i64>> = RemovedField { version: 0, default: Vec::new() };
/// In a partition of an OffsetCommit request: the client's time of the commit, in Unix milliseconds.
pub static COMMIT_TIMESTAMP: RemovedField<i64> = RemovedField { version: 1, default: -1 };
/// In an entry of a DescribeConfigs response: whether the value is the built-in default.
pub static IS_DEFAULT: RemovedField<bool> = RemovedField { version: 0, default: false };

/// The tag under which a struct keeps its removed field.
const TAG: u32 = 30_000;

/// A field that only one legacy version has.
#[derive(Debug)]
pub struct RemovedField<T> {
    /// The version that has the field.
    pub version: i16,
    default: T,
}

impl<T: Wire + TagValue + Clone + PartialEq> RemovedField<T> {
    /// Returns the field's value in the struct that has these `unknown_tags`.
    pub fn get(&self, tags: &UnknownTags) -> T {
        tags.get(TAG).and_then(|bytes| T::take(&mut &bytes[..])).unwrap_or_else(|| self.default.clone())
    }

    /// Returns the `unknown_tags` of a struct in which the field has this value. Use them only in [`Self::version`].
    pub fn to_tags(&self, value: &T) -> UnknownTags {
        let mut tags = UnknownTags::default();
        if *value != self.default {
            let mut bytes = Vec::new();
            value.put(&mut bytes);
            tags.push(TAG, bytes.into());
        }
        tags
    }

    pub(crate) fn encode(&self, tags: &UnknownTags, out: &mut Encoder, context: Context) -> Result<()> {
        if context.version == self.version { self.get(tags).encode(out, context) } else { Ok(()) }
    }

    /// Returns `None` in the versions without the field.
    pub(crate) fn decode(&self, input: &mut Decoder, context: Context) -> Result<Option<UnknownTags>> {
        if context.version != self.version {
            return Ok(None);
        }
        let tags = self.to_tags(&T::decode(input, context)?);
        if let Some(bytes) = tags.get(TAG) {
            input.charge(UnknownTags::default().cost_of_next() + bytes.len())?;
        }
        Ok(Some(tags))
    }
}
