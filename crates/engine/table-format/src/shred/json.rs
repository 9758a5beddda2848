//! Writes parsed JSON into columns. Unlike events, that has the digits of its numbers.

use schema_formats::Format;
use schema_formats::connect_envelope::variable_decimal;
use schema_formats::json::Json;
use schema_formats::value::{Event, Scalar};

use super::{RowWriter, Shredder};
use crate::casts::Cast;
use crate::evolution::{Binding, ROW, Target};
use crate::schema::{EXACT_MAX, Primitive};
use crate::{extra, scalars};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum JsonSource {
    Plain,
    /// It has a JSON Schema, whose `number` is a double however it is written.
    Declared,
    /// It was read from columns.
    Stored,
}

impl RowWriter {
    /// Like [`Self::write`].
    pub(crate) fn write_json(
        &mut self,
        binding: &Binding,
        json: &Json,
        source: JsonSource,
    ) -> Result<Option<Json>, String> {
        let mut shredder = Shredder::new(self, binding, Format::Json);
        shredder.json(json, source).map(|()| shredder.extra)
    }

    /// Returns `None`, and writes nothing, if the column cannot hold the value.
    fn json_value(
        &mut self,
        binding: &Binding,
        repetition: i16,
        json: &Json,
        source: JsonSource,
    ) -> Option<()> {
        match json {
            _ if matches!(binding.target, Target::Json) => {
                self.string(binding, repetition, &extra::text(json))
            }
            Json::Bool(value) => self.boolean(binding, repetition, *value),
            Json::String(text) => self.string(binding, repetition, text),
            Json::Number(digits) => {
                if digits.len() > f64::DIGITS as usize && digits.parse().is_ok_and(is_large) {
                    self.large_integers.insert(binding.id);
                }
                self.number(binding, repetition, digits, source)
            }
            _ if let Some(digits) = declared_decimal(binding, json, source) => {
                self.number(binding, repetition, &digits, source)
            }
            _ if self.takes_json_text(binding) => {
                self.scalar(binding.id, repetition, Scalar::String(&extra::text(json)))
            }
            _ => None,
        }
    }

    pub(super) fn boolean(&mut self, binding: &Binding, repetition: i16, value: bool) -> Option<()> {
        self.scalar(binding.id, repetition, Scalar::Bool(value))
            .or_else(|| self.convert(binding, repetition, if value { "true" } else { "false" }))
    }

    pub(super) fn string(&mut self, binding: &Binding, repetition: i16, text: &str) -> Option<()> {
        self.scalar(binding.id, repetition, Scalar::String(text))
            .or_else(|| self.convert(binding, repetition, text))
    }

    pub(super) fn number(
        &mut self,
        binding: &Binding,
        repetition: i16,
        digits: &str,
        source: JsonSource,
    ) -> Option<()> {
        let mut bytes = Vec::new();
        let scalar = match self.tree.node(binding.id).primitive? {
            Primitive::Double if source == JsonSource::Declared => {
                scalars::nearest_double(digits).map(Scalar::Double)
            }
            Primitive::Double => scalars::double(digits).map(Scalar::Double),
            exact @ (Primitive::Int | Primitive::Long | Primitive::Decimal { .. }) => {
                Cast::default().parse(exact, digits, &mut bytes)
            }
            _ => None,
        };
        scalar
            .and_then(|scalar| self.scalar(binding.id, repetition, scalar))
            .or_else(|| self.convert(binding, repetition, digits))
    }
}

/// Returns whether a double would round the integer.
pub(super) fn is_large(number: i64) -> bool {
    number.unsigned_abs() > EXACT_MAX
}

/// Returns the digits of Debezium's decimal with a scale of its own, if a JSON Schema declares one there.
fn declared_decimal(binding: &Binding, json: &Json, source: JsonSource) -> Option<String> {
    (source == JsonSource::Declared && matches!(binding.target, Target::Cast(_))).then_some(())?;
    Some(variable_decimal(json, &mut Vec::new())?.to_string())
}

impl Shredder<'_> {
    fn json(&mut self, json: &Json, source: JsonSource) -> Result<(), String> {
        self.check_size()?;
        let json_type = match json {
            // Without a schema, a null says nothing that its absence would not.
            Json::Null if self.peek().is_none() && source != JsonSource::Declared => return Ok(()),
            Json::Null => return self.begin_value(Event::Scalar(Scalar::Null)),
            Json::Bool(_) => "boolean",
            Json::Number(_) => "number",
            Json::String(_) => "string",
            Json::Array(_) => "array",
            Json::Object(_) => "object",
        };
        let Some((binding, repetition)) = self.enter(json_type) else {
            return self.reject(None, json.clone());
        };
        match (&binding.target, json) {
            (Target::Struct(_) | Target::Map(..), Json::Object(members)) => {
                self.open(binding, repetition);
                members
                    .iter()
                    .try_for_each(|(name, value)| self.key(name).and_then(|()| self.json(value, source)))?;
                self.close()?;
            }
            (Target::List(_), Json::Array(items)) => {
                self.open(binding, repetition);
                items.iter().try_for_each(|item| self.json(item, source))?;
                self.close()?;
            }
            // PHP writes an empty object as an array.
            (Target::Struct(_) | Target::Map(..), Json::Array(items))
                if items.is_empty() && binding.id != ROW =>
            {
                self.open(binding, repetition);
                self.close()?;
            }
            // A branch that the schema does not declare is kept like such a property. Widening would turn the other branches into text.
            (Target::Union(_), _) => {
                let branch = Json::Object(vec![(json_type.to_owned(), json.clone())]);
                return self.reject(Some((binding, repetition)), branch);
            }
            _ if self.out.json_value(binding, repetition, json, source).is_some() => {}
            _ => {
                let json = declared_decimal(binding, json, source).map_or_else(|| json.clone(), Json::Number);
                return self.reject(Some((binding, repetition)), json);
            }
        }
        self.end_value()
    }
}
