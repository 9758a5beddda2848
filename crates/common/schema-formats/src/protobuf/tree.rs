//! A file's declarations, with the spelling and grouping that a descriptor loses.

use std::ops::RangeInclusive;

use prost_reflect::prost_types::field_descriptor_proto::{Label, Type};

#[derive(Clone, Debug)]
pub(super) struct File {
    /// `proto2` or `proto3`, if the file has a `syntax` statement.
    pub(super) syntax: Option<&'static str>,
    pub(super) package: String,
    pub(super) imports: Vec<Import>,
    pub(super) options: Options,
    pub(super) definitions: Definitions,
    pub(super) services: Vec<Service>,
}

impl File {
    pub(super) fn new(syntax: Option<&'static str>) -> Self {
        Self {
            syntax,
            package: String::new(),
            imports: Vec::new(),
            options: Options::new("FileOptions"),
            definitions: Definitions::default(),
            services: Vec::new(),
        }
    }

    pub(super) fn is_proto3(&self) -> bool {
        self.syntax == Some("proto3")
    }
}

pub(super) fn known_syntax(name: &str) -> Result<&'static str, String> {
    let known = ["proto2", "proto3"].into_iter().find(|syntax| *syntax == name);
    known.ok_or_else(|| format!("the syntax {name:.40} is not supported: use proto2 or proto3"))
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Import {
    pub(super) kind: ImportKind,
    pub(super) path: String,
    /// Whether neither a reference nor a built-in file has this path.
    pub(super) is_missing: bool,
}

/// The kinds of imports, in the order in which they are printed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum ImportKind {
    Plain,
    Public,
    Weak,
}

/// The declarations that both a file and a message can contain.
#[derive(Clone, Debug, Default)]
pub(super) struct Definitions {
    /// The `message` declarations. Groups and the entries of `map<,>` fields belong to their fields.
    pub(super) messages: Vec<Message>,
    pub(super) enums: Vec<Enum>,
    pub(super) extends: Vec<Extend>,
}

#[derive(Clone, Debug)]
pub(super) struct Message {
    pub(super) name: String,
    /// Position in `Types::messages`.
    pub(super) index: usize,
    pub(super) is_map_entry: bool,
    /// The nested messages as `protoc` orders them, including those that `map<,>` fields and groups imply.
    pub(super) nested_names: Vec<String>,
    pub(super) reserved: Vec<Reserved>,
    pub(super) options: Options,
    /// The fields that are not in a oneof.
    pub(super) fields: Vec<Field>,
    pub(super) oneofs: Vec<Oneof>,
    pub(super) extensions: Vec<Extensions>,
    pub(super) definitions: Definitions,
}

impl Message {
    pub(super) fn new(name: String) -> Self {
        Self {
            name,
            index: 0,
            is_map_entry: false,
            nested_names: Vec::new(),
            reserved: Vec::new(),
            options: Options::new("MessageOptions"),
            fields: Vec::new(),
            oneofs: Vec::new(),
            extensions: Vec::new(),
            definitions: Definitions::default(),
        }
    }

    /// Returns the nested message that an index in a record's message path selects.
    ///
    /// Confluent's Java client counts the `message` declarations of the stored text. Its other clients count the nested types of their
    /// own descriptor, which include map entries. Both agree if the text was printed from that descriptor. Otherwise the Java reading
    /// wins, and the other one is tried if it selects nothing that can be a record.
    pub(super) fn nested(&self, index: usize) -> Option<&Self> {
        let declared = &self.definitions.messages;
        match declared.get(index) {
            Some(message) if !message.is_map_entry => Some(message),
            Some(_) => declared.iter().filter(|message| !message.is_map_entry).nth(index),
            None => declared.get(index.checked_sub(self.nested_names.len() - declared.len())?),
        }
    }
}

/// One `reserved` statement.
#[derive(Clone, Debug, Default)]
pub(super) struct Reserved {
    pub(super) ranges: Vec<RangeInclusive<i32>>,
    pub(super) names: Vec<String>,
}

/// One `extensions` statement.
#[derive(Clone, Debug)]
pub(super) struct Extensions {
    pub(super) ranges: Vec<RangeInclusive<i32>>,
    pub(super) options: Options,
}

#[derive(Clone, Debug)]
pub(super) struct Field {
    /// The label, if the text has one.
    pub(super) label: Option<Label>,
    pub(super) shape: Shape,
    pub(super) name: String,
    pub(super) number: i32,
    pub(super) options: Options,
    pub(super) default: Option<DefaultValue>,
    pub(super) json_name: Option<String>,
}

#[derive(Clone, Debug)]
pub(super) enum Shape {
    Plain(TypeName),
    Map {
        key: TypeName,
        value: TypeName,
        /// Position of the implied message in `Types::messages`.
        entry: usize,
    },
    Group(Box<Message>),
}

#[derive(Clone, Debug)]
pub(super) struct TypeName {
    pub(super) kind: Type,
    pub(super) written: String,
    /// The full name with a leading dot, or the keyword of a scalar type. Empty until the name is resolved.
    pub(super) full: String,
    /// Position of a named type in `Types::messages` or `Types::enums`.
    pub(super) target: usize,
}

impl TypeName {
    /// Returns a scalar type if `written` is the keyword of one, and otherwise an unresolved name.
    pub(super) fn new(written: &str) -> Self {
        let kind = Type::from_str_name(&format!("TYPE_{}", written.to_ascii_uppercase()));
        match kind.filter(|kind| keyword(*kind) == written) {
            None | Some(Type::Message | Type::Enum | Type::Group) => Self::named(written),
            Some(kind) => Self { kind, full: written.to_owned(), ..Self::named(written) },
        }
    }

    /// Returns the unresolved name of a message or enum.
    pub(super) fn named(written: &str) -> Self {
        Self { kind: Type::Message, written: written.to_owned(), full: String::new(), target: 0 }
    }

    pub(super) fn check_as_map_key(&self) -> Result<(), String> {
        if matches!(self.kind, Type::Float | Type::Double | Type::Bytes | Type::Message | Type::Enum) {
            return Err(format!(
                "{} cannot be the key of a map: use an integer, bool or string",
                self.written
            ));
        }
        Ok(())
    }
}

#[derive(Clone, Debug)]
pub(super) struct DefaultValue {
    pub(super) written: Value,
    /// The same for all spellings of the value. Like Confluent, we accept a value that does not match the field's type; it has none.
    pub(super) canonical: Option<Value>,
}

#[derive(Clone, Debug)]
pub(super) struct Oneof {
    pub(super) name: String,
    pub(super) options: Options,
    pub(super) fields: Vec<Field>,
}

#[derive(Clone, Debug)]
pub(super) struct Extend {
    pub(super) extendee: TypeName,
    pub(super) fields: Vec<Field>,
}

#[derive(Clone, Debug)]
pub(super) struct Enum {
    pub(super) name: String,
    pub(super) reserved: Vec<Reserved>,
    pub(super) options: Options,
    pub(super) values: Vec<EnumValue>,
}

#[derive(Clone, Debug)]
pub(super) struct EnumValue {
    pub(super) name: String,
    pub(super) number: i32,
    pub(super) options: Options,
}

#[derive(Clone, Debug)]
pub(super) struct Service {
    pub(super) name: String,
    pub(super) options: Options,
    pub(super) methods: Vec<Method>,
}

#[derive(Clone, Debug)]
pub(super) struct Method {
    pub(super) name: String,
    pub(super) input: TypeName,
    pub(super) output: TypeName,
    pub(super) streams_input: bool,
    pub(super) streams_output: bool,
    pub(super) options: Options,
}

/// The options of one declaration.
#[derive(Clone, Debug)]
pub(super) struct Options {
    /// The message in `descriptor.proto` that defines them, such as `FieldOptions`.
    pub(super) target: &'static str,
    pub(super) settings: Vec<Setting>,
    /// A descriptor's options, which can be decoded only once the file is linked.
    pub(super) undecoded: Vec<u8>,
}

impl Options {
    pub(super) fn new(target: &'static str) -> Self {
        Self { target, settings: Vec::new(), undecoded: Vec::new() }
    }

    pub(super) fn flag(&self, name: &str) -> Option<bool> {
        match &self.settings.iter().rfind(|setting| setting.name == name)?.value {
            Value::Literal(text) => text.parse().ok(),
            _ => None,
        }
    }

    pub(super) fn set_flag(&mut self, name: &str, flag: Option<bool>) {
        let value = flag.map(|flag| Value::Literal(flag.to_string()));
        self.settings.extend(value.map(|value| Setting { name: name.to_owned(), value, encoded: None }));
    }

    /// Removes a pseudo-option, and returns its last value.
    pub(super) fn take(&mut self, name: &str) -> Option<Value> {
        self.settings.extract_if(.., |setting| setting.name == name).last().map(|setting| setting.value)
    }

    /// Returns the encoding of the options message.
    pub(super) fn encoded(&self) -> Vec<u8> {
        self.settings.iter().filter_map(|setting| setting.encoded.as_deref()).flatten().copied().collect()
    }
}

/// One option.
#[derive(Clone, Debug)]
pub(super) struct Setting {
    /// The name, such as `deprecated` or `(rules).length`.
    pub(super) name: String,
    pub(super) value: Value,
    /// The option as a field of its options message. Like Confluent, we accept an option that matches no definition; it has no encoding.
    pub(super) encoded: Option<Vec<u8>>,
}

/// The value of an option or default.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Value {
    /// A number, a boolean or the name of an enum value.
    Literal(String),
    Text(Vec<u8>),
    List(Vec<Value>),
    /// Fields by name. The name of an extension is in square brackets.
    Message(Vec<(String, Value)>),
}

impl Value {
    /// Returns the text of a literal or string.
    pub(super) fn as_str(&self) -> Option<&str> {
        match self {
            Self::Literal(text) => Some(text),
            Self::Text(bytes) => str::from_utf8(bytes).ok(),
            Self::List(_) | Self::Message(_) => None,
        }
    }
}

/// Returns the keyword of a scalar type.
pub(super) fn keyword(kind: Type) -> String {
    kind.as_str_name().trim_start_matches("TYPE_").to_ascii_lowercase()
}

/// A set of numbers with logarithmic lookup.
#[derive(Debug)]
pub(super) struct NumberSet(Vec<(i32, i32)>);

impl NumberSet {
    pub(super) fn new(ranges: impl Iterator<Item = RangeInclusive<i32>>) -> Self {
        let mut ranges: Vec<_> = ranges.map(RangeInclusive::into_inner).collect();
        ranges.sort_unstable();
        // Ranges may overlap, so each records the highest end so far.
        let mut highest = i32::MIN;
        for (_, end) in &mut ranges {
            highest = highest.max(*end);
            *end = highest;
        }
        Self(ranges)
    }

    pub(super) fn contains(&self, number: i32) -> bool {
        let after = self.0.partition_point(|(start, _)| *start <= number);
        self.0[..after].last().is_some_and(|(_, end)| number <= *end)
    }
}
