//! The codec runtime: encoding and decoding for every field type.
//!
//! Decoding has a memory budget. A count or length from the wire never sizes an allocation directly: it is
//! first checked against the remaining bytes, and every element is charged to a heap budget of
//! [`BUDGET_FACTOR`] times the frame size, capped at [`BUDGET_MAX`].

mod collections;
mod decoder;
mod encoder;
mod primitives;
pub(crate) mod shared;
mod str;
mod tags;

pub use collections::{decode_tagged_struct, encode_tagged_struct};
pub use decoder::{BUDGET_BASE, BUDGET_FACTOR, BUDGET_MAX, Decoder};
pub use encoder::{Encoder, Splice};
pub use primitives::Records;
pub use str::Str;
pub use tags::UnknownTags;

/// An error in decoding or encoding a message.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Error {
    #[error("the message ends before its last field")]
    Truncated,
    #[error("invalid length {0}")]
    Length(i64),
    #[error("a string is not UTF-8, and is too long once its invalid bytes are replaced")]
    Utf8,
    #[error("a field that must not be null is null")]
    Null,
    #[error("a variable-length number is longer than five bytes")]
    Varint,
    #[error("tag {0} is out of order or given twice")]
    TagOrder(u32),
    #[error("tag {0} has a size that does not match its field")]
    TagLength(u32),
    #[error(
        "the message would take more memory than {BUDGET_FACTOR} times its size, or than {BUDGET_MAX} bytes"
    )]
    Budget,
    #[error("{0} bytes are left after the last field")]
    Trailing(usize),
    #[error("field {field} cannot be sent in version {version}")]
    NotInVersion { field: &'static str, version: i16 },
    #[error("version {version} of {message} does not exist")]
    Version { message: &'static str, version: i16 },
}

pub type Result<T> = core::result::Result<T, Error>;

/// Properties of the enclosing message that affect how a field is encoded.
#[derive(Clone, Copy, Debug)]
pub struct Context {
    pub version: i16,
    /// Compact lengths and tagged fields (KIP-482).
    pub flexible: bool,
}

/// A value that can be a field of a message.
pub trait Wire: Sized {
    /// Minimum encoded size in bytes; at least 1.
    const SIZE_MIN: usize = 1;
    fn encode(&self, out: &mut Encoder, context: Context) -> Result<()>;
    fn decode(input: &mut Decoder, context: Context) -> Result<Self>;
    /// Calls `seen` with every `error_code` field, including those of nested structs.
    #[inline]
    fn visit_error_codes(&self, _seen: &mut impl FnMut(i16)) {}
    /// Calls `seen` with every error, including those of nested structs. `outer` has the names in the enclosing structs.
    #[inline]
    fn visit_errors<'a>(&'a self, _outer: ResponseError<'a>, _seen: &mut dyn FnMut(ResponseError<'a>)) {}
}

/// An error in a response, with the resources that the structs around it name. Absent texts are empty.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct ResponseError<'a> {
    pub code: i16,
    pub message: &'a str,
    pub topic: &'a str,
    pub topic_id: Option<model::Uuid>,
    pub group_id: &'a str,
    pub transactional_id: &'a str,
}

/// The encoding of a nullable field in versions that do not allow null.
pub trait NotNull: Sized {
    fn encode_not_null(&self, out: &mut Encoder, context: Context) -> Result<()>;
    fn decode_not_null(input: &mut Decoder, context: Context) -> Result<Self>;
}

impl<T: Wire> NotNull for Option<T> {
    fn encode_not_null(&self, out: &mut Encoder, context: Context) -> Result<()> {
        self.as_ref().ok_or(Error::Null)?.encode(out, context)
    }

    fn decode_not_null(input: &mut Decoder, context: Context) -> Result<Self> {
        T::decode(input, context).map(Some)
    }
}

/// A whole request, response or record.
pub trait Message:
    Wire + Default + Clone + PartialEq + core::fmt::Debug + crate::schema::Describe + Send + Sync + 'static
{
    const NAME: &'static str;
    /// -1 for schemas that have no API key.
    const API_KEY: i16;
    /// The oldest version that Apache Kafka 4 has.
    const VERSION_MIN: i16;
    /// The oldest version that the codec supports, including the legacy ones.
    const LEGACY_VERSION_MIN: i16 = Self::VERSION_MIN;
    const VERSION_MAX: i16;
    const FLEXIBLE_FROM: i16;

    /// Appends the message.
    ///
    /// # Errors
    /// When a value is set that `version` cannot carry.
    fn write(&self, out: &mut Encoder, version: i16) -> Result<()> {
        self.encode(out, context::<Self>(version)?)
    }

    /// Decodes the message from the front of `input`.
    ///
    /// # Errors
    /// When the bytes are not such a message.
    fn read(input: &mut Decoder, version: i16) -> Result<Self> {
        Self::decode(input, context::<Self>(version)?)
    }

    /// Encodes the message without a header or size prefix.
    ///
    /// # Errors
    /// When a value is set that `version` cannot carry.
    fn to_bytes(&self, version: i16) -> Result<bytes::Bytes> {
        let mut out = Encoder::default();
        self.write(&mut out, version)?;
        Ok(out.into_bytes())
    }

    /// Decodes a message that must fill `bytes` exactly.
    ///
    /// # Errors
    /// When the bytes are not exactly such a message.
    fn from_bytes(bytes: bytes::Bytes, version: i16) -> Result<Self> {
        let mut input = Decoder::new(bytes);
        let message = Self::read(&mut input, version)?;
        input.finish()?;
        Ok(message)
    }
}

fn context<M: Message>(version: i16) -> Result<Context> {
    if (M::LEGACY_VERSION_MIN..=M::VERSION_MAX).contains(&version) {
        Ok(Context { version, flexible: version >= M::FLEXIBLE_FROM })
    } else {
        Err(Error::Version { message: M::NAME, version })
    }
}
