//! JSON Schema, drafts 4, 6, 7, 2019-09 and 2020-12.
//!
//! `loader` turns a document and its dependencies into a `graph` of subschemas in which every `$ref` is an edge. The compatibility
//! check (`comparer` and the `…_rules`) and payload `validation` walk that graph within limits on work and depth.

mod array_rules;
mod assertions;
mod combinator_rules;
mod comparer;
mod failure;
mod formats;
mod graph;
mod keywords;
mod layout;
mod loader;
mod number;
mod object_rules;
mod pattern;
mod pattern_dialect;
mod pattern_syntax;
mod payload;
mod resolver;
mod scalar_rules;
mod shape;
mod uri;
mod validation;
mod values;

use crate::comparison::{Comparison, Policy};
use crate::error::{PayloadError, SchemaError};
use crate::json::Json;
use crate::layout::Layout;
use crate::shape::{Expansion, Shape};
use crate::source::{Dependency, Strictness};
use graph::Graph;
use number::Decimal;
pub(crate) use pattern::Patterns;
pub(crate) use payload::decode;
pub use payload::{parse_json, parse_json_with_nan, visit_json, visit_parsed_json};
use validation::Verdict;

#[derive(Debug)]
pub(crate) struct Schema {
    document: Json,
    graph: Graph,
}

impl Schema {
    pub(crate) fn parse(
        text: &str,
        dependencies: &[Dependency],
        strictness: Strictness,
    ) -> Result<Self, SchemaError> {
        let mut document = Json::parse(text)
            .map_err(|error| SchemaError(format!("the schema is not valid JSON: {error}")))?;
        number::rewrite(&mut document, Decimal::java_text);
        let parse = |Dependency { name, text }: &Dependency| {
            Json::parse(text)
                .map_err(|error| SchemaError(format!("reference {name:.100} is not valid JSON: {error}")))
        };
        let parsed = dependencies.iter().map(parse).collect::<Result<Vec<_>, _>>()?;
        let named: Vec<_> = dependencies.iter().map(|dependency| &*dependency.name).zip(&parsed).collect();
        let graph = loader::load(&document, &named, strictness)?;
        Ok(Self { document, graph })
    }

    pub(crate) fn patterns(&self) -> &Patterns {
        &self.graph.patterns
    }

    pub(crate) fn stored_text(&self) -> String {
        self.document.to_string()
    }

    pub(crate) fn normalized_text(&self) -> String {
        self.document.sorted().to_string()
    }

    pub(crate) fn identity(&self) -> String {
        number::canonical_text(&self.document)
    }

    pub(crate) fn can_read(&self, writer: &Self, policy: Policy) -> Comparison {
        comparer::compare(&self.graph, &writer.graph, policy)
    }

    pub(crate) fn record_name(&self) -> Option<String> {
        self.document.get("title")?.as_str().map(str::to_owned)
    }

    pub(crate) fn layout(&self) -> Layout {
        layout::layout(&self.graph)
    }

    pub(crate) fn shape(&self) -> Shape {
        values::shape(&self.graph, &[graph::ROOT], &mut Expansion::default())
    }

    pub(crate) fn validate(&self, payload: &[u8]) -> Result<(), PayloadError> {
        match validation::validate(&self.graph, &payload::parse(payload)?, payload.len()) {
            Verdict::Valid => Ok(()),
            Verdict::Invalid(error) | Verdict::Undecided(error) => Err(error),
        }
    }

    /// Returns the text unless it is known not to match. The validator's limits protect brokers and must not stop a producer.
    pub(crate) fn encode(&self, json: &[u8]) -> Result<Vec<u8>, PayloadError> {
        match validation::validate(&self.graph, &payload::parse(json)?, json.len()) {
            Verdict::Valid | Verdict::Undecided(_) => Ok(json.to_vec()),
            Verdict::Invalid(error) => Err(error),
        }
    }
}

#[cfg(test)]
mod tests;
