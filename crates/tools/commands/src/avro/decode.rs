//! Decodes Avro to JSON, with fields in schema order.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use serde_json::Value;

use super::{DEPTH_MAX, Field, Schema, Type};

/// Allowance for items that encode to zero bytes. Only crafted input has more.
const SPARE_ITEMS: usize = 1000;
/// Output limit per input byte, on top of `SPARE_TEXT`. Field names and enum symbols can be arbitrarily long
/// yet take at most one byte of input.
const TEXT_PER_BYTE: usize = 128;
const SPARE_TEXT: usize = 256 << 10;

struct Decoder<'a> {
    schema: &'a Schema,
    rest: &'a [u8],
    /// Number of values that may still be decoded.
    left: usize,
    out: String,
    out_bytes_max: usize,
}

impl Schema {
    /// # Errors
    /// Fails if the bytes were not written with this schema.
    pub(crate) fn decode(&self, bytes: &[u8]) -> Result<String, String> {
        let left = bytes.len().saturating_mul(8).saturating_add(SPARE_ITEMS);
        let out_bytes_max = bytes.len().saturating_mul(TEXT_PER_BYTE).saturating_add(SPARE_TEXT);
        let mut decoder = Decoder { schema: self, rest: bytes, left, out: String::new(), out_bytes_max };
        decoder.value(self.root, 0)?;
        decoder.check_length()?;
        match decoder.rest.len() {
            0 => Ok(decoder.out),
            more => Err(format!("{more} bytes remain after the value that the schema describes")),
        }
    }
}

impl Decoder<'_> {
    fn check_length(&self) -> Result<(), String> {
        match self.out.len() > self.out_bytes_max {
            true => Err(format!("the decoded text exceeds {} bytes", self.out_bytes_max)),
            false => Ok(()),
        }
    }

    fn value(&mut self, at: usize, depth: usize) -> Result<(), String> {
        if depth > DEPTH_MAX {
            return Err("values are nested too deeply".to_owned());
        }
        self.left = self.left.checked_sub(1).ok_or("there are more values than bytes")?;
        self.check_length()?;
        let schema = self.schema;
        match &schema.types[at] {
            Type::Null => self.out.push_str("null"),
            Type::Boolean => {
                let text = if self.take(1)? == [0] { "false" } else { "true" };
                self.out.push_str(text);
            }
            Type::Int | Type::Long => {
                let number = self.long()?;
                self.out.push_str(&number.to_string());
            }
            Type::Float => {
                let number = f32::from_le_bytes(self.array()?);
                self.number(f64::from(number), &number.to_string());
            }
            Type::Double => {
                let number = f64::from_le_bytes(self.array()?);
                self.number(number, &number.to_string());
            }
            Type::Bytes => {
                let bytes = self.prefixed()?;
                self.base64(bytes);
            }
            Type::Fixed { size, .. } => {
                let bytes = self.take(*size)?;
                self.base64(bytes);
            }
            Type::Decimal { scale, size } => {
                let bytes = match size {
                    Some(size) => self.take(*size)?,
                    None => self.prefixed()?,
                };
                match decimal(bytes, *scale) {
                    Some(text) => self.text(&text),
                    None => self.base64(bytes),
                }
            }
            Type::String => {
                let text = String::from_utf8_lossy(self.prefixed()?);
                self.text(&text);
            }
            Type::Enum { symbols, .. } => {
                let index = self.long()?;
                let symbol = usize::try_from(index).ok().and_then(|index| symbols.get(index));
                self.text(symbol.ok_or_else(|| format!("invalid enum index {index}"))?);
            }
            Type::Union(branches) => {
                let index = self.long()?;
                let branch = usize::try_from(index).ok().and_then(|index| branches.get(index));
                self.value(*branch.ok_or_else(|| format!("invalid union index {index}"))?, depth + 1)?;
            }
            Type::Record { fields, .. } => self.record(fields, depth)?,
            Type::Array(items) => self.blocks(['[', ']'], |decoder| decoder.value(*items, depth + 1))?,
            Type::Map(values) => self.blocks(['{', '}'], |decoder| {
                let key = String::from_utf8_lossy(decoder.prefixed()?);
                decoder.text(&key);
                decoder.out.push(':');
                decoder.value(*values, depth + 1)
            })?,
        }
        Ok(())
    }

    fn record(&mut self, fields: &[Field], depth: usize) -> Result<(), String> {
        self.out.push('{');
        for (number, field) in fields.iter().enumerate() {
            self.separate(number);
            self.text(&field.name);
            self.out.push(':');
            self.value(field.of, depth + 1)?;
        }
        self.out.push('}');
        Ok(())
    }

    /// Decodes the blocks of an array or map. Each block starts with its item count; a negative count is
    /// followed by the block's size in bytes.
    fn blocks(
        &mut self,
        [open, close]: [char; 2],
        mut item: impl FnMut(&mut Self) -> Result<(), String>,
    ) -> Result<(), String> {
        self.out.push(open);
        let mut number = 0;
        loop {
            let count = self.long()?;
            if count < 0 {
                self.long()?;
            }
            for _ in 0..count.unsigned_abs() {
                self.separate(number);
                item(self)?;
                number += 1;
            }
            if count == 0 {
                self.out.push(close);
                return Ok(());
            }
        }
    }

    fn separate(&mut self, number: usize) {
        if number > 0 {
            self.out.push(',');
        }
    }

    fn text(&mut self, text: &str) {
        self.out.push_str(&Value::from(text).to_string());
    }

    /// Writes a number. NaN and infinities become strings, since JSON cannot represent them.
    fn number(&mut self, number: f64, text: &str) {
        if number.is_finite() { self.out.push_str(text) } else { self.text(text) }
    }

    fn base64(&mut self, bytes: &[u8]) {
        self.out.push_str(&format!("{{\"base64\":\"{}\"}}", STANDARD.encode(bytes)));
    }
}

impl<'a> Decoder<'a> {
    fn take(&mut self, len: usize) -> Result<&'a [u8], String> {
        let (taken, rest) =
            self.rest.split_at_checked(len).ok_or("the data ends in the middle of a value")?;
        self.rest = rest;
        Ok(taken)
    }

    fn array<const N: usize>(&mut self) -> Result<[u8; N], String> {
        self.take(N)?.try_into().map_err(|_| "the data ends in the middle of a value".to_owned())
    }

    fn prefixed(&mut self) -> Result<&'a [u8], String> {
        let len = self.long()?;
        self.take(usize::try_from(len).map_err(|_| format!("invalid length {len}"))?)
    }

    fn long(&mut self) -> Result<i64, String> {
        let mut number = 0_u64;
        for shift in (0..64).step_by(7) {
            let [byte] = self.array()?;
            number |= u64::from(byte & 0x7f) << shift;
            if byte < 0x80 {
                return Ok((number >> 1) as i64 ^ -((number & 1) as i64));
            }
        }
        Err("a number is too long".to_owned())
    }
}

/// Formats a decimal. Returns `None` unless it has 1 to 16 bytes and a scale of at most 38.
fn decimal(bytes: &[u8], scale: usize) -> Option<String> {
    if bytes.is_empty() || bytes.len() > 16 || scale > 38 {
        return None;
    }
    let start = if bytes[0] >= 0x80 { -1 } else { 0 };
    let unscaled = bytes.iter().fold(start, |number: i128, byte| number << 8 | i128::from(*byte));
    let digits = format!("{:0>1$}", unscaled.unsigned_abs(), scale + 1);
    let (whole, rest) = digits.split_at(digits.len() - scale);
    let (sign, point) = (if unscaled < 0 { "-" } else { "" }, if scale > 0 { "." } else { "" });
    Some(format!("{sign}{whole}{point}{rest}"))
}
