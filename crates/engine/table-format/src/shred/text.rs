//! Writes plain JSON straight from its text, without a tree.
//!
//! This is the path of nearly all records: those from which inference would learn nothing, and whose values all fit their columns. It gives
//! up on any other, which is then [parsed](super::json), so that both paths write the same row.

use std::borrow::Cow;

use schema_formats::value::Scalar;
use values::json::{for_each_field, for_each_item, unescape};

use super::json::is_large;
use super::{JsonSource, RowWriter};
use crate::evolution::{Binding, Members, Target};
use crate::schema::Primitive;

impl RowWriter {
    /// Writes the members of an object as the row's first columns. Returns false, and writes nothing, if it must be parsed.
    pub(crate) fn write_json_text(&mut self, members: &Members, json: &str) -> bool {
        let is_written = self.members(members, self.row.0, 0, json).is_some();
        if !is_written {
            self.discard_row();
        }
        is_written
    }

    /// Writes the struct value with this number, without the fields that it leaves out.
    fn members(&mut self, members: &Members, number: u64, repetition: i16, json: &str) -> Option<()> {
        let mut next = 0;
        let mut fits = true;
        let is_valid = for_each_field(json, |name, value| {
            let Some((position, member)) = members.find(name, next) else {
                fits &= value == "null";
                return;
            };
            next = position + 1;
            let is_repeated = std::mem::replace(&mut self.written_in[member.id as usize], number) == number;
            fits = fits && !is_repeated && self.text(member, repetition, value).is_some();
        });
        (is_valid && fits).then_some(())
    }

    /// Writes a value whose syntax is valid.
    fn text(&mut self, binding: &Binding, repetition: i16, json: &str) -> Option<()> {
        match (&binding.target, json.as_bytes().first()?) {
            (_, b'n') => self.scalar(binding.id, repetition, Scalar::Null),
            (Target::Struct(members), b'{') => {
                self.structs += 1;
                let number = self.structs;
                self.members(members, number, repetition, json)?;
                self.fill_struct(binding.id, number, repetition);
                Some(())
            }
            (Target::List(element), b'[') => self.list(binding.id, element, repetition, json),
            (Target::Map(..), b'{') => self.map(binding, repetition, json),
            (Target::Json, _) | (_, b'{' | b'[') => None,
            (_, b'"') => match unescape(json) {
                Cow::Owned(text) if has_lost_characters(&text) => None,
                text => self.string(binding, repetition, &text),
            },
            (_, first @ (b't' | b'f')) => self.boolean(binding, repetition, *first == b't'),
            // A fraction would widen the column, and a large integer would prevent that.
            _ if self.tree.node(binding.id).primitive == Some(Primitive::Long) => {
                let number = json
                    .parse()
                    .ok()
                    .filter(|it| !is_large(*it) || self.large_integers.contains(&binding.id))?;
                self.scalar(binding.id, repetition, Scalar::Long(number.into()))
            }
            _ => self.number(binding, repetition, json, JsonSource::Plain),
        }
    }

    fn list(&mut self, id: i32, element: &Binding, first_level: i16, json: &str) -> Option<()> {
        let mut level = first_level;
        let mut fits = true;
        for_each_item(json, |item| {
            fits = fits && !self.is_row_too_large() && self.text(element, level, item).is_some();
            level = self.tree.node(id).inner.1;
        });
        if level == first_level {
            self.fill_empty(id, first_level);
        }
        fits.then_some(())
    }

    fn map(&mut self, binding: &Binding, first_level: i16, json: &str) -> Option<()> {
        let Target::Map(key_id, values) = &binding.target else { return None };
        let mut entries = 0;
        let mut fits = true;
        for_each_field(json, |key, value| {
            let level = if entries == 0 { first_level } else { self.tree.node(binding.id).inner.1 };
            entries += 1;
            fits = fits
                && !self.is_row_too_large()
                && !has_lost_characters(key)
                && self.map_key(*key_id, level, key).is_ok()
                && self.text(values, level, value).is_some();
        });
        if entries == 0 {
            self.fill_empty(binding.id, first_level);
        }
        (fits && self.check_map_keys(binding.id, entries).is_ok()).then_some(())
    }
}

/// Returns whether unescaping may have replaced half of a surrogate pair.
fn has_lost_characters(text: &str) -> bool {
    text.contains(char::REPLACEMENT_CHARACTER)
}
