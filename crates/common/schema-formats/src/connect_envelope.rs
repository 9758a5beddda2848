//! Reads the envelope of Kafka Connect's JSON converter, `{"schema": …, "payload": …}`, with Connect's and Debezium's logical types.

use std::ops::ControlFlow;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;

use crate::connect::Logical;
use crate::json::Json;
use crate::json_schema::visit_parsed_json;
use crate::shape::{Member, Shape};
use crate::value::{Decimal, Event, Scalar, Visitor, unscaled};

/// Deeper values are JSON text.
const DEPTH_MAX: usize = 16;
/// The precision of a decimal that declares none.
const DEFAULT_PRECISION: usize = 38;

/// Ends a visit, with a reason unless the visitor has stopped.
type Flow = ControlFlow<Option<String>>;

/// Splits an envelope into its schema and its payload, or returns the value if it is none. The schema may be null.
#[expect(clippy::missing_errors_doc, reason = "`Err` returns the argument")]
pub fn open_envelope(json: Json) -> Result<(Json, Json), Json> {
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

/// The type of JSON that Kafka Connect has written.
#[derive(Debug)]
pub enum ConnectType {
    /// A value whose JSON needs no conversion.
    Plain(Shape),
    Float,
    Double,
    Bytes,
    Decimal {
        precision: usize,
        scale: usize,
    },
    Logical(Logical),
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
    #[must_use]
    pub fn of_field(schema: &Json, name: &str) -> Option<Self> {
        schema.get("fields")?.as_array()?.iter().find(|field| text(field, "field") == name).map(Self::of)
    }

    /// A type that it does not know is JSON text.
    #[must_use]
    pub fn of(schema: &Json) -> Self {
        Self::nested(schema, 0)
    }

    /// Returns the type of the payloads of a JSON Schema.
    #[must_use]
    pub fn of_shape(shape: &Shape) -> Self {
        match shape {
            Shape::Annotated(annotated) => match (&annotated.meant, annotated.unit_ns) {
                (Shape::Date, _) => Self::Logical(Logical::Date),
                (Shape::Time, Some(unit_ns)) => Self::Logical(Logical::Time { unit_ns }),
                (&Shape::Timestamp { is_local }, Some(unit_ns)) => {
                    Self::Logical(Logical::Timestamp { unit_ns, is_local })
                }
                (Shape::Decimal { .. }, _) => Self::Logical(Logical::VariableDecimal),
                _ => Self::Plain(Shape::Json),
            },
            Shape::List(items) => Self::Array(Self::of_shape(items).into()),
            Shape::Map(_, values) => Self::Map(Self::of_shape(values).into()),
            Shape::Struct(members) => {
                Self::Struct(members.iter().map(|it| (it.name.clone(), Self::of_shape(&it.shape))).collect())
            }
            _ => Self::Plain(Shape::Json),
        }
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
        match text(schema, "name") {
            "org.apache.kafka.connect.data.Decimal" => Some(Self::Decimal {
                precision: parameter("connect.decimal.precision").unwrap_or(DEFAULT_PRECISION),
                scale: parameter("scale")?,
            }),
            name => Logical::named(name).map(Self::Logical),
        }
    }

    #[must_use]
    pub fn shape(&self) -> Shape {
        match *self {
            Self::Plain(ref shape) => shape.clone(),
            Self::Float => Shape::Float,
            Self::Double => Shape::Double,
            Self::Bytes => Shape::Bytes,
            Self::Decimal { precision, scale } if precision >= scale.max(1) => {
                Shape::Decimal { precision, scale }
            }
            Self::Decimal { .. } => Shape::ANY_DECIMAL,
            Self::Logical(logical) => logical.shape(),
            Self::Array(ref items) => Shape::List(items.shape().into()),
            Self::Map(ref values) => Shape::Map(Shape::String.into(), values.shape().into()),
            Self::Struct(ref fields) => {
                Shape::Struct(fields.iter().map(|(name, of)| Member::new(name, of.shape())).collect())
            }
        }
    }

    /// Passes the typed values of a payload to `visitor`, until it stops. A value that does not match its type has that of its JSON.
    ///
    /// # Errors
    /// A number is too large.
    pub fn visit(&self, json: &Json, visitor: &mut dyn Visitor) -> Result<(), String> {
        self.walk(json, visitor).break_value().flatten().map_or(Ok(()), Err)
    }

    fn walk(&self, json: &Json, visitor: &mut dyn Visitor) -> Flow {
        match (self, json) {
            (Self::Array(of), Json::Array(items)) => {
                emit(visitor, Event::StartArray)?;
                items.iter().try_for_each(|item| of.walk(item, visitor))?;
                emit(visitor, Event::EndArray)
            }
            (Self::Map(_) | Self::Struct(_), Json::Object(members)) => {
                emit(visitor, Event::StartObject)?;
                for (position, (name, value)) in members.iter().enumerate() {
                    emit(visitor, Event::Key(name))?;
                    match self.member(name, position) {
                        Some(of) => of.walk(value, visitor)?,
                        None => walk_plain(value, visitor)?,
                    }
                }
                emit(visitor, Event::EndObject)
            }
            _ => match self.scalar(json, &mut Vec::new()) {
                Some(scalar) => emit(visitor, Event::Scalar(scalar)),
                None => walk_plain(json, visitor),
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
            (Self::Logical(Logical::VariableDecimal), _) => Scalar::Decimal(variable_decimal(json, bytes)?),
            (Self::Logical(logical), _) => logical.of_integer(json.as_i64()?)?,
            _ => return None,
        })
    }
}

/// Reads Debezium's decimal with a scale of its own. `bytes` receives its digits.
pub fn variable_decimal<'a>(json: &Json, bytes: &'a mut Vec<u8>) -> Option<Decimal<'a>> {
    let scale = json.get("scale")?.as_i64()?.try_into().ok()?;
    Decimal::new(decode(json.get("value")?, bytes)?, scale)
}

fn walk_plain(json: &Json, visitor: &mut dyn Visitor) -> Flow {
    let mut watched = Watched { visitor, has_stopped: false };
    match visit_parsed_json(json, &mut watched) {
        Ok(()) if watched.has_stopped => ControlFlow::Break(None),
        Ok(()) => ControlFlow::Continue(()),
        Err(error) => ControlFlow::Break(Some(error.0)),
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
