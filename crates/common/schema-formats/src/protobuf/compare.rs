//! Compatibility: Confluent's verdict, and warnings for changes that it accepts although they corrupt or lose data.
//!
//! Messages are paired by name and fields by number. Each pair of messages is compared once, so the work is linear in the two schemas.

use std::collections::{BTreeMap, BTreeSet, HashSet, VecDeque};

use prost_reflect::prost_types::field_descriptor_proto::{Label, Type};

use super::tree::{self, Definitions, File, NumberSet};
use super::types::{Field, Message, Types};
use super::wire::WireType;
use crate::comparison::{Comparison, Difference, RESERVED_NUMBER_REUSED};

const NEW_NUMBER: &str = "keep the field as it is, and add the changed one under a new number";

pub(super) fn compare(reader: (&File, &Types), writer: (&File, &Types)) -> Comparison {
    let ((reader_file, reader), (writer_file, writer)) = (reader, writer);
    let mut check = Check {
        reader,
        writer,
        result: Comparison::default(),
        queue: VecDeque::new(),
        queued: HashSet::new(),
        compared_enums: HashSet::new(),
    };
    if reader_file.package != writer_file.package {
        let description = format!(
            "the reader's package is \"{}\" and the writer's is \"{}\"",
            reader_file.package, writer_file.package
        );
        check.error("PACKAGE_CHANGED", "package", description, "keep the package, or use a new subject");
        return check.result;
    }
    let (readable, written) = (declared(&reader_file.definitions), declared(&writer_file.definitions));
    for index in written.keys() {
        let name = writer.messages[*index].name();
        match reader.position(name).filter(|position| readable.contains_key(position)) {
            Some(position) => check.enqueue(position, *index),
            None => {
                let description = "the writer defines this message and the reader does not".to_owned();
                check.error(
                    "MESSAGE_REMOVED",
                    name,
                    description,
                    "keep the message under this name, and mark it deprecated",
                );
            }
        }
    }
    while let Some((reader_index, writer_index)) = check.queue.pop_front() {
        let (reader, writer) = (&reader.messages[reader_index], &writer.messages[writer_index]);
        check.fields(reader, writer);
        check.oneofs(reader, writer);
        if let Some(declaration) = written.get(&writer_index) {
            check.reserved(reader, declaration);
        }
    }
    check.result
}

/// Returns the messages that a file declares, without map entries, by their position in its `Types`.
fn declared(definitions: &Definitions) -> BTreeMap<usize, &tree::Message> {
    let mut all = BTreeMap::new();
    let mut pending: Vec<_> = definitions.messages.iter().collect();
    while let Some(message) = pending.pop() {
        if !message.is_map_entry {
            all.insert(message.index, message);
            pending.extend(&message.definitions.messages);
        }
    }
    all
}

struct Check<'a> {
    reader: &'a Types,
    writer: &'a Types,
    result: Comparison,
    /// The reader's and the writer's positions of messages with the same name.
    queue: VecDeque<(usize, usize)>,
    /// The writer's positions of all messages that were ever queued.
    queued: HashSet<usize>,
    compared_enums: HashSet<usize>,
}

impl Check<'_> {
    fn enqueue(&mut self, reader: usize, writer: usize) {
        if self.queued.insert(writer) {
            self.queue.push_back((reader, writer));
        }
    }

    fn fields(&mut self, reader: &Message, writer: &Message) {
        for field in reader.own_fields() {
            let (path, number) = (path(reader, field), field.number);
            let written = own_field(writer, number);
            if field.is_required() && written.is_none() {
                let description =
                    format!("the reader requires field {number}, which the writer does not have");
                self.error("REQUIRED_FIELD_ADDED", &path, description, "make the field optional");
            }
            if let Some(namesake) =
                writer.field_named(&field.name).filter(|namesake| namesake.number != number)
            {
                let description = format!(
                    "the field has number {number} in the reader and {} in the writer, so its values are lost",
                    namesake.number
                );
                self.warn("FIELD_RENUMBERED", &path, description, "keep the field's number");
            }
            if let Some(written) = written {
                self.field(&path, field, written);
            }
        }
        for written in writer
            .own_fields()
            .filter(|field| field.is_required() && own_field(reader, field.number).is_none())
        {
            let description =
                format!("the writer requires field {}, which the reader does not have", written.number);
            self.error("REQUIRED_FIELD_REMOVED", &path(writer, written), description, "keep the field");
        }
    }

    /// Compares two fields with the same number, whichever oneofs they are in.
    fn field(&mut self, path: &str, field: &Field, written: &Field) {
        let number = field.number;
        if let Some(kind) = self.type_change(path, field, written) {
            let (reader_type, writer_type) = (self.reader.type_name(field), self.writer.type_name(written));
            let description =
                format!("field {number} is {reader_type} in the reader and {writer_type} in the writer");
            self.error(kind, path, description, NEW_NUMBER);
            return;
        }
        if field.name != written.name {
            let description = format!(
                "the writer calls field {number} {}, so the reader takes those values for {}",
                written.name, field.name
            );
            let remedy = "unless this is a rename, reserve the number and give the new field another one";
            self.warn("FIELD_NUMBER_REUSED", path, description, remedy);
        }
        if field.label == written.label {
            return;
        }
        let labels =
            format!("field {number} is {} in the reader and {} in the writer", label(field), label(written));
        let is_numeric = WireType::of(field.kind).is_numeric();
        if is_numeric && field.label.is_some() && written.label.is_some() {
            self.error("FIELD_NUMERIC_LABEL_CHANGED", path, labels, NEW_NUMBER);
        } else if written.is_repeated() {
            self.warn("FIELD_LABEL_CHANGED", path, format!("{labels}, so values are lost"), NEW_NUMBER);
        } else if field.is_required() {
            let description = format!("{labels}, so a record without it cannot be read");
            self.warn("FIELD_LABEL_CHANGED", path, description, "make the field optional");
        }
    }

    /// Returns the kind of difference if the types are incompatible. Otherwise, queues the messages that they name.
    fn type_change(&mut self, path: &str, field: &Field, written: &Field) -> Option<&'static str> {
        let (reader, writer) = (self.reader, self.writer);
        match (reader.map_of(field), writer.map_of(written)) {
            (Some((key, value)), Some((written_key, written_value))) => {
                return self
                    .type_change(path, key, written_key)
                    .or_else(|| self.type_change(path, value, written_value));
            }
            (None, None) => {}
            _ => return Some("FIELD_KIND_CHANGED"),
        }
        match (reader.message_of(field), writer.message_of(written)) {
            (Some(message), Some(written_message)) if field.kind == written.kind => {
                if message.name() != written_message.name() {
                    return Some("FIELD_NAMED_TYPE_CHANGED");
                }
                self.enqueue(field.target, written.target);
            }
            (None, None) if family(field.kind) != family(written.kind) => {
                return Some("FIELD_SCALAR_KIND_CHANGED");
            }
            (None, None) if field.kind == Type::Enum && written.kind == Type::Enum => {
                self.enums(field.target, written.target);
            }
            (None, None) if !holds_all(field.kind, written.kind) => {
                let (reader_type, writer_type) = (reader.type_name(field), writer.type_name(written));
                let description = format!(
                    "the reader's {reader_type} cannot hold every value of the writer's {writer_type}"
                );
                self.warn(
                    "FIELD_TYPE_NARROWED",
                    path,
                    description,
                    "check that all values fit, or use a new field number",
                );
            }
            (None, None) => {}
            _ => return Some("FIELD_KIND_CHANGED"),
        }
        None
    }

    fn enums(&mut self, reader: usize, writer: usize) {
        let reader_enum = &self.reader.enums[reader];
        let writer_enum = &self.writer.enums[writer];
        if reader_enum.name != writer_enum.name || !self.compared_enums.insert(writer) {
            return;
        }
        for (name, _) in &writer_enum.values {
            if let Some((number, written)) = reader_enum.number(name).zip(writer_enum.number(name))
                && number != written
            {
                let path = format!("{}.{name}", reader_enum.name);
                let description = format!("the value is {number} in the reader and {written} in the writer");
                self.warn("ENUM_VALUE_RENUMBERED", &path, description, "keep the value's number");
            }
        }
    }

    fn oneofs(&mut self, reader: &Message, writer: &Message) {
        // For each oneof of the reader: its fields that the writer has outside any oneof, and the writer's oneofs of the others.
        let mut oneofs = BTreeMap::<&str, (Vec<&str>, BTreeSet<&str>)>::new();
        for field in reader.own_fields() {
            let Some(name) = reader.oneof_name(field) else { continue };
            let (moved, sources) = oneofs.entry(name).or_default();
            match own_field(writer, field.number).map(|written| writer.oneof_name(written)) {
                Some(Some(source)) => sources.extend([source]),
                Some(None) => moved.push(&field.name),
                None => {}
            }
        }
        // A oneof may be removed as a whole. It survives by its name, or by any of its members.
        let kept_members = writer.own_fields().filter(|written| own_field(reader, written.number).is_some());
        let mut surviving: HashSet<&str> =
            kept_members.filter_map(|written| writer.oneof_name(written)).collect();
        surviving.extend(oneofs.keys().copied());
        for written in writer.own_fields() {
            if let Some(name) = writer.oneof_name(written)
                && surviving.contains(name)
                && own_field(reader, written.number).is_none()
            {
                let description = format!(
                    "field {} is in the writer's oneof {name}, but the reader does not have it",
                    written.number
                );
                let remedy = "keep the field in the oneof, and mark it deprecated";
                self.error("ONEOF_FIELD_REMOVED", &path(writer, written), description, remedy);
            }
        }
        for (name, (moved, sources)) in oneofs {
            let path = format!("{}.{name}", reader.name());
            let remedy =
                "leave existing fields where they are, and give the members of the oneof new numbers";
            if let [first, second, ..] = moved[..] {
                let description = format!(
                    "the writer can set both {first} and {second}, but the reader's oneof keeps only one"
                );
                self.error("MULTIPLE_FIELDS_MOVED_TO_ONEOF", &path, description, remedy);
            } else if let (Some(field), Some(source)) = (moved.first(), sources.first()) {
                let description = format!(
                    "the writer can set both {field} and a member of {source}, but the reader's oneof keeps only one"
                );
                self.error("FIELD_MOVED_TO_EXISTING_ONEOF", &path, description, remedy);
            } else if sources.len() > 1 {
                let description =
                    "the reader's oneof merges several of the writer's, and keeps only one of their values";
                self.error("FIELD_MOVED_TO_EXISTING_ONEOF", &path, description.to_owned(), remedy);
            }
        }
    }

    fn reserved(&mut self, reader: &Message, writer: &tree::Message) {
        let reserved =
            NumberSet::new(writer.reserved.iter().flat_map(|statement| statement.ranges.iter().cloned()));
        for field in reader.own_fields().filter(|field| reserved.contains(field.number as i32)) {
            let description = format!(
                "the writer reserves number {}, so older records may hold a removed field's values under it",
                field.number
            );
            let remedy = "if the field is new, give it a number that was never used";
            self.warn(RESERVED_NUMBER_REUSED, &path(reader, field), description, remedy);
        }
    }

    fn error(&mut self, kind: &'static str, path: &str, description: String, remedy: &str) {
        self.result.error(Difference { kind, path: path.to_owned(), description, remedy: remedy.to_owned() });
    }

    fn warn(&mut self, kind: &'static str, path: &str, description: String, remedy: &str) {
        self.result.warn(Difference { kind, path: path.to_owned(), description, remedy: remedy.to_owned() });
    }
}

fn own_field(message: &Message, number: u32) -> Option<&Field> {
    message.field(number).filter(|field| !field.is_extension())
}

fn path(message: &Message, field: &Field) -> String {
    format!("{}.{}", message.name(), field.name)
}

fn label(field: &Field) -> &'static str {
    match field.label {
        Some(Label::Optional) => "optional",
        Some(Label::Required) => "required",
        Some(Label::Repeated) => "repeated",
        None => "singular",
    }
}

/// Returns a representative of the scalar types that share an encoding with `kind`.
fn family(kind: Type) -> Type {
    match kind {
        Type::Int32 | Type::Uint32 | Type::Uint64 | Type::Bool | Type::Enum => Type::Int64,
        Type::Sint32 => Type::Sint64,
        Type::Sfixed32 => Type::Fixed32,
        Type::Sfixed64 => Type::Fixed64,
        Type::String => Type::Bytes,
        other => other,
    }
}

/// Checks whether the reader's type preserves every value of the writer's type, which is of the same family.
fn holds_all(reader: Type, writer: Type) -> bool {
    reader == writer
        || matches!(
            (reader, writer),
            (_, Type::Bool)
                | (Type::Int64, Type::Int32 | Type::Uint32 | Type::Enum)
                | (Type::Int32, Type::Enum)
                | (Type::Enum, Type::Int32)
                | (Type::Uint64, Type::Uint32)
                | (Type::Sint64, Type::Sint32)
                | (Type::Bytes, Type::String)
        )
}
