//! Encodes a tree as a `FileDescriptorProto`.
//!
//! `prost-types` cannot hold custom options, so the fields are written directly, with their numbers in `descriptor.proto`.

use std::collections::HashSet;

use prost_reflect::prost_types::field_descriptor_proto::{Label, Type};

use super::literal;
use super::names::map_entry_name;
use super::tree::{
    Definitions, Enum, Field, File, ImportKind, Message, Options, Reserved, Service, Shape, TypeName, Value,
};
use super::wire::Writer;

/// The name that Confluent gives the file. Clients replace it with the name of the reference.
const FILE_NAME: &str = "default";

pub(super) fn serialize(file: &File) -> Vec<u8> {
    let mut out = named(FILE_NAME);
    let mut name = String::new();
    if !file.package.is_empty() {
        out.string(2, &file.package);
        name = format!(".{}", file.package);
    }
    let mut seen = HashSet::new();
    // A client could not load a descriptor that depends on a missing file.
    let imports = file.imports.iter().filter(|import| !import.is_missing && seen.insert(&import.path));
    for (index, import) in (0..).zip(imports) {
        out.string(3, &import.path);
        match import.kind {
            ImportKind::Plain => {}
            ImportKind::Public => out.integer(10, index),
            ImportKind::Weak => out.integer(11, index),
        }
    }
    let is_proto3 = file.is_proto3();
    Scope { name, is_proto3, implied: Vec::new() }.definitions(&mut out, &file.definitions, [4, 5, 7]);
    for declared in &file.services {
        out.bytes(6, &service(declared).0);
    }
    options(&mut out, 8, &file.options);
    if is_proto3 {
        out.string(12, "proto3");
    }
    out.0
}

/// A file or message whose declarations are being encoded.
struct Scope {
    /// The full name with a leading dot, or empty.
    name: String,
    is_proto3: bool,
    /// The messages that the map fields and groups so far imply.
    implied: Vec<Writer>,
}

impl Scope {
    fn definitions(
        mut self,
        out: &mut Writer,
        definitions: &Definitions,
        [messages, enums, extensions]: [u32; 3],
    ) {
        for message in &definitions.messages {
            out.bytes(messages, &self.message(message).0);
        }
        for declared in &definitions.enums {
            out.bytes(enums, &enumeration(declared).0);
        }
        for extend in &definitions.extends {
            for field in &extend.fields {
                let mut encoded = self.field(field);
                encoded.string(2, &extend.extendee.full);
                out.bytes(extensions, &encoded.0);
            }
        }
        // These come last, so that a record's message path selects the same message in the text and in the descriptor.
        for message in self.implied {
            out.bytes(messages, &message.0);
        }
    }

    fn message(&self, message: &Message) -> Writer {
        let mut scope =
            Self { name: format!("{}.{}", self.name, message.name), implied: Vec::new(), ..*self };
        let mut out = named(&message.name);
        let oneofs: Vec<_> = message.oneofs.iter().filter(|oneof| !oneof.fields.is_empty()).collect();
        for oneof in &oneofs {
            let mut encoded = named(&oneof.name);
            options(&mut encoded, 2, &oneof.options);
            out.bytes(8, &encoded.0);
        }
        let members = message.oneofs.iter().flat_map(|oneof| &oneof.fields);
        let mut names: HashSet<_> =
            message.fields.iter().chain(members).map(|field| field.name.clone()).collect();
        names.extend(message.oneofs.iter().map(|oneof| oneof.name.clone()));
        let mut oneof_count = oneofs.len() as i32;
        for field in &message.fields {
            let mut encoded = scope.field(field);
            if self.is_proto3_optional(field) {
                let mut synthetic =
                    format!("{}{}", if field.name.starts_with('_') { "" } else { "_" }, field.name);
                while !names.insert(synthetic.clone()) {
                    synthetic.insert(0, 'X');
                }
                out.bytes(8, &named(&synthetic).0);
                encoded.integer(9, oneof_count);
                oneof_count += 1;
            }
            out.bytes(2, &encoded.0);
        }
        for (index, oneof) in (0..).zip(oneofs) {
            for field in &oneof.fields {
                let mut encoded = scope.field(field);
                encoded.integer(9, index);
                out.bytes(2, &encoded.0);
            }
        }
        for extensions in &message.extensions {
            for numbers in &extensions.ranges {
                let mut encoded = range(*numbers.start(), numbers.end().saturating_add(1));
                options(&mut encoded, 3, &extensions.options);
                out.bytes(5, &encoded.0);
            }
        }
        options(&mut out, 7, &message.options);
        reserved(&mut out, 9, &message.reserved, 1);
        scope.definitions(&mut out, &message.definitions, [3, 4, 6]);
        out
    }

    fn field(&mut self, field: &Field) -> Writer {
        let label = field.label.unwrap_or(Label::Optional);
        let start =
            |label, kind, type_name: &str| field_start(&field.name, field.number, label, kind, type_name);
        let mut out = match &field.shape {
            Shape::Plain(name) => start(label, name.kind, &name.full),
            Shape::Map { key, value, .. } => {
                let name = map_entry_name(&field.name);
                self.implied.push(map_entry(&name, key, value));
                start(Label::Repeated, Type::Message, &format!("{}.{name}", self.name))
            }
            Shape::Group(body) => {
                self.implied.push(self.message(body));
                start(label, Type::Group, &format!("{}.{}", self.name, body.name))
            }
        };
        let is_bytes = matches!(&field.shape, Shape::Plain(name) if name.kind == Type::Bytes);
        match field.default.as_ref().and_then(|default| default.canonical.as_ref()) {
            Some(Value::Text(bytes)) if is_bytes => out.string(7, &literal::escape(bytes)),
            Some(Value::Text(bytes)) => out.bytes(7, bytes),
            Some(Value::Literal(text)) => out.string(7, text),
            _ => {}
        }
        options(&mut out, 8, &field.options);
        if let Some(json_name) = &field.json_name {
            out.string(10, json_name);
        }
        if self.is_proto3_optional(field) {
            out.integer(17, 1);
        }
        out
    }

    fn is_proto3_optional(&self, field: &Field) -> bool {
        self.is_proto3 && field.label == Some(Label::Optional)
    }
}

fn named(name: &str) -> Writer {
    let mut out = Writer::default();
    out.string(1, name);
    out
}

fn field_start(name: &str, number: i32, label: Label, kind: Type, type_name: &str) -> Writer {
    let mut out = named(name);
    out.integer(3, number);
    out.integer(4, label as i32);
    out.integer(5, kind as i32);
    if matches!(kind, Type::Message | Type::Group | Type::Enum) {
        out.string(6, type_name);
    }
    out
}

fn map_entry(name: &str, key: &TypeName, value: &TypeName) -> Writer {
    let mut out = named(name);
    out.bytes(2, &field_start("key", 1, Label::Optional, key.kind, &key.full).0);
    out.bytes(2, &field_start("value", 2, Label::Optional, value.kind, &value.full).0);
    let mut options = Writer::default();
    options.integer(7, 1);
    out.bytes(7, &options.0);
    out
}

fn enumeration(declared: &Enum) -> Writer {
    let mut out = named(&declared.name);
    for value in &declared.values {
        let mut encoded = named(&value.name);
        encoded.integer(2, value.number);
        options(&mut encoded, 3, &value.options);
        out.bytes(2, &encoded.0);
    }
    options(&mut out, 3, &declared.options);
    reserved(&mut out, 4, &declared.reserved, 0);
    out
}

fn service(service: &Service) -> Writer {
    let mut out = named(&service.name);
    for method in &service.methods {
        let mut encoded = named(&method.name);
        encoded.string(2, &method.input.full);
        encoded.string(3, &method.output.full);
        options(&mut encoded, 4, &method.options);
        if method.streams_input {
            encoded.integer(5, 1);
        }
        if method.streams_output {
            encoded.integer(6, 1);
        }
        out.bytes(2, &encoded.0);
    }
    options(&mut out, 3, &service.options);
    out
}

/// Writes ranges to the field `number` and names to the next. `end_offset` is 1 for a message, whose ranges exclude their end.
fn reserved(out: &mut Writer, number: u32, statements: &[Reserved], end_offset: i32) {
    for statement in statements {
        for numbers in &statement.ranges {
            out.bytes(number, &range(*numbers.start(), numbers.end().saturating_add(end_offset)).0);
        }
        for name in &statement.names {
            out.string(number + 1, name);
        }
    }
}

fn range(start: i32, end: i32) -> Writer {
    let mut out = Writer::default();
    out.integer(1, start);
    out.integer(2, end);
    out
}

fn options(out: &mut Writer, number: u32, options: &Options) {
    let encoded = options.encoded();
    if !encoded.is_empty() {
        out.bytes(number, &encoded);
    }
}
