//! Tables of the messages and enums of a schema and its imports.
//!
//! Payloads are walked with these tables, because every accessor of `prost-reflect` updates a reference count that all threads share.

use std::collections::{BTreeMap, HashMap, HashSet};

use prost_reflect::prost_types::FieldDescriptorProto;
use prost_reflect::prost_types::field_descriptor_proto::{Label, Type};
use prost_reflect::{DescriptorPool, EnumDescriptor, Kind, MessageDescriptor, Syntax};

use super::tree::keyword;
use super::wire::{self, Malformed, Raw, WireType};

#[derive(Debug)]
pub(super) struct Types {
    pub(super) pool: DescriptorPool,
    pub(super) messages: Vec<Message>,
    pub(super) enums: Vec<Enum>,
    /// Positions in `messages` by full name.
    positions: HashMap<Box<str>, usize>,
}

#[derive(Debug)]
pub(super) struct Message {
    pub(super) descriptor: MessageDescriptor,
    /// The fields and known extensions, sorted by number.
    pub(super) fields: Vec<Field>,
    /// Positions in `fields` of the required fields, ascending.
    pub(super) required: Vec<usize>,
    /// Positions in `fields` of the fields for which absence means the zero value.
    pub(super) without_presence: Vec<usize>,
    pub(super) is_map_entry: bool,
}

#[derive(Debug)]
pub(super) struct Field {
    pub(super) number: u32,
    /// The name; for an extension, the full name in square brackets.
    pub(super) name: Box<str>,
    pub(super) kind: Type,
    /// Position of the field's type in `Types::messages` or `Types::enums`.
    pub(super) target: usize,
    /// The label, if the field's declaration needs one.
    pub(super) label: Option<Label>,
    /// Index of the enclosing oneof. The synthetic oneof of a proto3 `optional` field does not count.
    pub(super) oneof: Option<usize>,
    pub(super) has_presence: bool,
}

#[derive(Debug)]
pub(super) struct Enum {
    pub(super) descriptor: EnumDescriptor,
    /// The first name of each number.
    pub(super) names: HashMap<i32, Box<str>>,
}

/// The values in a message, by position in `Message::fields`.
pub(super) type Values<'a> = BTreeMap<usize, Vec<Raw<'a>>>;

impl Types {
    pub(super) fn new(pool: DescriptorPool) -> Self {
        let positions = pool.all_messages().map(|message| message.full_name().into()).zip(0..).collect();
        let enum_positions = pool.all_enums().map(|declared| declared.full_name().into()).zip(0..).collect();
        let messages =
            pool.all_messages().map(|message| Message::new(message, &positions, &enum_positions)).collect();
        let enums = pool.all_enums().map(Enum::new).collect();
        Self { pool, messages, enums, positions }
    }

    pub(super) fn position(&self, full_name: &str) -> Option<usize> {
        self.positions.get(full_name).copied()
    }

    pub(super) fn message(&self, full_name: &str) -> Option<&Message> {
        self.position(full_name).map(|position| &self.messages[position])
    }

    /// Returns the names, in square brackets, of the extensions whose number belongs to an extension in another file.
    pub(super) fn shadowed_extensions(&self) -> HashSet<String> {
        let shadowed = self.pool.all_extensions().filter(|extension| {
            let message = self.message(extension.containing_message().full_name());
            let field = message.and_then(|message| message.field(extension.number()));
            field.is_none_or(|field| *field.name != *extension.json_name())
        });
        shadowed.map(|extension| extension.json_name().to_owned()).collect()
    }

    /// Returns the type of a message, group or map field.
    pub(super) fn message_of(&self, field: &Field) -> Option<&Message> {
        matches!(field.kind, Type::Message | Type::Group).then(|| &self.messages[field.target])
    }

    /// Returns the key and value of a map field.
    pub(super) fn map_of(&self, field: &Field) -> Option<(&Field, &Field)> {
        let entry = self.message_of(field).filter(|entry| entry.is_map_entry && field.is_repeated())?;
        entry.field(1).zip(entry.field(2))
    }

    /// Returns a field's type as it is written in a `.proto` file.
    pub(super) fn type_name(&self, field: &Field) -> String {
        if let Some((key, value)) = self.map_of(field) {
            return format!("map<{}, {}>", self.type_name(key), self.type_name(value));
        }
        match field.kind {
            Type::Message => self.messages[field.target].name().to_owned(),
            Type::Group => format!("group {}", self.messages[field.target].name()),
            Type::Enum => self.enums[field.target].descriptor.full_name().to_owned(),
            scalar => keyword(scalar),
        }
    }
}

impl Message {
    fn new(
        descriptor: MessageDescriptor,
        messages: &HashMap<Box<str>, usize>,
        enums: &HashMap<Box<str>, usize>,
    ) -> Self {
        let is_proto2 = descriptor.parent_file().syntax() == Syntax::Proto2;
        let field = |proto: &FieldDescriptorProto, name: &str, kind: Kind, has_presence| {
            let (kind, target) = match kind {
                Kind::Message(message) if proto.r#type() == Type::Group => {
                    (Type::Group, messages[message.full_name()])
                }
                Kind::Message(message) => (Type::Message, messages[message.full_name()]),
                Kind::Enum(declared) => (Type::Enum, enums[declared.full_name()]),
                _ => (proto.r#type(), 0),
            };
            let (number, name) = (proto.number() as u32, name.into());
            Field {
                number,
                name,
                kind,
                target,
                label: label(proto, is_proto2),
                oneof: oneof(proto),
                has_presence,
            }
        };
        let own = descriptor.fields();
        let own = own
            .map(|own| field(own.field_descriptor_proto(), own.name(), own.kind(), own.supports_presence()));
        let extensions = descriptor.extensions();
        let extensions = extensions
            .map(|added| field(added.field_descriptor_proto(), added.json_name(), added.kind(), true));
        let mut fields: Vec<_> = own.chain(extensions).collect();
        fields.sort_by_key(|field| field.number);
        fields.dedup_by_key(|field| field.number);
        let select = |wanted: fn(&Field) -> bool| {
            (0..fields.len()).filter(|position| wanted(&fields[*position])).collect()
        };
        Self {
            required: select(Field::is_required),
            without_presence: select(|field| !field.has_presence),
            is_map_entry: descriptor.is_map_entry(),
            descriptor,
            fields,
        }
    }

    /// Returns the full name.
    pub(super) fn name(&self) -> &str {
        self.descriptor.full_name()
    }

    pub(super) fn position(&self, number: u32) -> Option<usize> {
        // Most messages number their fields from 1 without gaps.
        let guess = (number as usize).wrapping_sub(1);
        match self.fields.get(guess) {
            Some(field) if field.number == number => Some(guess),
            _ => self.fields.binary_search_by_key(&number, |field| field.number).ok(),
        }
    }

    pub(super) fn field(&self, number: u32) -> Option<&Field> {
        self.position(number).map(|position| &self.fields[position])
    }

    pub(super) fn field_named(&self, name: &str) -> Option<&Field> {
        self.field(self.descriptor.get_field_by_name(name)?.number())
    }

    pub(super) fn oneof_name(&self, field: &Field) -> Option<&str> {
        Some(self.descriptor.descriptor_proto().oneof_decl.get(field.oneof?)?.name())
    }

    /// Splits an encoded message by field, as a Protobuf parser would: `parts` are merged, packed fields are expanded, the last
    /// member of a oneof wins, and unknown fields are skipped.
    pub(super) fn values<'a>(&self, parts: &[Raw<'a>]) -> Result<Values<'a>, Malformed> {
        let mut values = Values::new();
        let mut chosen = HashMap::new();
        for part in parts {
            let mut input = part.bytes;
            while !input.is_empty() {
                let (number, wire_type, mut raw) = wire::read_field(&mut input)?;
                let Some(position) = self.position(number) else { continue };
                let field = &self.fields[position];
                if let Some(earlier) = field.oneof.and_then(|oneof| chosen.insert(oneof, position))
                    && earlier != position
                {
                    values.remove(&earlier);
                }
                let list = values.entry(position).or_default();
                if wire_type == WireType::of(field.kind) {
                    list.push(raw);
                } else if field.is_packed_as(wire_type) {
                    while !raw.bytes.is_empty() {
                        list.push(wire::read_number(&mut raw.bytes, WireType::of(field.kind))?);
                    }
                } else {
                    return Err("a field has the wrong wire type");
                }
            }
        }
        Ok(values)
    }
}

impl Field {
    pub(super) fn is_repeated(&self) -> bool {
        self.label == Some(Label::Repeated)
    }

    pub(super) fn is_required(&self) -> bool {
        self.label == Some(Label::Required)
    }

    pub(super) fn is_extension(&self) -> bool {
        self.name.starts_with('[')
    }

    /// Checks whether a value of `wire_type` is a packed list. Parsers accept one whatever the field's `packed` option says.
    pub(super) fn is_packed_as(&self, wire_type: WireType) -> bool {
        wire_type == WireType::Bytes && self.is_repeated() && WireType::of(self.kind).is_numeric()
    }
}

impl Enum {
    fn new(descriptor: EnumDescriptor) -> Self {
        let values = descriptor.enum_descriptor_proto().value.iter().rev();
        let names = values.map(|value| (value.number(), value.name().into())).collect();
        Self { descriptor, names }
    }
}

/// Returns the label that a field's declaration has in `.proto` text. A map field counts as repeated.
pub(super) fn label(field: &FieldDescriptorProto, is_proto2: bool) -> Option<Label> {
    let is_written = field.label() != Label::Optional || field.proto3_optional() || is_proto2;
    (is_written && oneof(field).is_none()).then(|| field.label())
}

/// Returns the index of the declared oneof that contains a field.
pub(super) fn oneof(field: &FieldDescriptorProto) -> Option<usize> {
    usize::try_from(field.oneof_index.filter(|_| !field.proto3_optional())?).ok()
}
