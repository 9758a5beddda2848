//! Parses `.proto` text into a tree whose type names are not yet resolved.
//!
//! The grammar is the union of `protoc`'s and that of Confluent's registry, which is looser: names may have hyphens and dots, and most
//! may start with a digit. Kafka Connect generates such packages from the names of databases and tables.

use std::ops::RangeInclusive;

use prost_reflect::prost_types::field_descriptor_proto::Label;

use super::lexer::{Lexer, Token};
use super::literal::{self, OPTION_DEPTH_MAX};
use super::names::{self, map_entry_name};
use super::tree::{
    DefaultValue, Definitions, Enum, EnumValue, Extend, Extensions, Field, File, Import, ImportKind, Message,
    Method, Oneof, Options, Reserved, Service, Setting, Shape, TypeName, known_syntax,
};
use super::wire::FIELD_NUMBER_MAX;
use crate::error::SchemaError;
use crate::source::Strictness;

/// Maximum number of tokens in a new file.
const TOKENS_MAX: usize = 250_000;
/// Maximum nesting of messages and groups, as in `protoc`.
const NESTING_MAX: usize = 31;
/// Maximum number of ranges in an `extensions` statement with options. Normalizing copies the options for each range.
const RANGES_WITH_OPTIONS_MAX: usize = 8;

type Parsed<T> = Result<T, String>;

pub(super) fn parse(text: &str, strictness: Strictness) -> Result<File, SchemaError> {
    // The normalized text of an accepted schema can have more tokens than the original.
    let tokens_max = if strictness == Strictness::New { TOKENS_MAX } else { 2 * TOKENS_MAX };
    if Lexer(text).nth(tokens_max).is_some() {
        return Err(SchemaError(format!(
            "the file has more than {tokens_max} tokens: split it into several files"
        )));
    }
    let mut parser = Parser { lexer: Lexer(text), strictness, is_proto3: false, nesting: 0 };
    parser.file().map_err(|problem| {
        parser.lexer.skip_comments();
        let before = &text[..text.len() - parser.lexer.0.len()];
        let line = before.split('\n').count();
        let column = before.chars().rev().take_while(|character| *character != '\n').count() + 1;
        SchemaError(format!("line {line}, column {column}: {problem}"))
    })
}

struct Parser<'a> {
    lexer: Lexer<'a>,
    strictness: Strictness,
    is_proto3: bool,
    /// Number of enclosing messages.
    nesting: usize,
}

/// Declarations. The caller has consumed the keyword of each.
impl<'a> Parser<'a> {
    fn file(&mut self) -> Parsed<File> {
        let mut file = File::new(self.syntax()?);
        self.is_proto3 = file.is_proto3();
        while self.lexer.peek().is_some() {
            if self.lexer.take_symbol(';') {
                continue;
            }
            match self.word("a declaration")? {
                "package" => {
                    file.package = self.name()?;
                    self.expect(';')?;
                }
                "import" => file.imports.push(self.import()?),
                "service" => file.services.push(self.service()?),
                word @ ("message" | "enum" | "extend") => {
                    self.definition(word, &mut file.definitions, &mut Vec::new())?;
                }
                word => self.other_statement(word, &mut file.options)?,
            }
        }
        file.imports.sort_by_key(|import| import.kind);
        Ok(file)
    }

    fn syntax(&mut self) -> Parsed<Option<&'static str>> {
        if self.lexer.peek() == Some(Token::Word("edition")) {
            return Err("Protobuf editions are not supported: use proto2 or proto3".to_owned());
        }
        if !self.lexer.take_keyword("syntax") {
            return Ok(None);
        }
        self.expect('=')?;
        let syntax = known_syntax(&self.string()?)?;
        self.expect(';')?;
        Ok(Some(syntax))
    }

    fn import(&mut self) -> Parsed<Import> {
        let kinds = [("public", ImportKind::Public), ("weak", ImportKind::Weak)];
        let kind = kinds.into_iter().find(|(keyword, _)| self.lexer.take_keyword(keyword));
        let written = self.string()?;
        self.expect(';')?;
        // Confluent stores `./a//b` and `a\b` as `a/b`.
        let parts: Vec<_> = written.split(['/', '\\']).filter(|part| !["", "."].contains(part)).collect();
        let root = if written.starts_with(['/', '\\']) { "/" } else { "" };
        let path = format!("{root}{}", parts.join("/"));
        Ok(Import { kind: kind.map_or(ImportKind::Plain, |(_, kind)| kind), path, is_missing: false })
    }

    /// Parses a statement that Confluent allows in every block. Outside of messages and enums, it ignores `reserved`.
    fn other_statement(&mut self, word: &str, options: &mut Options) -> Parsed<()> {
        match word {
            "option" => {
                options.settings.push(self.option()?);
                self.expect(';')
            }
            "reserved" => self.reserved(FIELD_NUMBER_MAX).map(drop),
            _ => Err(format!("expected a declaration, but found '{word:.40}'")),
        }
    }

    /// Parses a message, enum or `extend` block. `nested_names` receives the names of the messages that it adds to its scope.
    fn definition(
        &mut self,
        keyword: &str,
        definitions: &mut Definitions,
        nested_names: &mut Vec<String>,
    ) -> Parsed<()> {
        match keyword {
            "message" => {
                let name = self.name()?;
                nested_names.push(name.clone());
                definitions.messages.push(self.message(name)?);
            }
            "enum" => definitions.enums.push(self.enumeration()?),
            _ => {
                let extend = self.extend(nested_names)?;
                definitions.extends.extend(Some(extend).filter(|extend| !extend.fields.is_empty()));
            }
        }
        Ok(())
    }

    fn message(&mut self, name: String) -> Parsed<Message> {
        if self.nesting == NESTING_MAX {
            return Err(format!("messages are nested more than {NESTING_MAX} levels deep: move some out"));
        }
        self.nesting += 1;
        let mut message = Message::new(name);
        self.block(|parser, word| {
            let nested_names = &mut message.nested_names;
            match word {
                "message" | "enum" | "extend" => {
                    parser.definition(word, &mut message.definitions, nested_names)?;
                }
                "option" => parser.other_statement(word, &mut message.options)?,
                "reserved" => message.reserved.push(parser.reserved(FIELD_NUMBER_MAX)?),
                "extensions" => message.extensions.push(parser.extensions()?),
                "oneof" => message.oneofs.push(parser.oneof(nested_names)?),
                _ => message.fields.push(parser.labelled_field(word, nested_names)?),
            }
            Ok(())
        })?;
        self.nesting -= 1;
        Ok(message)
    }

    fn oneof(&mut self, nested_names: &mut Vec<String>) -> Parsed<Oneof> {
        let mut oneof =
            Oneof { name: self.name()?, options: Options::new("OneofOptions"), fields: Vec::new() };
        self.block(|parser, word| match word {
            "option" => parser.other_statement(word, &mut oneof.options),
            _ => parser.field(None, word, nested_names).map(|field| oneof.fields.push(field)),
        })?;
        Ok(oneof)
    }

    fn extend(&mut self, nested_names: &mut Vec<String>) -> Parsed<Extend> {
        let extendee = TypeName::named(names::check_reference(&self.bracketed()?)?);
        let mut fields = Vec::new();
        self.block(|parser, word| match word {
            "option" | "reserved" => parser.other_statement(word, &mut Options::new("")),
            _ => parser.labelled_field(word, nested_names).map(|field| fields.push(field)),
        })?;
        Ok(Extend { extendee, fields })
    }

    /// Parses a field outside of a oneof, whose first word is its label or its type.
    fn labelled_field(&mut self, first: &str, nested_names: &mut Vec<String>) -> Parsed<Field> {
        let label = match first {
            "optional" => Label::Optional,
            "repeated" => Label::Repeated,
            "required" if !self.is_proto3 => Label::Required,
            "required" => return Err("proto3 has no required fields: remove the label".to_owned()),
            _ if self.is_proto3 || self.is_map(first) => return self.field(None, first, nested_names),
            _ => {
                return Err(format!(
                    "expected optional, required or repeated, but found '{first:.40}': add a label, or use proto3"
                ));
            }
        };
        let type_word = self.word("a type")?;
        if self.is_map(type_word) {
            return Err("a map cannot have a label: remove it".to_owned());
        }
        self.field(Some(label), type_word, nested_names)
    }

    fn field(
        &mut self,
        label: Option<Label>,
        type_word: &str,
        nested_names: &mut Vec<String>,
    ) -> Parsed<Field> {
        let shape = match type_word {
            "group" => None,
            _ if self.is_map(type_word) => Some(self.map()?),
            _ => Some(Shape::Plain(self.type_name(type_word)?)),
        };
        let mut name = self.name()?;
        if shape.is_some() {
            self.check_member_name(&name)?;
        }
        self.expect('=')?;
        let number = self.number()?;
        let mut options = self.option_list("FieldOptions")?;
        let default = options.take("default").map(|written| DefaultValue { written, canonical: None });
        let json_name = match options.take("json_name") {
            Some(value) => Some(value.as_str().ok_or("json_name must be a string")?.to_owned()),
            None => None,
        };
        let shape = match shape {
            Some(shape) => {
                nested_names.extend(matches!(shape, Shape::Map { .. }).then(|| map_entry_name(&name)));
                self.expect(';')?;
                shape
            }
            None => {
                nested_names.push(name.clone());
                let body = self.message(name)?;
                name = body.name.to_ascii_lowercase();
                Shape::Group(Box::new(body))
            }
        };
        Ok(Field { label, shape, name, number, options, default, json_name })
    }

    fn is_map(&self, word: &str) -> bool {
        word == "map" && self.lexer.peek() == Some(Token::Symbol('<'))
    }

    fn map(&mut self) -> Parsed<Shape> {
        self.expect('<')?;
        let key = self.word("a type").and_then(|word| self.type_name(word))?;
        key.check_as_map_key()?;
        self.expect(',')?;
        let value = self.word("a type").and_then(|word| self.type_name(word))?;
        self.expect('>')?;
        Ok(Shape::Map { key, value, entry: 0 })
    }

    /// `number_max` is the value of `max`.
    fn reserved(&mut self, number_max: i32) -> Parsed<Reserved> {
        let mut reserved = Reserved::default();
        loop {
            match self.lexer.peek() {
                Some(Token::Quoted(_)) => reserved.names.push(self.string()?),
                _ => reserved.ranges.push(self.range(number_max)?),
            }
            if !self.lexer.take_symbol(',') {
                return self.expect(';').map(|()| reserved);
            }
        }
    }

    fn extensions(&mut self) -> Parsed<Extensions> {
        let mut ranges = vec![self.range(FIELD_NUMBER_MAX)?];
        while self.lexer.take_symbol(',') {
            ranges.push(self.range(FIELD_NUMBER_MAX)?);
        }
        let options = self.option_list("ExtensionRangeOptions")?;
        if ranges.len() > RANGES_WITH_OPTIONS_MAX && !options.settings.is_empty() {
            return Err(format!(
                "an extensions statement with options has more than {RANGES_WITH_OPTIONS_MAX} ranges: split it"
            ));
        }
        self.expect(';')?;
        Ok(Extensions { ranges, options })
    }

    fn enumeration(&mut self) -> Parsed<Enum> {
        let options = Options::new("EnumOptions");
        let mut declared = Enum { name: self.name()?, reserved: Vec::new(), options, values: Vec::new() };
        self.block(|parser, word| match word {
            "option" => parser.other_statement(word, &mut declared.options),
            "reserved" => parser.reserved(i32::MAX).map(|reserved| declared.reserved.push(reserved)),
            _ => parser.enum_value(word).map(|value| declared.values.push(value)),
        })?;
        Ok(declared)
    }

    fn enum_value(&mut self, name: &str) -> Parsed<EnumValue> {
        self.check_member_name(names::check(name)?)?;
        self.expect('=')?;
        let number = self.number()?;
        let options = self.option_list("EnumValueOptions")?;
        self.expect(';')?;
        Ok(EnumValue { name: name.to_owned(), number, options })
    }

    fn service(&mut self) -> Parsed<Service> {
        let mut service =
            Service { name: self.name()?, options: Options::new("ServiceOptions"), methods: Vec::new() };
        self.block(|parser, word| match word {
            "rpc" => parser.method().map(|method| service.methods.push(method)),
            _ => parser.other_statement(word, &mut service.options),
        })?;
        Ok(service)
    }

    fn method(&mut self) -> Parsed<Method> {
        let name = self.name()?;
        let (input, streams_input) = self.parameter()?;
        if !self.lexer.take_keyword("returns") {
            return Err(self.expected("'returns'"));
        }
        let (output, streams_output) = self.parameter()?;
        let mut options = Options::new("MethodOptions");
        if !self.lexer.take_symbol(';') {
            self.block(|parser, word| parser.other_statement(word, &mut options))?;
        }
        Ok(Method { name, input, output, streams_input, streams_output, options })
    }

    /// Parses a method's input or output, and returns whether it is a stream.
    fn parameter(&mut self) -> Parsed<(TypeName, bool)> {
        self.expect('(')?;
        let is_stream = self.lexer.take_keyword("stream");
        let first = self.word("a type")?;
        let name = TypeName::named(names::check_reference(&self.lexer.dotted(first))?);
        self.expect(')')?;
        Ok((name, is_stream))
    }

    /// Parses statements in braces. `statement` receives the first word of each.
    fn block(&mut self, mut statement: impl FnMut(&mut Self, &'a str) -> Parsed<()>) -> Parsed<()> {
        self.expect('{')?;
        while !self.lexer.take_symbol('}') {
            if !self.lexer.take_symbol(';') {
                let word = self.word("a declaration or '}'")?;
                statement(self, word)?;
            }
        }
        Ok(())
    }
}

/// The parts of declarations.
impl<'a> Parser<'a> {
    /// Parses the options in square brackets, if there are any.
    fn option_list(&mut self, target: &'static str) -> Parsed<Options> {
        let mut options = Options::new(target);
        if self.lexer.take_symbol('[') {
            options.settings.push(self.option()?);
            while self.lexer.take_symbol(',') {
                options.settings.push(self.option()?);
            }
            self.expect(']')?;
        }
        Ok(options)
    }

    fn option(&mut self) -> Parsed<Setting> {
        let (name, value) = literal::parse_option(&mut self.lexer).ok_or_else(|| {
            format!("an option is malformed, or nested more than {OPTION_DEPTH_MAX} levels deep")
        })?;
        Ok(Setting { name, value, encoded: None })
    }

    fn range(&mut self, number_max: i32) -> Parsed<RangeInclusive<i32>> {
        let start = self.number()?;
        if !self.lexer.take_keyword("to") {
            return Ok(start..=start);
        }
        Ok(start..=if self.lexer.take_keyword("max") { number_max } else { self.number()? })
    }

    fn number(&mut self) -> Parsed<i32> {
        let mut after = self.lexer.clone();
        let number = after.signed_word().and_then(|text| {
            // `09` is no octal number, and Confluent reads it as a decimal one.
            literal::parse_integer(&text).or_else(|| text.parse().ok())?.try_into().ok()
        });
        let number = number.ok_or_else(|| self.expected("a 32-bit integer"))?;
        self.lexer = after;
        Ok(number)
    }

    fn string(&mut self) -> Parsed<String> {
        let text = literal::parse_text(&mut self.lexer).and_then(|bytes| String::from_utf8(bytes).ok());
        text.ok_or_else(|| self.expected("a string in UTF-8"))
    }

    fn type_name(&mut self, first: &str) -> Parsed<TypeName> {
        Ok(TypeName::new(names::check_reference(&self.lexer.dotted(first))?))
    }

    fn name(&mut self) -> Parsed<String> {
        Ok(names::check(&self.bracketed()?)?.to_owned())
    }

    /// Parses a name, which Confluent allows to stand in parentheses or square brackets.
    fn bracketed(&mut self) -> Parsed<String> {
        let brackets = [('(', ')'), ('[', ']')].into_iter().find(|(open, _)| self.lexer.take_symbol(*open));
        let first = self.word("a name")?;
        let name = self.lexer.dotted(first);
        brackets.map_or(Ok(()), |(_, close)| self.expect(close))?;
        Ok(name)
    }

    /// Refuses a new field or enum value that Confluent's clients could not parse.
    fn check_member_name(&self, name: &str) -> Parsed<()> {
        if self.strictness == Strictness::New && name.starts_with(|first: char| first.is_ascii_digit()) {
            return Err(format!("the name {name:.100} starts with a digit: put a letter before it"));
        }
        Ok(())
    }

    fn word(&mut self, what: &str) -> Parsed<&'a str> {
        self.lexer.word().ok_or_else(|| self.expected(what))
    }

    fn expect(&mut self, symbol: char) -> Parsed<()> {
        if self.lexer.take_symbol(symbol) { Ok(()) } else { Err(self.expected(&format!("'{symbol}'"))) }
    }

    fn expected(&self, what: &str) -> String {
        match self.lexer.peek() {
            Some(Token::Word(word)) => format!("expected {what}, but found '{word:.40}'"),
            Some(Token::Symbol(symbol)) => format!("expected {what}, but found {symbol:?}"),
            Some(Token::Quoted(_)) => format!("expected {what}, but found a string"),
            None => format!("expected {what}, but the file ends"),
        }
    }
}
