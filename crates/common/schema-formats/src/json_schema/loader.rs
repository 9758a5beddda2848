//! Builds the graph. Subschemas wait in a queue, so a long chain of references does not use the stack.

use std::collections::{HashMap, HashSet, VecDeque};

use super::assertions::Assertion;
use super::graph::{Graph, Node, NodeId, Reference, ResourceId};
use super::pattern::PatternId;
use super::resolver::{self, Draft, Located, Resolver};
use crate::error::SchemaError;
use crate::json::Json;
use crate::source::Strictness;

/// Maximum number of subschemas, including those in dependencies.
const NODES_MAX: usize = 200_000;
/// Maximum size of all constants. A `$ref` into a `const` makes the same text count again.
const CONSTANT_BYTES_MAX: usize = 16 << 20;

pub(super) fn load<'a>(
    main: &'a Json,
    dependencies: &[(&'a str, &'a Json)],
    strictness: Strictness,
) -> Result<Graph, SchemaError> {
    if !matches!(main, Json::Object(_) | Json::Bool(_)) {
        return Err(SchemaError(format!(
            "the schema is {}, but must be an object, true or false",
            main.brief()
        )));
    }
    let resolver = Resolver::new(main, dependencies)?;
    let mut dynamic_anchors: HashMap<&str, Vec<Located<'a>>> = HashMap::new();
    for &(name, located) in &resolver.dynamic_anchors {
        dynamic_anchors.entry(name).or_default().push(located);
    }
    let dynamic_targets =
        resolver.dynamic_anchors.iter().map(|&(name, (json, _))| (name, resolver::address(json))).collect();
    let mut loader = Loader {
        resolver,
        strictness,
        graph: Graph::default(),
        queue: VecDeque::new(),
        nodes: HashMap::new(),
        patterns: HashMap::new(),
        dynamic_anchors,
        dynamic_targets,
        error: None,
    };
    loader.add((main, 0), None, "#".to_owned());
    let mut constant_bytes = 0;
    while let Some(subschema) = loader.queue.pop_front() {
        loader.read_keywords(subschema);
        if let Some(error) = loader.error {
            return Err(error);
        }
        constant_bytes +=
            loader.node(subschema).assertions.iter().map(Assertion::constant_bytes).sum::<usize>();
        if loader.graph.nodes.len() > NODES_MAX || constant_bytes > CONSTANT_BYTES_MAX {
            return Err(SchemaError(format!(
                "the schema and its references have more than {NODES_MAX} subschemas or {CONSTANT_BYTES_MAX} bytes \
                 of constants: simplify them"
            )));
        }
    }
    if strictness == Strictness::New {
        refuse_endless_cycle(&loader.graph)?;
    }
    loader.graph.nodes.shrink_to_fit();
    Ok(loader.graph)
}

/// A subschema whose keywords are being read.
#[derive(Clone, Copy)]
pub(super) struct Subschema<'a> {
    pub(super) id: NodeId,
    pub(super) json: &'a Json,
    pub(super) draft: Draft,
    /// Whether an invalid keyword is an error. Otherwise it is ignored.
    pub(super) is_checked: bool,
    resource: ResourceId,
}

pub(super) struct Loader<'a> {
    resolver: Resolver<'a>,
    strictness: Strictness,
    graph: Graph,
    queue: VecDeque<Subschema<'a>>,
    /// The nodes by the address of their JSON value.
    nodes: HashMap<usize, NodeId>,
    patterns: HashMap<&'a str, PatternId>,
    /// The dynamic anchors that no reference has used yet.
    dynamic_anchors: HashMap<&'a str, Vec<Located<'a>>>,
    /// The name and address of every dynamic anchor.
    dynamic_targets: HashSet<(&'a str, usize)>,
    /// The first error.
    error: Option<SchemaError>,
}

impl<'a> Loader<'a> {
    pub(super) fn node(&mut self, at: Subschema<'a>) -> &mut Node {
        &mut self.graph.nodes[at.id]
    }

    fn add(&mut self, (json, resource): Located<'a>, parent: Option<NodeId>, segment: String) -> NodeId {
        *self.nodes.entry(resolver::address(json)).or_insert_with(|| {
            let id = self.graph.nodes.len();
            let scope = &self.resolver.resources[resource];
            let is_checked = self.strictness == Strictness::New && !scope.is_referenced;
            self.graph.nodes.push(Node { parent, segment, resource, ..Node::default() });
            self.queue.push_back(Subschema { id, json, draft: scope.draft, is_checked, resource });
            id
        })
    }

    /// Returns the node of a subschema that is written inside `at`.
    pub(super) fn child(&mut self, at: Subschema<'a>, segment: String, json: &'a Json) -> NodeId {
        self.add((json, self.resolver.resource_of(json, at.resource)), Some(at.id), segment)
    }

    pub(super) fn pattern(&mut self, source: &'a str) -> PatternId {
        *self.patterns.entry(source).or_insert_with(|| self.graph.patterns.add(source))
    }

    pub(super) fn reference(&mut self, at: Subschema<'a>, keyword: &str, text: &'a str) -> Option<Reference> {
        let (located, path) = match self.resolver.resolve(text, at.resource) {
            Ok(found) => found,
            Err(reason) => {
                self.fail(at, format_args!("failed to resolve {keyword} \"{text:.200}\": {reason}"));
                return None;
            }
        };
        let target = self.add(located, None, path);
        let (_, anchor) = resolver::split_fragment(text);
        let is_dynamic =
            keyword != "$ref" && self.dynamic_targets.contains(&(anchor, resolver::address(located.0)));
        if is_dynamic && let Some(candidates) = self.dynamic_anchors.remove(anchor) {
            let add = |(json, resource): Located<'a>| {
                let path = format!("{:.200}#{anchor:.200}", self.resolver.resources[resource].name);
                (resource, self.add((json, resource), None, path))
            };
            let targets = candidates.into_iter().map(add).collect();
            self.graph.dynamic_anchors.insert(anchor.to_owned(), targets);
        }
        Some(Reference { target, dynamic_anchor: is_dynamic.then(|| anchor.to_owned()) })
    }

    pub(super) fn fail(&mut self, at: Subschema<'a>, reason: std::fmt::Arguments<'_>) {
        self.error.get_or_insert_with(|| SchemaError(format!("{}: {reason}", self.graph.path(at.id))));
    }

    /// Reports a keyword with an invalid value, if the subschema is checked.
    pub(super) fn invalid(&mut self, at: Subschema<'a>, keyword: &str, value: &Json, expected: &str) {
        if at.is_checked && self.error.is_none() {
            self.fail(at, format_args!("{keyword} is {}, but must be {expected}", value.brief()));
        }
    }
}

/// Refuses references that return to a subschema without passing through a property or an item.
fn refuse_endless_cycle(graph: &Graph) -> Result<(), SchemaError> {
    let mut is_visited = vec![false; graph.nodes.len()];
    let mut is_on_stack = is_visited.clone();
    let mut stack = vec![(None, (0..graph.nodes.len()).rev().collect::<Vec<_>>())];
    while let Some((parent, children)) = stack.last_mut() {
        match children.pop() {
            Some(id) if is_on_stack[id] => {
                return Err(SchemaError(format!(
                    "{}: $ref leads back to this subschema for the same value, so validation would never end; \
                     recurse only inside properties or items",
                    graph.path(id)
                )));
            }
            Some(id) if is_visited[id] => {}
            Some(id) => {
                (is_visited[id], is_on_stack[id]) = (true, true);
                stack.push((Some(id), graph.nodes[id].in_place_children()));
            }
            None => {
                if let Some(id) = *parent {
                    is_on_stack[id] = false;
                }
                stack.pop();
            }
        }
    }
    Ok(())
}
