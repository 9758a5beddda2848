//! Tests of the Protobuf format. `tests/verdicts.rs` also compares it with Confluent's answers.

mod compatibility;
mod confluent;
mod limits;
mod payloads;
mod texts;

use super::Schema;
use crate::error::SchemaError;
use crate::source::{Dependency, Strictness};

const OPTIONS: &str = include_str!("../../tests/data/protobuf/options.proto");
const ORDER: &str = include_str!("../../tests/data/protobuf/order.proto");
const LEGACY: &str = include_str!("../../tests/data/protobuf/legacy.proto");

fn parse_with(text: &str, files: &[(&str, &str)]) -> Result<Schema, SchemaError> {
    let dependency = |(name, text): &(&str, &str)| Dependency { name: (*name).into(), text: (*text).into() };
    Schema::parse(text, &files.iter().map(dependency).collect::<Vec<_>>(), Strictness::New)
}

fn parse(text: &str) -> Schema {
    parse_with(text, &[("options.proto", OPTIONS)]).unwrap_or_else(|error| panic!("{error}\n{text}"))
}

fn proto3(declarations: &str) -> String {
    format!("syntax = \"proto3\"; {declarations}")
}

#[track_caller]
fn assert_refused(text: &str, expected: &str) {
    let Err(SchemaError(error)) = parse_with(text, &[]) else { panic!("accepted, expected: {expected}") };
    assert!(error.contains(expected) && error.len() < 1000, "{error}");
}

impl Schema {
    fn encode(&self, path: &[u32], value: &serde_json::Value) -> Result<Vec<u8>, crate::PayloadError> {
        self.encode_json(path, &crate::json::Json::parse(&value.to_string()).unwrap())
    }

    fn decode(&self, path: &[u32], payload: &[u8]) -> Result<String, crate::PayloadError> {
        let mut writer = crate::value::JsonWriter::new(crate::Format::Protobuf, usize::MAX);
        self.visit(path, payload, &mut writer).map(|()| writer.finish().text)
    }
}
