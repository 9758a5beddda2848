//! Avro (specification 1.12). Where the specification leaves a choice, this follows the Java library, which other registries use.
//!
//! Payloads are converted with the writer's schema alone: there are no container files and no reader schemas. In JSON, a
//! union is its bare value unless that is ambiguous, a decimal is a string, and bytes are `{"base64": …}` as elsewhere in `ottla`.

mod compare;
mod cursor;
mod decode;
mod defaults;
mod encode;
mod java;
mod layout;
mod name;
mod parse;
mod print;
mod report;
mod rules;
mod shape;
mod short;
mod standard;
mod types;
mod unions;
mod validate;

use self::print::Form;
pub(crate) use self::standard::Standard;
use self::types::Graph;
use crate::comparison::Comparison;
use crate::error::{PayloadError, SchemaError};
use crate::json::Json;
use crate::layout::Layout;
use crate::shape::{Expansion, Shape};
use crate::source::{Dependency, JsonDialect, Strictness};
use crate::value::Visitor;

#[derive(Debug)]
pub(crate) struct Schema(Graph);

impl Schema {
    pub(crate) fn parse(
        text: &str,
        dependencies: &[Dependency],
        strictness: Strictness,
    ) -> Result<Self, SchemaError> {
        parse::parse(text, dependencies, strictness).map(Self).map_err(SchemaError)
    }

    pub(crate) fn stored_text(&self) -> String {
        print::print(&self.0, self.0.root, Form::Stored)
    }

    pub(crate) fn normalized_text(&self) -> String {
        print::print(&self.0, self.0.root, Form::Normalized)
    }

    pub(crate) fn identity(&self) -> String {
        print::print(&self.0, self.0.root, Form::Identity)
    }

    pub(crate) fn resolved_text(&self) -> String {
        print::print(&self.0, self.0.root, Form::Resolved)
    }

    pub(crate) fn can_read(&self, writer: &Self) -> Comparison {
        match compare::compare(&self.0, &writer.0) {
            Ok(verdicts) => report::differences(&verdicts),
            Err(compare::TooComplex) => report::too_complex(&self.0),
        }
    }

    pub(crate) fn record_name(&self) -> Option<String> {
        self.0[self.0.root].named.as_ref().map(|named| named.full_name.clone())
    }

    pub(crate) fn layout(&self) -> Layout {
        layout::layout(&self.0)
    }

    pub(crate) fn shape(&self) -> Shape {
        shape::shape(&self.0, self.0.root, &mut Expansion::default())
    }

    pub(crate) fn validate(&self, payload: &[u8]) -> Result<(), PayloadError> {
        validate::validate(&self.0, payload).map_err(PayloadError)
    }

    pub(crate) fn visit(&self, payload: &[u8], visitor: &mut dyn Visitor) -> Result<(), PayloadError> {
        decode::visit(&self.0, payload, visitor).map_err(PayloadError)
    }

    pub(crate) fn encode_json(
        &self,
        json: &Json,
        dialect: JsonDialect,
        bytes_max: usize,
    ) -> Result<Vec<u8>, PayloadError> {
        encode::encode(&self.0, json, dialect, bytes_max).map_err(PayloadError)
    }
}

#[cfg(test)]
mod tests;
