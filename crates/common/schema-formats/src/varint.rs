//! Reads the base-128 integers of Avro, Protobuf and the wire framing.

/// The longest encoding of 64 bits.
pub(crate) const LONG_BYTES_MAX: usize = 10;
/// The longest encoding of 32 bits.
pub(crate) const INT_BYTES_MAX: usize = 5;

#[derive(Debug)]
pub(crate) enum VarintError {
    Truncated,
    TooLong,
}

/// Consumes a varint of at most `bytes_max` bytes. Bits beyond the 64th are dropped, as in Java.
#[inline]
pub(crate) fn read(input: &mut &[u8], bytes_max: usize) -> Result<u64, VarintError> {
    let mut value = 0;
    for position in 0..bytes_max {
        let byte = *input.split_off_first().ok_or(VarintError::Truncated)?;
        value |= u64::from(byte & 0x7f) << (7 * position);
        if byte < 0x80 {
            return Ok(value);
        }
    }
    Err(VarintError::TooLong)
}
