//! Reads the envelope of Kafka Connect's JSON converter, `{"schema": …, "payload": …}`, with Connect's and Debezium's logical types.

use std::ops::ControlFlow;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use schema_formats::json::Json;
use schema_formats::shape::{Member, Shape};
use schema_formats::value::{Decimal, Event, Scalar, Visitor};
use schema_formats::visit_parsed_json;

use crate::schema::DECIMAL_DIGITS_MAX;

/// Deeper values are JSON text.
const DEPTH_MAX: usize = 16;
const MILLI_NS: i64 = 1_000_000;
const MICRO_NS: i64 = 1_000;

/// Ends a visit, with a reason unless the visitor has stopped.
type Flow = ControlFlow<Option<String>>;

/// Splits an envelope into its schema and its payload, or returns the value if it is none. The schema may be null.
pub(crate) fn open_envelope(json: Json) -> Result<(Json, Json), Json> {
    let is_schema = |schema: &Json| *schema == Json::Null || schema.get("type").is_some();
    let is_envelope = json.as_object().is_some_and(|members| members.len() == 2)
        && json.get("schema").is_some_and(is_schema)
        && json.get("payload").is_some();
    match json {
        Json::Object(mut members) if is_envelope => {
            members.sort_by_key(|(name, _)| name == "payload");
            let mut next = || members.pop().map_or(Json::Null, |(_, value)| value);
            let payload = next();
            Ok((next(), payload))
        }
        other => Err(other),
    }
}

#[derive(Debug)]
pub(crate) enum ConnectType {
    /// A value whose JSON needs no conversion.
    Plain(Shape),
    Float,
    Double,
    Bytes,
    Decimal {
        precision: usize,
        scale: usize,
    },
    /// A decimal whose every value has its own scale.
    VariableDecimal,
    Date,
    Time {
        unit_ns: i64,
    },
    Timestamp {
        unit_ns: i64,
        is_local: bool,
    },
    /// Text as in RFC 3339.
    ZonedTimestamp,
    Array(Box<Self>),
    /// With strings as keys.
    Map(Box<Self>),
    Struct(Vec<(String, Self)>),
}

fn text<'a>(json: &'a Json, name: &str) -> &'a str {
    json.get(name).and_then(Json::as_str).unwrap_or_default()
}

impl ConnectType {
    /// Returns the type of a struct's field.
    pub(crate) fn of_field(schema: &Json, name: &str) -> Option<Self> {
        schema.get("fields")?.as_array()?.iter().find(|field| text(field, "field") == name).map(Self::of)
    }

    /// A type that it does not know is JSON text.
    pub(crate) fn of(schema: &Json) -> Self {
        Self::nested(schema, 0)
    }

    fn nested(schema: &Json, depth: usize) -> Self {
        let inner = |name| Box::new(Self::nested(schema.get(name).unwrap_or(&Json::Null), depth + 1));
        let fields = schema.get("fields").and_then(Json::as_array).unwrap_or_default();
        Self::logical(schema).unwrap_or_else(|| match text(schema, "type") {
            "boolean" => Self::Plain(Shape::Boolean),
            "int8" | "int16" | "int32" => Self::Plain(Shape::Int),
            "int64" => Self::Plain(Shape::Long),
            "string" => Self::Plain(Shape::String),
            "float" => Self::Float,
            "double" => Self::Double,
            "bytes" => Self::Bytes,
            _ if depth >= DEPTH_MAX => Self::Plain(Shape::Json),
            "array" => Self::Array(inner("items")),
            "map" if schema.get("keys").is_some_and(|keys| text(keys, "type") == "string") => {
                Self::Map(inner("values"))
            }
            "struct" if !fields.is_empty() => Self::Struct(
                fields.iter().map(|it| (text(it, "field").to_owned(), Self::nested(it, depth + 1))).collect(),
            ),
            _ => Self::Plain(Shape::Json),
        })
    }

    fn logical(schema: &Json) -> Option<Self> {
        let parameter = |name| text(schema.get("parameters")?, name).parse::<usize>().ok();
        Some(match text(schema, "name") {
            "org.apache.kafka.connect.data.Decimal" => Self::Decimal {
                precision: parameter("connect.decimal.precision").unwrap_or(DECIMAL_DIGITS_MAX),
                scale: parameter("scale")?,
            },
            "io.debezium.data.VariableScaleDecimal" => Self::VariableDecimal,
            "io.debezium.data.Uuid" => Self::Plain(Shape::Uuid),
            "org.apache.kafka.connect.data.Date" | "io.debezium.time.Date" => Self::Date,
            "org.apache.kafka.connect.data.Time" | "io.debezium.time.Time" => {
                Self::Time { unit_ns: MILLI_NS }
            }
            "io.debezium.time.MicroTime" => Self::Time { unit_ns: MICRO_NS },
            "io.debezium.time.NanoTime" => Self::Time { unit_ns: 1 },
            "org.apache.kafka.connect.data.Timestamp" => {
                Self::Timestamp { unit_ns: MILLI_NS, is_local: false }
            }
            "io.debezium.time.Timestamp" => Self::Timestamp { unit_ns: MILLI_NS, is_local: true },
            "io.debezium.time.MicroTimestamp" => Self::Timestamp { unit_ns: MICRO_NS, is_local: true },
            "io.debezium.time.NanoTimestamp" => Self::Timestamp { unit_ns: 1, is_local: true },
            "io.debezium.time.ZonedTimestamp" => Self::ZonedTimestamp,
            _ => return None,
        })
    }

    pub(crate) fn shape(&self) -> Shape {
        match *self {
            Self::Plain(ref shape) => shape.clone(),
            Self::Float => Shape::Float,
            Self::Double => Shape::Double,
            Self::Bytes => Shape::Bytes,
            Self::Decimal { precision, scale } if precision >= scale.max(1) => {
                Shape::Decimal { precision, scale }
            }
            Self::Decimal { .. } | Self::VariableDecimal => Shape::String,
            Self::Date => Shape::Date,
            Self::Time { .. } => Shape::Time,
            Self::Timestamp { is_local, .. } => Shape::Timestamp { is_local },
            Self::ZonedTimestamp => Shape::Timestamp { is_local: false },
            Self::Array(ref items) => Shape::List(items.shape().into()),
            Self::Map(ref values) => Shape::Map(Shape::String.into(), values.shape().into()),
            Self::Struct(ref fields) => {
                Shape::Struct(fields.iter().map(|(name, of)| Member::new(name, of.shape())).collect())
            }
        }
    }

    /// Passes the typed values of a payload to `visitor`, until it stops.
    pub(crate) fn visit(&self, json: &Json, visitor: &mut dyn Visitor) -> Result<(), String> {
        self.walk("value", json, visitor).break_value().flatten().map_or(Ok(()), Err)
    }

    fn walk(&self, name: &str, json: &Json, visitor: &mut dyn Visitor) -> Flow {
        let invalid =
            |name: &str| ControlFlow::Break(Some(format!("field {name} does not match its Connect schema")));
        match (self, json) {
            (Self::Plain(_), _) | (_, Json::Null) => {
                let mut watched = Watched { visitor, has_stopped: false };
                match visit_parsed_json(json, &mut watched) {
                    Ok(()) if watched.has_stopped => ControlFlow::Break(None),
                    Ok(()) => ControlFlow::Continue(()),
                    Err(_) => invalid(name),
                }
            }
            (Self::Array(of), Json::Array(items)) => {
                emit(visitor, Event::StartArray)?;
                items.iter().try_for_each(|item| of.walk(name, item, visitor))?;
                emit(visitor, Event::EndArray)
            }
            (Self::Map(_) | Self::Struct(_), Json::Object(members)) => {
                emit(visitor, Event::StartObject)?;
                for (position, (name, value)) in members.iter().enumerate() {
                    let Some(of) = self.member(name, position) else { return invalid(name) };
                    emit(visitor, Event::Key(name))?;
                    of.walk(name, value, visitor)?;
                }
                emit(visitor, Event::EndObject)
            }
            _ => match self.scalar(json, &mut Vec::new()) {
                Some(scalar) => emit(visitor, Event::Scalar(scalar)),
                None => invalid(name),
            },
        }
    }

    /// Returns the type of a member, which is usually at the position `guess`.
    fn member(&self, name: &str, guess: usize) -> Option<&Self> {
        match self {
            Self::Map(values) => Some(values),
            Self::Struct(fields) => {
                fields.get(guess).into_iter().chain(fields).find(|(known, _)| known == name).map(|(_, of)| of)
            }
            _ => None,
        }
    }

    fn scalar<'a>(&self, json: &Json, bytes: &'a mut Vec<u8>) -> Option<Scalar<'a>> {
        Some(match (self, json) {
            // NaN and the infinities are strings.
            (Self::Float, Json::Number(text) | Json::String(text)) => Scalar::Float(text.parse().ok()?),
            (Self::Double, Json::Number(text) | Json::String(text)) => Scalar::Double(text.parse().ok()?),
            (Self::Bytes, _) => Scalar::Bytes(decode(json, bytes)?),
            (Self::Decimal { scale, .. }, Json::Number(digits)) => {
                bytes.extend(unscaled(digits, *scale)?.to_be_bytes());
                Scalar::Decimal(Decimal::new(bytes, *scale)?)
            }
            (Self::Decimal { scale, .. }, _) => Scalar::Decimal(Decimal::new(decode(json, bytes)?, *scale)?),
            (Self::VariableDecimal, _) => {
                let scale = json.get("scale")?.as_i64()?.try_into().ok()?;
                Scalar::Decimal(Decimal::new(decode(json.get("value")?, bytes)?, scale)?)
            }
            (Self::Date, _) => Scalar::Date(json.as_i64()?.try_into().ok()?),
            (Self::Time { unit_ns }, _) => Scalar::TimeOfDay { count: json.as_i64()?, unit_ns: *unit_ns },
            (Self::Timestamp { unit_ns, .. }, _) => {
                Scalar::Timestamp { count: json.as_i64()?.into(), unit_ns: *unit_ns }
            }
            (Self::ZonedTimestamp, Json::String(text)) => {
                let micros = chrono::DateTime::parse_from_rfc3339(text).ok()?.timestamp_micros();
                Scalar::Timestamp { count: micros.into(), unit_ns: MICRO_NS }
            }
            _ => return None,
        })
    }
}

/// Notes whether a visitor has stopped.
struct Watched<'a> {
    visitor: &'a mut dyn Visitor,
    has_stopped: bool,
}

impl Visitor for Watched<'_> {
    fn visit(&mut self, event: Event<'_>) -> ControlFlow<()> {
        self.visitor.visit(event).map_break(|()| self.has_stopped = true)
    }
}

fn emit(visitor: &mut dyn Visitor, event: Event<'_>) -> Flow {
    visitor.visit(event).map_break(|()| None)
}

fn decode<'a>(json: &Json, bytes: &'a mut Vec<u8>) -> Option<&'a [u8]> {
    STANDARD.decode_vec(json.as_str()?, bytes).ok().map(|()| &bytes[..])
}

/// Returns a JSON number times 10^`scale`, for the converter's `decimal.format=NUMERIC`, unless that has a fraction.
fn unscaled(number: &str, scale: usize) -> Option<i128> {
    let (mantissa, exponent) = number.split_once(['e', 'E']).unwrap_or((number, "0"));
    let (whole, fraction) = mantissa.split_once('.').unwrap_or((mantissa, ""));
    let fraction = fraction.trim_end_matches('0');
    let shift = i128::from(exponent.parse::<i32>().ok()?) + scale as i128 - fraction.len() as i128;
    [whole, fraction].concat().parse::<i128>().ok()?.checked_mul(10_i128.checked_pow(shift.try_into().ok()?)?)
}

#[test]
fn a_numeric_decimal_is_scaled_exactly_or_refused() {
    let scaled = ["-0.5", "12.300", "1E+3", "1.234", "1e40"].map(|number| unscaled(number, 2));
    assert_eq!(scaled, [Some(-50), Some(1_230), Some(100_000), None, None]);
}
