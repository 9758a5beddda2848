//! Functions that the derived code of all messages calls. They are never inlined, so each is optimised once
//! for a field type instead of once for each of some 2,000 fields.

use super::{Context, Decoder, Encoder, Result, UnknownTags, Wire};

#[inline(never)]
pub(crate) fn encode<T: Wire>(field: &T, out: &mut Encoder, context: Context) -> Result<()> {
    field.encode(out, context)
}

#[inline(never)]
pub(crate) fn decode<T: Wire>(input: &mut Decoder, context: Context) -> Result<T> {
    T::decode(input, context)
}

/// Encodes the tag section of a struct that declares no tagged fields.
#[inline(never)]
pub(crate) fn encode_unknown_tags(tags: &UnknownTags, out: &mut Encoder, context: Context) {
    if context.flexible {
        out.unsigned_varint(tags.len());
        tags.encode(out);
    }
}

/// Decodes the tag section of a struct that declares no tagged fields.
#[inline(never)]
pub(crate) fn decode_unknown_tags(input: &mut Decoder, context: Context) -> Result<UnknownTags> {
    let mut tags = UnknownTags::default();
    if context.flexible {
        input.tags(&mut tags, &mut |_, _| Ok(false))?;
    }
    Ok(tags)
}
