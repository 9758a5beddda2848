//! Finds the values of each field in an encoded message, without memory for each of them.

use std::collections::{BTreeMap, HashMap};

use super::types::{Field, Message};
use super::wire::{self, Malformed, Raw, WireType};

/// Limit on the runs of one message. Serializers write each field as one run.
const RUNS_MAX: usize = 1 << 16;

/// Consecutive occurrences of one field, with their tags.
pub(super) type Run<'a> = &'a [u8];

/// The fields of a message as a Protobuf parser sees them: the last member of a oneof wins.
#[derive(Default)]
pub(super) struct Fields<'a> {
    /// By position in [`Message::fields`].
    pub(super) runs: BTreeMap<usize, Vec<Run<'a>>>,
    pub(super) has_unknown: bool,
}

impl<'a> Fields<'a> {
    /// Merges the encodings in `parts`.
    pub(super) fn split(
        message: &Message,
        parts: &mut dyn Iterator<Item = Result<Raw<'a>, Malformed>>,
    ) -> Result<Self, Malformed> {
        let (mut fields, mut chosen, mut run_count) = (Self::default(), HashMap::new(), 0);
        for part in parts {
            let mut input = part?.bytes;
            // The number of the previous field, and the input at the start of its run.
            let mut previous = (0, input);
            while !input.is_empty() {
                let start = input;
                let (number, ..) = wire::read_field(&mut input)?;
                let continues = previous.0 == number;
                previous = if continues { previous } else { (number, start) };
                let Some(position) = message.position(number) else {
                    fields.has_unknown = true;
                    continue;
                };
                let field = &message.fields[position];
                if let Some(earlier) = field.oneof.and_then(|oneof| chosen.insert(oneof, position))
                    && earlier != position
                {
                    fields.runs.remove(&earlier);
                }
                let runs = fields.runs.entry(position).or_default();
                if continues || (!field.is_repeated() && WireType::of(field.kind).is_numeric()) {
                    runs.pop();
                } else {
                    run_count += 1;
                }
                runs.push(&previous.1[..previous.1.len() - input.len()]);
                if run_count > RUNS_MAX {
                    return Err("the fields are interleaved too often to decode them");
                }
            }
        }
        Ok(fields)
    }

    pub(super) fn runs_of(&self, position: usize) -> &[Run<'a>] {
        self.runs.get(&position).map_or(&[], Vec::as_slice)
    }

    /// Returns the last value of a field, or its zero value.
    pub(super) fn last(&self, message: &Message, position: usize) -> Result<Raw<'a>, Malformed> {
        values(&message.fields[position], self.runs_of(position)).try_fold(Raw::default(), |_, raw| raw)
    }
}

/// Returns the values in a field's runs, with packed lists expanded. The caller must stop at the first error.
pub(super) fn values<'a>(
    field: &Field,
    runs: &[Run<'a>],
) -> impl Iterator<Item = Result<Raw<'a>, Malformed>> {
    let (mut runs, expected) = (runs.iter(), WireType::of(field.kind));
    let (mut input, mut packed): (&'a [u8], &'a [u8]) = (&[], &[]);
    std::iter::from_fn(move || {
        while packed.is_empty() {
            if input.is_empty() {
                input = runs.next()?;
            }
            match wire::read_field(&mut input) {
                Ok((_, wire_type, raw)) if wire_type == expected => return Some(Ok(raw)),
                Ok((_, wire_type, raw)) if field.is_packed_as(wire_type) => packed = raw.bytes,
                Ok(_) => return Some(Err("a field has the wrong wire type")),
                Err(problem) => return Some(Err(problem)),
            }
        }
        Some(wire::read_number(&mut packed, expected))
    })
}
