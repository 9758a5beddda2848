//! Decodes Avro to JSON, with fields in schema order.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use serde_json::Value;

use super::cursor::Cursor;
use super::types::{DEPTH_MAX, Field, Graph, Kind};

/// Allowance for items that encode to zero bytes. Only crafted input has more.
const SPARE_ITEMS: usize = 1000;
/// Output limit per input byte, on top of `SPARE_TEXT`. Field names and enum symbols can be arbitrarily long
/// yet take at most one byte of input.
const TEXT_PER_BYTE: usize = 128;
const SPARE_TEXT: usize = 256 << 10;

struct Decoder<'a> {
    graph: &'a Graph,
    input: Cursor<'a>,
    /// Number of values that may still be decoded.
    left: usize,
    out: String,
    out_bytes_max: usize,
}

/// Fails if the bytes were not written with this schema.
pub(super) fn decode(graph: &Graph, bytes: &[u8]) -> Result<String, String> {
    let left = bytes.len().saturating_mul(8).saturating_add(SPARE_ITEMS);
    let out_bytes_max = bytes.len().saturating_mul(TEXT_PER_BYTE).saturating_add(SPARE_TEXT);
    let mut decoder = Decoder { graph, input: Cursor::new(bytes), left, out: String::new(), out_bytes_max };
    decoder.value(graph.root, 0)?;
    decoder.check_length()?;
    decoder.input.finish()?;
    Ok(decoder.out)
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
        let of = &self.graph[at];
        match &of.kind {
            Kind::Null => self.out.push_str("null"),
            Kind::Boolean => {
                let text = if self.input.take(1)? == [0] { "false" } else { "true" };
                self.out.push_str(text);
            }
            Kind::Int | Kind::Long => {
                let number = self.input.long()?;
                self.out.push_str(&number.to_string());
            }
            Kind::Float => {
                let number = f32::from_le_bytes(self.input.array()?);
                self.number(f64::from(number), &number.to_string());
            }
            Kind::Double => {
                let number = f64::from_le_bytes(self.input.array()?);
                self.number(number, &number.to_string());
            }
            Kind::Bytes => {
                let bytes = self.input.prefixed()?;
                self.bytes(bytes, of.decimal_scale());
            }
            Kind::Fixed(size) => {
                let bytes = self.input.take(*size)?;
                self.bytes(bytes, of.decimal_scale());
            }
            Kind::String => {
                let text = String::from_utf8_lossy(self.input.prefixed()?);
                self.text(&text);
            }
            Kind::Enum(enumeration) => {
                let index = self.input.long()?;
                let symbol =
                    usize::try_from(index).ok().and_then(|index| enumeration.symbols.list.get(index));
                self.text(symbol.ok_or_else(|| format!("invalid enum index {index}"))?);
            }
            Kind::Union(branches) => {
                let index = self.input.long()?;
                let branch = usize::try_from(index).ok().and_then(|index| branches.get(index));
                self.value(*branch.ok_or_else(|| format!("invalid union index {index}"))?, depth + 1)?;
            }
            Kind::Record(record) => self.record(&record.fields.list, depth)?,
            Kind::Array(items) => self.blocks(['[', ']'], |decoder| decoder.value(*items, depth + 1))?,
            Kind::Map(values) => self.blocks(['{', '}'], |decoder| {
                let key = String::from_utf8_lossy(decoder.input.prefixed()?);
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
            let count = self.input.long()?;
            if count < 0 {
                self.input.long()?;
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

    fn bytes(&mut self, bytes: &[u8], decimal_scale: Option<usize>) {
        match decimal_scale.and_then(|scale| decimal(bytes, scale)) {
            Some(text) => self.text(&text),
            None => self.out.push_str(&format!("{{\"base64\":\"{}\"}}", STANDARD.encode(bytes))),
        }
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
