//! Visits the nodes of a tree.

use super::names::qualify;
use super::tree::{Definitions, Enum, Field, File, Message, Options, Shape, TypeName};

pub(super) enum Node<'a> {
    Definitions(&'a mut Definitions),
    Message(&'a mut Message),
    Enum(&'a mut Enum),
    Field(&'a mut Field),
    TypeName(&'a mut TypeName),
    Options(&'a mut Options),
}

type Visitor<'a> = &'a mut dyn FnMut(&str, Node<'_>);

/// Calls `visitor` for every node, parents first, with the full name of the enclosing message or the package.
pub(super) fn walk(file: &mut File, visitor: Visitor<'_>) {
    let scope = &file.package;
    visitor(scope, Node::Options(&mut file.options));
    walk_definitions(scope, &mut file.definitions, visitor);
    for service in &mut file.services {
        visitor(scope, Node::Options(&mut service.options));
        for method in &mut service.methods {
            visitor(scope, Node::TypeName(&mut method.input));
            visitor(scope, Node::TypeName(&mut method.output));
            visitor(scope, Node::Options(&mut method.options));
        }
    }
}

/// Like [`walk`], but calls `visitor` only until it fails.
pub(super) fn try_walk<E>(
    file: &mut File,
    mut visitor: impl FnMut(&str, Node<'_>) -> Result<(), E>,
) -> Result<(), E> {
    let mut result = Ok(());
    walk(file, &mut |scope, node| {
        if result.is_ok() {
            result = visitor(scope, node);
        }
    });
    result
}

fn walk_definitions(scope: &str, definitions: &mut Definitions, visitor: Visitor<'_>) {
    visitor(scope, Node::Definitions(definitions));
    for message in &mut definitions.messages {
        walk_message(scope, message, visitor);
    }
    for declared in &mut definitions.enums {
        visitor(scope, Node::Enum(declared));
        visitor(scope, Node::Options(&mut declared.options));
        for value in &mut declared.values {
            visitor(scope, Node::Options(&mut value.options));
        }
    }
    for extend in &mut definitions.extends {
        visitor(scope, Node::TypeName(&mut extend.extendee));
        walk_fields(scope, &mut extend.fields, visitor);
    }
}

fn walk_message(outer: &str, message: &mut Message, visitor: Visitor<'_>) {
    visitor(outer, Node::Message(message));
    let scope = &qualify(outer, &message.name);
    visitor(scope, Node::Options(&mut message.options));
    walk_fields(scope, &mut message.fields, visitor);
    for oneof in &mut message.oneofs {
        visitor(scope, Node::Options(&mut oneof.options));
        walk_fields(scope, &mut oneof.fields, visitor);
    }
    for extensions in &mut message.extensions {
        visitor(scope, Node::Options(&mut extensions.options));
    }
    walk_definitions(scope, &mut message.definitions, visitor);
}

fn walk_fields(scope: &str, fields: &mut [Field], visitor: Visitor<'_>) {
    for field in fields {
        visitor(scope, Node::Field(field));
        visitor(scope, Node::Options(&mut field.options));
        match &mut field.shape {
            Shape::Plain(name) | Shape::Map { value: name, .. } => visitor(scope, Node::TypeName(name)),
            Shape::Group(body) => walk_message(scope, body, visitor),
        }
    }
}
