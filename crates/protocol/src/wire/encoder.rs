//! The output buffer for encoding. Record batches that are stored in a file are not copied into it; only
//! their position in the message is recorded.

use bytes::{BufMut, Bytes, BytesMut};

use super::{Context, Error, Result};

/// A gap in the encoded message that the caller fills with `length` bytes of records when sending it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Splice {
    /// Position of the gap in the encoder's own output.
    pub position: usize,
    pub length: usize,
}

/// A message being encoded.
#[derive(Debug, Default)]
pub struct Encoder {
    pub(super) bytes: BytesMut,
    splices: Vec<Splice>,
    /// Position at which `throttle_time_ms` was written.
    throttle_time: Option<usize>,
}

impl Encoder {
    pub fn with_capacity(capacity: usize) -> Self {
        Self { bytes: BytesMut::with_capacity(capacity), ..Self::default() }
    }

    /// Returns the size of the whole message in bytes, including spliced records.
    pub fn len(&self) -> usize {
        self.bytes.len() + self.splices.iter().map(|splice| splice.length).sum::<usize>()
    }

    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// Appends raw bytes.
    pub fn put(&mut self, bytes: &[u8]) {
        self.bytes.put_slice(bytes);
    }

    /// Overwrites four bytes that were already written, such as a frame's size.
    pub fn patch_i32(&mut self, position: usize, value: i32) {
        if let Some(place) = self.bytes.get_mut(position..position + 4) {
            place.copy_from_slice(&value.to_be_bytes());
        }
    }

    /// Records that the next field written is `throttle_time_ms`.
    #[inline]
    pub fn begin_throttle_time(&mut self) {
        self.throttle_time = Some(self.bytes.len());
    }

    /// Returns the response's `throttle_time_ms`, or 0 if it has no such field.
    pub fn throttle_time_ms(&self) -> i32 {
        let written = self.throttle_time.and_then(|position| self.bytes.get(position..)?.first_chunk::<4>());
        written.map_or(0, |bytes| i32::from_be_bytes(*bytes))
    }

    /// Overwrites the response's `throttle_time_ms`, if it has that field.
    pub fn set_throttle_time_ms(&mut self, throttle_time_ms: i32) {
        if let Some(position) = self.throttle_time {
            self.patch_i32(position, throttle_time_ms);
        }
    }

    /// Returns the encoded bytes, which are the complete message only if nothing was spliced.
    pub fn into_bytes(self) -> Bytes {
        self.bytes.freeze()
    }

    /// Returns the encoded bytes and the gaps where records must be spliced in.
    pub fn into_parts(self) -> (Bytes, Vec<Splice>) {
        (self.bytes.freeze(), self.splices)
    }

    pub(super) fn splice(&mut self, length: usize) {
        self.splices.push(Splice { position: self.bytes.len(), length });
    }

    pub fn unsigned_varint(&mut self, value: usize) {
        let mut value = value as u64;
        while value >= 0x80 {
            self.bytes.put_u8((value & 0x7f) as u8 | 0x80);
            value >>= 7;
        }
        self.bytes.put_u8(value as u8);
    }

    /// Writes the length prefix of a string: two bytes, or a varint in flexible versions.
    pub(super) fn length_short(&mut self, length: Option<usize>, context: Context) -> Result<()> {
        match (context.flexible, length) {
            (true, _) => self.length_compact(length)?,
            (false, None) => self.bytes.put_i16(-1),
            (false, Some(n)) => self.bytes.put_i16(i16::try_from(n).map_err(|_| too_long(n))?),
        }
        Ok(())
    }

    /// Writes the length prefix of bytes or an array: four bytes, or a varint in flexible versions.
    pub(super) fn length(&mut self, length: Option<usize>, context: Context) -> Result<()> {
        match (context.flexible, length) {
            (true, _) => self.length_compact(length)?,
            (false, None) => self.bytes.put_i32(-1),
            (false, Some(n)) => self.bytes.put_i32(i32::try_from(n).map_err(|_| too_long(n))?),
        }
        Ok(())
    }

    fn length_compact(&mut self, length: Option<usize>) -> Result<()> {
        match length {
            None => self.unsigned_varint(0),
            Some(n) if n < i32::MAX as usize => self.unsigned_varint(n + 1),
            Some(n) => return Err(too_long(n)),
        }
        Ok(())
    }

    /// Writes one tagged field: tag, size and value.
    pub fn tag(&mut self, tag: u32, write: &mut dyn FnMut(&mut Encoder) -> Result<()>) -> Result<()> {
        self.unsigned_varint(tag as usize);
        let start = self.bytes.len();
        write(self)?;
        // The size precedes the value, but is known only afterwards.
        let end = self.bytes.len();
        self.unsigned_varint(end - start);
        let size_len = self.bytes.len() - end;
        self.bytes[start..].rotate_right(size_len);
        Ok(())
    }
}

fn too_long(length: usize) -> Error {
    Error::Length(i64::try_from(length).unwrap_or(i64::MAX))
}
