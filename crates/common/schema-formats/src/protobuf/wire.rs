//! The Protobuf wire format.

use prost_reflect::prost_types::field_descriptor_proto::Type;
use varint::{LONG_BYTES_MAX, VarintError};

/// Maximum nesting of messages in a payload. Google's parsers have the same default.
pub(super) const DEPTH_MAX: usize = 100;
pub(super) const TOO_DEEP: Malformed = "messages are nested more than 100 levels deep";
pub(super) const FIELD_NUMBER_MAX: i32 = (1 << 29) - 1;

const TRUNCATED: Malformed = "the data ends in the middle of a field";
const GROUP_END: u64 = 4;

/// Why bytes are not a Protobuf message.
pub(super) type Malformed = &'static str;

/// How a value is laid out. The discriminant is the low three bits of the field's tag.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum WireType {
    Varint = 0,
    Fixed64 = 1,
    Bytes = 2,
    Group = 3,
    Fixed32 = 5,
}

impl WireType {
    pub(super) fn of(kind: Type) -> Self {
        match kind {
            Type::Int32 | Type::Int64 | Type::Uint32 | Type::Uint64 => Self::Varint,
            Type::Sint32 | Type::Sint64 | Type::Bool | Type::Enum => Self::Varint,
            Type::Fixed64 | Type::Sfixed64 | Type::Double => Self::Fixed64,
            Type::Fixed32 | Type::Sfixed32 | Type::Float => Self::Fixed32,
            Type::String | Type::Bytes | Type::Message => Self::Bytes,
            Type::Group => Self::Group,
        }
    }

    pub(super) fn is_numeric(self) -> bool {
        !matches!(self, Self::Bytes | Self::Group)
    }

    pub(super) fn description(self) -> &'static str {
        match self {
            Self::Varint => "a varint",
            Self::Fixed64 => "a 64-bit value",
            Self::Bytes => "a length-delimited value",
            Self::Group => "a group",
            Self::Fixed32 => "a 32-bit value",
        }
    }
}

/// A value before its field's type is applied. The default is the zero value of every type.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Raw<'a> {
    /// The bits of a numeric value.
    pub(super) bits: u64,
    /// The content of a length-delimited value or group.
    pub(super) bytes: &'a [u8],
}

impl Raw<'_> {
    /// Returns the encoding of a value of an integer or enum type, unless it is out of range.
    pub(super) fn of_integer(kind: Type, integer: i128) -> Option<Self> {
        let is_zigzag = matches!(kind, Type::Sint32 | Type::Sint64);
        let bits = if is_zigzag { (integer << 1) ^ (integer >> 127) } else { integer } as u64;
        Some(Self { bits, bytes: &[] }).filter(|raw| raw.integer(kind) == integer)
    }

    /// Returns the value of an integer or enum type.
    pub(super) fn integer(self, kind: Type) -> i128 {
        let zigzag = |bits: u64| i128::from((bits >> 1) as i64 ^ -((bits & 1) as i64));
        match kind {
            Type::Int32 | Type::Sfixed32 | Type::Enum => (self.bits as i32).into(),
            Type::Int64 | Type::Sfixed64 => (self.bits as i64).into(),
            Type::Uint32 | Type::Fixed32 => (self.bits as u32).into(),
            Type::Sint32 => zigzag((self.bits as u32).into()),
            Type::Sint64 => zigzag(self.bits),
            _ => self.bits.into(),
        }
    }

    /// Returns the shortest decimal text of a `float` or `double`, or `inf`, `-inf` or `nan`.
    pub(super) fn float_text(self, kind: Type) -> String {
        let text = match kind {
            Type::Float => format!("{:?}", f32::from_bits(self.bits as u32)),
            _ => format!("{:?}", f64::from_bits(self.bits)),
        };
        text.to_ascii_lowercase()
    }
}

/// Reads a field's number, wire type and value.
pub(super) fn read_field<'a>(input: &mut &'a [u8]) -> Result<(u32, WireType, Raw<'a>), Malformed> {
    let tag = read_varint(input)?;
    read_tagged(input, tag, 0)
}

fn read_tagged<'a>(
    input: &mut &'a [u8],
    tag: u64,
    depth: usize,
) -> Result<(u32, WireType, Raw<'a>), Malformed> {
    let number = tag >> 3;
    if number == 0 || number > FIELD_NUMBER_MAX as u64 {
        return Err("a field number is out of range");
    }
    let wire_type = match tag & 7 {
        0 => WireType::Varint,
        1 => WireType::Fixed64,
        2 => WireType::Bytes,
        3 => WireType::Group,
        5 => WireType::Fixed32,
        _ => return Err("a field has an invalid wire type"),
    };
    let raw = match wire_type {
        WireType::Group => Raw { bits: 0, bytes: read_group(input, number, depth)? },
        WireType::Bytes => {
            let length = usize::try_from(read_varint(input)?).map_err(|_| TRUNCATED)?;
            Raw { bits: 0, bytes: input.split_off(..length).ok_or(TRUNCATED)? }
        }
        numeric => read_number(input, numeric)?,
    };
    Ok((number as u32, wire_type, raw))
}

fn read_group<'a>(input: &mut &'a [u8], number: u64, depth: usize) -> Result<&'a [u8], Malformed> {
    if depth >= DEPTH_MAX {
        return Err(TOO_DEEP);
    }
    let start = *input;
    loop {
        let length = start.len() - input.len();
        let tag = read_varint(input)?;
        if tag == (number << 3) | GROUP_END {
            return Ok(&start[..length]);
        }
        read_tagged(input, tag, depth + 1)?;
    }
}

/// Reads a numeric value that has no tag, such as an element of a packed field.
pub(super) fn read_number(input: &mut &[u8], wire_type: WireType) -> Result<Raw<'static>, Malformed> {
    let width = match wire_type {
        WireType::Fixed32 => 4,
        WireType::Fixed64 => 8,
        _ => return Ok(Raw { bits: read_varint(input)?, bytes: &[] }),
    };
    let mut bytes = [0; 8];
    bytes[..width].copy_from_slice(input.split_off(..width).ok_or(TRUNCATED)?);
    Ok(Raw { bits: u64::from_le_bytes(bytes), bytes: &[] })
}

fn read_varint(input: &mut &[u8]) -> Result<u64, Malformed> {
    varint::read(input, LONG_BYTES_MAX).map_err(|error| match error {
        VarintError::Truncated => TRUNCATED,
        VarintError::TooLong => "a varint is longer than 10 bytes",
    })
}

/// A message that is being encoded.
#[derive(Debug, Default)]
pub(super) struct Writer(pub(super) Vec<u8>);

impl Writer {
    pub(super) fn field(&mut self, number: u32, wire_type: WireType, raw: Raw<'_>) {
        let tag = u64::from(number) << 3;
        self.varint(tag | wire_type as u64);
        self.value(wire_type, raw);
        if wire_type == WireType::Group {
            self.varint(tag | GROUP_END);
        }
    }

    /// Writes a value without a tag, such as an element of a packed field.
    pub(super) fn value(&mut self, wire_type: WireType, raw: Raw<'_>) {
        match wire_type {
            WireType::Varint => self.varint(raw.bits),
            WireType::Fixed64 => self.0.extend(raw.bits.to_le_bytes()),
            WireType::Fixed32 => self.0.extend((raw.bits as u32).to_le_bytes()),
            WireType::Bytes => {
                self.varint(raw.bytes.len() as u64);
                self.0.extend(raw.bytes);
            }
            WireType::Group => self.0.extend(raw.bytes),
        }
    }

    pub(super) fn integer(&mut self, number: u32, value: i32) {
        self.field(number, WireType::Varint, Raw { bits: i64::from(value) as u64, bytes: &[] });
    }

    pub(super) fn bytes(&mut self, number: u32, bytes: &[u8]) {
        self.field(number, WireType::Bytes, Raw { bits: 0, bytes });
    }

    pub(super) fn string(&mut self, number: u32, text: &str) {
        self.bytes(number, text.as_bytes());
    }

    fn varint(&mut self, value: u64) {
        varint::write(value, &mut self.0);
    }
}
