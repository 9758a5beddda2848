//! Prints a schema as Java's `Schema.toString()` does.

use std::collections::HashSet;

use super::defaults;
use super::name::Name;
use super::types::{Attributes, Field, Graph, Kind, Named, Type};
use crate::json::{Json, write_string};

/// Java's code generator adds this attribute to every string and map.
const JAVA_STRING: &str = "avro.java.string";

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Form {
    /// Attributes stay in their order, and the top-level types of references stay names.
    Stored,
    /// Like `Stored`, with the referenced types inlined.
    Resolved,
    /// Like `Stored`, with attributes and aliases sorted and with defaults in the form of their type.
    Normalized,
    /// Like `Normalized`, without [`JAVA_STRING`], and with the referenced types inlined, as in a generated Java class.
    Identity,
    /// The parts in which two definitions of one name must agree: like `Normalized`, without docs and aliases, and with
    /// all other named types as names.
    Definition,
}

/// Prints the type at index `at`.
pub(super) fn print(graph: &Graph, at: usize, form: Form) -> String {
    let mut printer = Printer {
        graph,
        form,
        defined: HashSet::new(),
        out: String::new(),
        pending: vec![Task::Type(at, "")],
    };
    while let Some(task) = printer.pending.pop() {
        match task {
            Task::Text(text) => printer.out.push_str(text),
            Task::Type(at, namespace) => printer.start_type(&graph[at], namespace),
            Task::TypeEnd(of) => printer.end_type(of),
            Task::Field(field, namespace) => printer.start_field(field, namespace),
            Task::FieldEnd(field) => printer.end_field(field),
        }
    }
    printer.out
}

/// Something that remains to be printed. A type or field comes with its enclosing namespace.
enum Task<'a> {
    Text(&'static str),
    Type(usize, &'a str),
    TypeEnd(&'a Type),
    Field(&'a Field, &'a str),
    FieldEnd(&'a Field),
}

struct Printer<'a> {
    graph: &'a Graph,
    form: Form,
    /// Names whose definition has been printed.
    defined: HashSet<&'a Name>,
    out: String,
    /// A stack in place of recursion, because inlining a chain of named types nests them to any depth.
    pending: Vec<Task<'a>>,
}

impl<'a> Printer<'a> {
    fn is_sorted(&self) -> bool {
        !matches!(self.form, Form::Stored | Form::Resolved)
    }

    fn is_printed(&self, attribute: &str) -> bool {
        self.form != Form::Identity || attribute != JAVA_STRING
    }

    /// Returns whether the definition belongs here, and if so remembers that it was printed.
    fn claim_definition(&mut self, name: &'a Name) -> bool {
        let is_inlined = match self.form {
            Form::Resolved | Form::Identity => true,
            Form::Definition => self.defined.is_empty(),
            Form::Stored | Form::Normalized => !self.graph.referenced.contains(name),
        };
        is_inlined && self.defined.insert(name)
    }

    fn start_type(&mut self, of: &'a Type, namespace: &'a str) {
        if let Kind::Union(branches) = &of.kind {
            return self.list(branches.iter().map(|branch| Task::Type(*branch, namespace)));
        }
        match &of.named {
            Some(named) if !self.claim_definition(&named.name) => {
                return write_string(&mut self.out, &named.name.relative_to(namespace));
            }
            None if !matches!(of.kind, Kind::Array(_) | Kind::Map(_))
                && !of.attributes.iter().any(|(name, _)| self.is_printed(name)) =>
            {
                return write_string(&mut self.out, of.kind.keyword());
            }
            _ => {}
        }
        self.out.push_str("{\"type\":");
        let is_error = matches!(&of.kind, Kind::Record(record) if record.is_error);
        write_string(&mut self.out, if is_error { "error" } else { of.kind.keyword() });
        if let Some(named) = &of.named {
            self.name(named, namespace);
        }
        self.pending.push(Task::TypeEnd(of));
        self.content(of, of.named.as_ref().map_or(namespace, |named| &named.name.namespace));
    }

    fn name(&mut self, named: &Named, namespace: &str) {
        self.text("name", Some(&named.name.simple));
        self.text("namespace", Some(&*named.name.namespace).filter(|own| *own != namespace));
        self.doc(named.doc.as_deref());
    }

    fn content(&mut self, of: &'a Type, namespace: &'a str) {
        match &of.kind {
            Kind::Array(inner) | Kind::Map(inner) => {
                self.key(if matches!(of.kind, Kind::Array(_)) { "items" } else { "values" });
                self.pending.push(Task::Type(*inner, namespace));
            }
            Kind::Record(record) => {
                self.key("fields");
                self.list(record.fields.list.iter().map(|field| Task::Field(field, namespace)));
            }
            Kind::Enum(enumeration) => {
                self.key("symbols");
                Json::Array(enumeration.symbols.names().map(Json::from).collect()).write(&mut self.out);
                self.text("default", enumeration.default.as_deref());
            }
            Kind::Fixed(size) => {
                self.key("size");
                self.out.push_str(&size.to_string());
            }
            _ => {}
        }
    }

    fn end_type(&mut self, of: &Type) {
        self.attributes(&of.attributes);
        if let Some(named) = &of.named {
            let mut aliases: Vec<&Name> = named.aliases.iter().collect();
            if self.is_sorted() {
                aliases.sort_by(|a, b| a.cmp_text(b));
            }
            self.aliases(
                aliases.iter().map(|alias| Json::String(alias.relative_to(&named.name.namespace))).collect(),
            );
        }
        self.out.push('}');
    }

    fn start_field(&mut self, field: &'a Field, namespace: &'a str) {
        self.out.push_str("{\"name\":");
        write_string(&mut self.out, &field.name);
        self.key("type");
        self.pending.extend([Task::FieldEnd(field), Task::Type(field.of, namespace)]);
    }

    fn end_field(&mut self, field: &Field) {
        self.doc(field.doc.as_deref());
        if let Some(default) = &field.default {
            self.key("default");
            if self.is_sorted() {
                defaults::normalize(self.graph, field.of, &default.json).sorted().write(&mut self.out);
            } else {
                default.json.write(&mut self.out);
            }
        }
        self.text("order", field.order);
        let mut aliases: Vec<&str> = field.aliases.iter().map(String::as_str).collect();
        if self.is_sorted() {
            aliases.sort_unstable();
        }
        self.aliases(aliases.into_iter().map(Json::from).collect());
        self.attributes(&field.attributes);
        self.out.push('}');
    }

    /// Opens an array and schedules its items and its end.
    fn list(&mut self, items: impl DoubleEndedIterator<Item = Task<'a>>) {
        self.out.push('[');
        self.pending.push(Task::Text("]"));
        for (number, item) in items.rev().enumerate() {
            if number > 0 {
                self.pending.push(Task::Text(","));
            }
            self.pending.push(item);
        }
    }

    fn key(&mut self, name: &str) {
        self.out.push(',');
        write_string(&mut self.out, name);
        self.out.push(':');
    }

    fn text(&mut self, name: &str, text: Option<&str>) {
        if let Some(text) = text {
            self.key(name);
            write_string(&mut self.out, text);
        }
    }

    fn doc(&mut self, doc: Option<&str>) {
        self.text("doc", doc.filter(|_| self.form != Form::Definition));
    }

    fn aliases(&mut self, aliases: Vec<Json>) {
        if !aliases.is_empty() && self.form != Form::Definition {
            self.key("aliases");
            Json::Array(aliases).write(&mut self.out);
        }
    }

    fn attributes(&mut self, attributes: &Attributes) {
        let sorted = self.is_sorted().then(|| Json::Object(attributes.clone()).sorted());
        for (name, value) in sorted.as_ref().and_then(Json::as_object).unwrap_or(attributes) {
            if self.is_printed(name) {
                self.key(name);
                value.write(&mut self.out);
            }
        }
    }
}
