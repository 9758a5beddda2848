//! Resolves the type names of a file and its imports, and builds their [`Types`].
//!
//! Like Confluent, and unlike `protoc`, it tolerates everything that leaves the meaning of a payload clear: fields that differ only in
//! case and underscores, enum values that share a name or number, the use of reserved numbers, and types that are not imported.

use std::collections::{HashMap, HashSet};

use prost_reflect::prost_types::field_descriptor_proto::{Label, Type};

use super::imports::{Files, ROOT};
use super::names::{self, candidates, map_entry_name, qualify};
use super::tree::{self, File, Shape, TypeName};
use super::types::{Enum, Field, Message, Types};
use super::walk::{Node, try_walk};
use super::wire::{FIELD_NUMBER_MAX, WireType};
use crate::error::SchemaError;
use crate::source::Dependency;

/// Returns `root` with resolved type names, and the types of it and everything that it imports.
pub(super) fn link(root: File, dependencies: &[Dependency]) -> Result<(File, Types), SchemaError> {
    let mut files = Files::new(root, dependencies)?;
    let mut linker = Linker::default();
    let mut declared = 0;
    let mut resolved = 0;
    while resolved < files.loaded.len() {
        while let Some(file) = files.loaded.get_mut(declared) {
            linker.declare(file, declared).map_err(|problem| files.error(declared, &problem))?;
            declared += 1;
        }
        let visible = files.visible_from(resolved);
        match linker.resolve(&mut files.loaded[resolved], &visible) {
            Ok(()) => resolved += 1,
            Err(unresolved) => {
                if !files.load_unimported(&unresolved.scope, &unresolved.name)? {
                    return Err(files.error(resolved, &unresolved.explain(&files.loaded[resolved])));
                }
            }
        }
    }
    // Imports come first, so that their extensions win over the schema's own.
    for position in (0..files.loaded.len()).rev() {
        linker.define(&mut files.loaded[position], position).map_err(|it| files.error(position, &it))?;
    }
    Ok((files.loaded.swap_remove(ROOT), linker.finish().map_err(SchemaError)?))
}

#[derive(Default)]
struct Linker {
    messages: Vec<Message>,
    enums: Vec<Enum>,
    /// The types by full name. If several files declare a name, the first one loaded wins, and the schema's own is the first.
    declarations: HashMap<String, Declaration>,
    /// The file that has taken a number of an extended message, by that message's position and the number.
    extensions: HashMap<(usize, u32), usize>,
}

#[derive(Clone, Copy)]
struct Declaration {
    file: usize,
    /// `Message` or `Enum`.
    kind: Type,
    /// Position in `messages` or `enums`.
    target: usize,
}

/// A type name that matches no declaration.
struct Unresolved {
    scope: String,
    name: String,
}

impl Unresolved {
    fn explain(&self, file: &File) -> String {
        let fix = match file.imports.iter().find(|import| import.is_missing).map(|import| &import.path) {
            Some(path) => format!(
                ", and the import {path} is unknown: register that file, and add a reference named {path}"
            ),
            None => ": declare it, or import the file that does".to_owned(),
        };
        format!("name '{}' is not defined{fix}", self.name)
    }
}

impl Linker {
    /// Gives each type of a file its position. Messages have no fields yet.
    fn declare(&mut self, file: &mut File, position: usize) -> Result<(), String> {
        let mut entries = Vec::new();
        try_walk(file, |scope, node| match node {
            Node::Message(message) => {
                let name = qualify(scope, &message.name);
                message.index = self.messages.len();
                message.is_map_entry = is_map_entry(message)?;
                self.messages.push(Message::new(&name, message.is_map_entry));
                self.add(name, Declaration { file: position, kind: Type::Message, target: message.index })
            }
            Node::Enum(declared) => {
                let name = qualify(scope, &declared.name);
                let target = self.enums.len();
                self.enums.push(Enum::new(&name, &declared.values));
                self.add(name, Declaration { file: position, kind: Type::Enum, target })
            }
            Node::Field(tree::Field { name, shape: Shape::Map { entry, .. }, .. }) => {
                let name = qualify(scope, &map_entry_name(name));
                *entry = self.messages.len();
                self.messages.push(Message::new(&name, true));
                entries.push((name, Declaration { file: position, kind: Type::Message, target: *entry }));
                Ok(())
            }
            _ => Ok(()),
        })?;
        // The entry of a `map<,>` field takes its name only if nothing else has it.
        for (name, entry) in entries {
            self.declarations.entry(name).or_insert(entry);
        }
        Ok(())
    }

    fn add(&mut self, name: String, declaration: Declaration) -> Result<(), String> {
        names::check(&name)?;
        if self.declarations.get(&name).is_some_and(|other| other.file == declaration.file) {
            return Err(format!("{name} is defined twice: rename one"));
        }
        self.declarations.entry(name).or_insert(declaration);
        Ok(())
    }

    /// Resolves the type names that are still unresolved. A type in one of the `visible` files is preferred.
    fn resolve(&self, file: &mut File, visible: &HashSet<usize>) -> Result<(), Unresolved> {
        try_walk(file, |scope, node| {
            let Node::TypeName(name) = node else { return Ok(()) };
            if !name.full.is_empty() {
                return Ok(());
            }
            let found =
                || candidates(scope, &name.written).filter_map(|it| self.declarations.get_key_value(&it));
            let found = found().find(|(_, it)| visible.contains(&it.file)).or_else(|| found().next());
            let (full, declaration) =
                found.ok_or_else(|| Unresolved { scope: scope.to_owned(), name: name.written.clone() })?;
            name.full = format!(".{full}");
            name.kind = declaration.kind;
            name.target = declaration.target;
            Ok(())
        })
    }

    /// Adds the fields that a file declares to their messages.
    fn define(&mut self, file: &mut File, position: usize) -> Result<(), String> {
        let is_proto3 = file.is_proto3();
        try_walk(file, |scope, node| match node {
            Node::Message(message) => self.define_message(message, is_proto3),
            Node::Field(tree::Field { shape: Shape::Map { key, value, entry }, .. }) => {
                let label = (!is_proto3).then_some(Label::Optional);
                [(1, "key", key), (2, "value", value)].into_iter().try_for_each(|(number, name, of)| {
                    self.messages[*entry].add(Field::new(number, name, label, of.kind, of.target), None)
                })
            }
            Node::Definitions(definitions) => definitions.extends.iter().try_for_each(|extend| {
                extend.fields.iter().try_for_each(|declared| {
                    let name = format!("[{}]", qualify(scope, &declared.name));
                    self.extend(&extend.extendee, field(declared, &name, is_proto3)?, position)
                })
            }),
            _ => Ok(()),
        })
    }

    fn define_message(&mut self, declared: &tree::Message, is_proto3: bool) -> Result<(), String> {
        let message = &mut self.messages[declared.index];
        message.oneofs = declared.oneofs.iter().map(|oneof| oneof.name.clone()).collect();
        let nested =
            declared.nested_names.iter().map(|name| self.declarations.get(&qualify(message.name(), name)));
        message.nested =
            nested.map(|it| it.filter(|it| it.kind == Type::Message).map(|it| it.target)).collect();
        let members = declared.oneofs.iter().enumerate();
        let members = members.flat_map(|(index, oneof)| oneof.fields.iter().map(move |it| (it, Some(index))));
        for (member, oneof) in declared.fields.iter().map(|it| (it, None)).chain(members) {
            let plain = field(member, &member.name, is_proto3)?;
            let json_name = member.json_name.clone().unwrap_or_else(|| names::camel_case(&member.name));
            let has_presence = plain.has_presence || oneof.is_some();
            message.add(Field { oneof, has_presence, ..plain }, Some(json_name))?;
        }
        Ok(())
    }

    /// Adds an extension. Like `protoc`, we tolerate that two files use the same number, and keep the first.
    fn extend(&mut self, extendee: &TypeName, field: Field, file: usize) -> Result<(), String> {
        if extendee.kind != Type::Message {
            return Err(format!("{} is extended, but it is not a message", extendee.written));
        }
        let other = self.extensions.insert((extendee.target, field.number), file);
        if other.is_some_and(|other| other != ROOT) {
            return Ok(());
        }
        self.messages[extendee.target].add(Field { has_presence: true, ..field }, None)
    }

    fn finish(mut self) -> Result<Types, String> {
        self.messages.iter_mut().try_for_each(Message::finish)?;
        let messages = self.declarations.into_iter().filter(|(_, it)| it.kind == Type::Message);
        let positions = messages.map(|(name, it)| (name.into(), it.target)).collect();
        Ok(Types::new(self.messages, self.enums, positions))
    }
}

/// Converts a field, as if it were not in a oneof.
fn field(declared: &tree::Field, name: &str, is_proto3: bool) -> Result<Field, String> {
    let number = declared.number;
    if !(1..=FIELD_NUMBER_MAX).contains(&number) {
        return Err(format!(
            "the field {name} has the number {number}: use one from 1 to {FIELD_NUMBER_MAX}"
        ));
    }
    let (label, kind, target) = match &declared.shape {
        Shape::Plain(of) => (declared.label, of.kind, of.target),
        Shape::Map { entry, .. } => (Some(Label::Repeated), Type::Message, *entry),
        Shape::Group(body) => (declared.label, Type::Group, body.index),
    };
    let is_packed = label == Some(Label::Repeated)
        && WireType::of(kind).is_numeric()
        && declared.options.flag("packed").unwrap_or(is_proto3);
    Ok(Field { is_packed, ..Field::new(number as u32, name, label, kind, target) })
}

/// Returns whether a message is declared as the entry of a map, and has exactly the fields of one.
fn is_map_entry(message: &tree::Message) -> Result<bool, String> {
    if message.options.flag("map_entry") != Some(true) {
        return Ok(false);
    }
    let type_of = |name: &str, number: i32| {
        let field = message.fields.iter().find(|field| field.name == name && field.number == number)?;
        let Shape::Plain(of) = &field.shape else { return None };
        field.label.is_none_or(|label| label == Label::Optional).then_some(of)
    };
    let Some(key) = type_of("key", 1) else { return Ok(false) };
    key.check_as_map_key()?;
    Ok(type_of("value", 2).is_some() && message.fields.len() == 2 && message.oneofs.is_empty())
}
