//! Protobuf.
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
    pub(crate) fn serialized(&self) -> String {
        unimplemented!()
    }
    pub(crate) fn text_without_extensions(&self) -> String {
        unimplemented!()
    }
    pub(crate) fn can_read(&self, writer: &Self) -> Comparison {
        unimplemented!()
    }
    pub(crate) fn record_name(&self, message_path: &[u32]) -> Option<String> {
        unimplemented!()
    }
    pub(crate) fn message_path(&self, name: Option<&str>) -> Result<Vec<u32>, SchemaError> {
        unimplemented!()
    }
    pub(crate) fn validate(&self, message_path: &[u32], payload: &[u8]) -> Result<(), PayloadError> {
        unimplemented!()
    }
    pub(crate) fn decode(&self, message_path: &[u32], payload: &[u8]) -> Result<String, PayloadError> {
        unimplemented!()
    }
    pub(crate) fn encode(
        &self,
        message_path: &[u32],
        value: &serde_json::Value,
    ) -> Result<Vec<u8>, PayloadError> {
        unimplemented!()
    }
}
