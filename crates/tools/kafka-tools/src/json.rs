//! Reads JSON files and reports errors as Java's parser does.

use serde_json::Value;

use crate::throwable::Throwable;

const MAPPING: &str = "com.fasterxml.jackson.databind.JsonMappingException";

/// # Errors
/// The text is not JSON.
pub(crate) fn parse(text: &str) -> Result<Value, Throwable> {
    serde_json::from_str(text).map_err(|error| {
        if !error.is_eof() {
            return Throwable::new("com.fasterxml.jackson.core.JsonParseException", error.to_string());
        }
        let inside = if innermost(text) == Some('[') { "Array" } else { "Object" };
        let line = text.lines().count().max(1);
        let column = text.rsplit('\n').next().unwrap_or_default().chars().count() + 1;
        let message = format!(
            "Unexpected end-of-input within/between {inside} entries\n at [Source: REDACTED \
             (`StreamReadFeature.INCLUDE_SOURCE_IN_LOCATION` disabled); line: {line}, column: {column}]"
        );
        Throwable::new("com.fasterxml.jackson.core.io.JsonEOFException", message)
    })
}

/// Returns the innermost unclosed bracket.
fn innermost(text: &str) -> Option<char> {
    let mut open = Vec::new();
    let (mut is_text, mut is_escaped) = (false, false);
    for character in text.chars() {
        match character {
            _ if is_escaped => is_escaped = false,
            '\\' if is_text => is_escaped = true,
            '"' => is_text = !is_text,
            '{' | '[' if !is_text => open.push(character),
            '}' | ']' if !is_text => drop(open.pop()),
            _ => {}
        }
    }
    open.pop()
}

/// Returns a required field.
pub(crate) fn field<'a>(object: &'a Value, name: &str) -> Result<&'a Value, Throwable> {
    if !object.is_object() {
        return Err(Throwable::new(MAPPING, format!("Expected JSON object, received {object}")));
    }
    object.get(name).ok_or_else(|| Throwable::new(MAPPING, format!("No such field exists: `{name}`")))
}

/// Returns the items of an array.
pub(crate) fn items(value: &Value) -> Result<&[Value], Throwable> {
    let items = value.as_array().map(Vec::as_slice);
    items.ok_or_else(|| Throwable::new(MAPPING, format!("Expected JSON array, received {value}")))
}

pub(crate) fn text(value: &Value) -> Result<String, Throwable> {
    value.as_str().map(ToOwned::to_owned).ok_or_else(|| unexpected("String", value))
}

pub(crate) fn integer(value: &Value) -> Result<i32, Throwable> {
    value.as_i64().and_then(|number| i32::try_from(number).ok()).ok_or_else(|| unexpected("Integer", value))
}

pub(crate) fn long(value: &Value) -> Result<i64, Throwable> {
    value.as_i64().ok_or_else(|| unexpected("Long", value))
}

fn unexpected(expected: &str, value: &Value) -> Throwable {
    Throwable::new(MAPPING, format!("Expected `{expected}` value, received {value}"))
}

/// Checks that the file's version is 1 or absent.
pub(crate) fn check_version(file: &Value) -> Result<(), Throwable> {
    match file.get("version").map(integer).transpose()? {
        None | Some(1) => Ok(()),
        Some(other) => Err(operation_failed(format!("Not supported version field value {other}"))),
    }
}

/// Returns the exception that Java's tools throw for an invalid file.
pub(crate) fn operation_failed(message: impl Into<String>) -> Throwable {
    Throwable::new("org.apache.kafka.tools.AdminOperationException", message)
}

/// Like `parse`, for tools that report invalid JSON without details.
pub(crate) fn parse_or_refuse(text: &str) -> Result<Value, Throwable> {
    parse_or(text, "The input string is not a valid JSON")
}

/// Fails with Java's `message`, followed by the position and cause that Java omits.
pub(crate) fn parse_or(text: &str, message: &str) -> Result<Value, Throwable> {
    serde_json::from_str(text).map_err(|error| {
        let cause = error.to_string();
        let cause = match text.trim_start().as_bytes() {
            [] => "the file is empty",
            [b'`', ..] => "the file has a Markdown code fence",
            [b'/' | b'#', ..] => "JSON has no comments",
            _ => cause.rsplit_once(" at line ").map_or(&*cause, |(cause, _)| cause),
        };
        operation_failed(message).at(format!("line {}, column {}: {cause}", error.line(), error.column()))
    })
}

#[test]
fn invalid_json_names_its_position_and_cause() {
    let trace = |text| parse_or_refuse(text).unwrap_err().trace();
    assert!(trace("{\n\"a\":1,}").ends_with("not a valid JSON\n\tat line 2, column 7: trailing comma\n"));
    assert!(trace("```json\n{}").contains("code fence") && trace("").contains("is empty"));
}

#[test]
fn truncated_json_error_matches_jackson() {
    let message = |text| parse(text).unwrap_err().message().to_owned();
    assert!(message("{\"a\":").starts_with("Unexpected end-of-input within/between Object entries\n at ["));
    assert!(
        message("{\"a\":[").contains("Array entries") && message("{\"a\":[").ends_with("line: 1, column: 7]")
    );
    assert_eq!(
        integer(&parse("\"x\"").unwrap()).unwrap_err().message(),
        "Expected `Integer` value, received \"x\""
    );
}
