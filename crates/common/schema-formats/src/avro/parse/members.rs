//! Reads the members of a type or field that do not contain other types.

use std::collections::HashSet;
use std::sync::Arc;

use crate::avro::java;
use crate::avro::name::Name;
use crate::avro::types::{Attributes, Enum, Logical, Members, Named};
use crate::connect;
use crate::json::Json;

/// Maximum size of a `fixed` type. No record is this large.
const FIXED_BYTES_MAX: usize = 16 << 20;

/// Members that are never attributes. As in Java, they are dropped from a type for which they have no meaning.
pub(super) const TYPE_KEYWORDS: [&str; 10] =
    ["type", "name", "namespace", "doc", "aliases", "fields", "symbols", "size", "items", "values"];
pub(super) const FIELD_KEYWORDS: [&str; 6] = ["name", "type", "doc", "default", "order", "aliases"];

pub(super) fn required<'a>(json: &'a Json, keyword: &str, member: &str) -> Result<&'a Json, String> {
    json.get(member).ok_or_else(|| format!("{keyword} without \"{member}\""))
}

pub(super) fn text(json: &Json, member: &str) -> Option<String> {
    json.get(member)?.as_str().map(str::to_owned)
}

fn count(json: &Json) -> Option<usize> {
    usize::try_from(json.as_i64()?).ok()
}

pub(super) fn attributes(json: &Json, keywords: &[&str]) -> Attributes {
    let members = json.as_object().unwrap_or_default().iter();
    let others = members.filter(|(name, _)| !keywords.contains(&name.as_str()));
    others.map(|(name, value)| (name.clone(), java::value(value))).collect()
}

pub(super) fn logical(json: &Json) -> Option<Box<Logical>> {
    let name = text(json, "logicalType")?;
    let digits = |member| json.get(member).filter(|_| name == "decimal").and_then(count);
    let (precision, scale) = (digits("precision"), digits("scale").unwrap_or(0));
    Some(Box::new(Logical { name, precision, scale }))
}

pub(super) fn connect_type(json: &Json) -> Option<connect::Logical> {
    connect::Logical::named(json.get("connect.name")?.as_str()?).filter(|_| json.get("logicalType").is_none())
}

pub(super) fn named(json: &Json, keyword: &str, enclosing: &Arc<str>) -> Result<Named, String> {
    let name = required(json, keyword, "name")?;
    let name = name.as_str().ok_or_else(|| format!("the name {} is not a string", name.brief()))?;
    let namespace = json.get("namespace").and_then(Json::as_str).map(Arc::from);
    let name = Name::new(name, namespace.as_ref().unwrap_or(enclosing))?;
    let mut unique = HashSet::new();
    let mut names = Vec::new();
    for alias in aliases(json) {
        let alias = Name::new(alias, &name.namespace)?;
        if unique.insert(alias.clone()) {
            names.push(alias);
        }
    }
    Ok(Named { full_name: name.to_string(), name, doc: text(json, "doc"), aliases: names })
}

/// Returns the aliases without repetitions.
pub(super) fn aliases(json: &Json) -> impl Iterator<Item = &str> {
    let mut unique = HashSet::new();
    let list = json.get("aliases").and_then(Json::as_array).unwrap_or_default();
    list.iter().filter_map(Json::as_str).filter(move |alias| unique.insert(*alias))
}

pub(super) fn check_aliases(json: &Json) -> Result<(), String> {
    match json.get("aliases") {
        None => Ok(()),
        Some(Json::Array(list)) if list.iter().all(|alias| alias.as_str().is_some()) => Ok(()),
        Some(other) => Err(format!("\"aliases\" is {}, not an array of names", other.brief())),
    }
}

fn has_order(json: &Json, order: &str) -> bool {
    json.get("order").and_then(Json::as_str).is_some_and(|text| text.eq_ignore_ascii_case(order))
}

pub(super) fn order(json: &Json) -> Option<&'static str> {
    ["descending", "ignore"].into_iter().find(|order| has_order(json, order))
}

pub(super) fn check_order(json: &Json) -> Result<(), String> {
    match json.get("order") {
        Some(other) if order(json).is_none() && !has_order(json, "ascending") => {
            Err(format!("invalid order {}: use ascending, descending or ignore", other.brief()))
        }
        _ => Ok(()),
    }
}

pub(super) fn enumeration(json: &Json, named: &Named) -> Result<Enum, String> {
    let list = required(json, "enum", "symbols")?.as_array();
    let symbols =
        list.and_then(|list| list.iter().map(|symbol| symbol.as_str().map(str::to_owned)).collect());
    let symbols =
        symbols.ok_or_else(|| format!("the symbols of enum {} are not an array of names", named.name))?;
    Ok(Enum { symbols: Members::new(symbols), default: text(json, "default") })
}

pub(super) fn size(json: &Json, named: &Named) -> Result<usize, String> {
    let size = required(json, "fixed", "size")?;
    count(size).filter(|size| *size <= FIXED_BYTES_MAX).ok_or_else(|| {
        let (name, size) = (&named.name, size.brief());
        format!("the size of fixed {name} is {size}, not a number of bytes up to {FIXED_BYTES_MAX}")
    })
}
