//! Reads fields from a key or value that has a schema, with the types that the schema gives them.

use std::ops::ControlFlow;

use schema_formats::connect;
use schema_formats::connect_envelope::{ConnectType, open_envelope};
use schema_formats::json::Json;
use schema_formats::value::{Event, JsonWriter, Scalar, Typed, Visitor};
use schema_formats::{Format, PayloadError, parse_json};
use values::{Date, Instant, Interval};

use super::Budget;
use super::paths::{Path, Root, Step};
use crate::Value;

const PAYLOAD: &str = "payload";

/// Sets `found` for the paths below `root` that the payload has, in one pass. Returns false if it cannot be read.
pub(super) fn select(
    payload: &dyn Typed,
    paths: &[Path],
    root: Root,
    found: &mut [Option<Value<'_>>],
    budget: &Budget,
) -> bool {
    let own = paths.iter().enumerate().filter(|(_, path)| path.root == root);
    let next = own.map(|(index, path)| (index, &path.steps[..])).collect();
    let mut selector =
        Selector { found, budget, next, has_begun: false, open: Vec::new(), copies: Vec::new() };
    payload.visit(&mut selector).is_ok()
}

/// Gives the dates, times and decimals in `found` their types, if the JSON text is an envelope of Kafka Connect that declares them.
pub(super) fn apply_envelope(
    text: &str,
    paths: &[Path],
    root: Root,
    found: &mut [Option<Value<'_>>],
    budget: &Budget,
) -> Option<()> {
    let is_wanted = paths.iter().any(|path| path.root == root && path.steps[0].is_field(PAYLOAD));
    (is_wanted && connect::may_name_logical_type(text)).then_some(())?;
    budget.create(text.len())?;
    let (schema, payload) = open_envelope(parse_json(text.as_bytes()).ok()?).ok()?;
    let mut typed = vec![None; found.len()];
    select(&Envelope(ConnectType::of(&schema), payload), paths, root, &mut typed, budget).then_some(())?;
    for (found, typed) in found.iter_mut().zip(typed) {
        if matches!(typed, Some(Value::Date(_) | Value::Time(..) | Value::Decimal(_))) {
            *found = typed;
        }
    }
    Some(())
}

/// An envelope without its schema.
struct Envelope(ConnectType, Json);

impl Typed for Envelope {
    fn visit(&self, visitor: &mut dyn Visitor) -> Result<(), PayloadError> {
        _ = [Event::StartObject, Event::Key(PAYLOAD)].into_iter().try_for_each(|event| visitor.visit(event));
        self.0.visit(&self.1, visitor).map_err(PayloadError)?;
        _ = visitor.visit(Event::EndObject);
        Ok(())
    }
}

/// Returns the value of a payload that is neither an object nor an array.
pub(super) fn scalar(payload: &dyn Typed) -> Option<Value<'static>> {
    let mut first = First(None);
    payload.visit(&mut first).ok().and(first.0)
}

struct First(Option<Value<'static>>);

impl Visitor for First {
    fn visit(&mut self, event: Event<'_>) -> ControlFlow<()> {
        match event {
            Event::Branch { .. } => return ControlFlow::Continue(()),
            Event::Scalar(scalar) => self.0 = Some(value_of(scalar)),
            _ => {}
        }
        ControlFlow::Break(())
    }
}

/// The index of a path, and its remaining steps.
type Candidate<'a> = (usize, &'a [Step]);

struct Selector<'a, 'v> {
    found: &'a mut [Option<Value<'v>>],
    budget: &'a Budget,
    /// The paths that lead to or through the next value.
    next: Vec<Candidate<'a>>,
    /// Whether the next value's branch has been seen.
    has_begun: bool,
    open: Vec<Container<'a>>,
    /// The objects and arrays at which a path ends: the path's index, the depth, and the text so far.
    copies: Vec<(usize, usize, JsonWriter)>,
}

struct Container<'a> {
    candidates: Vec<Candidate<'a>>,
    /// The index of an array's next item.
    index: Option<usize>,
}

impl<'a> Container<'a> {
    /// Returns the candidates whose next step is taken, advanced by that step.
    fn advance(&self, is_taken: impl Fn(&Step) -> bool, budget: &Budget) -> Vec<Candidate<'a>> {
        budget.read(self.candidates.len());
        let advance = |&(path, steps): &Candidate<'a>| {
            steps.split_first().filter(|(step, _)| is_taken(step)).map(|(_, rest)| (path, rest))
        };
        self.candidates.iter().filter_map(advance).collect()
    }
}

impl<'a> Selector<'a, '_> {
    /// Returns the paths that lead to or through the value that starts with this event.
    fn begin(&mut self) -> Vec<Candidate<'a>> {
        if !std::mem::take(&mut self.has_begun)
            && let Some(array) = self.open.last_mut()
            && let Some(index) = array.index
        {
            array.index = Some(index + 1);
            return array.advance(|step| *step == Step::Index(index), self.budget);
        }
        std::mem::take(&mut self.next)
    }

    /// Appends the event to the copies. Their times are text, so that they compare as times.
    fn copy(&mut self, event: Event<'_>) {
        if self.copies.is_empty() {
            return;
        }
        let (time, bytes) = match event {
            Event::Scalar(time @ (Scalar::Date(_) | Scalar::Timestamp { .. })) => (Some(value_of(time)), 0),
            Event::Scalar(Scalar::String(text)) | Event::Key(text) => (None, text.len()),
            Event::Scalar(Scalar::Bytes(bytes)) => (None, bytes.len()),
            _ => (None, 0),
        };
        let text = time.as_ref().and_then(Value::to_text);
        let event = text.as_deref().map_or(event, |text| Event::Scalar(Scalar::String(text)));
        for (_, _, writer) in &mut self.copies {
            if self.budget.create(bytes + 1).is_some() {
                _ = writer.visit(event);
            }
        }
    }
}

impl Visitor for Selector<'_, '_> {
    fn visit(&mut self, event: Event<'_>) -> ControlFlow<()> {
        match event {
            Event::Key(name) => {
                let within =
                    self.open.last().map(|object| object.advance(|step| step.is_field(name), self.budget));
                self.next = within.unwrap_or_default();
            }
            // A path may name the branch wherever the record's JSON does, and need not.
            Event::Branch { name, is_ambiguous } => {
                (self.next, self.has_begun) = (self.begin(), true);
                for (_, steps) in &mut self.next {
                    if is_ambiguous && steps.first().is_some_and(|step| step.is_field(name)) {
                        *steps = &steps[1..];
                    }
                }
            }
            Event::Scalar(scalar) => {
                for (path, _) in self.begin().into_iter().filter(|(_, steps)| steps.is_empty()) {
                    self.found[path] = Some(value_of(scalar));
                }
            }
            Event::Meaning(scalar) => {
                (self.next, self.has_begun) = (self.begin(), true);
                for (path, _) in self.next.extract_if(.., |(_, steps)| steps.is_empty()) {
                    self.found[path] = Some(value_of(scalar));
                }
            }
            Event::StartObject | Event::StartArray => {
                let candidates = self.begin();
                for (path, _) in candidates.iter().filter(|(_, steps)| steps.is_empty()) {
                    self.copies.push((*path, self.open.len(), JsonWriter::new(Format::Avro, usize::MAX)));
                }
                self.open
                    .push(Container { candidates, index: matches!(event, Event::StartArray).then_some(0) });
            }
            Event::EndObject | Event::EndArray => drop(self.open.pop()),
            Event::UnknownFields => {}
        }
        self.copy(event);
        let depth = self.open.len();
        while let Some((path, _, writer)) = self.copies.pop_if(|(_, own, _)| *own == depth) {
            self.found[path] = Some(Value::Json(writer.finish().text.into()));
        }
        if self.budget.read(1).is_some() { ControlFlow::Continue(()) } else { ControlFlow::Break(()) }
    }
}

fn value_of(scalar: Scalar<'_>) -> Value<'static> {
    match scalar {
        Scalar::Null => Value::Null,
        Scalar::Bool(value) => Value::Bool(value),
        Scalar::Int(number) | Scalar::TimeOfDay { count: number, .. } => Value::Int(number),
        Scalar::Long(number) => {
            number.try_into().map_or_else(|_| Value::Decimal(number.to_string().into()), Value::Int)
        }
        // By its digits, so that the float 0.1 equals the literal 0.1.
        Scalar::Float(number) => Value::Float(number.to_string().parse().unwrap_or(f64::NAN)),
        Scalar::Double(number) => Value::Float(number),
        Scalar::Decimal(number) => Value::Decimal(number.to_string().into()),
        Scalar::Date(days) => Value::Date(Date::from_days(days)),
        Scalar::Timestamp { count, unit_ns } => {
            match Instant::from_ns(count.saturating_mul(unit_ns.into())) {
                Some(instant) => Value::Time(instant, unit_ns),
                None => Value::Decimal(count.to_string().into()),
            }
        }
        Scalar::Duration { ns } => Interval { ns, ..Interval::default() }.into(),
        Scalar::String(text) => Value::text(text),
        Scalar::Bytes(bytes) => Value::Bytes(bytes.to_vec().into()),
    }
}
