//! The typed values of a payload, as a stream of events. No tree is built, and a visitor can stop at any point.
//!
//! ```text
//! value  = [Branch] (Scalar | [Meaning] object | array)
//! object = StartObject {Key value} EndObject     a record, message or map
//! array  = StartArray {value} EndArray
//! ```

pub(crate) mod decimal;
mod writer;

use std::ops::ControlFlow;

pub use decimal::{Decimal, unscaled};
pub use writer::{JsonText, JsonWriter};

use crate::error::PayloadError;

#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Event<'a> {
    Scalar(Scalar<'a>),
    StartObject,
    Key(&'a str),
    EndObject,
    StartArray,
    EndArray,
    /// The type of the next value: a branch of an Avro union, or the message that a Protobuf record selects in its file.
    Branch {
        name: &'a str,
        /// Whether the value's JSON could be taken for another type, and so has to name this one.
        is_ambiguous: bool,
    },
    /// The scalar that the next object stands for, such as one of Debezium's decimals with a scale of their own.
    Meaning(Scalar<'a>),
    /// The current Protobuf message has fields that its schema does not define. They are skipped.
    UnknownFields,
}

#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Scalar<'a> {
    Null,
    Bool(bool),
    /// A signed or unsigned integer of 32 bits.
    Int(i64),
    /// A signed or unsigned integer of 64 bits.
    Long(i128),
    Float(f32),
    Double(f64),
    Decimal(Decimal<'a>),
    /// Days since the epoch.
    Date(i32),
    /// Units since midnight.
    TimeOfDay {
        count: i64,
        unit_ns: i64,
    },
    /// Units since the epoch.
    Timestamp {
        count: i128,
        unit_ns: i64,
    },
    Duration {
        ns: i128,
    },
    /// A string, or the symbol of an enum.
    String(&'a str),
    Bytes(&'a [u8]),
}

/// Receives the events of a payload.
pub trait Visitor {
    fn visit(&mut self, event: Event<'_>) -> ControlFlow<()>;

    /// Returns a number of entries of one map after which the visitor has certainly stopped. It bounds the memory in
    /// which a Protobuf map is sorted.
    fn entries_max(&self) -> usize {
        usize::MAX
    }
}

/// A payload together with its schema.
pub trait Typed {
    /// See [`Schema::visit`](crate::Schema::visit).
    ///
    /// # Errors
    /// The payload does not match the schema.
    fn visit(&self, visitor: &mut dyn Visitor) -> Result<(), PayloadError>;
}

/// Why a walk over a payload ends early.
pub(crate) enum Halt {
    Stopped,
    Invalid(String),
}

pub(crate) type Walked = Result<(), Halt>;

impl From<&str> for Halt {
    fn from(reason: &str) -> Self {
        Self::Invalid(reason.to_owned())
    }
}

pub(crate) fn emit(visitor: &mut dyn Visitor, event: Event<'_>) -> Walked {
    if visitor.visit(event).is_break() { Err(Halt::Stopped) } else { Ok(()) }
}

/// Returns the reason if a walk has failed. A visitor that stops is no failure.
pub(crate) fn outcome(walked: Walked) -> Result<(), String> {
    if let Err(Halt::Invalid(reason)) = walked { Err(reason) } else { Ok(()) }
}
