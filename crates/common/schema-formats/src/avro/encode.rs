//! Encodes JSON as Avro.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use serde_json::{Map, Value};

use super::short::{list, short};
use super::types::{DEPTH_MAX, Field, Graph, Kind, Members, Type};

/// Work budget per input value; `SPARE_STEPS` adds some for fields that take their defaults. Union branches
/// are tried in turn, so a schema could otherwise cause unbounded work.
const STEPS_PER_VALUE: usize = 64;
const SPARE_STEPS: usize = 100_000;
/// Number of bytes discarded after a failed union branch that count as one step.
const BYTES_PER_STEP: usize = 1024;
/// Maximum encoded size. No cluster accepts a record this large.
const BYTES_MAX: usize = 128 << 20;
/// Number of significant digits that survive the parsing of a JSON number as an `f64`.
const EXACT_DIGITS_MAX: usize = 15;

struct Encoder<'a> {
    graph: &'a Graph,
    out: Vec<u8>,
    steps_left: usize,
    /// The reason encoding was aborted, once a limit has been reached.
    stopped: Option<String>,
    /// Whether the value is a field's default, in which bytes and decimals are strings with one character per byte.
    is_default: bool,
}

/// Fails if the value does not match the schema. The message names the field.
pub(super) fn encode(graph: &Graph, value: &Value) -> Result<Vec<u8>, String> {
    let steps_left = count(value).saturating_mul(STEPS_PER_VALUE).saturating_add(SPARE_STEPS);
    let mut encoder = Encoder { graph, out: Vec::new(), steps_left, stopped: None, is_default: false };
    match encoder.write(graph.root, value, 0) {
        Ok(()) => Ok(encoder.out),
        Err(reason) => Err(encoder.stopped.unwrap_or(reason)),
    }
}

impl Encoder<'_> {
    /// Charges one step to the budget. After one failure, all later calls fail too.
    fn step(&mut self) -> Result<(), String> {
        let reason = if self.out.len() > BYTES_MAX {
            format!("the encoded value exceeds {BYTES_MAX} bytes")
        } else if self.steps_left == 0 {
            "the schema has too many nested unions to find a matching type".to_owned()
        } else {
            self.steps_left -= 1;
            return Ok(());
        };
        self.steps_left = 0;
        Err(self.stopped.get_or_insert(reason).clone())
    }

    fn write(&mut self, at: usize, value: &Value, depth: usize) -> Result<(), String> {
        if depth > DEPTH_MAX {
            return Err("values are nested too deeply".to_owned());
        }
        self.step()?;
        let of = &self.graph[at];
        let wrong = || format!("{} is not a valid {}", short(value), tag(of));
        let bytes = if self.is_default { default_bytes } else { bytes };
        let out = &mut self.out;
        if let Some(scale) = of.decimal_scale().filter(|_| !self.is_default) {
            return write_decimal(value, scale, of, out);
        }
        match &of.kind {
            Kind::Null => value.as_null().ok_or_else(wrong)?,
            Kind::Boolean => out.push(u8::from(value.as_bool().ok_or_else(wrong)?)),
            Kind::Int => {
                let number = value.as_i64().and_then(|number| i32::try_from(number).ok());
                write_long(number.ok_or_else(wrong)?.into(), out);
            }
            Kind::Long => write_long(value.as_i64().ok_or_else(wrong)?, out),
            Kind::Float => out.extend(float(value).and_then(narrow).ok_or_else(wrong)?.to_le_bytes()),
            Kind::Double => out.extend(float(value).ok_or_else(wrong)?.to_le_bytes()),
            Kind::String => write_prefixed(value.as_str().ok_or_else(wrong)?.as_bytes(), out),
            Kind::Bytes => write_prefixed(&bytes(value).ok_or_else(wrong)?, out),
            Kind::Fixed(size) => write_fixed(&bytes(value).ok_or_else(wrong)?, *size, out)?,
            Kind::Enum(enumeration) => {
                let index = value.as_str().and_then(|symbol| enumeration.symbols.position(symbol));
                write_count(index.ok_or_else(|| not_one_of(value, enumeration.symbols.names()))?, out);
            }
            Kind::Array(items) => {
                let list = value.as_array().ok_or_else(wrong)?;
                write_count(list.len(), out);
                for (index, item) in list.iter().enumerate() {
                    self.write(*items, item, depth + 1)
                        .map_err(|error| within(&index.to_string(), &error))?;
                }
                write_end(list.len(), &mut self.out);
            }
            Kind::Map(values) => {
                let map = value.as_object().ok_or_else(wrong)?;
                write_count(map.len(), out);
                for (key, item) in map {
                    write_prefixed(key.as_bytes(), &mut self.out);
                    self.write(*values, item, depth + 1).map_err(|error| within(key, &error))?;
                }
                write_end(map.len(), &mut self.out);
            }
            Kind::Record(record) => {
                self.write_record(&record.fields, value.as_object().ok_or_else(wrong)?, depth)?;
            }
            Kind::Union(branches) => self.write_union(branches, value, depth)?,
        }
        Ok(())
    }

    fn write_record(
        &mut self,
        fields: &Members<Field>,
        values: &Map<String, Value>,
        depth: usize,
    ) -> Result<(), String> {
        if let Some(unknown) = values.keys().find(|name| fields.get(name).is_none()) {
            let known = list(fields.names());
            return Err(format!("unknown field {}; the fields are {known}", short(unknown)));
        }
        for field in &fields.list {
            let value = values.get(&field.name).or(field.default.as_ref().map(|default| &default.value));
            let value = value.ok_or_else(|| format!("field {} is missing", short(&field.name)))?;
            let was_default = self.is_default;
            self.is_default |= !values.contains_key(&field.name);
            let written = self.write(field.of, value, depth + 1);
            self.is_default = was_default;
            written.map_err(|error| within(&field.name, &error))?;
        }
        Ok(())
    }

    /// Writes the first branch that matches, or the branch named by `{"type": value}` as in Avro's JSON
    /// encoding.
    fn write_union(&mut self, branches: &[usize], value: &Value, depth: usize) -> Result<(), String> {
        let graph = self.graph;
        let tagged =
            value.as_object().filter(|object| object.len() == 1).and_then(|object| object.iter().next());
        let named = tagged.and_then(|(name, inner)| {
            let index = branches.iter().position(|branch| tag(&graph[*branch]) == name)?;
            Some((index, inner))
        });
        if let Some((index, inner)) = named {
            write_long(index as i64, &mut self.out);
            return self.write(branches[index], inner, depth + 1);
        }
        let start = self.out.len();
        // An error from inside a record or from a decimal is more useful than a report that no branch matched.
        let mut specific = None;
        for (index, branch) in branches.iter().enumerate() {
            write_long(index as i64, &mut self.out);
            match self.write(*branch, value, depth + 1) {
                Ok(()) => return Ok(()),
                Err(reason) if value.is_object() && matches!(graph[*branch].kind, Kind::Record(_)) => {
                    specific.get_or_insert(reason);
                }
                Err(reason) if !value.is_object() && graph[*branch].decimal_scale().is_some() => {
                    specific.get_or_insert(reason);
                }
                Err(_) => {}
            }
            self.steps_left = self.steps_left.saturating_sub((self.out.len() - start) / BYTES_PER_STEP);
            self.out.truncate(start);
        }
        let names = branches.iter().map(|branch| tag(&graph[*branch]));
        Err(specific.unwrap_or_else(|| not_one_of(value, names)))
    }
}

/// Returns the name that tags a union branch, such as `string` or a full name.
fn tag(of: &Type) -> &str {
    if of.decimal_scale().is_some() { "bytes" } else { of.full_name() }
}

/// Counts the value and all values nested in it.
fn count(value: &Value) -> usize {
    match value {
        Value::Array(list) => 1 + list.iter().map(count).sum::<usize>(),
        Value::Object(map) => 1 + map.values().map(count).sum::<usize>(),
        _ => 1,
    }
}

fn not_one_of<'a>(value: &Value, names: impl Iterator<Item = &'a str>) -> String {
    format!("{} is not one of {}", short(value), list(names))
}

/// Prefixes an error with the name of its field.
fn within(name: &str, error: &str) -> String {
    format!("{}: {error}", short(&name))
}

/// Parses a float. NaN and infinities are given as strings, as the decoder prints them.
fn float(value: &Value) -> Option<f64> {
    let named = value.as_str().filter(|text| ["NaN", "inf", "-inf"].contains(text));
    value.as_f64().or_else(|| named?.parse().ok())
}

/// Rounds to single precision. Returns `None` if a finite number would become infinite.
fn narrow(number: f64) -> Option<f32> {
    Some(number as f32).filter(|narrowed| narrowed.is_finite() || !number.is_finite())
}

fn bytes(value: &Value) -> Option<Vec<u8>> {
    match value {
        Value::String(text) => Some(text.clone().into_bytes()),
        value => STANDARD.decode(value.get("base64")?.as_str()?).ok(),
    }
}

fn default_bytes(value: &Value) -> Option<Vec<u8>> {
    value.as_str()?.chars().map(|character| u8::try_from(character).ok()).collect()
}

fn write_long(number: i64, out: &mut Vec<u8>) {
    let mut rest = ((number << 1) ^ (number >> 63)) as u64;
    while rest >= 0x80 {
        out.push((rest & 0x7f) as u8 | 0x80);
        rest >>= 7;
    }
    out.push(rest as u8);
}

fn write_count(count: usize, out: &mut Vec<u8>) {
    write_long(count as i64, out);
}

/// Terminates an array or map. If it is empty, its zero count is already the terminator.
fn write_end(count: usize, out: &mut Vec<u8>) {
    if count > 0 {
        write_long(0, out);
    }
}

fn write_prefixed(bytes: &[u8], out: &mut Vec<u8>) {
    write_count(bytes.len(), out);
    out.extend_from_slice(bytes);
}

fn write_fixed(bytes: &[u8], size: usize, out: &mut Vec<u8>) -> Result<(), String> {
    if bytes.len() != size {
        return Err(format!("{} bytes instead of {size}", bytes.len()));
    }
    out.extend_from_slice(bytes);
    Ok(())
}

fn write_decimal(value: &Value, scale: usize, of: &Type, out: &mut Vec<u8>) -> Result<(), String> {
    let size = if let Kind::Fixed(size) = of.kind { Some(size) } else { None };
    let text = value.as_str().map_or_else(|| short(value), str::to_owned);
    let digits = text.bytes().filter(u8::is_ascii_digit).skip_while(|digit| *digit == b'0');
    if value.is_f64() && digits.count() > EXACT_DIGITS_MAX {
        return Err(format!(
            "a number with more than {EXACT_DIGITS_MAX} significant digits may be rounded; give the decimal as a string"
        ));
    }
    let unfit = || format!("{} does not fit a decimal with scale {scale}", short(&text));
    let unscaled = unscaled(&text, scale).ok_or_else(unfit)?;
    if let Some(precision) = of.logical.as_ref().and_then(|logical| logical.precision)
        && unscaled.unsigned_abs().checked_ilog10().is_some_and(|log| log as usize >= precision)
    {
        return Err(format!("{} and precision {precision}", unfit()));
    }
    let bytes = twos_complement(unscaled, size).ok_or_else(unfit)?;
    match size {
        Some(_) => out.extend(bytes),
        None => write_prefixed(&bytes, out),
    }
    Ok(())
}

/// Parses a decimal and multiplies it by 10^`scale`.
fn unscaled(text: &str, scale: usize) -> Option<i128> {
    if !text.bytes().any(|byte| byte.is_ascii_digit()) {
        return None;
    }
    let (whole, rest) = text.split_once('.').unwrap_or((text, ""));
    if rest.len() > scale || scale > 38 || !rest.bytes().all(|digit| digit.is_ascii_digit()) {
        return None;
    }
    format!("{whole}{rest}{}", "0".repeat(scale - rest.len())).parse().ok()
}

/// Encodes a number as big-endian two's complement, in `size` bytes or else as few as possible.
fn twos_complement(unscaled: i128, size: Option<usize>) -> Option<Vec<u8>> {
    let all = unscaled.to_be_bytes();
    let filler = if unscaled < 0 { 0xff } else { 0 };
    let is_spare = |pair: &[u8]| pair[0] == filler && (pair[1] >= 0x80) == (unscaled < 0);
    let first = all.windows(2).take_while(|pair| is_spare(pair)).count();
    let needed = &all[first..];
    let missing = size.map_or(Some(0), |size| size.checked_sub(needed.len()))?;
    Some([vec![filler; missing], needed.to_vec()].concat())
}
