//! Converts Protobuf's JSON mapping to a payload. Fields go by their `.proto` names or their JSON names.

use std::borrow::Cow;
use std::collections::{BTreeMap, HashSet};

use base64::engine::{DecodePaddingMode, GeneralPurpose, GeneralPurposeConfig};
use base64::{Engine as _, alphabet};
use prost_reflect::prost::Message as _;
use prost_reflect::prost_types::field_descriptor_proto::Type;
use prost_reflect::{DescriptorPool, DynamicMessage};
use serde_json::{Map, Value};

use super::decode::is_well_known;
use super::types::{Field, Message, NULL_VALUE, Types};
use super::validate::{PATH_NAMES_MAX, validate};
use super::wire::{DEPTH_MAX, Raw, TOO_DEEP, WireType, Writer};
use crate::error::PayloadError;
use crate::json::Json;

/// Number of field names that an error lists.
const NAMES_LISTED_MAX: usize = 20;

const BASE64: GeneralPurpose = GeneralPurpose::new(
    &alphabet::STANDARD,
    GeneralPurposeConfig::new()
        .with_decode_allow_trailing_bits(true)
        .with_decode_padding_mode(DecodePaddingMode::Indifferent),
);

pub(super) fn encode(types: &Types, message: &Message, json: &Json) -> Result<Vec<u8>, PayloadError> {
    let payload = Encoder(types).message(message, json, 0).map_err(|Failure { path, problem }| {
        let omitted = if path.len() > PATH_NAMES_MAX { ".(...)" } else { "" };
        let path: String = path.into_iter().take(PATH_NAMES_MAX).rev().collect();
        PayloadError(format!("{}{omitted}{path}: {problem}", message.name()))
    })?;
    // The conversion does not check required fields.
    validate(types, message, &payload)?;
    Ok(payload)
}

struct Failure {
    /// Steps such as `.name` and `[3]`, from the innermost outwards.
    path: Vec<String>,
    problem: String,
}

impl<T: Into<String>> From<T> for Failure {
    fn from(problem: T) -> Self {
        Self { path: Vec::new(), problem: problem.into() }
    }
}

impl Failure {
    fn within(mut self, step: String) -> Self {
        self.path.push(step);
        self
    }
}

/// One value, as [`Raw`] but with its bytes owned.
struct Encoded<'a> {
    bits: u64,
    bytes: Cow<'a, [u8]>,
}

impl Encoded<'_> {
    fn raw(&self) -> Raw<'_> {
        Raw { bits: self.bits, bytes: &self.bytes }
    }
}

struct Encoder<'a>(&'a Types);

impl Encoder<'_> {
    fn message(&self, message: &Message, json: &Json, depth: usize) -> Result<Vec<u8>, Failure> {
        if depth > DEPTH_MAX {
            return Err(TOO_DEEP.into());
        }
        let members = || json.as_object().ok_or("expected an object");
        match message.name() {
            "google.protobuf.Any" => self.any(json, members()?, depth),
            name if is_well_known(name) => Ok(well_known(name, json)?),
            _ => self.members(message, members()?.iter(), depth),
        }
    }

    fn members<'j>(
        &self,
        message: &Message,
        members: impl Iterator<Item = &'j (String, Json)>,
        depth: usize,
    ) -> Result<Vec<u8>, Failure> {
        let mut fields = BTreeMap::new();
        let mut oneofs = HashSet::new();
        for (name, json) in members {
            let field = message.member(name).ok_or_else(|| unknown_field(message, name))?;
            if *json == Json::Null && !self.takes_null(field) {
                continue;
            }
            if field.oneof.is_some_and(|oneof| !oneofs.insert(oneof)) {
                let oneof = message.oneof_name(field).unwrap_or_default();
                return Err(format!("multiple fields provided for oneof '{oneof}'").into());
            }
            fields.insert(field.number, (field, name, json));
        }
        let mut out = Writer::default();
        for (field, name, json) in fields.into_values() {
            self.field(&mut out, field, json, depth).map_err(|it| it.within(format!(".{name:.100}")))?;
        }
        Ok(out.0)
    }

    /// Returns whether `null` is a value of the field, and not its absence.
    fn takes_null(&self, field: &Field) -> bool {
        !field.is_repeated() && ["google.protobuf.Value", NULL_VALUE].contains(&&*self.0.type_name(field))
    }

    fn any(&self, json: &Json, members: &[(String, Json)], depth: usize) -> Result<Vec<u8>, Failure> {
        let mut out = Writer::default();
        if members.is_empty() {
            return Ok(out.0);
        }
        let url =
            json.get("@type").and_then(Json::as_str).ok_or("expected a type URL as the member @type")?;
        let message = url.rsplit_once('/').and_then(|(_, name)| self.0.message(name));
        let message = message.ok_or_else(|| format!("the schema does not define the type {url:.100}"))?;
        let value = if is_well_known(message.name()) {
            let value = json.get("value").filter(|_| members.len() == 2);
            self.message(message, value.ok_or("expected only the members @type and value")?, depth + 1)?
        } else {
            self.members(message, members.iter().filter(|(name, _)| name != "@type"), depth + 1)?
        };
        out.string(1, url);
        if !value.is_empty() {
            out.bytes(2, &value);
        }
        Ok(out.0)
    }

    fn field(&self, out: &mut Writer, field: &Field, json: &Json, depth: usize) -> Result<(), Failure> {
        if let Some((key, value)) = self.0.map_of(field) {
            for (name, json) in json.as_object().ok_or("expected an object")? {
                let entry = self.entry((key, name), (value, json), depth);
                out.bytes(field.number, &entry.map_err(|it| it.within(format!("[{name:.100}]")))?);
            }
            return Ok(());
        }
        let wire_type = WireType::of(field.kind);
        if !field.is_repeated() {
            let value = self.value(field, json, depth)?;
            let is_implied = value.raw() == Raw::default() && self.0.absent(field) == Raw::default();
            if field.has_presence || !is_implied {
                out.field(field.number, wire_type, value.raw());
            }
            return Ok(());
        }
        let mut packed = Writer::default();
        for (index, item) in json.as_array().ok_or("expected an array")?.iter().enumerate() {
            let value = self.value(field, item, depth).map_err(|it| it.within(format!("[{index}]")))?;
            if field.is_packed {
                packed.value(wire_type, value.raw());
            } else {
                out.field(field.number, wire_type, value.raw());
            }
        }
        if !packed.0.is_empty() {
            out.bytes(field.number, &packed.0);
        }
        Ok(())
    }

    fn entry(&self, key: (&Field, &str), value: (&Field, &Json), depth: usize) -> Result<Vec<u8>, Failure> {
        let (key_field, name) = key;
        let (value_field, json) = value;
        let key = match name.parse() {
            Ok(flag) if key_field.kind == Type::Bool => Json::Bool(flag),
            _ => name.into(),
        };
        let mut out = Writer::default();
        self.field(&mut out, key_field, &key, depth + 1)?;
        self.field(&mut out, value_field, json, depth + 1)?;
        Ok(out.0)
    }

    fn value<'j>(&self, field: &Field, json: &'j Json, depth: usize) -> Result<Encoded<'j>, Failure> {
        let types = self.0;
        if let Some(message) = types.message_of(field) {
            return Ok(Encoded { bits: 0, bytes: self.message(message, json, depth + 1)?.into() });
        }
        let value = match (field.kind, json) {
            (Type::String, Json::String(text)) => Some(Encoded { bits: 0, bytes: text.as_bytes().into() }),
            (Type::Bytes, Json::String(text)) => {
                let bytes = BASE64.decode(text.replace('-', "+").replace('_', "/"));
                Some(Encoded { bits: 0, bytes: bytes.map_err(|_| "expected bytes in base64")?.into() })
            }
            _ => self.bits(field, json).map(|bits| Encoded { bits, bytes: Cow::Borrowed(&[]) }),
        };
        value.ok_or_else(|| {
            format!("{:.100} is not a valid {}", json.to_string(), types.type_name(field)).into()
        })
    }

    fn bits(&self, field: &Field, json: &Json) -> Option<u64> {
        let integer = match (field.kind, json) {
            (Type::Bool, Json::Bool(value)) => return Some((*value).into()),
            (Type::Bool | Type::String | Type::Bytes, _) => return None,
            // Only a string can stand for infinity, so such a number is out of range.
            (Type::Float, Json::Number(text) | Json::String(text)) => {
                let float = text.parse::<f32>().ok().filter(|it| it.is_finite() || json.as_str().is_some());
                return float.map(|float| float.to_bits().into());
            }
            (Type::Double, Json::Number(text) | Json::String(text)) => {
                let float = text.parse::<f64>().ok().filter(|it| it.is_finite() || json.as_str().is_some());
                return float.map(f64::to_bits);
            }
            (Type::Enum, Json::Null) if *self.0.enums[field.target].name == *NULL_VALUE => 0,
            (Type::Enum, Json::String(name)) => self.0.enums[field.target].number(name)?.into(),
            (_, Json::String(text)) => text.parse().ok()?,
            (_, Json::Number(text)) => {
                let number = number(text)?;
                let whole =
                    || number.as_f64().filter(|float| float.fract() == 0.0).map(|float| float as i128);
                number.as_number()?.as_i128().or_else(whole)?
            }
            _ => return None,
        };
        Raw::of_integer(field.kind, integer).map(|raw| raw.bits)
    }
}

fn unknown_field(message: &Message, name: &str) -> Failure {
    let names: Vec<_> = message.own_fields().take(NAMES_LISTED_MAX).map(|field| &*field.name).collect();
    let more = if message.own_fields().count() > names.len() { ", ..." } else { "" };
    let problem = format!("no such field; the fields are: {}{more}", names.join(", "));
    Failure::from(problem).within(format!(".{name:.100}"))
}

/// Encodes a message that has a JSON form of its own, such as a `Timestamp`.
fn well_known(name: &str, json: &Json) -> Result<Vec<u8>, String> {
    let descriptor = DescriptorPool::global().get_message_by_name(name).ok_or("the type is unknown")?;
    let message = DynamicMessage::deserialize(descriptor, to_value(json, 0)?);
    Ok(message.map_err(|error| format!("{:.200}", error.to_string()))?.encode_to_vec())
}

/// Converts the tree for `prost-reflect`. The parser of `serde_json` could be off by one in the last place of a float.
fn to_value(json: &Json, depth: usize) -> Result<Value, String> {
    // A message in a repeated field is two levels of JSON.
    if depth > 2 * DEPTH_MAX + 2 {
        return Err(TOO_DEEP.to_owned());
    }
    Ok(match json {
        Json::Null => Value::Null,
        Json::Bool(value) => Value::Bool(*value),
        Json::Number(text) => number(text).ok_or_else(|| format!("{text:.100} is out of range"))?,
        Json::String(text) => Value::String(text.clone()),
        Json::Array(items) => items.iter().map(|item| to_value(item, depth + 1)).collect::<Result<_, _>>()?,
        Json::Object(members) => {
            let mut object = Map::new();
            for (name, member) in members {
                object.insert(name.clone(), to_value(member, depth + 1)?);
            }
            Value::Object(object)
        }
    })
}

fn number(text: &str) -> Option<Value> {
    let float = text.parse::<f64>().ok().filter(|float| float.is_finite())?;
    match text.strip_suffix(".0").unwrap_or(text).parse::<i128>() {
        // As a float, an integer just beyond 64 bits would be saturated to fit an integer field.
        Ok(integer) if integer != 0 && (i64::MIN as f64..=u64::MAX as f64).contains(&float) => {
            i64::try_from(integer).map(Value::from).or_else(|_| u64::try_from(integer).map(Value::from)).ok()
        }
        Ok(0) if float.is_sign_positive() => Some(0.into()),
        _ => Some(float.into()),
    }
}
