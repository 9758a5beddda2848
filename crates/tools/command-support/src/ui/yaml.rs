//! Formats JSON values as YAML. Strings keep their JSON quotes, which are valid YAML, so that none is
//! mistaken for another type.

use serde_json::Value;

pub fn text(value: &Value) -> String {
    let mut out = String::new();
    write(value, 0, &mut out);
    out
}

fn write(value: &Value, depth: usize, out: &mut String) {
    let indent = "  ".repeat(depth);
    match value {
        Value::Object(fields) if !fields.is_empty() => {
            for (at, (name, field)) in fields.iter().enumerate() {
                // The first field of a list item goes on the same line as its dash.
                if at > 0 || !out.ends_with("- ") {
                    out.push_str(&indent);
                }
                out.push_str(&Value::from(name.as_str()).to_string());
                out.push(':');
                nested(field, depth + 1, out);
            }
        }
        Value::Array(items) if !items.is_empty() => {
            for item in items {
                out.push_str(&format!("{indent}- "));
                match item {
                    Value::Array(_) | Value::Object(_) if !is_empty(item) => write(item, depth + 1, out),
                    item => out.push_str(&format!("{item}\n")),
                }
            }
        }
        scalar => out.push_str(&format!("{indent}{scalar}\n")),
    }
}

fn nested(value: &Value, depth: usize, out: &mut String) {
    if matches!(value, Value::Array(_) | Value::Object(_)) && !is_empty(value) {
        out.push('\n');
        write(value, depth, out);
    } else {
        out.push_str(&format!(" {value}\n"));
    }
}

fn is_empty(value: &Value) -> bool {
    value.as_array().is_some_and(Vec::is_empty) || value.as_object().is_some_and(serde_json::Map::is_empty)
}

#[test]
fn lists_and_objects_are_indented() {
    let value = serde_json::json!({ "a": [{ "b": 1, "c": "x: y" }, 2], "d": {}, "e": { "f": null } });
    let expected = "\"a\":\n  - \"b\": 1\n    \"c\": \"x: y\"\n  - 2\n\"d\": {}\n\"e\":\n  \"f\": null\n";
    assert_eq!(text(&value), expected);
}
