//! Converts a `FileDescriptorProto` into a tree whose type names are not yet resolved.
//!
//! The tree is printed, so every name is checked here. The numbers in paths are field numbers of `descriptor.proto`.

use std::collections::HashMap;
use std::ops::RangeInclusive;

use prost_reflect::prost_types::field_descriptor_proto::{Label, Type};
use prost_reflect::prost_types::{
    DescriptorProto, EnumDescriptorProto, FieldDescriptorProto, FileDescriptorProto, ServiceDescriptorProto,
};

use super::tree::{
    DefaultValue, Definitions, Enum, EnumValue, Extend, Extensions, Field, File, Import, ImportKind, Message,
    Method, Oneof, Options, Reserved, Service, Shape, TypeName, Value, keyword, known_syntax,
};
use super::{literal, names};

/// The encoded options of each declaration, which `FileDescriptorProto` cannot hold if they are custom ones. A path alternates field
/// numbers and list indexes.
pub(super) type EncodedOptions = HashMap<Vec<i32>, Vec<u8>>;

type Converted<T> = Result<T, String>;

pub(super) fn convert(proto: &FileDescriptorProto, options: &EncodedOptions) -> Converted<File> {
    let syntax = Some(proto.syntax()).filter(|syntax| !syntax.is_empty());
    let mut file = File::new(syntax.map(known_syntax).transpose()?);
    let place = Place { path: Vec::new(), options, is_proto3: file.is_proto3() };
    if !proto.package().is_empty() {
        file.package = name(proto.package())?;
    }
    file.imports = imports(proto)?;
    file.options = place.options(8, "FileOptions");
    let mut nested = Nested::new(place.each(4, &proto.message_type, Place::message)?);
    let extends = place.extends(7, &proto.extension, &mut nested)?;
    let enums = place.each(5, &proto.enum_type, Place::enumeration)?;
    file.definitions = Definitions { messages: nested.into_declared(), enums, extends };
    file.services = place.each(6, &proto.service, Place::service)?;
    Ok(file)
}

fn imports(file: &FileDescriptorProto) -> Converted<Vec<Import>> {
    let plain = |path: &String| Import { kind: ImportKind::Plain, path: path.clone(), is_missing: false };
    let mut imports: Vec<_> = file.dependency.iter().map(plain).collect();
    for (indexes, kind) in
        [(&file.weak_dependency, ImportKind::Weak), (&file.public_dependency, ImportKind::Public)]
    {
        for index in indexes {
            let import =
                imports.get_mut(*index as usize).ok_or_else(|| invalid("the file", "an import index"))?;
            import.kind = kind;
        }
    }
    imports.sort_by_key(|import| import.kind);
    Ok(imports)
}

fn name(name: &str) -> Converted<String> {
    names::check(name).map(str::to_owned)
}

fn reference(name: &str) -> Converted<TypeName> {
    names::check_reference(name).map(TypeName::named)
}

fn invalid(name: &str, part: &str) -> String {
    format!("{name:.100} has {part} that is invalid: regenerate the descriptor")
}

/// Returns one statement for each range and name.
fn reserved(ranges: impl Iterator<Item = RangeInclusive<i32>>, names: &[String]) -> Vec<Reserved> {
    let ranges = ranges.map(|range| Reserved { ranges: vec![range], names: Vec::new() });
    ranges
        .chain(names.iter().map(|name| Reserved { ranges: Vec::new(), names: vec![name.clone()] }))
        .collect()
}

/// The messages of one scope. Groups take theirs out.
struct Nested {
    messages: Vec<Option<Message>>,
    /// Positions in `messages` by name.
    positions: HashMap<String, usize>,
}

impl Nested {
    fn new(messages: Vec<Message>) -> Self {
        let positions = messages.iter().map(|message| message.name.clone()).zip(0..).collect();
        Self { messages: messages.into_iter().map(Some).collect(), positions }
    }

    fn take_body(&mut self, group: &FieldDescriptorProto) -> Option<Message> {
        let name = group.type_name().rsplit('.').next()?;
        self.messages[*self.positions.get(name)?].take_if(|_| name.to_ascii_lowercase() == group.name())
    }

    fn into_declared(self) -> Vec<Message> {
        self.messages.into_iter().flatten().collect()
    }
}

/// The position of a declaration.
struct Place<'a> {
    path: Vec<i32>,
    options: &'a EncodedOptions,
    is_proto3: bool,
}

impl Place<'_> {
    /// Converts the elements of the list with this field number.
    fn each<P, T>(
        &self,
        number: i32,
        protos: &[P],
        mut convert: impl FnMut(&Self, &P) -> Converted<T>,
    ) -> Converted<Vec<T>> {
        let child = |index| Self { path: [&self.path[..], &[number, index]].concat(), ..*self };
        (0..).zip(protos).map(|(index, proto)| convert(&child(index), proto)).collect()
    }

    fn options(&self, number: i32, target: &'static str) -> Options {
        let undecoded = self.options.get(&[&self.path[..], &[number]].concat());
        Options { undecoded: undecoded.cloned().unwrap_or_default(), ..Options::new(target) }
    }

    fn message(&self, proto: &DescriptorProto) -> Converted<Message> {
        let mut message = Message::new(name(proto.name())?);
        let mut nested = Nested::new(self.each(3, &proto.nested_type, Self::message)?);
        message.oneofs = self.each(8, &proto.oneof_decl, |place, oneof| {
            Ok(Oneof {
                name: name(oneof.name())?,
                options: place.options(2, "OneofOptions"),
                fields: Vec::new(),
            })
        })?;
        let fields = self.each(2, &proto.field, |place, field| place.field(field, &mut nested))?;
        for (field, proto) in fields.into_iter().zip(&proto.field) {
            let Some(index) = proto.oneof_index.filter(|_| !proto.proto3_optional()) else {
                message.fields.push(field);
                continue;
            };
            let oneof = message.oneofs.get_mut(index as usize);
            let oneof = oneof.ok_or_else(|| invalid(&field.name, "a oneof index"))?;
            oneof.fields.push(Field { label: None, ..field });
        }
        // The synthetic oneofs of proto3 `optional` fields have no members here.
        message.oneofs.retain(|oneof| !oneof.fields.is_empty());
        message.extensions = self.each(5, &proto.extension_range, |place, range| {
            let numbers = range.start()..=range.end().saturating_sub(1);
            let ranges = vec![numbers];
            Ok(Extensions { ranges, options: place.options(3, "ExtensionRangeOptions") })
        })?;
        let ranges = proto.reserved_range.iter().map(|range| range.start()..=range.end().saturating_sub(1));
        message.reserved = reserved(ranges, &proto.reserved_name);
        message.options = self.options(7, "MessageOptions");
        message.options.set_flag("map_entry", proto.options.as_ref().and_then(|options| options.map_entry));
        message.nested_names = proto.nested_type.iter().map(|nested| nested.name().to_owned()).collect();
        let extends = self.extends(6, &proto.extension, &mut nested)?;
        let enums = self.each(4, &proto.enum_type, Self::enumeration)?;
        message.definitions = Definitions { messages: nested.into_declared(), enums, extends };
        Ok(message)
    }

    fn field(&self, proto: &FieldDescriptorProto, nested: &mut Nested) -> Converted<Field> {
        let name = name(proto.name())?;
        let shape = match proto.r#type.and_then(|kind| Type::try_from(kind).ok()) {
            Some(Type::Group) => {
                Shape::Group(Box::new(nested.take_body(proto).ok_or_else(|| invalid(&name, "a group type"))?))
            }
            _ if !proto.type_name().is_empty() => Shape::Plain(reference(proto.type_name())?),
            None | Some(Type::Message | Type::Enum) => return Err(invalid(&name, "a type")),
            Some(scalar) => Shape::Plain(TypeName::new(&keyword(scalar))),
        };
        let default = proto.default_value.as_deref().map(|text| match proto.r#type() {
            Type::Bytes => literal::unescape(text).ok_or_else(|| invalid(&name, "a default")),
            _ => Ok(text.into()),
        });
        let default = default.transpose()?.map(Value::Text);
        let mut options = self.options(8, "FieldOptions");
        options.set_flag("packed", proto.options.as_ref().and_then(|options| options.packed));
        let has_label = proto.label() != Label::Optional || proto.proto3_optional() || !self.is_proto3;
        Ok(Field {
            label: has_label.then(|| proto.label()),
            shape,
            name,
            number: proto.number(),
            options,
            default: default.map(|written| DefaultValue { written, canonical: None }),
            json_name: proto.json_name.clone(),
        })
    }

    /// Returns a block for each run of fields that extend the same message.
    fn extends(
        &self,
        number: i32,
        protos: &[FieldDescriptorProto],
        nested: &mut Nested,
    ) -> Converted<Vec<Extend>> {
        let fields = self.each(number, protos, |place, field| place.field(field, nested))?;
        let mut extends: Vec<Extend> = Vec::new();
        for (field, proto) in fields.into_iter().zip(protos) {
            match extends.last_mut().filter(|last| last.extendee.written == proto.extendee()) {
                Some(last) => last.fields.push(field),
                None => extends.push(Extend { extendee: reference(proto.extendee())?, fields: vec![field] }),
            }
        }
        Ok(extends)
    }

    fn enumeration(&self, proto: &EnumDescriptorProto) -> Converted<Enum> {
        let values = self.each(2, &proto.value, |place, value| {
            let options = place.options(3, "EnumValueOptions");
            Ok(EnumValue { name: name(value.name())?, number: value.number(), options })
        })?;
        let ranges = proto.reserved_range.iter().map(|range| range.start()..=range.end());
        let reserved = reserved(ranges, &proto.reserved_name);
        Ok(Enum { name: name(proto.name())?, reserved, options: self.options(3, "EnumOptions"), values })
    }

    fn service(&self, proto: &ServiceDescriptorProto) -> Converted<Service> {
        let methods = self.each(2, &proto.method, |place, method| {
            Ok(Method {
                name: name(method.name())?,
                input: reference(method.input_type())?,
                output: reference(method.output_type())?,
                streams_input: method.client_streaming(),
                streams_output: method.server_streaming(),
                options: place.options(4, "MethodOptions"),
            })
        })?;
        Ok(Service { name: name(proto.name())?, options: self.options(3, "ServiceOptions"), methods })
    }
}
