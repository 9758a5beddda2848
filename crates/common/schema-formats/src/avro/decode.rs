//! Visits the values of a payload, with fields in schema order.

use super::cursor::{Cursor, Malformed};
use super::layout::value_type;
use super::types::{Field, Graph, Kind, Type};
use super::unions;
use super::validate::validate;
use crate::connect::Logical;
use crate::layout::ValueType;
use crate::value::{Decimal, Event, Halt, Scalar, Visitor, Walked, emit, outcome};

struct Decoder<'a> {
    graph: &'a Graph,
    input: Cursor<'a>,
    visitor: &'a mut dyn Visitor,
}

/// Fails before the first event if the bytes were not written with this schema.
pub(super) fn visit(graph: &Graph, bytes: &[u8], visitor: &mut dyn Visitor) -> Result<(), String> {
    if graph.is_bare_bytes() {
        return outcome(emit(visitor, Event::Scalar(Scalar::Bytes(bytes))));
    }
    // This also bounds the depth and the number of the values.
    validate(graph, bytes)?;
    outcome(Decoder { graph, input: Cursor::new(bytes), visitor }.value(graph.root))
}

impl From<Malformed> for Halt {
    fn from(malformed: Malformed) -> Self {
        Self::Invalid(malformed.to_string())
    }
}

impl<'a> Decoder<'a> {
    fn value(&mut self, at: usize) -> Walked {
        let graph = self.graph;
        // A branch is never a union itself.
        let of = match &graph[at].kind {
            Kind::Union(branches) => self.branch(at, branches)?,
            _ => &graph[at],
        };
        match &of.kind {
            Kind::Record(record) => {
                if of.connect == Some(Logical::VariableDecimal) {
                    self.variable_decimal(&record.fields.list)?;
                }
                self.record(&record.fields.list)
            }
            Kind::Array(items) => self.blocks(*items, false),
            Kind::Map(values) => self.blocks(*values, true),
            _ => self.scalar(of),
        }
    }

    fn mark(&mut self, event: &Event<'_>) -> Walked {
        emit(self.visitor, *event)
    }

    fn branch(&mut self, union: usize, branches: &[usize]) -> Result<&'a Type, Halt> {
        let graph = self.graph;
        let number = self.input.long()?;
        let index = usize::try_from(number).ok().filter(|index| *index < branches.len());
        let index = index.ok_or(Malformed::UnionIndex(number))?;
        let (of, mut ahead) = (&graph[branches[index]], self.input.clone());
        let is_ambiguous = match &of.kind {
            Kind::Null | Kind::Boolean | Kind::Array(_) => false,
            Kind::Record(_) => unions::is_record_ambiguous(graph, union, index),
            Kind::Map(_) => unions::is_map_ambiguous(graph, branches, index, only_key(&mut ahead)?),
            _ => unions::is_scalar_ambiguous(graph, branches, index, read_scalar(&mut ahead, of)?),
        };
        self.mark(&Event::Branch { name: of.full_name(), is_ambiguous })?;
        Ok(of)
    }

    fn scalar(&mut self, of: &'a Type) -> Walked {
        let scalar = read_scalar(&mut self.input, of)?;
        self.mark(&Event::Scalar(scalar))
    }

    /// Marks the number that the next record stands for, if it has the fields that Debezium gives it.
    fn variable_decimal(&mut self, fields: &[Field]) -> Walked {
        let [scale, value] = fields else { return Ok(()) };
        let (Kind::Int, Kind::Bytes) = (&self.graph[scale.of].kind, &self.graph[value.of].kind) else {
            return Ok(());
        };
        let mut ahead = self.input.clone();
        let scale = usize::try_from(ahead.long()?).ok();
        let unscaled = ahead.prefixed()?;
        let number = scale.and_then(|scale| Decimal::new(unscaled, scale));
        number.map_or(Ok(()), |number| self.mark(&Event::Meaning(Scalar::Decimal(number))))
    }

    fn record(&mut self, fields: &[Field]) -> Walked {
        self.mark(&Event::StartObject)?;
        for field in fields {
            self.mark(&Event::Key(&field.name))?;
            self.value(field.of)?;
        }
        self.mark(&Event::EndObject)
    }

    fn blocks(&mut self, of: usize, has_keys: bool) -> Walked {
        self.mark(if has_keys { &Event::StartObject } else { &Event::StartArray })?;
        while let count @ 1.. = block_count(&mut self.input)? {
            for _ in 0..count {
                if has_keys {
                    self.key()?;
                }
                self.value(of)?;
            }
        }
        self.mark(if has_keys { &Event::EndObject } else { &Event::EndArray })
    }

    fn key(&mut self) -> Walked {
        let key = read_string(&mut self.input)?;
        self.mark(&Event::Key(key))
    }
}

/// Reads the start of a block of an array or map. A negative count is followed by the block's size in bytes.
fn block_count(input: &mut Cursor<'_>) -> Result<u64, Malformed> {
    let count = input.long()?;
    if count < 0 {
        input.long()?;
    }
    Ok(count.unsigned_abs())
}

/// Returns the key of a map whose first block has one entry.
fn only_key<'a>(input: &mut Cursor<'a>) -> Result<Option<&'a str>, Malformed> {
    (block_count(input)? == 1).then(|| read_string(input)).transpose()
}

fn read_string<'a>(input: &mut Cursor<'a>) -> Result<&'a str, Malformed> {
    str::from_utf8(input.prefixed()?).map_err(|_| Malformed::Utf8)
}

fn read_scalar<'a>(input: &mut Cursor<'a>, of: &'a Type) -> Result<Scalar<'a>, Malformed> {
    let binary = |bytes: &'a [u8]| {
        let decimal = of.decimal_scale().and_then(|scale| Decimal::new(bytes, scale));
        decimal.map_or(Scalar::Bytes(bytes), Scalar::Decimal)
    };
    Ok(match &of.kind {
        Kind::Boolean => Scalar::Bool(input.take(1)? != [0]),
        Kind::Int | Kind::Long => match (value_type(of), input.long()?) {
            (ValueType::Date, days) => Scalar::Date(days as i32),
            (ValueType::TimeOfDay { unit_ns }, count) => Scalar::TimeOfDay { count, unit_ns },
            (ValueType::Timestamp { unit_ns }, count) => Scalar::Timestamp { count: count.into(), unit_ns },
            (_, count) if let Some(time) = of.connect.and_then(|logical| logical.of_integer(count)) => time,
            (_, number) if matches!(of.kind, Kind::Int) => Scalar::Int(number),
            (_, number) => Scalar::Long(number.into()),
        },
        Kind::Float => Scalar::Float(f32::from_le_bytes(input.array()?)),
        Kind::Double => Scalar::Double(f64::from_le_bytes(input.array()?)),
        Kind::Bytes => binary(input.prefixed()?),
        Kind::Fixed(size) => binary(input.take(*size)?),
        Kind::String => Scalar::String(read_string(input)?),
        Kind::Enum(enumeration) => {
            let index = input.long()?;
            let symbol = usize::try_from(index).ok().and_then(|index| enumeration.symbols.list.get(index));
            Scalar::String(symbol.ok_or(Malformed::EnumIndex(index))?)
        }
        Kind::Null | Kind::Record(_) | Kind::Array(_) | Kind::Map(_) | Kind::Union(_) => Scalar::Null,
    })
}
