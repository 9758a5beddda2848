//! Rewrites of a tree: the normalized form, the canonical form, and the form without extensions.

use std::collections::{HashMap, HashSet};

use prost_reflect::prost_types::field_descriptor_proto::Label;

use super::names::{camel_case, map_entry_name, qualify};
use super::options;
use super::tree::{
    Definitions, Extend, Extensions, File, Message, Options, Reserved, Shape, TypeName, Value,
};
use super::types::Types;
use super::walk::{Node, walk};

/// Returns the form that `normalize=true` stores. Messages keep their order, because records refer to them by index.
pub(super) fn normalized(file: &File) -> File {
    normalize(file.clone(), Collapse::All)
}

/// The declared map entries that are replaced with `map<,>` fields.
#[derive(Clone, Copy)]
enum Collapse {
    All,
    /// Those after the last other nested message. Removing an earlier one changes the index by which records refer to that message.
    Trailing,
}

/// Returns whether a declared map entry precedes another nested message.
pub(super) fn has_entry_before_message(definitions: &Definitions) -> bool {
    let mut from_first_entry = definitions.messages.iter().skip_while(|message| !message.is_map_entry);
    from_first_entry.any(|message| !message.is_map_entry)
        || definitions.messages.iter().any(|message| has_entry_before_message(&message.definitions))
}

fn normalize(mut file: File, collapse: Collapse) -> File {
    file.syntax = file.syntax.filter(|syntax| *syntax != "proto2");
    file.imports.sort();
    file.imports.dedup();
    let scope = if file.package.is_empty() { String::new() } else { format!(".{}", file.package) };
    collapse_maps(&mut file.definitions, &scope, collapse);
    walk(&mut file, &mut |_, node| match node {
        Node::Definitions(definitions) => merge_extends(&mut definitions.extends),
        Node::Message(message) => sort_message(message),
        Node::Enum(declared) => {
            split_reserved(&mut declared.reserved);
            // The first value is the default, so it stays first.
            if let Some((_, rest)) = declared.values.split_first_mut() {
                rest.sort_by_key(|value| value.number);
            }
        }
        Node::TypeName(name) => name.written.clone_from(&name.full),
        Node::Options(options) => sort_options(options),
        Node::Field(_) => {}
    });
    file
}

/// Returns the normalized form without the differences between a text and the descriptor that `protoc` makes of it, except
/// those that change a message's path.
pub(super) fn canonical(file: &File, types: &Types) -> File {
    let mut file = file.clone();
    let mut budget = options::VALUES_MAX;
    walk(&mut file, &mut |_, node| match node {
        Node::Field(field) => {
            field.json_name.take_if(|json_name| *json_name == camel_case(&field.name));
            if let Some(default) = &mut field.default
                && let Some(canonical) = &default.canonical
            {
                default.written.clone_from(canonical);
            }
        }
        Node::Options(options) if !options.settings.is_empty() => {
            if let Ok(decoded) = options::decode(types, options.target, &options.encoded(), &mut budget) {
                options.settings.retain(|setting| setting.encoded.is_none());
                options.settings.extend(decoded);
            }
        }
        _ => {}
    });
    normalize(file, Collapse::Trailing)
}

/// Removes extensions and custom options. Confluent's own options stay, because clients read tags and rules from them.
pub(super) fn without_extensions(file: &File) -> File {
    let mut file = file.clone();
    walk(&mut file, &mut |_, node| match node {
        Node::Definitions(definitions) => definitions.extends.clear(),
        Node::Message(message) => message.extensions.clear(),
        Node::Options(options) => options.settings.retain(|setting| {
            let custom = setting.name.strip_prefix('(');
            custom.is_none_or(|name| name.trim_start_matches('.').starts_with("confluent."))
        }),
        _ => {}
    });
    file
}

/// Replaces each entry message that a `map<,>` field would generate, and its field, with that `map<,>` field.
fn collapse_maps(definitions: &mut Definitions, scope: &str, collapse: Collapse) {
    for message in &mut definitions.messages {
        collapse_maps_of(message, scope, collapse);
    }
}

fn collapse_maps_of(message: &mut Message, scope: &str, collapse: Collapse) {
    let scope = format!("{scope}.{}", message.name);
    let nested = message.definitions.messages.iter().rev();
    let entries = nested
        .take_while(|it| it.is_map_entry || matches!(collapse, Collapse::All))
        .filter_map(|entry| Some((&entry.name, key_and_value(entry)?)));
    let mut entries: HashMap<_, _> = entries.collect();
    let mut collapsed = HashSet::new();
    for field in
        message.fields.iter_mut().chain(message.oneofs.iter_mut().flat_map(|oneof| &mut oneof.fields))
    {
        let entry = map_entry_name(&field.name);
        match &mut field.shape {
            Shape::Plain(name)
                if field.label == Some(Label::Repeated) && name.full == qualify(&scope, &entry) =>
            {
                if let Some((key, value)) = entries.remove(&entry) {
                    field.shape = Shape::Map { key: key.clone(), value: value.clone(), entry: name.target };
                    field.label = None;
                    collapsed.insert(entry);
                }
            }
            Shape::Group(body) => collapse_maps_of(body, &scope, collapse),
            _ => {}
        }
    }
    message.definitions.messages.retain(|nested| !collapsed.contains(&nested.name));
    collapse_maps(&mut message.definitions, &scope, collapse);
}

/// Returns the types of a map entry that declares nothing else.
fn key_and_value(entry: &Message) -> Option<(&TypeName, &TypeName)> {
    let Definitions { messages, enums, extends } = &entry.definitions;
    let is_bare =
        messages.is_empty() && enums.is_empty() && extends.is_empty() && entry.extensions.is_empty();
    let type_of = |number| match &entry.fields.iter().find(|field| field.number == number)?.shape {
        Shape::Plain(name) => Some(name),
        _ => None,
    };
    if entry.is_map_entry && is_bare { type_of(1).zip(type_of(2)) } else { None }
}

fn sort_message(message: &mut Message) {
    split_reserved(&mut message.reserved);
    message.fields.sort_by_key(|field| field.number);
    for oneof in &mut message.oneofs {
        oneof.fields.sort_by_key(|field| field.number);
    }
    message.oneofs.sort_by_key(|oneof| oneof.fields.first().map(|field| field.number));
    let mut split = Vec::new();
    for Extensions { ranges, options } in &message.extensions {
        split.extend(
            ranges.iter().map(|range| Extensions { ranges: vec![range.clone()], options: options.clone() }),
        );
    }
    split.sort_by_key(|extensions| extensions.ranges.first().map(|range| *range.start()));
    message.extensions = split;
}

/// Gives each range and name a statement of its own, in sorted order.
fn split_reserved(reserved: &mut Vec<Reserved>) {
    let mut ranges: Vec<_> = reserved.iter().flat_map(|statement| statement.ranges.clone()).collect();
    let mut names: Vec<_> = reserved.drain(..).flat_map(|statement| statement.names).collect();
    ranges.sort_by_key(|range| (*range.start(), *range.end()));
    names.sort();
    reserved.extend(ranges.into_iter().map(|range| Reserved { ranges: vec![range], names: Vec::new() }));
    reserved.extend(names.into_iter().map(|name| Reserved { ranges: Vec::new(), names: vec![name] }));
}

/// Leaves one block for each extended message.
fn merge_extends(extends: &mut Vec<Extend>) {
    extends.sort_by(|left, right| left.extendee.full.cmp(&right.extendee.full));
    extends.dedup_by(|later, earlier| {
        let is_same = later.extendee.full == earlier.extendee.full;
        if is_same {
            earlier.fields.append(&mut later.fields);
        }
        is_same
    });
    for extend in extends {
        extend.fields.sort_by_key(|field| field.number);
    }
}

fn sort_options(options: &mut Options) {
    // Stable, so the values of a repeated option keep their order.
    options
        .settings
        .sort_by(|left, right| left.name.trim_start_matches('(').cmp(right.name.trim_start_matches('(')));
    for setting in &mut options.settings {
        sort_value(&mut setting.value);
    }
}

fn sort_value(value: &mut Value) {
    match value {
        Value::Message(fields) => {
            fields.sort_by(|(left, _), (right, _)| left.cmp(right));
            fields.iter_mut().for_each(|(_, value)| sort_value(value));
        }
        Value::List(items) => items.iter_mut().for_each(sort_value),
        Value::Literal(_) | Value::Text(_) => {}
    }
}
