//! The encoding of the values of Ottla's tagged fields.
//!
//! Numbers are big-endian. A list has no count, and takes the rest of the field, as [`Bytes`] do. Bytes after a complete value are
//! ignored, so a later release can append to it.

use bytes::Bytes;
use model::{BrokerId, Millis, Offset, Uuid};

use crate::damaged_records::DamagedRanges;
use crate::deleted_topics::DeletedTopics;
use crate::receipts::{DeliveryId, Receipt};
use crate::stray_logs::StrayLogs;
use crate::unclean_election::{ElectionPreviews, LogEnds};
use crate::wire::Message as _;

/// A type that a [`Tag`](super::Tag) can have.
pub trait TagValue: Sized {
    /// Appends the encoded value.
    fn put(&self, out: &mut Vec<u8>);

    /// Removes a value from the front of `input`. Returns `None` if there is no complete one.
    fn take(input: &mut &[u8]) -> Option<Self>;
}

/// The value of a field whose presence is all that it says.
impl TagValue for () {
    fn put(&self, _: &mut Vec<u8>) {}

    fn take(_: &mut &[u8]) -> Option<Self> {
        Some(())
    }
}

impl TagValue for Bytes {
    fn put(&self, out: &mut Vec<u8>) {
        out.extend_from_slice(self);
    }

    /// Copies the bytes, so that the value does not keep a connection's buffer alive.
    fn take(input: &mut &[u8]) -> Option<Self> {
        Some(Self::copy_from_slice(std::mem::take(input)))
    }
}

impl<T: TagValue> TagValue for Vec<T> {
    fn put(&self, out: &mut Vec<u8>) {
        self.iter().for_each(|item| item.put(out));
    }

    fn take(input: &mut &[u8]) -> Option<Self> {
        Some(std::iter::from_fn(|| if input.is_empty() { None } else { T::take(input) }).collect())
    }
}

impl<A: TagValue, B: TagValue> TagValue for (A, B) {
    fn put(&self, out: &mut Vec<u8>) {
        self.0.put(out);
        self.1.put(out);
    }

    fn take(input: &mut &[u8]) -> Option<Self> {
        Some((A::take(input)?, B::take(input)?))
    }
}

/// What would remain of a partition after a retention check with other limits.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RetentionForecast {
    pub log_start_offset: Offset,
    /// Size of the remaining segments, local and remote.
    pub kept_bytes: u64,
    /// The largest timestamp of the first remaining segment, from which its age counts. −1 if none remains.
    pub first_written: Millis,
    /// The largest timestamp of all remaining segments.
    pub last_written: Millis,
}

impl TagValue for RetentionForecast {
    fn put(&self, out: &mut Vec<u8>) {
        ((self.log_start_offset, self.kept_bytes), (self.first_written, self.last_written)).put(out);
    }

    fn take(input: &mut &[u8]) -> Option<Self> {
        let ((log_start_offset, kept_bytes), (first_written, last_written)) = TagValue::take(input)?;
        Some(Self { log_start_offset, kept_bytes, first_written, last_written })
    }
}

impl TagValue for DeliveryId {
    fn put(&self, out: &mut Vec<u8>) {
        ((self.load_id, self.holder), self.expires_at).put(out);
    }

    fn take(input: &mut &[u8]) -> Option<Self> {
        let ((load_id, holder), expires_at) = TagValue::take(input)?;
        Some(Self { load_id, holder, expires_at })
    }
}

impl TagValue for Receipt {
    fn put(&self, out: &mut Vec<u8>) {
        ((self.topic_id, self.partition), ((self.offset, self.delivery_count), self.delivery)).put(out);
    }

    fn take(input: &mut &[u8]) -> Option<Self> {
        let ((topic_id, partition), ((offset, delivery_count), delivery)) = TagValue::take(input)?;
        Some(Self { topic_id, partition, offset, delivery_count, delivery })
    }
}

/// Implements [`TagValue`] for types of a fixed size, given their conversions to and from a byte array.
macro_rules! fixed_size {
    ($($type:ty: $to_bytes:expr, $from_bytes:expr;)*) => {$(
        impl TagValue for $type {
            #[inline]
            fn put(&self, out: &mut Vec<u8>) {
                out.extend_from_slice(&$to_bytes(*self));
            }

            #[inline]
            fn take(input: &mut &[u8]) -> Option<Self> {
                let (bytes, rest) = input.split_first_chunk()?;
                *input = rest;
                Some($from_bytes(*bytes))
            }
        }
    )*};
}

fixed_size! {
    bool: |flag| [u8::from(flag)], |[byte]: [u8; 1]| byte != 0;
    u8: u8::to_be_bytes, u8::from_be_bytes;
    i16: i16::to_be_bytes, i16::from_be_bytes;
    i32: i32::to_be_bytes, i32::from_be_bytes;
    u32: u32::to_be_bytes, u32::from_be_bytes;
    i64: i64::to_be_bytes, i64::from_be_bytes;
    u64: u64::to_be_bytes, u64::from_be_bytes;
    Uuid: |id: Uuid| id.0, Uuid;
    BrokerId: |id: BrokerId| id.0.to_be_bytes(), |bytes| BrokerId(i32::from_be_bytes(bytes));
    Offset: |offset: Offset| offset.0.to_be_bytes(), |bytes| Offset(i64::from_be_bytes(bytes));
    Millis: |time: Millis| time.0.to_be_bytes(), |bytes| Millis(i64::from_be_bytes(bytes));
}

/// Implements [`TagValue`] for derived messages, in their version 0.
macro_rules! messages {
    ($($type:ty),*) => {$(
        impl TagValue for $type {
            /// Only a string of more than 32 KiB fails to encode. The field is then empty, and its reader reports that.
            fn put(&self, out: &mut Vec<u8>) {
                out.extend_from_slice(&self.to_bytes(0).unwrap_or_default());
            }

            fn take(input: &mut &[u8]) -> Option<Self> {
                Self::from_bytes(<Bytes as TagValue>::take(input)?, 0).ok()
            }
        }
    )*};
}

messages!(DamagedRanges, DeletedTopics, ElectionPreviews, LogEnds, StrayLogs);
