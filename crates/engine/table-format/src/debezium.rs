//! Takes the row out of Debezium's change events.

use std::ops::ControlFlow;

use model::Record;
use schema_formats::json::Json;
use schema_formats::shape::Shape;
use schema_formats::value::{Event, Scalar, Visitor};

pub(crate) const AFTER: &str = "after";
const OPERATION: &str = "op";
/// The headers of the deletion and of the creation that make up a change of the primary key.
pub(crate) const NEW_KEY_HEADER: &[u8] = b"__debezium.newkey";
pub(crate) const OLD_KEY_HEADER: &[u8] = b"__debezium.oldkey";

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Operation {
    Write,
    Delete,
    Truncate,
}

impl Operation {
    fn parse(code: &str) -> Result<Self, String> {
        match code {
            "c" | "u" | "r" => Ok(Self::Write),
            "d" => Ok(Self::Delete),
            "t" => Ok(Self::Truncate),
            other => Err(format!("its {OPERATION} is {:?}, and not c, u, r, d or t", format!("{other:.20}"))),
        }
    }
}

pub(crate) fn has_header(record: &Record<'_>, name: &[u8]) -> bool {
    record.headers.into_iter().any(|(known, _)| known == name)
}

/// Returns the operation of an event in JSON, and its row.
pub(crate) fn unwrap_json(event: Json) -> Result<(Operation, Json), String> {
    let operation = Operation::parse(event.get(OPERATION).and_then(Json::as_str).unwrap_or_default())?;
    let members = if let Json::Object(members) = event { members } else { Vec::new() };
    Ok((operation, members.into_iter().find(|(name, _)| name == AFTER).map_or(Json::Null, |(_, row)| row)))
}

/// Returns the shape of an event's row.
pub(crate) fn row_shape(event: Shape) -> Result<Shape, String> {
    match event {
        Shape::Json => Some(Shape::Json),
        Shape::Struct(members) => {
            members.into_iter().find(|member| member.name == AFTER).map(|member| member.shape)
        }
        _ => None,
    }
    .ok_or_else(no_row)
}

pub(crate) fn no_row() -> String {
    format!("its schema has no field {AFTER}, which ottla.table.unwrap=debezium needs")
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Member {
    After,
    Operation,
    Other,
}

/// Passes the events of the row on, and notes the operation.
pub(crate) struct Unwrapper<'a> {
    row: &'a mut dyn Visitor,
    depth: usize,
    member: Member,
    operation: String,
    has_stopped: bool,
}

impl<'a> Unwrapper<'a> {
    pub(crate) fn new(row: &'a mut dyn Visitor) -> Self {
        Self { row, depth: 0, member: Member::Other, operation: String::new(), has_stopped: false }
    }

    /// Returns the operation of the visited event.
    pub(crate) fn operation(&self) -> Result<Operation, String> {
        // The row's visitor has its own error.
        Operation::parse(&self.operation)
            .or_else(|error| self.has_stopped.then_some(Operation::Write).ok_or(error))
    }
}

impl Visitor for Unwrapper<'_> {
    fn visit(&mut self, event: Event<'_>) -> ControlFlow<()> {
        let depth = self.depth;
        match event {
            Event::StartObject | Event::StartArray => self.depth += 1,
            Event::EndObject | Event::EndArray => self.depth -= 1,
            _ => {}
        }
        match (event, self.member) {
            (Event::Key(AFTER), _) if depth == 1 => self.member = Member::After,
            (Event::Key(OPERATION), _) if depth == 1 => self.member = Member::Operation,
            (Event::Key(_), _) if depth == 1 => self.member = Member::Other,
            (Event::Scalar(Scalar::String(text)), Member::Operation) if depth == 1 => {
                self.operation = format!("{text:.20}");
            }
            (_, Member::After) if self.depth > 0 => self.has_stopped = self.row.visit(event).is_break(),
            _ => {}
        }
        if self.has_stopped { ControlFlow::Break(()) } else { ControlFlow::Continue(()) }
    }
}
