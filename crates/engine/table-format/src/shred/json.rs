//! Writes parsed JSON into columns. Unlike events, that has the digits of its numbers.

use schema_formats::Format;
use schema_formats::json::Json;
use schema_formats::value::{Event, Scalar};

use super::{RowWriter, Shredder};
use crate::evolution::{Binding, Target};
use crate::extra;
use crate::scalars::is_double;
use crate::schema::Primitive;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum JsonSource {
    Plain,
    /// It has a JSON Schema, whose `number` is a double however it is written.
    Declared,
    /// It was read from columns, which may have NaN.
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
        let primitive = self.tree.node(binding.id).primitive?;
        let is_nested = matches!(json, Json::Array(_) | Json::Object(_));
        if matches!(binding.target, Target::Json) || is_nested && self.takes_json_text(binding) {
            return self.scalar(binding.id, repetition, Scalar::String(&extra::text(json)));
        }
        let (scalar, text) = match json {
            Json::Bool(value) => (Some(Scalar::Bool(*value)), if *value { "true" } else { "false" }),
            Json::String(text) => (Some(Scalar::String(text)), &**text),
            Json::Number(digits) => (number(primitive, digits, source), &**digits),
            Json::Null | Json::Array(_) | Json::Object(_) => return None,
        };
        scalar.and_then(|scalar| self.scalar(binding.id, repetition, scalar)).or_else(|| {
            match binding.target {
                Target::Cast(cast) => self.cast(binding.id, repetition, cast, text),
                _ => None,
            }
        })
    }
}

fn number(primitive: Primitive, digits: &str, source: JsonSource) -> Option<Scalar<'static>> {
    if primitive != Primitive::Double
        && let Ok(integer) = digits.parse()
    {
        return Some(Scalar::Long(integer));
    }
    let number: f64 = digits.parse().ok()?;
    let is_held = match source {
        JsonSource::Plain => is_double(digits),
        JsonSource::Declared => number.is_finite(),
        JsonSource::Stored => is_double(digits) || digits.ends_with(char::is_alphabetic),
    };
    is_held.then_some(Scalar::Double(number))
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
            _ if self.out.json_value(binding, repetition, json, source).is_some() => {}
            _ => return self.reject(Some((binding, repetition)), json.clone()),
        }
        self.end_value()
    }
}
