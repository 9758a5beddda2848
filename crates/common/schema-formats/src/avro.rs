//! Avro.
#![allow(unused)]
use crate::comparison::{Comparison, Policy};
use crate::error::{PayloadError, SchemaError};
use crate::source::{Dependency, Strictness};
#[derive(Debug)]
pub(crate) struct Schema;
impl Schema {
    pub(crate) fn parse(
        text: &str,
        dependencies: &[Dependency],
        strictness: Strictness,
    ) -> Result<Self, SchemaError> {
        unimplemented!()
    }
    pub(crate) fn stored_text(&self) -> String {
        unimplemented!()
    }
    pub(crate) fn normalized_text(&self) -> String {
        unimplemented!()
    }
    pub(crate) fn identity(&self) -> String {
        unimplemented!()
    }
    pub(crate) fn resolved_text(&self) -> String {
        unimplemented!()
    }
    pub(crate) fn can_read(&self, writer: &Self) -> Comparison {
        unimplemented!()
    }
    pub(crate) fn record_name(&self) -> Option<String> {
        unimplemented!()
    }
    pub(crate) fn validate(&self, payload: &[u8]) -> Result<(), PayloadError> {
        unimplemented!()
    }
    pub(crate) fn decode(&self, payload: &[u8]) -> Result<String, PayloadError> {
        unimplemented!()
    }
    pub(crate) fn encode(&self, value: &serde_json::Value) -> Result<Vec<u8>, PayloadError> {
        unimplemented!()
    }
}
