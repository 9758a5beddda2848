//! Converts JSON text to values.

use values::decimal;
use values::json::{checked, unescape};

use super::Value;

/// Digits that every float keeps.
const FLOAT_DIGITS: usize = 15;

/// Parses the text as JSON, or returns `None` if it is not JSON.
pub(crate) fn parse(text: &str) -> Option<Value<'_>> {
    checked(text).map(value_of)
}

/// Converts valid JSON text without surrounding white space.
pub(crate) fn value_of(json: &str) -> Value<'_> {
    match json.as_bytes().first() {
        None | Some(b'n') => Value::Null,
        Some(b't') => Value::Bool(true),
        Some(b'f') => Value::Bool(false),
        Some(b'{' | b'[') => Value::Json(json.into()),
        Some(b'"') => Value::Text(unescape(json)),
        Some(_) => number(json),
    }
}

/// Converts the text of a number. It is a decimal if a float would change its digits.
pub(crate) fn number(text: &str) -> Value<'_> {
    match text.parse() {
        Ok(0) if text.starts_with('-') => return Value::Float(-0.0),
        Ok(number) => return Value::Int(number),
        Err(_) => {}
    }
    let Ok(float) = text.parse() else { return Value::Null };
    let is_float = text.len() <= FLOAT_DIGITS
        || !decimal::is_plain(text)
        || (text.contains('.') && decimal::compare_with_float(text, float).is_eq());
    if is_float { Value::Float(float) } else { Value::Decimal(text.into()) }
}

#[cfg(test)]
mod tests {
    use rand::rngs::StdRng;
    use rand::{RngExt as _, SeedableRng as _};

    use super::*;
    use values::json::{for_each_field, write_compact};

    #[test]
    fn damaged_documents_are_read_as_serde_json_reads_them() {
        let good = r#" {"a\u0062": [1, -0.5e+3, {"": []}, true, null], "c": "é\n\"\\\u00e9\t", "d": {}, "fff": 10} "#;
        let (mut random, mut valid) = (StdRng::seed_from_u64(1), 0);
        for _ in 0..20_000 {
            let mut chars: Vec<char> = good.chars().collect();
            let (at, others) = (random.random_range(0..chars.len()), b"{}[]:,\"\\ 01-.eu\n");
            let other = char::from(others[random.random_range(0..others.len())]);
            chars
                .splice(at..at + random.random_range(0..2), (random.random_range(0..4) > 0).then_some(other));
            let text = String::from_iter(chars);
            let is_valid = serde_json::from_str::<&serde_json::value::RawValue>(&text).is_ok();
            assert_eq!(
                (parse(&text).is_some(), for_each_field(&text, |_, _| {})),
                (is_valid, is_valid),
                "{text}"
            );
            let Ok(tree) = serde_json::from_str::<serde_json::Value>(&text) else { continue };
            for_each_field(&text, |name, json| match (value_of(json), tree.get(name).unwrap()) {
                (Value::Text(ours), serde_json::Value::String(theirs)) => assert_eq!(*ours, *theirs),
                (ours, theirs) => assert!(ours.is_number() || ours.to_json() == *theirs, "{text}"),
            });
            valid += 1;
        }
        assert!(valid > 2_000, "{valid}");
    }

    #[test]
    fn numbers_that_json_lacks_are_written_as_strings() {
        let mut out = String::new();
        write_compact(r#"{"a b": [NaN, -Infinity, "NaN"], "c": 1.50}"#, &mut out);
        assert_eq!(out, r#"{"a b":["NaN","-Infinity","NaN"],"c":1.50}"#);
    }
}
