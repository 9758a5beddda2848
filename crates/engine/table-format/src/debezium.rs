//! Takes the row out of Debezium's change events.

use std::ops::ControlFlow;

use schema_formats::shape::Shape;
use schema_formats::value::{Event, Scalar, Visitor};

const AFTER: &str = "after";
const OPERATION: &str = "op";

/// Returns the shape of an event's row.
pub(crate) fn row_shape(event: Shape) -> Result<Shape, String> {
    match event {
        Shape::Json => Some(Shape::Json),
        Shape::Struct(members) => {
            members.into_iter().find(|member| member.name == AFTER).map(|member| member.shape)
        }
        _ => None,
    }
    .ok_or_else(|| format!("its schema has no field {AFTER}, which ottla.table.unwrap=debezium needs"))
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

    /// Returns whether the visited event deletes its row.
    pub(crate) fn is_delete(&self) -> Result<bool, String> {
        match &*self.operation {
            "d" => Ok(true),
            "c" | "u" | "r" => Ok(false),
            // The row's visitor has its own error.
            _ if self.has_stopped => Ok(false),
            other => Err(format!("its {OPERATION} is {other:?}, and not c, u, r or d")),
        }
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
