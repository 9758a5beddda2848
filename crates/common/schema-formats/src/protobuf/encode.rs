//! Converts Protobuf's JSON mapping to a payload. Fields go by their `.proto` names or their JSON names.

use std::collections::HashSet;

use prost_reflect::prost::Message as _;
use prost_reflect::{DynamicMessage, Kind, MessageDescriptor};
use serde_json::{Map, Value};

use super::decode::is_well_known;
use super::types::{Message, Types};
use super::validate::validate;
use super::wire::{DEPTH_MAX, TOO_DEEP};
use crate::error::PayloadError;
use crate::json::Json;

/// Number of field names that an error lists.
const NAMES_LISTED_MAX: usize = 20;

pub(super) fn encode(types: &Types, message: &Message, json: &Json) -> Result<Vec<u8>, PayloadError> {
    let value =
        &to_value(json, 0).map_err(|problem| PayloadError(format!("{}: {problem}", message.name())))?;
    // `prost-reflect` would encode such an extension with the type of the other one, and panic.
    if let Some(name) = find_key(value, &types.shadowed_extensions()) {
        return Err(PayloadError(format!(
            "{name}: another extension has the same number: renumber one of them"
        )));
    }
    let payload = match DynamicMessage::deserialize(message.descriptor.clone(), value) {
        Ok(converted) => converted.encode_to_vec(),
        Err(error) => return Err(explain(&message.descriptor, value, message.name(), &error)),
    };
    // The conversion does not check required fields or nesting.
    validate(types, message, &payload)?;
    Ok(payload)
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

fn find_key<'a>(value: &'a Value, keys: &HashSet<String>) -> Option<&'a String> {
    match value {
        Value::Array(items) => items.iter().find_map(|item| find_key(item, keys)),
        Value::Object(members) => members
            .iter()
            .find_map(|(key, member)| if keys.contains(key) { Some(key) } else { find_key(member, keys) }),
        _ => None,
    }
}

fn conversion_error(message: &MessageDescriptor, value: &Value) -> Option<serde_json::Error> {
    DynamicMessage::deserialize(message.clone(), value).err()
}

/// Finds the field that caused `error`, which `prost-reflect` does not name, by converting the members one at a time.
fn explain(
    message: &MessageDescriptor,
    value: &Value,
    path: &str,
    error: &serde_json::Error,
) -> PayloadError {
    let members = value.as_object().filter(|_| !is_well_known(message.full_name()));
    for (name, member) in members.into_iter().flatten() {
        let alone = Value::Object(Map::from_iter([(name.clone(), member.clone())]));
        let Some(error) = conversion_error(message, &alone) else { continue };
        let path = format!("{path}.{name:.100}");
        let Some(field) = message.get_field_by_json_name(name).or_else(|| message.get_field_by_name(name))
        else {
            if message.get_extension_by_json_name(name).is_some() {
                return failure(&path, &error);
            }
            let names: Vec<_> =
                message.fields().take(NAMES_LISTED_MAX).map(|field| field.name().to_owned()).collect();
            let more = if message.fields().len() > names.len() { ", ..." } else { "" };
            return PayloadError(format!(
                "{path}: no such field; the fields are: {}{more}",
                names.join(", ")
            ));
        };
        let (kind, elements): (_, Vec<_>) = match (field.kind(), member) {
            (Kind::Message(entry), Value::Object(entries)) if field.is_map() => {
                let elements = entries.iter().map(|(key, value)| (format!("[{key:.100}]"), value));
                (entry.map_entry_value_field().kind(), elements.collect())
            }
            (kind, Value::Array(items)) if field.is_list() => {
                (kind, items.iter().enumerate().map(|(index, item)| (format!("[{index}]"), item)).collect())
            }
            _ if field.is_map() || field.is_list() => return failure(&path, &error),
            (kind, single) => (kind, vec![(String::new(), single)]),
        };
        let Kind::Message(inner) = kind else { return failure(&path, &error) };
        let explained = elements.into_iter().find_map(|(position, element)| {
            let error = conversion_error(&inner, element)?;
            Some(explain(&inner, element, &format!("{path}{position}"), &error))
        });
        return explained.unwrap_or_else(|| failure(&path, &error));
    }
    failure(path, error)
}

fn failure(path: &str, error: &serde_json::Error) -> PayloadError {
    PayloadError(format!("{path}: {:.200}", error.to_string()))
}
