//! Decodes keys and values that do not say how they are encoded: Java's binary numbers, and payloads without a schema id.

use std::sync::Arc;

use bytes::Bytes;
use schema_formats::framing::SchemaId;
use schema_formats::value::{Event, Scalar, Typed, Visitor};
use schema_formats::{PayloadError, Schema};

/// The length of a UUID as text, which is what Java's `UUIDSerializer` writes.
const UUID_TEXT_BYTES: usize = 36;

#[derive(Clone, Debug)]
pub enum BareFormat {
    Short,
    Int,
    Long,
    Float,
    Double,
    /// 16 bytes, or text.
    Uuid,
    /// Avro, or the first message of a Protobuf schema.
    Schema(Arc<Schema>),
}

/// A key or value together with its format.
#[derive(Clone, Debug)]
pub struct Bare {
    pub format: BareFormat,
    pub data: Bytes,
}

impl BareFormat {
    /// Returns a format other than [`Self::Schema`].
    #[must_use]
    pub fn named(name: &str) -> Option<Self> {
        Some(match name {
            "short" => Self::Short,
            "int" | "integer" => Self::Int,
            "long" => Self::Long,
            "float" => Self::Float,
            "double" => Self::Double,
            "uuid" => Self::Uuid,
            _ => return None,
        })
    }
}

impl Bare {
    /// Returns a number or a UUID as text, and a payload as JSON.
    ///
    /// # Errors
    /// The data does not have the format.
    pub fn decode(&self) -> Result<String, PayloadError> {
        Ok(match &self.format {
            BareFormat::Short | BareFormat::Int | BareFormat::Long => self.integer()?.to_string(),
            BareFormat::Float => format!("{:?}", f32::from_be_bytes(self.array()?)),
            BareFormat::Double => format!("{:?}", f64::from_be_bytes(self.array()?)),
            BareFormat::Uuid
                if self.data.len() == UUID_TEXT_BYTES
                    && let Ok(text) = str::from_utf8(&self.data) =>
            {
                text.to_owned()
            }
            BareFormat::Uuid => SchemaId::Guid(u128::from_be_bytes(self.array()?)).to_string(),
            BareFormat::Schema(schema) => {
                let json = schema.decode_within(&[0], &self.data, usize::MAX)?;
                // Nearly any bytes are a Protobuf message of unknown fields.
                if json.has_unknown_fields {
                    return Err(PayloadError("it has fields that the schema does not define".to_owned()));
                }
                json.text
            }
        })
    }

    fn integer(&self) -> Result<i64, PayloadError> {
        match self.format {
            BareFormat::Short => self.array().map(i16::from_be_bytes).map(i64::from),
            BareFormat::Int => self.array().map(i32::from_be_bytes).map(i64::from),
            _ => self.array().map(i64::from_be_bytes),
        }
    }

    fn array<const BYTES: usize>(&self) -> Result<[u8; BYTES], PayloadError> {
        (*self.data)
            .try_into()
            .map_err(|_| PayloadError(format!("it has {} bytes instead of {BYTES}", self.data.len())))
    }
}

impl Typed for Bare {
    fn visit(&self, visitor: &mut dyn Visitor) -> Result<(), PayloadError> {
        let text;
        let scalar = match &self.format {
            BareFormat::Short | BareFormat::Int | BareFormat::Long => Scalar::Long(self.integer()?.into()),
            BareFormat::Float => Scalar::Float(f32::from_be_bytes(self.array()?)),
            BareFormat::Double => Scalar::Double(f64::from_be_bytes(self.array()?)),
            BareFormat::Uuid => {
                text = self.decode()?;
                Scalar::String(&text)
            }
            BareFormat::Schema(schema) => return schema.visit(&[0], &self.data, visitor),
        };
        _ = visitor.visit(Event::Scalar(scalar));
        Ok(())
    }
}

#[test]
fn numbers_are_big_endian_and_a_uuid_is_binary_or_text() {
    let uuid = "01000000-0000-0000-0000-0000000000ff";
    for (name, data, expected) in [
        ("short", &(-2_i16).to_be_bytes()[..], "-2"),
        ("int", &70_000_i32.to_be_bytes(), "70000"),
        ("float", &0.1_f32.to_be_bytes(), "0.1"),
        ("double", &1e300_f64.to_be_bytes(), "1e300"),
        ("uuid", &(1_u128 << 120 | 255).to_be_bytes(), uuid),
        ("uuid", uuid.as_bytes(), uuid),
    ] {
        let bare = Bare { format: BareFormat::named(name).unwrap(), data: Bytes::copy_from_slice(data) };
        assert_eq!(bare.decode().unwrap(), expected);
    }
}
