//! Builds the tree of a file from its input and its linked descriptor.
//!
//! The two descriptors have the same declarations at the same indexes. The numbers in paths are field numbers of `descriptor.proto`.

use std::collections::{BTreeMap, HashMap, HashSet};
use std::ops::RangeInclusive;

use prost_reflect::prost_types::field_descriptor_proto::Type;
use prost_reflect::prost_types::{
    DescriptorProto, EnumDescriptorProto, FieldDescriptorProto, FileDescriptorProto, ServiceDescriptorProto,
};

use super::input::{Input, Origin};
use super::literal::{self, OPTION_DEPTH_MAX};
use super::options;
use super::tree::{
    DefaultValue, Definitions, Enum, EnumValue, Extend, Extensions, Field, File, Import, ImportKind, Message,
    Method, Oneof, Options, Reserved, Service, Setting, Shape, TypeName, Value, keyword, qualify,
};
use super::types::{self, Types};
use super::wire::Raw;
use crate::error::SchemaError;

type Built<T> = Result<T, SchemaError>;

pub(super) fn build(input: &Input<'_>, linked: &FileDescriptorProto, types: &Types) -> Built<File> {
    let Input { file, origin } = input;
    let is_proto2 = file.syntax() != "proto3";
    let mut builder = Builder { origin, types, is_proto2, option_budget: options::VALUES_MAX };
    let place = Place { path: Vec::new(), scope: file.package().to_owned() };
    let mut nested = builder.messages(&place, 4, &file.message_type, &linked.message_type)?;
    let extends = builder.extends(&place, 7, &file.extension, &linked.extension, &mut nested)?;
    let enums = builder.enums(&place, 5, &file.enum_type)?;
    let mut services = Vec::new();
    for (index, (service, linked)) in file.service.iter().zip(&linked.service).enumerate() {
        services.push(builder.service(&place.child(6, index, service.name()), service, linked)?);
    }
    let has_syntax = match origin {
        Origin::Text(spans) => spans.text(&[12]).is_some(),
        Origin::Descriptor(_) => !file.syntax().is_empty(),
    };
    Ok(File {
        syntax: has_syntax.then_some(if is_proto2 { "proto2" } else { "proto3" }),
        package: file.package().to_owned(),
        imports: imports(file)?,
        options: builder.options(&place, 8, "FileOptions")?,
        definitions: Definitions { messages: nested.into_declared(), enums, extends },
        services,
    })
}

fn imports(file: &FileDescriptorProto) -> Built<Vec<Import>> {
    let plain = |path: &String| Import { kind: ImportKind::Plain, path: path.clone() };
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

fn invalid(name: &str, part: &str) -> SchemaError {
    SchemaError(format!("{name} has {part} that is invalid: regenerate the descriptor"))
}

/// The position of a declaration.
struct Place {
    path: Vec<i32>,
    /// The declaration's full name.
    scope: String,
}

impl Place {
    fn child(&self, number: i32, index: usize, name: &str) -> Self {
        Self { path: self.path_to(&[number, index as i32]), scope: qualify(&self.scope, name) }
    }

    fn path_to(&self, rest: &[i32]) -> Vec<i32> {
        [&self.path, rest].concat()
    }
}

/// The messages of one scope. Map fields and groups take theirs out.
struct Nested {
    messages: Vec<Option<Message>>,
    /// Positions in `messages` by full name with a leading dot.
    positions: HashMap<String, usize>,
    /// The names of the entries that `protox` generated for `map<,>` fields.
    generated: HashSet<String>,
}

impl Nested {
    fn take(&mut self, name: &str) -> Option<Message> {
        self.messages[*self.positions.get(name)?].take()
    }

    fn into_declared(self) -> Vec<Message> {
        self.messages.into_iter().flatten().collect()
    }
}

struct Builder<'a> {
    origin: &'a Origin<'a>,
    types: &'a Types,
    is_proto2: bool,
    option_budget: usize,
}

impl Builder<'_> {
    fn messages(
        &mut self,
        place: &Place,
        number: i32,
        messages: &[DescriptorProto],
        linked: &[DescriptorProto],
    ) -> Built<Nested> {
        let mut nested =
            Nested { messages: Vec::new(), positions: HashMap::new(), generated: HashSet::new() };
        for (index, (message, linked)) in messages.iter().zip(linked).enumerate() {
            let place = place.child(number, index, message.name());
            nested.messages.push(Some(self.message(&place, message, linked)?));
            nested.positions.insert(format!(".{}", place.scope), index);
            // In parsed text, an option that the author wrote is still uninterpreted.
            if matches!(self.origin, Origin::Text(_))
                && message.options.as_ref().is_some_and(|options| options.map_entry())
            {
                nested.generated.insert(message.name().to_owned());
            }
        }
        Ok(nested)
    }

    fn message(
        &mut self,
        place: &Place,
        message: &DescriptorProto,
        linked: &DescriptorProto,
    ) -> Built<Message> {
        let index = self.types.position(&place.scope).ok_or_else(|| invalid(&place.scope, "a name"))?;
        let mut nested = self.messages(place, 3, &message.nested_type, &linked.nested_type)?;
        let mut oneofs = Vec::new();
        for (index, oneof) in message.oneof_decl.iter().enumerate() {
            let options = self.options(&place.child(8, index, oneof.name()), 2, "OneofOptions")?;
            oneofs.push(Oneof { name: oneof.name().to_owned(), options, fields: Vec::new() });
        }
        let mut fields = Vec::new();
        for (index, (field, linked)) in message.field.iter().zip(&linked.field).enumerate() {
            let built = self.field(&place.child(2, index, field.name()), field, linked, &mut nested)?;
            match types::oneof(field).and_then(|oneof| oneofs.get_mut(oneof)) {
                Some(oneof) => oneof.fields.push(built),
                None => fields.push(built),
            }
        }
        // The synthetic oneofs of proto3 `optional` fields have no members here.
        oneofs.retain(|oneof| !oneof.fields.is_empty());
        let extends = self.extends(place, 6, &message.extension, &linked.extension, &mut nested)?;
        let messages = nested.into_declared();
        let ranges = message.reserved_range.iter().map(|range| range.start()..=range.end().saturating_sub(1));
        Ok(Message {
            name: message.name().to_owned(),
            index,
            is_map_entry: self.types.messages[index].is_map_entry,
            implied_count: message.nested_type.len() - messages.len(),
            reserved: self.reserved(place, 9, ranges.collect(), &message.reserved_name),
            options: self.options(place, 7, "MessageOptions")?,
            fields,
            oneofs,
            extensions: self.extension_ranges(place, message)?,
            definitions: Definitions { messages, enums: self.enums(place, 4, &message.enum_type)?, extends },
        })
    }

    fn field(
        &mut self,
        place: &Place,
        field: &FieldDescriptorProto,
        linked: &FieldDescriptorProto,
        nested: &mut Nested,
    ) -> Built<Field> {
        let mut label = types::label(field, self.is_proto2);
        let shape = if linked.r#type() == Type::Group {
            let body =
                nested.take(linked.type_name()).filter(|body| body.name.to_ascii_lowercase() == field.name());
            Shape::Group(Box::new(body.ok_or_else(|| invalid(&place.scope, "a group type"))?))
        } else if field.r#type() == Type::Message
            && nested.generated.contains(field.type_name())
            && let Some(entry) = nested.take(linked.type_name())
            && let [Field { shape: Shape::Plain(key), .. }, Field { shape: Shape::Plain(value), .. }] =
                &entry.fields[..]
        {
            label = None;
            Shape::Map { key: key.clone(), value: value.clone() }
        } else {
            Shape::Plain(self.type_name(linked.r#type(), field.type_name(), linked.type_name()))
        };
        Ok(Field {
            label,
            shape,
            name: field.name().to_owned(),
            number: field.number(),
            options: self.options(place, 8, "FieldOptions")?,
            default: field
                .default_value
                .as_deref()
                .map(|text| self.default(place, text, linked))
                .transpose()?,
            json_name: field.json_name.clone(),
        })
    }

    fn type_name(&self, kind: Type, written: &str, full: &str) -> TypeName {
        let full = if full.is_empty() { keyword(kind) } else { full.to_owned() };
        let is_written = matches!(self.origin, Origin::Text(_)) && !written.is_empty();
        TypeName { kind, written: if is_written { written.to_owned() } else { full.clone() }, full }
    }

    /// Converts a field's default. `text` is the form that descriptors use.
    fn default(&self, place: &Place, text: &str, linked: &FieldDescriptorProto) -> Built<DefaultValue> {
        let canonical = match linked.r#type() {
            Type::String => Some(Value::Text(text.into())),
            Type::Bytes => literal::unescape(text).map(Value::Text),
            kind @ (Type::Float | Type::Double) => options::float_bits(kind, text)
                .map(|bits| Value::Literal(Raw { bits, bytes: &[] }.float_text(kind))),
            Type::Bool => text.parse::<bool>().ok().map(|_| Value::Literal(text.to_owned())),
            Type::Enum => {
                let declared = self.types.pool.get_enum_by_name(linked.type_name());
                declared
                    .and_then(|declared| declared.get_value_by_name(text))
                    .map(|_| Value::Literal(text.to_owned()))
            }
            Type::Message | Type::Group => None,
            _ => literal::parse_integer(text).map(|integer| Value::Literal(integer.to_string())),
        };
        let canonical = canonical.ok_or_else(|| {
            SchemaError(format!(
                "the default {text:.40} does not match the type of {}: correct or remove it",
                place.scope
            ))
        })?;
        let written = match self.origin {
            Origin::Text(spans) => spans.text(&place.path_to(&[7])).and_then(literal::parse_value),
            Origin::Descriptor(_) => None,
        };
        Ok(DefaultValue { written: written.unwrap_or_else(|| canonical.clone()), canonical })
    }

    fn extends(
        &mut self,
        place: &Place,
        number: i32,
        fields: &[FieldDescriptorProto],
        linked: &[FieldDescriptorProto],
        nested: &mut Nested,
    ) -> Built<Vec<Extend>> {
        let statements = self.statements(place, number, fields.len());
        let mut extends: Vec<Extend> = Vec::new();
        for (index, (field, linked)) in fields.iter().zip(linked).enumerate() {
            let built = self.field(&place.child(number, index, field.name()), field, linked, nested)?;
            let may_continue = matches!(self.origin, Origin::Descriptor(_))
                || statements[..index].last() == statements.get(index);
            match extends.last_mut().filter(|last| may_continue && last.extendee.full == linked.extendee()) {
                Some(last) => last.fields.push(built),
                None => {
                    let extendee = self.type_name(Type::Message, field.extendee(), linked.extendee());
                    extends.push(Extend { extendee, fields: vec![built] });
                }
            }
        }
        Ok(extends)
    }

    fn extension_ranges(&mut self, place: &Place, message: &DescriptorProto) -> Built<Vec<Extensions>> {
        let statements = self.statements(place, 5, message.extension_range.len());
        let mut all: Vec<Extensions> = Vec::new();
        for (index, range) in message.extension_range.iter().enumerate() {
            let range = range.start()..=range.end().saturating_sub(1);
            match all.last_mut().filter(|_| statements[..index].last() == statements.get(index)) {
                Some(last) => last.ranges.push(range),
                None => {
                    let place = Place { path: place.path_to(&[5, index as i32]), scope: place.scope.clone() };
                    all.push(Extensions {
                        ranges: vec![range],
                        options: self.options(&place, 3, "ExtensionRangeOptions")?,
                    });
                }
            }
        }
        Ok(all)
    }

    /// Groups reserved ranges and names into statements. The names are in the field after `number`.
    fn reserved(
        &self,
        place: &Place,
        number: i32,
        ranges: Vec<RangeInclusive<i32>>,
        names: &[String],
    ) -> Vec<Reserved> {
        let names_offset = if matches!(self.origin, Origin::Text(_)) { 0 } else { ranges.len() };
        let mut all = BTreeMap::<usize, Reserved>::new();
        for (statement, range) in self.statements(place, number, ranges.len()).into_iter().zip(ranges) {
            all.entry(statement).or_default().ranges.push(range);
        }
        for (statement, name) in self.statements(place, number + 1, names.len()).into_iter().zip(names) {
            all.entry(names_offset + statement).or_default().names.push(name.clone());
        }
        all.into_values().collect()
    }

    /// Returns an ascending key for each element of a list. Elements of the same statement have the same key.
    fn statements(&self, place: &Place, number: i32, count: usize) -> Vec<usize> {
        match self.origin {
            Origin::Text(spans) if count > 0 => spans.statements(&place.path_to(&[number]), count),
            _ => (0..count).collect(),
        }
    }

    fn enums(&mut self, place: &Place, number: i32, enums: &[EnumDescriptorProto]) -> Built<Vec<Enum>> {
        let mut built = Vec::new();
        for (index, declared) in enums.iter().enumerate() {
            let place = place.child(number, index, declared.name());
            let mut values = Vec::new();
            for (index, value) in declared.value.iter().enumerate() {
                let options = self.options(&place.child(2, index, value.name()), 3, "EnumValueOptions")?;
                values.push(EnumValue { name: value.name().to_owned(), number: value.number(), options });
            }
            let ranges = declared.reserved_range.iter().map(|range| range.start()..=range.end()).collect();
            let reserved = self.reserved(&place, 4, ranges, &declared.reserved_name);
            let options = self.options(&place, 3, "EnumOptions")?;
            built.push(Enum { name: declared.name().to_owned(), reserved, options, values });
        }
        Ok(built)
    }

    fn service(
        &mut self,
        place: &Place,
        service: &ServiceDescriptorProto,
        linked: &ServiceDescriptorProto,
    ) -> Built<Service> {
        let mut methods = Vec::new();
        for (index, (method, linked)) in service.method.iter().zip(&linked.method).enumerate() {
            methods.push(Method {
                name: method.name().to_owned(),
                input: self.type_name(Type::Message, method.input_type(), linked.input_type()),
                output: self.type_name(Type::Message, method.output_type(), linked.output_type()),
                streams_input: method.client_streaming(),
                streams_output: method.server_streaming(),
                options: self.options(&place.child(2, index, method.name()), 4, "MethodOptions")?,
            });
        }
        Ok(Service {
            name: service.name().to_owned(),
            options: self.options(place, 3, "ServiceOptions")?,
            methods,
        })
    }

    fn options(&mut self, place: &Place, number: i32, target: &'static str) -> Built<Options> {
        let owner = if place.path.is_empty() { "the file" } else { &place.scope };
        let mut settings = Vec::new();
        match self.origin {
            Origin::Text(spans) => {
                while let Some(text) = spans.text(&place.path_to(&[number, 999, settings.len() as i32])) {
                    let (name, value) = literal::parse_option(text).ok_or_else(|| {
                        SchemaError(format!(
                            "an option of {owner} is malformed or nested more than {OPTION_DEPTH_MAX} levels deep: correct {text:.60}"
                        ))
                    })?;
                    let encoded = options::encode(self.types, target, &place.scope, &name, &value);
                    settings.push(Setting { name, value, encoded });
                }
            }
            Origin::Descriptor(encoded) => {
                if let Some(bytes) = encoded.get(&place.path_to(&[number])) {
                    settings = options::decode(self.types, target, bytes, &mut self.option_budget).map_err(
                        |cause| SchemaError(format!("failed to read the options of {owner}: {cause}")),
                    )?;
                }
            }
        }
        Ok(Options { target, settings })
    }
}
