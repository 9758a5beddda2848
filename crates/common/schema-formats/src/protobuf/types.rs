//! Tables of the messages and enums of a schema and its imports.

use std::collections::{BTreeMap, HashMap};

use prost_reflect::prost_types::field_descriptor_proto::{Label, Type};

use super::tree::{EnumValue, keyword};
use super::wire::{self, Malformed, Raw, WireType};

/// The enum whose only value is JSON's `null`.
pub(super) const NULL_VALUE: &str = "google.protobuf.NullValue";

#[derive(Debug)]
pub(super) struct Types {
    pub(super) messages: Vec<Message>,
    pub(super) enums: Vec<Enum>,
    /// Positions in `messages` by full name.
    positions: HashMap<Box<str>, usize>,
}

#[derive(Debug, Default)]
pub(super) struct Message {
    name: Box<str>,
    /// The fields and known extensions, sorted by number.
    pub(super) fields: Vec<Field>,
    /// Positions in `fields` of the required fields, ascending.
    pub(super) required: Vec<usize>,
    /// Positions in `fields` of the fields for which absence means the zero value.
    pub(super) without_presence: Vec<usize>,
    pub(super) is_map_entry: bool,
    pub(super) oneofs: Vec<String>,
    /// Positions in `Types::messages` of the nested messages, as `protoc` orders them.
    pub(super) nested: Vec<Option<usize>>,
    /// Field numbers by name.
    numbers: HashMap<Box<str>, u32>,
    /// Field numbers by JSON name, where that differs from the name. `None` if several fields have it.
    json_numbers: HashMap<Box<str>, Option<u32>>,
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
    /// Position of the enclosing oneof in `Message::oneofs`.
    pub(super) oneof: Option<usize>,
    pub(super) has_presence: bool,
    /// Whether a list is written packed.
    pub(super) is_packed: bool,
}

#[derive(Debug)]
pub(super) struct Enum {
    pub(super) name: Box<str>,
    /// The names and numbers, in the order of the file.
    pub(super) values: Vec<(Box<str>, i32)>,
    /// The first number of each name.
    numbers: HashMap<Box<str>, i32>,
    /// The first name of each number.
    pub(super) names: HashMap<i32, Box<str>>,
}

/// The values in a message, by position in `Message::fields`.
pub(super) type Values<'a> = BTreeMap<usize, Vec<Raw<'a>>>;

impl Types {
    pub(super) fn new(messages: Vec<Message>, enums: Vec<Enum>, positions: HashMap<Box<str>, usize>) -> Self {
        Self { messages, enums, positions }
    }

    pub(super) fn position(&self, full_name: &str) -> Option<usize> {
        self.positions.get(full_name).copied()
    }

    pub(super) fn message(&self, full_name: &str) -> Option<&Message> {
        self.position(full_name).map(|position| &self.messages[position])
    }

    /// Returns the value of a scalar or enum field that is absent. Java's serializers omit an enum's first value, even if it is not 0.
    pub(super) fn absent(&self, field: &Field) -> Raw<'static> {
        let first = (field.kind == Type::Enum).then(|| self.enums[field.target].values.first()).flatten();
        Raw { bits: first.map_or(0, |(_, number)| i64::from(*number) as u64), bytes: &[] }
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
            Type::Enum => self.enums[field.target].name.to_string(),
            scalar => keyword(scalar),
        }
    }
}

impl Message {
    /// Returns a message without fields. It is usable after [`Self::finish`].
    pub(super) fn new(name: &str, is_map_entry: bool) -> Self {
        Self { name: name.into(), is_map_entry, ..Self::default() }
    }

    pub(super) fn add(&mut self, field: Field, json_name: Option<String>) -> Result<(), String> {
        if self.numbers.insert(field.name.clone(), field.number).is_some() {
            return Err(format!("{} has two fields named {}: rename one", self.name, field.name));
        }
        if let Some(json_name) = json_name.filter(|json_name| **json_name != *field.name) {
            self.json_numbers
                .entry(json_name.into())
                .and_modify(|it| *it = None)
                .or_insert(Some(field.number));
        }
        self.fields.push(field);
        Ok(())
    }

    pub(super) fn finish(&mut self) -> Result<(), String> {
        self.fields.sort_by_key(|field| field.number);
        if let Some([first, second]) = self.fields.array_windows().find(|[a, b]| a.number == b.number) {
            return Err(format!(
                "the fields {} and {} of {} have the same number: change one",
                first.name, second.name, self.name
            ));
        }
        let fields = &self.fields;
        let select = |wanted: fn(&Field) -> bool| {
            (0..fields.len()).filter(|position| wanted(&fields[*position])).collect()
        };
        self.required = select(Field::is_required);
        self.without_presence = select(|field| !field.has_presence);
        Ok(())
    }

    /// Returns the full name.
    pub(super) fn name(&self) -> &str {
        &self.name
    }

    /// Returns the fields that are not extensions.
    pub(super) fn own_fields(&self) -> impl Iterator<Item = &Field> {
        self.fields.iter().filter(|field| !field.is_extension())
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
        self.field(*self.numbers.get(name)?)
    }

    /// Returns the field for a member of a JSON object. Names win over JSON names, because decoding writes them.
    pub(super) fn member(&self, name: &str) -> Option<&Field> {
        self.field_named(name).or_else(|| self.field((*self.json_numbers.get(name)?)?))
    }

    pub(super) fn oneof_name(&self, field: &Field) -> Option<&str> {
        Some(&self.oneofs[field.oneof?])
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
    /// Returns a field that is neither packed nor in a oneof.
    pub(super) fn new(number: u32, name: &str, label: Option<Label>, kind: Type, target: usize) -> Self {
        let has_presence = match label {
            Some(label) => label != Label::Repeated,
            None => matches!(kind, Type::Message | Type::Group),
        };
        Self { number, name: name.into(), kind, target, label, oneof: None, has_presence, is_packed: false }
    }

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
    pub(super) fn new(name: &str, values: &[EnumValue]) -> Self {
        let values: Vec<(Box<str>, i32)> =
            values.iter().map(|it| (it.name.as_str().into(), it.number)).collect();
        let names = values.iter().rev().map(|(name, number)| (*number, name.clone())).collect();
        let numbers = values.iter().rev().cloned().collect();
        Self { name: name.into(), values, numbers, names }
    }

    pub(super) fn number(&self, name: &str) -> Option<i32> {
        self.numbers.get(name).copied()
    }
}
