mod compatibility;
mod conversion;
mod oracle;
mod parsing;
mod random;
mod validation;

use super::Schema;
use crate::error::PayloadError;
use crate::json::Json;
use crate::source::{Dependency, Format, Strictness};
use crate::value::JsonWriter;

#[track_caller]
fn parse(text: &str) -> Schema {
    Schema::parse(text, &[], Strictness::New).unwrap_or_else(|error| panic!("{error}\n{text:.2000}"))
}

#[track_caller]
fn refusal(text: &str) -> String {
    Schema::parse(text, &[], Strictness::New).expect_err(text).0
}

fn dependency(name: &str, text: &str) -> Dependency {
    Dependency { name: name.into(), text: text.into() }
}

/// Returns a record in its stored form. A field's type may be followed by further members, such as a default.
fn record(name: &str, fields: &[(impl AsRef<str>, impl AsRef<str>)]) -> String {
    let fields =
        fields.iter().map(|(name, of)| format!(r#"{{"name":"{}","type":{}}}"#, name.as_ref(), of.as_ref()));
    format!(r#"{{"type":"record","name":"{name}","fields":{}}}"#, array(fields))
}

fn array(items: impl IntoIterator<Item = String>) -> String {
    format!("[{}]", items.into_iter().collect::<Vec<_>>().join(","))
}

/// Runs a test with half of a serving thread's stack.
fn on_small_stack(test: fn()) {
    std::thread::Builder::new().stack_size(1 << 20).spawn(test).unwrap().join().unwrap();
}

impl Schema {
    fn encode(&self, value: &serde_json::Value) -> Result<Vec<u8>, PayloadError> {
        self.encode_json(&Json::parse(&value.to_string()).unwrap(), crate::JsonDialect::Readable, 128 << 20)
    }

    fn decode(&self, payload: &[u8]) -> Result<String, PayloadError> {
        let mut writer = JsonWriter::new(Format::Avro, usize::MAX);
        self.visit(payload, &mut writer).map(|()| writer.finish().text)
    }
}
