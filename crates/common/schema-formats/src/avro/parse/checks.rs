//! The checks that only a new schema must pass.

use std::collections::HashSet;

use crate::avro::defaults;
use crate::avro::name::check_identifier;
use crate::avro::print::{Form, print};
use crate::avro::short::short;
use crate::avro::types::{Graph, Kind, Members, Type};
use crate::json::{self, Json};

/// Checks the schema's own types, which start at index `first`.
pub(super) fn check(graph: &Graph, first: usize, redefinitions: &[(usize, usize)]) -> Result<(), String> {
    for own in &graph.types[first..] {
        check_type(graph, own).map_err(|reason| match &own.named {
            Some(named) => format!("{} {}: {reason}", own.kind.keyword(), named.name),
            None => reason,
        })?;
    }
    for (earlier, later) in redefinitions {
        if print(graph, *earlier, Form::Definition) != print(graph, *later, Form::Definition) {
            return Err(format!(
                "type {} has two different definitions: define it once and refer to it by name, or rename one",
                graph[*later].full_name()
            ));
        }
    }
    defaults::check(graph, first)?;
    // The stored text defines each type where it is first used, so it can be deeper than the text that was sent.
    if Json::parse(&print(graph, graph.root, Form::Stored)).is_err() {
        return Err(format!(
            "the schema is nested deeper than {} levels when each type is defined at its first use: \
             define types before you use them, or register them as references",
            json::DEPTH_MAX
        ));
    }
    Ok(())
}

fn check_type(graph: &Graph, own: &Type) -> Result<(), String> {
    if let Some(named) = &own.named {
        named.name.check()?;
        if Kind::primitive(&named.full_name).is_some() {
            return Err("the name is that of a primitive type: rename it, or add a namespace".to_owned());
        }
        named.aliases.iter().try_for_each(|alias| check_identifier("alias", &alias.simple))?;
    }
    match &own.kind {
        Kind::Record(record) => check_members("field name", &record.fields),
        Kind::Enum(enumeration) => {
            check_members("symbol", &enumeration.symbols)?;
            match enumeration.default.as_ref().filter(|default| enumeration.symbols.get(default).is_none()) {
                Some(default) => Err(format!("the default {:?} is not one of the symbols", short(default))),
                None => Ok(()),
            }
        }
        Kind::Union(branches) => {
            let mut unique = HashSet::new();
            match branches.iter().map(|branch| graph[*branch].full_name()).find(|name| !unique.insert(*name))
            {
                Some(name) => {
                    Err(format!("a union contains {name} twice: remove one, or wrap it in a record"))
                }
                None => Ok(()),
            }
        }
        _ => Ok(()),
    }
}

fn check_members(what: &str, members: &Members<impl AsRef<str>>) -> Result<(), String> {
    members.names().try_for_each(|name| check_identifier(what, name))?;
    match members.duplicate() {
        Some(name) => Err(format!("the {what} {} is used twice: remove or rename one", short(&name))),
        None => Ok(()),
    }
}
