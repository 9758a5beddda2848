//! Encodes JSON as Avro. Only a fraction is ever rounded, to the nearest float; any other value is exact or refused.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;

use super::short::{list, short};
use super::types::{Field, Graph, Kind, Members, NESTING_MAX, Type};
use crate::json::Json;
use crate::source::JsonDialect;
use crate::value::decimal::Digits;

/// Work budget per input value; `SPARE_STEPS` adds some for fields that take their defaults. Union branches
/// are tried in turn, so a schema could otherwise cause unbounded work.
const STEPS_PER_VALUE: usize = 64;
const SPARE_STEPS: usize = 100_000;
/// Number of bytes discarded after a failed union branch that count as one step.
const BYTES_PER_STEP: usize = 1024;

type Written = Result<(), String>;

struct Encoder<'a> {
    graph: &'a Graph,
    out: Vec<u8>,
    bytes_max: usize,
    steps_left: usize,
    /// The reason encoding was aborted, once a limit has been reached.
    stopped: Option<String>,
    /// Whether the value is in the specification's encoding, as a field's default is. A decimal is then given as its bytes.
    is_standard: bool,
}

/// Fails if the value does not match the schema. The message names the field.
pub(super) fn encode(
    graph: &Graph,
    value: &Json,
    dialect: JsonDialect,
    bytes_max: usize,
) -> Result<Vec<u8>, String> {
    if graph.is_bare_bytes() {
        return bytes(value).ok_or_else(|| wrong(value, &graph[graph.root]));
    }
    let mut encoder = Encoder::new(graph, value, bytes_max);
    encoder.is_standard = dialect == JsonDialect::Standard;
    match encoder.write(graph.root, value, 0) {
        Ok(()) => Ok(encoder.out),
        Err(reason) => Err(encoder.stopped.unwrap_or(reason)),
    }
}

/// Returns the index of the branch that the JSON of a scalar is encoded with.
pub(super) fn scalar_branch(graph: &Graph, branches: &[usize], value: &Json) -> Option<usize> {
    Encoder::new(graph, value, 1 << 20).union(branches, value, 0).ok()
}

/// Returns the index of the branch with this name. A fixed decimal also goes by `bytes`.
pub(super) fn named_branch(graph: &Graph, branches: &[usize], name: &str) -> Option<usize> {
    let is_decimal = |at: &usize| name == "bytes" && graph[*at].decimal_scale().is_some();
    let exact = branches.iter().position(|at| graph[*at].full_name() == name);
    exact.or_else(|| branches.iter().position(is_decimal))
}

impl<'a> Encoder<'a> {
    fn new(graph: &'a Graph, value: &Json, bytes_max: usize) -> Self {
        let steps_left = count(value).saturating_mul(STEPS_PER_VALUE).saturating_add(SPARE_STEPS);
        Self { graph, out: Vec::new(), bytes_max, steps_left, stopped: None, is_standard: false }
    }

    /// Charges one step to the budget. After one failure, all later calls fail too.
    fn step(&mut self, of: &Type, depth: usize) -> Written {
        let reason = if self.out.len() > self.bytes_max {
            format!("the encoded value exceeds {} bytes", self.bytes_max)
        } else if self.steps_left == 0 {
            "the schema has too many nested unions to find a matching type".to_owned()
        } else if depth == NESTING_MAX && matches!(of.kind, Kind::Record(_) | Kind::Array(_) | Kind::Map(_)) {
            "values are nested too deeply".to_owned()
        } else {
            self.steps_left -= 1;
            return Ok(());
        };
        self.steps_left = 0;
        Err(self.stopped.get_or_insert(reason).clone())
    }

    fn write(&mut self, at: usize, value: &Json, depth: usize) -> Written {
        let of = &self.graph[at];
        self.step(of, depth)?;
        match (&of.kind, value) {
            (Kind::Union(branches), _) => self.union(branches, value, depth).map(drop),
            (Kind::Record(record), Json::Object(members)) => self.record(&record.fields, members, depth + 1),
            (Kind::Map(values), Json::Object(members)) => self.map(*values, members, depth + 1),
            (Kind::Array(items), Json::Array(list)) => self.array(*items, list, depth + 1),
            _ => self.scalar(of, value),
        }
    }

    fn scalar(&mut self, of: &Type, value: &Json) -> Written {
        let wrong = || wrong(value, of);
        let out = &mut self.out;
        if let (Some(scale), Json::Number(text) | Json::String(text), false) =
            (of.decimal_scale(), value, self.is_standard)
        {
            return write_decimal(text, scale, of, out);
        }
        match &of.kind {
            Kind::Null if *value == Json::Null => {}
            Kind::Boolean => out.push(u8::from(value.as_bool().ok_or_else(wrong)?)),
            Kind::Int => {
                let number = value.as_i64().and_then(|number| i32::try_from(number).ok());
                varint::write_zigzag(number.ok_or_else(wrong)?.into(), out);
            }
            Kind::Long => varint::write_zigzag(value.as_i64().ok_or_else(wrong)?, out),
            Kind::Float | Kind::Double => {
                let (number, is_exact) = match value.as_str().filter(|_| self.is_standard) {
                    Some("Infinity") => (f64::INFINITY, true),
                    Some("-Infinity") => (f64::NEG_INFINITY, true),
                    _ => float(value, of).ok_or_else(wrong)?,
                };
                let is_integer = matches!(value, Json::Number(text) if !text.contains(['.', 'e', 'E']));
                if is_integer && !is_exact && !self.is_standard {
                    return Err(format!("{} would lose digits as a {}", shown(value), of.full_name()));
                }
                match of.kind {
                    Kind::Float => out.extend((number as f32).to_le_bytes()),
                    _ => out.extend(number.to_le_bytes()),
                }
            }
            Kind::String => write_prefixed(value.as_str().ok_or_else(wrong)?.as_bytes(), out),
            Kind::Bytes => write_prefixed(&bytes(value).ok_or_else(wrong)?, out),
            Kind::Fixed(size) => write_fixed(&bytes(value).ok_or_else(wrong)?, *size, out)?,
            Kind::Enum(enumeration) => {
                let index = value.as_str().and_then(|symbol| enumeration.symbols.position(symbol));
                write_count(index.ok_or_else(|| not_one_of(value, enumeration.symbols.names()))?, out);
            }
            _ => return Err(wrong()),
        }
        Ok(())
    }

    fn array(&mut self, of: usize, items: &[Json], depth: usize) -> Written {
        write_count(items.len(), &mut self.out);
        for (index, item) in items.iter().enumerate() {
            self.write(of, item, depth).map_err(|error| within(&index.to_string(), &error))?;
        }
        write_end(items.len(), &mut self.out);
        Ok(())
    }

    fn map(&mut self, of: usize, members: &[(String, Json)], depth: usize) -> Written {
        write_count(members.len(), &mut self.out);
        for (key, item) in members {
            write_prefixed(key.as_bytes(), &mut self.out);
            self.write(of, item, depth).map_err(|error| within(key, &error))?;
        }
        write_end(members.len(), &mut self.out);
        Ok(())
    }

    fn record(&mut self, fields: &Members<Field>, members: &[(String, Json)], depth: usize) -> Written {
        let (mut given, was_standard) = (by_position(fields, members)?, self.is_standard);
        for (position, field) in fields.list.iter().enumerate() {
            let own = given.pop_if(|(at, _)| *at == position).map(|(_, value)| value);
            let value = own.or(field.default.as_ref().map(|default| &default.value));
            let value = value.ok_or_else(|| format!("field {} is missing", short(&field.name)))?;
            self.is_standard |= own.is_none();
            let written = self.write(field.of, value, depth);
            self.is_standard = was_standard;
            written.map_err(|error| within(&field.name, &error))?;
        }
        Ok(())
    }

    /// Writes the branch named by `{"type": value}`, as in Avro's JSON encoding, or else the first one that takes the
    /// value without converting it, or else the first one that takes it. Returns the branch's index.
    fn union(&mut self, branches: &[usize], value: &Json, depth: usize) -> Result<usize, String> {
        let graph = self.graph;
        if let Some([(name, inner)]) = value.as_object()
            && let Some(index) = named_branch(graph, branches, name)
        {
            write_count(index, &mut self.out);
            return self.write(branches[index], inner, depth).map(|()| index);
        }
        let (start, mut specific) = (self.out.len(), None);
        for index in self.trial_order(branches, value) {
            write_count(index, &mut self.out);
            match self.write(branches[index], value, depth) {
                Ok(()) => return Ok(index),
                Err(reason) if specific.is_none() && explains(&graph[branches[index]], value) => {
                    specific = Some(reason);
                }
                Err(_) => {}
            }
            self.steps_left = self.steps_left.saturating_sub((self.out.len() - start) / BYTES_PER_STEP);
            self.out.truncate(start);
        }
        Err(specific.unwrap_or_else(|| not_one_of(value, branches.iter().map(|at| graph[*at].full_name()))))
    }

    /// Puts the branches that would convert the value last, and of those a double before a float.
    fn trial_order(&mut self, branches: &[usize], value: &Json) -> Vec<usize> {
        self.steps_left = self.steps_left.saturating_sub(branches.len() / STEPS_PER_VALUE);
        let mut order: Vec<usize> = (0..branches.len()).collect();
        order.sort_by_cached_key(|index| {
            let of = &self.graph[branches[*index]];
            match (&of.kind, value) {
                _ if self.is_standard => 0,
                (Kind::Bytes | Kind::Fixed(_), Json::String(_)) => u8::from(of.decimal_scale().is_none()),
                (Kind::Double, _) if matches!(float(value, of), Some((_, false))) => 1,
                (Kind::Float, _) if matches!(float(value, of), Some((_, false))) => 2,
                _ => 0,
            }
        });
        order
    }
}

/// Returns the values with the positions of their fields, in descending order.
fn by_position<'a>(
    fields: &Members<Field>,
    members: &'a [(String, Json)],
) -> Result<Vec<(usize, &'a Json)>, String> {
    let mut given = Vec::new();
    for (name, value) in members {
        let unknown = || format!("unknown field {}; the fields are {}", short(name), list(fields.names()));
        given.push((fields.position(name).ok_or_else(unknown)?, value));
    }
    given.sort_unstable_by_key(|(position, _)| std::cmp::Reverse(*position));
    Ok(given)
}

/// Returns whether this branch's error is more useful than a report that no branch matched.
fn explains(of: &Type, value: &Json) -> bool {
    match value {
        Json::Object(_) => matches!(of.kind, Kind::Record(_)),
        Json::Number(_) if matches!(of.kind, Kind::Float | Kind::Double) => true,
        _ => of.decimal_scale().is_some(),
    }
}

/// Counts the value and all values nested in it.
fn count(value: &Json) -> usize {
    let (mut count, mut containers) = (1, vec![value]);
    while let Some(container) = containers.pop() {
        let members = container.as_object().unwrap_or_default().iter().map(|(_, member)| member);
        for inner in members.chain(container.as_array().unwrap_or_default()) {
            count += 1;
            containers.extend(matches!(inner, Json::Array(_) | Json::Object(_)).then_some(inner));
        }
    }
    count
}

/// Describes a value for an error, at a cost that does not depend on its size.
fn shown(value: &Json) -> String {
    match value {
        Json::Array(_) => "an array".to_owned(),
        Json::Object(_) => "an object".to_owned(),
        Json::String(text) => format!("{:?}", short(text)),
        Json::Number(digits) => short(digits),
        Json::Null | Json::Bool(_) => value.to_string(),
    }
}

fn wrong(value: &Json, of: &Type) -> String {
    let is_wide = value.as_str().is_some_and(|text| text.chars().any(|it| u8::try_from(it).is_err()));
    let hint = if is_wide && matches!(of.kind, Kind::Bytes | Kind::Fixed(_)) {
        r#": each character stands for one byte, so give other text as {"base64": "…"}"#
    } else {
        ""
    };
    format!("{} is not a valid {}{hint}", shown(value), of.full_name())
}

fn not_one_of<'a>(value: &Json, names: impl Iterator<Item = &'a str>) -> String {
    format!("{} is not one of {}", shown(value), list(names))
}

/// Prefixes an error with the name of its field.
fn within(name: &str, error: &str) -> String {
    format!("{}: {error}", short(&name))
}

/// Returns the nearest `float` or `double`, and whether it has the digits of the value. NaN and infinities are given as
/// strings, as the decoder prints them. Returns `None` if a finite number would become infinite.
fn float(value: &Json, of: &Type) -> Option<(f64, bool)> {
    let text = match value {
        Json::String(text) if matches!(&**text, "NaN" | "inf" | "-inf") => {
            return Some((text.parse().ok()?, true));
        }
        Json::Number(text) => text,
        _ => return None,
    };
    let (number, shortest) = match of.kind {
        Kind::Float => text.parse::<f32>().map(|number| (f64::from(number), format!("{number:e}"))).ok()?,
        _ => text.parse::<f64>().map(|number| (number, format!("{number:e}"))).ok()?,
    };
    let is_exact = Digits::parse(&shortest) == Digits::parse(text) || format!("{number:.0}") == *text;
    number.is_finite().then_some((number, is_exact))
}

/// A string has one character for each byte, as in Avro's JSON encoding.
fn bytes(value: &Json) -> Option<Vec<u8>> {
    match (value, value.as_object()) {
        (Json::String(text), _) => text.chars().map(|character| u8::try_from(character).ok()).collect(),
        (_, Some([(name, Json::String(text))])) if name == "base64" => STANDARD.decode(text).ok(),
        _ => None,
    }
}

fn write_count(count: usize, out: &mut Vec<u8>) {
    varint::write_zigzag(count as i64, out);
}

/// Terminates an array or map. If it is empty, its zero count is already the terminator.
fn write_end(count: usize, out: &mut Vec<u8>) {
    if count > 0 {
        varint::write_zigzag(0, out);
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

fn write_decimal(text: &str, scale: usize, of: &Type, out: &mut Vec<u8>) -> Written {
    let unfit = || format!("{} does not fit a decimal with scale {scale}", short(&text));
    let (bytes, digits) = Digits::parse(text).and_then(|number| number.unscaled(scale)).ok_or_else(unfit)?;
    if let Some(precision) = of.logical.as_ref().and_then(|logical| logical.precision)
        && digits > precision
    {
        return Err(format!("{} and precision {precision}", unfit()));
    }
    if let Kind::Fixed(size) = of.kind {
        let filler = if bytes[0] >= 0x80 { 0xff } else { 0 };
        out.extend(vec![filler; size.checked_sub(bytes.len()).ok_or_else(unfit)?]);
        out.extend(bytes);
    } else {
        write_prefixed(&bytes, out);
    }
    Ok(())
}
