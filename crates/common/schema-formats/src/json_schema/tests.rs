mod compatibility;
mod limits;
mod oracle;
mod parsing;
mod patterns;
mod payloads;

use serde_json::{Value, json};

use super::*;

const DRAFT_4: &str = "http://json-schema.org/draft-04/schema#";
const DRAFT_2019: &str = "https://json-schema.org/draft/2019-09/schema";
const DRAFT_2020: &str = "https://json-schema.org/draft/2020-12/schema";

fn parse_with(schema: &Value, dependencies: &[(&str, Value)]) -> Result<Schema, SchemaError> {
    let dependency =
        |(name, text): &(&str, Value)| Dependency { name: (*name).into(), text: text.to_string().into() };
    Schema::parse(
        &schema.to_string(),
        &dependencies.iter().map(dependency).collect::<Vec<_>>(),
        Strictness::New,
    )
}

fn parse(schema: &Value) -> Schema {
    parse_with(schema, &[]).unwrap()
}

fn accepts(schema: &Schema, payload: &Value) -> bool {
    schema.validate(payload.to_string().as_bytes()).is_ok()
}

fn refusal(schema: &Schema, payload: &Value) -> String {
    schema.validate(payload.to_string().as_bytes()).unwrap_err().0
}

/// Returns the kinds of the differences under the strict policy.
fn differences(reader: &Value, writer: &Value) -> Vec<&'static str> {
    parse(reader).can_read(&parse(writer), Policy::Strict).errors.iter().map(|error| error.kind).collect()
}

/// Returns a schema of `length` definitions. `link` makes each from a reference to the next one.
fn chain(length: usize, link: impl Fn(Value) -> Value, last: Value) -> Value {
    let reference = |index: usize| json!({"$ref": format!("#/$defs/{index}")});
    let links = (0..length).map(|index| (index.to_string(), link(reference(index + 1))));
    let definitions: serde_json::Map<_, _> = links.chain([(length.to_string(), last)]).collect();
    json!({"$schema": DRAFT_2020, "$ref": "#/$defs/0", "$defs": definitions})
}
