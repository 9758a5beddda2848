//! Prints a tree in the layout that Confluent's registry stores.

use std::ops::RangeInclusive;

use prost_reflect::prost_types::field_descriptor_proto::Label;

use super::literal::quote;
use super::tree::{
    Definitions, Enum, Extend, Extensions, Field, File, Import, ImportKind, Message, Method, Oneof, Options,
    Reserved, Service, Setting, Shape, Value,
};
use super::wire::FIELD_NUMBER_MAX;

pub(super) fn print(file: &File) -> String {
    let mut printer = Printer { text: String::new(), level: 0 };
    if let Some(syntax) = file.syntax {
        printer.put(&["syntax = \"", syntax, "\";\n"]);
    }
    if !file.package.is_empty() {
        printer.put(&["package ", &file.package, ";\n"]);
    }
    printer.section(&file.imports, Printer::import);
    printer.section(&file.options.settings, Printer::option_statement);
    printer.definitions(&file.definitions);
    printer.section(&file.services, Printer::service);
    printer.text
}

struct Printer {
    text: String,
    /// The indentation of the next line, in units of two spaces.
    level: usize,
}

impl Printer {
    /// Appends pieces of a line. Only the last piece may end with a newline.
    fn put(&mut self, pieces: &[&str]) {
        if self.text.ends_with('\n') {
            self.text.extend(std::iter::repeat_n("  ", self.level));
        }
        self.text.extend(pieces.iter().copied());
    }

    /// Ends the line that opens a block, or else prints a blank line with the indentation of that opening line.
    fn separate(&mut self) {
        let level = self.level;
        self.level = level.saturating_sub(1);
        self.put(&["\n"]);
        self.level = level;
    }

    fn section<T>(&mut self, items: &[T], print: fn(&mut Self, &T)) {
        if !items.is_empty() {
            self.separate();
        }
        for item in items {
            print(self, item);
        }
    }

    fn open(&mut self, pieces: &[&str]) {
        self.put(pieces);
        self.level += 1;
    }

    fn close(&mut self, end: &str) {
        self.level -= 1;
        self.put(&[end]);
    }

    fn import(&mut self, import: &Import) {
        let kind = match import.kind {
            ImportKind::Plain => "",
            ImportKind::Public => "public ",
            ImportKind::Weak => "weak ",
        };
        self.put(&["import ", kind, &quote(import.path.as_bytes()), ";\n"]);
    }

    fn definitions(&mut self, definitions: &Definitions) {
        if !definitions.messages.is_empty() || !definitions.enums.is_empty() {
            self.separate();
        }
        for message in &definitions.messages {
            self.put(&["message ", &message.name]);
            self.body(message);
        }
        for declared in &definitions.enums {
            self.enumeration(declared);
        }
        self.section(&definitions.extends, Self::extend);
    }

    fn body(&mut self, message: &Message) {
        self.open(&[" {"]);
        self.section(&message.reserved, |printer, reserved| printer.reserved(reserved, FIELD_NUMBER_MAX));
        self.section(&message.options.settings, Self::option_statement);
        self.section(&message.fields, Self::field);
        self.section(&message.oneofs, Self::oneof);
        self.section(&message.extensions, Self::extensions);
        self.definitions(&message.definitions);
        self.close("}\n");
    }

    fn reserved(&mut self, reserved: &Reserved, number_max: i32) {
        let ranges = reserved.ranges.iter().map(|range| range_text(range, number_max, false));
        let items: Vec<_> = ranges.chain(reserved.names.iter().map(|name| quote(name.as_bytes()))).collect();
        self.put(&["reserved ", &items.join(", "), ";\n"]);
    }

    fn extensions(&mut self, extensions: &Extensions) {
        // Release 0.5, which may share the cluster, does not parse options after a single number.
        let with_end = !extensions.options.settings.is_empty();
        let ranges: Vec<_> =
            extensions.ranges.iter().map(|range| range_text(range, FIELD_NUMBER_MAX, with_end)).collect();
        self.put(&["extensions ", &ranges.join(", ")]);
        self.option_list(&extensions.options, &[]);
        self.put(&[";\n"]);
    }

    fn field(&mut self, field: &Field) {
        let label = match field.label {
            Some(Label::Optional) => "optional ",
            Some(Label::Required) => "required ",
            Some(Label::Repeated) => "repeated ",
            None => "",
        };
        match &field.shape {
            Shape::Plain(name) => self.put(&[label, &name.written, " ", &field.name]),
            Shape::Map { key, value, .. } => {
                self.put(&["map<", &key.written, ", ", &value.written, "> ", &field.name]);
            }
            Shape::Group(body) => self.put(&[label, "group ", &body.name]),
        }
        self.put(&[" = ", &field.number.to_string()]);
        let json_name = field.json_name.as_deref().map(|name| Value::Text(name.into()));
        let default = field.default.as_ref().map(|default| ("default", &default.written));
        let special: Vec<_> =
            default.into_iter().chain(json_name.as_ref().map(|name| ("json_name", name))).collect();
        self.option_list(&field.options, &special);
        match &field.shape {
            Shape::Group(body) => self.body(body),
            _ => self.put(&[";\n"]),
        }
    }

    fn oneof(&mut self, oneof: &Oneof) {
        self.open(&["oneof ", &oneof.name, " {"]);
        self.section(&oneof.options.settings, Self::option_statement);
        self.section(&oneof.fields, Self::field);
        self.close("}\n");
    }

    fn extend(&mut self, extend: &Extend) {
        self.open(&["extend ", &extend.extendee.written, " {"]);
        self.section(&extend.fields, Self::field);
        self.close("}\n");
    }

    fn enumeration(&mut self, declared: &Enum) {
        self.open(&["enum ", &declared.name, " {\n"]);
        for reserved in &declared.reserved {
            self.reserved(reserved, i32::MAX);
        }
        for setting in &declared.options.settings {
            self.option_statement(setting);
        }
        for value in &declared.values {
            self.put(&[&value.name, " = ", &value.number.to_string()]);
            self.option_list(&value.options, &[]);
            self.put(&[";\n"]);
        }
        self.close("}\n");
    }

    fn service(&mut self, service: &Service) {
        self.open(&["service ", &service.name, " {"]);
        self.section(&service.options.settings, Self::option_statement);
        self.section(&service.methods, Self::method);
        self.close("}\n");
    }

    fn method(&mut self, method: &Method) {
        let stream = |streams| if streams { "stream " } else { "" };
        self.put(&["rpc ", &method.name, " (", stream(method.streams_input), &method.input.written, ")"]);
        self.put(&[" returns (", stream(method.streams_output), &method.output.written, ")"]);
        if !method.options.settings.is_empty() {
            self.open(&[" {"]);
            self.section(&method.options.settings, Self::option_statement);
            self.close("}");
        }
        self.put(&[";\n"]);
    }

    fn option_statement(&mut self, setting: &Setting) {
        self.put(&["option ", &setting.name, " = "]);
        self.value(&setting.value);
        self.put(&[";\n"]);
    }

    /// Prints options in square brackets, followed by the pseudo-options in `special`.
    fn option_list(&mut self, options: &Options, special: &[(&str, &Value)]) {
        let settings = options.settings.iter().map(|setting| (setting.name.as_str(), &setting.value));
        let all: Vec<_> = settings.chain(special.iter().copied()).collect();
        match all[..] {
            [] => {}
            [(name, value)] => {
                self.put(&[" [", name, " = "]);
                self.value(value);
                self.put(&["]"]);
            }
            _ => self.lines(" [\n", " = ", &all, "]"),
        }
    }

    fn value(&mut self, value: &Value) {
        match value {
            Value::Literal(text) => self.put(&[text]),
            Value::Text(bytes) => self.put(&[&quote(bytes)]),
            Value::List(items) => {
                let items: Vec<_> = items.iter().map(|item| ("", item)).collect();
                self.lines("[\n", "", &items, "]");
            }
            Value::Message(fields) => {
                let fields: Vec<_> = fields.iter().map(|(name, value)| (name.as_str(), value)).collect();
                self.lines("{\n", ": ", &fields, "}");
            }
        }
    }

    /// Prints named values on indented lines, with commas between them.
    fn lines(&mut self, start: &str, assignment: &str, items: &[(&str, &Value)], end: &str) {
        self.open(&[start]);
        for (index, (name, value)) in items.iter().enumerate() {
            self.put(&[name, assignment]);
            self.value(value);
            self.put(&[if index + 1 < items.len() { ",\n" } else { "\n" }]);
        }
        self.close(end);
    }
}

fn range_text(range: &RangeInclusive<i32>, number_max: i32, with_end: bool) -> String {
    match (*range.start(), *range.end()) {
        (start, end) if start == end && !with_end => start.to_string(),
        (start, end) if end >= number_max => format!("{start} to max"),
        (start, end) => format!("{start} to {end}"),
    }
}
