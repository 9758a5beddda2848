//! Compatibility of objects.

use std::sync::LazyLock;

use super::comparer::Comparer;
use super::graph::{NodeId, ObjectKeywords, quoted};
use super::shape::{Facet, View};
use crate::comparison::Policy;

/// A schema's rule for the properties or items that it does not list.
#[derive(Clone, Copy)]
pub(super) enum Extra<'a> {
    Open,
    Closed,
    Schema(View<'a>),
}

fn keywords(view: View<'_>) -> &ObjectKeywords {
    static NONE: LazyLock<ObjectKeywords> = LazyLock::new(ObjectKeywords::default);
    view.node().object.as_deref().unwrap_or(&NONE)
}

impl<'a> Comparer<'a> {
    pub(super) fn extra(&mut self, parent: View<'a>, schema: Option<NodeId>) -> Extra<'a> {
        let Some(schema) = schema else { return Extra::Open };
        let schema = self.simplify(parent.at(schema));
        match schema.facet {
            Facet::Anything => Extra::Open,
            Facet::Nothing => Extra::Closed,
            _ => Extra::Schema(schema),
        }
    }

    pub(super) fn compare_objects(&mut self, reader: View<'a>, writer: View<'a>) {
        let (r, w) = (keywords(reader), keywords(writer));
        self.compare_additional_properties(reader, writer);
        self.compare_required(reader, writer);
        self.compare_dependencies(reader, writer);
        for (name, &id) in &r.properties {
            match w.properties.get(name) {
                _ if !self.charge_text(name) => return,
                Some(&written) => self.require(reader.at(id), writer.at(written)),
                None => self.check_added_property(name, reader.at(id), writer),
            }
        }
        for (name, &id) in &w.properties {
            if !self.charge_text(name) {
                return;
            }
            if !r.properties.contains_key(name) {
                self.check_removed_property(name, reader, writer.at(id));
            }
        }
        if r.names.is_some() && w.names.is_none() {
            self.warn("PROPERTY_NAMES_ADDED", reader, format_args!("has propertyNames"));
        }
        if r.unevaluated.is_some() && w.unevaluated.is_none() {
            self.warn("UNEVALUATED_PROPERTIES_ADDED", reader, format_args!("has unevaluatedProperties"));
        }
    }

    fn compare_additional_properties(&mut self, reader: View<'a>, writer: View<'a>) {
        let accepted = self.extra(reader, keywords(reader).additional);
        match (accepted, self.extra(writer, keywords(writer).additional)) {
            (Extra::Open, _) | (_, Extra::Closed) => {}
            (Extra::Schema(accepted), Extra::Schema(written)) => self.require(accepted, written),
            _ if self.policy == Policy::Lenient => {}
            (accepted, _) => self.refuse(
                match accepted {
                    Extra::Closed => "ADDITIONAL_PROPERTIES_REMOVED",
                    _ => "ADDITIONAL_PROPERTIES_NARROWED",
                },
                reader,
                format_args!("the reader restricts additionalProperties more than the writer does"),
                format_args!("keep additionalProperties as it is, or set compatibilityPolicy to LENIENT"),
            ),
        }
    }

    fn compare_required(&mut self, reader: View<'a>, writer: View<'a>) {
        let (r, w) = (keywords(reader), keywords(writer));
        for name in &r.required {
            match r.properties.get(name).map(|&id| reader.at(id)) {
                _ if !self.charge_text(name) => return,
                _ if w.required.contains(name) => {}
                None if self.is_probing() => {}
                None => self.warn("REQUIRED_NAME_ADDED", reader, format_args!("requires {}", quoted(name))),
                Some(property) if self.has_default(property) => {}
                Some(property) => self.refuse(
                    if w.properties.contains_key(name) {
                        "REQUIRED_ATTRIBUTE_ADDED"
                    } else {
                        "REQUIRED_PROPERTY_ADDED_TO_UNOPEN_CONTENT_MODEL"
                    },
                    property,
                    format_args!("the reader requires the property \"{name:.100}\", and the writer does not"),
                    format_args!("make it optional in the reader, or give it a default"),
                ),
            }
        }
    }

    fn has_default(&mut self, property: View<'a>) -> bool {
        property.node().has_default || self.simplify(property).node().has_default
    }

    fn compare_dependencies(&mut self, reader: View<'a>, writer: View<'a>) {
        let (r, w) = (keywords(reader), keywords(writer));
        let remedy = format_args!("remove the dependency from the reader");
        for (name, names) in &r.dependent_required {
            if !self.charge_text(name) {
                return;
            }
            let written = w.dependent_required.get(name);
            for other in names {
                if self.charge_text(other) && written.is_none_or(|written| !written.contains(other)) {
                    let description =
                        format_args!("only the reader requires \"{other:.100}\" with \"{name:.100}\"");
                    self.refuse("DEPENDENCY_ARRAY_EXTENDED", reader, description, remedy);
                }
            }
        }
        for (name, &id) in &r.dependent_schemas {
            match w.dependent_schemas.get(name) {
                _ if !self.charge_text(name) => return,
                Some(&written) => self.require(reader.at(id), writer.at(written)),
                None => {
                    let description =
                        format_args!("only the reader has a schema that depends on \"{name:.100}\"");
                    self.refuse("DEPENDENCY_SCHEMA_ADDED", reader.at(id), description, remedy);
                }
            }
        }
    }

    fn check_added_property(&mut self, name: &str, property: View<'a>, writer: View<'a>) {
        match self.unlisted_property(writer, name) {
            Extra::Closed => {}
            Extra::Schema(written) => self.require(property, written),
            Extra::Open if self.policy == Policy::Lenient || self.simplify(property).facet == Facet::Anything => {}
            Extra::Open => self.refuse(
                "PROPERTY_ADDED_TO_OPEN_CONTENT_MODEL",
                property,
                format_args!(
                    "only the reader has the property \"{name:.100}\", and the writer's open content model allows any value for it"
                ),
                format_args!(
                    "set compatibilityPolicy to LENIENT, or use `additionalProperties: false` from the subject's first version on"
                ),
            ),
        }
    }

    fn check_removed_property(&mut self, name: &str, reader: View<'a>, property: View<'a>) {
        match self.unlisted_property(reader, name) {
            Extra::Open => {}
            Extra::Schema(accepted) => self.require(accepted, property),
            Extra::Closed
                if self.policy == Policy::Lenient || self.simplify(property).facet == Facet::Nothing => {}
            Extra::Closed => self.refuse(
                "PROPERTY_REMOVED_FROM_CLOSED_CONTENT_MODEL",
                property,
                format_args!(
                    "the reader lacks the property \"{name:.100}\", and allows no additional properties"
                ),
                format_args!("keep the property in the reader, or set compatibilityPolicy to LENIENT"),
            ),
        }
    }

    /// Returns what the first matching entry of `patternProperties` allows, or else `additionalProperties`.
    fn unlisted_property(&mut self, object: View<'a>, name: &str) -> Extra<'a> {
        for &(pattern, schema) in &keywords(object).pattern_properties {
            match &object.graph.patterns.compiled()[pattern] {
                Ok(pattern) if !self.charge(pattern.steps(name.len())) => break,
                Ok(pattern) if pattern.is_match(name) => return self.extra(object, Some(schema)),
                Ok(_) => {}
                Err(_) if !self.charge(1) => break,
                Err(reason) => self.refuse(
                    "PATTERN_NOT_SUPPORTED",
                    object.at(schema),
                    format_args!("failed to match the property \"{name:.100}\": {reason}"),
                    format_args!("list the property in both schemas, or simplify the pattern"),
                ),
            }
        }
        self.extra(object, keywords(object).additional)
    }
}
