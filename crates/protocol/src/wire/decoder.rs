//! A cursor over a frame, with a memory budget for decoding.

use bytes::{Buf, Bytes};

use super::{Context, Error, Result, UnknownTags};

/// Heap bytes that decoding may allocate per byte of the frame.
pub const BUDGET_FACTOR: usize = 16;
/// Fixed allowance added to the budget, so that small requests with many tiny items fit.
pub const BUDGET_BASE: usize = 16 << 10;
/// Upper limit of the budget, regardless of frame size. 100,000 partitions use about a tenth of it; record
/// batches use none.
pub const BUDGET_MAX: usize = 64 << 20;
/// Maximum number of tagged fields in one struct. No Kafka struct defines as many as ten.
const TAGS_MAX: u32 = 1024;

/// The undecoded remainder of a frame.
#[derive(Clone, Debug)]
pub struct Decoder {
    bytes: Bytes,
    budget: usize,
    /// Bytes charged for an `int32` in an array.
    number_cost: usize,
}

impl Decoder {
    pub fn new(bytes: Bytes) -> Self {
        let budget = bytes.len().saturating_mul(BUDGET_FACTOR).saturating_add(BUDGET_BASE).min(BUDGET_MAX);
        Self { bytes, budget, number_cost: size_of::<i32>() }
    }

    /// Lowers the heap memory that decoding may still take to at most `bytes`.
    pub fn limit_budget(&mut self, bytes: usize) {
        self.budget = self.budget.min(bytes);
    }

    /// Charges `bytes` for each `int32` in an array. A broker builds a whole response entry for each such partition number.
    pub fn set_number_cost(&mut self, bytes: usize) {
        self.number_cost = bytes;
    }

    pub fn remaining(&self) -> usize {
        self.bytes.len()
    }

    /// Checks that the whole frame was consumed.
    ///
    /// # Errors
    /// When bytes are left.
    pub fn finish(&self) -> Result<()> {
        if self.bytes.is_empty() { Ok(()) } else { Err(Error::Trailing(self.bytes.len())) }
    }

    /// Consumes the next `length` bytes and returns them without copying.
    pub fn take(&mut self, length: usize) -> Result<Bytes> {
        if self.bytes.len() < length { Err(Error::Truncated) } else { Ok(self.bytes.split_to(length)) }
    }

    pub(super) fn array<const N: usize>(&mut self) -> Result<[u8; N]> {
        let array = *self.bytes.first_chunk::<N>().ok_or(Error::Truncated)?;
        self.bytes.advance(N);
        Ok(array)
    }

    pub fn unsigned_varint(&mut self) -> Result<u32> {
        let mut value = 0u32;
        for shift in [0, 7, 14, 21, 28] {
            let [byte] = self.array()?;
            value |= u32::from(byte & 0x7f) << shift;
            if byte & 0x80 == 0 {
                return if shift == 28 && byte > 0x0f { Err(Error::Varint) } else { Ok(value) };
            }
        }
        Err(Error::Varint)
    }

    /// Returns the bytes that decoding may still allocate.
    #[must_use]
    pub fn budget_left(&self) -> usize {
        self.budget
    }

    /// Charges a heap allocation to the budget.
    pub(crate) fn charge(&mut self, bytes: usize) -> Result<()> {
        self.budget = self.budget.checked_sub(bytes).ok_or(Error::Budget)?;
        Ok(())
    }

    /// Charges one array element to the budget.
    pub(super) fn charge_element<T>(&mut self) -> Result<()> {
        self.charge(if size_of::<T>() == size_of::<i32>() { self.number_cost } else { size_of::<T>() })
    }

    /// Reads a length or count; `None` means null.
    pub(super) fn length<N: Into<i64> + super::Wire>(&mut self, context: Context) -> Result<Option<usize>> {
        if context.flexible {
            return Ok(self.unsigned_varint()?.checked_sub(1).map(|length| length as usize));
        }
        match N::decode(self, context)?.into() {
            -1 => Ok(None),
            length => usize::try_from(length).map(Some).map_err(|_| Error::Length(length)),
        }
    }

    /// Reads a struct's tagged fields. `known` decodes a tag and returns true, or returns false to have it
    /// stored in `unknown`.
    pub fn tags(
        &mut self,
        unknown: &mut UnknownTags,
        known: &mut dyn FnMut(u32, &mut Decoder) -> Result<bool>,
    ) -> Result<()> {
        let count = self.unsigned_varint()?;
        if count > TAGS_MAX {
            return Err(Error::Length(i64::from(count)));
        }
        let mut last = None;
        for _ in 0..count {
            let tag = self.unsigned_varint()?;
            if last.is_some_and(|last| tag <= last) {
                return Err(Error::TagOrder(tag));
            }
            last = Some(tag);
            let length = self.unsigned_varint()? as usize;
            let bytes = self.take(length)?;
            let mut field = Decoder { bytes: bytes.clone(), ..*self };
            if known(tag, &mut field)? {
                field.finish().map_err(|_| Error::TagLength(tag))?;
                self.budget = field.budget;
            } else {
                self.charge(unknown.cost_of_next())?;
                unknown.push(tag, bytes);
            }
        }
        Ok(())
    }
}
