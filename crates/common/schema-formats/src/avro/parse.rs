//! Parses a schema and its references.

mod checks;
mod members;

use std::collections::HashMap;
use std::sync::Arc;

use self::members::{FIELD_KEYWORDS, TYPE_KEYWORDS};
use super::defaults;
use super::name::Name;
use super::short::short;
use super::types::{Field, Graph, Kind, Members, Named, Record, Type};
use crate::json::Json;
use crate::source::{Dependency, Strictness};

pub(super) fn parse(
    text: &str,
    dependencies: &[Dependency],
    strictness: Strictness,
) -> Result<Graph, String> {
    let mut parser = Parser::default();
    for dependency in dependencies {
        // A reference is already registered, so it is never checked as a new schema.
        let root = parser
            .document(&dependency.text, Strictness::Stored)
            .map_err(|reason| format!("reference {}: {reason}", short(&dependency.name)))?;
        if let Some(named) = &parser.graph.types[root].named {
            parser.graph.referenced.insert(named.name.clone());
        }
    }
    let first = parser.graph.types.len();
    parser.graph.root = parser.document(text, strictness)?;
    if strictness == Strictness::New {
        checks::check(&parser.graph, first, &parser.redefinitions)?;
    }
    Ok(parser.graph)
}

/// Its recursion is bounded by the depth of the JSON tree.
#[derive(Default)]
struct Parser {
    graph: Graph,
    /// The latest definition of each name.
    defined: HashMap<Name, usize>,
    /// Placeholders for names that were used before their definition.
    undefined: HashMap<Name, usize>,
    /// The earlier and the later definition of each name that is defined again.
    redefinitions: Vec<(usize, usize)>,
    /// The innermost field in which an error occurred.
    failed_field: Option<String>,
    is_new: bool,
}

impl Parser {
    fn document(&mut self, text: &str, strictness: Strictness) -> Result<usize, String> {
        let json = Json::parse_with_comments(text)
            .map_err(|error| format!("the schema is not valid JSON: {error}"))?;
        self.graph.text_bytes += text.len();
        self.is_new = strictness == Strictness::New;
        let root = self.parse(&json, &Arc::from("")).map_err(|reason| match &self.failed_field {
            Some(field) => format!("field {field}: {reason}"),
            None => reason,
        })?;
        match self.undefined.iter().min_by_key(|(_, at)| **at) {
            Some((name, _)) => Err(format!(
                "type {name} is not defined: define it, or add a reference to the schema that does"
            )),
            None => Ok(root),
        }
    }

    fn push(&mut self, new: Type) -> usize {
        self.graph.types.push(new);
        self.graph.types.len() - 1
    }

    /// Parses a type and returns its index. `namespace` is the enclosing namespace.
    fn parse(&mut self, json: &Json, namespace: &Arc<str>) -> Result<usize, String> {
        match json {
            Json::String(name) => match Kind::primitive(name) {
                Some(kind) => Ok(self.push(Type::plain(kind))),
                None => self.find(name, namespace),
            },
            Json::Array(branches) => self.union(branches, namespace),
            Json::Object(_) => self.object(json, namespace),
            other => {
                Err(format!("{} is not a type: write a name in quotes, an object or an array", other.brief()))
            }
        }
    }

    /// Resolves a name in the enclosing namespace, or else in the null namespace, or else to a later definition.
    fn find(&mut self, text: &str, namespace: &Arc<str>) -> Result<usize, String> {
        let name = Name::new(text, namespace)?;
        let global = Name::new(text, &Arc::from(""))?;
        let known = self.defined.get(&name).or_else(|| self.defined.get(&global));
        if let Some(at) = known.or_else(|| self.undefined.get(&name)) {
            return Ok(*at);
        }
        let at = self.push(Type::plain(Kind::Null));
        self.undefined.insert(name, at);
        Ok(at)
    }

    fn union(&mut self, list: &[Json], namespace: &Arc<str>) -> Result<usize, String> {
        let mut branches = Vec::with_capacity(list.len());
        for json in list {
            let branch = self.parse(json, namespace)?;
            if matches!(self.graph[branch].kind, Kind::Union(_)) {
                return Err("a union directly contains another union: merge their branches".to_owned());
            }
            branches.push(branch);
        }
        Ok(self.push(Type::plain(Kind::Union(branches))))
    }

    fn object(&mut self, json: &Json, namespace: &Arc<str>) -> Result<usize, String> {
        let keyword = match json.get("type").ok_or("a type has no \"type\"")? {
            Json::String(keyword) => keyword.as_str(),
            // Some libraries allow this, but Java could not read such a schema.
            inner if self.is_new => {
                return Err(format!(
                    "\"type\" is {}, not a name: remove the enclosing object",
                    inner.brief()
                ));
            }
            inner => return self.parse(inner, namespace),
        };
        let kind = match keyword {
            "array" => Kind::Array(self.parse(members::required(json, keyword, "items")?, namespace)?),
            "map" => Kind::Map(self.parse(members::required(json, keyword, "values")?, namespace)?),
            "record" | "error" | "enum" | "fixed" => return self.definition(json, keyword, namespace),
            other => match Kind::primitive(other) {
                Some(kind) => kind,
                None => return self.find(other, namespace),
            },
        };
        let attributes = members::attributes(json, &TYPE_KEYWORDS);
        Ok(self.push(Type {
            kind,
            named: None,
            logical: members::logical(json),
            connect: members::connect_type(json),
            attributes,
        }))
    }

    fn definition(&mut self, json: &Json, keyword: &str, namespace: &Arc<str>) -> Result<usize, String> {
        let named = members::named(json, keyword, namespace)?;
        if self.is_new {
            members::check_aliases(json)?;
        }
        // Register the name first, because the type's own fields may refer to it.
        let at = self.undefined.remove(&named.name).unwrap_or_else(|| self.push(Type::plain(Kind::Null)));
        if let Some(earlier) = self.defined.insert(named.name.clone(), at) {
            self.redefinitions.push((earlier, at));
        }
        let mut attributes = members::attributes(json, &TYPE_KEYWORDS);
        let kind = match keyword {
            "enum" => {
                attributes.retain(|(name, _)| name != "default");
                Kind::Enum(Box::new(members::enumeration(json, &named)?))
            }
            "fixed" => Kind::Fixed(members::size(json, &named)?),
            _ => {
                let fields = self.fields(members::required(json, keyword, "fields")?, &named)?;
                Kind::Record(Box::new(Record { fields, is_error: keyword == "error" }))
            }
        };
        self.graph.types[at] = Type {
            kind,
            named: Some(Box::new(named)),
            logical: members::logical(json),
            connect: members::connect_type(json),
            attributes,
        };
        Ok(at)
    }

    fn fields(&mut self, json: &Json, owner: &Named) -> Result<Members<Field>, String> {
        let owner_name = &owner.full_name;
        let list =
            json.as_array().ok_or_else(|| format!("the fields of record {owner_name} are not an array"))?;
        let mut fields = Vec::with_capacity(list.len());
        for json in list {
            let name = json.get("name").and_then(Json::as_str);
            let name = name.ok_or_else(|| format!("a field of record {owner_name} has no name"))?;
            let field = self.field(json, name, &owner.name.namespace);
            if field.is_err() && self.failed_field.is_none() {
                self.failed_field = Some(format!("{owner_name}.{}", short(&name)));
            }
            fields.push(field?);
        }
        Ok(Members::new(fields))
    }

    fn field(&mut self, json: &Json, name: &str, namespace: &Arc<str>) -> Result<Field, String> {
        let of = self.parse(json.get("type").ok_or("\"type\" is missing")?, namespace)?;
        if self.is_new {
            members::check_order(json)?;
            members::check_aliases(json)?;
        }
        Ok(Field {
            name: name.to_owned(),
            of,
            doc: members::text(json, "doc"),
            default: json.get("default").map(|json| Box::new(defaults::read(json, &self.graph[of].kind))),
            order: members::order(json),
            aliases: members::aliases(json).map(str::to_owned).collect(),
            attributes: members::attributes(json, &FIELD_KEYWORDS),
        })
    }
}
