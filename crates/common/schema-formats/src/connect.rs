//! The logical types of Kafka Connect and Debezium.
//!
//! A converter names them in its format's own way: `connect.name` in Avro, `title` in JSON Schema, and `name` in the JSON envelope.
//! Confluent's Protobuf converter drops the names.

use crate::shape::Shape;
use crate::value::Scalar;

const MILLI_NS: i64 = 1_000_000;
const MICRO_NS: i64 = 1_000;
/// The starts of the names of the logical types.
const PREFIXES: [&str; 3] = ["org.apache.kafka.connect.data.", "io.debezium.time.", "io.debezium.data."];

/// Returns whether the text of a schema or an envelope may name a logical type.
#[must_use]
pub fn may_name_logical_type(text: &str) -> bool {
    PREFIXES.iter().any(|prefix| text.contains(prefix))
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Logical {
    Date,
    Time {
        unit_ns: i64,
    },
    Timestamp {
        unit_ns: i64,
        is_local: bool,
    },
    /// Text as in RFC 3339.
    ZonedTimestamp,
    Uuid,
    /// A struct of `scale` and `value`, so that each decimal has its own scale.
    VariableDecimal,
}

impl Logical {
    pub(crate) fn named(name: &str) -> Option<Self> {
        Some(match name {
            "org.apache.kafka.connect.data.Date" | "io.debezium.time.Date" => Self::Date,
            "org.apache.kafka.connect.data.Time" | "io.debezium.time.Time" => {
                Self::Time { unit_ns: MILLI_NS }
            }
            "io.debezium.time.MicroTime" => Self::Time { unit_ns: MICRO_NS },
            "io.debezium.time.NanoTime" => Self::Time { unit_ns: 1 },
            "org.apache.kafka.connect.data.Timestamp" => {
                Self::Timestamp { unit_ns: MILLI_NS, is_local: false }
            }
            "io.debezium.time.Timestamp" => Self::Timestamp { unit_ns: MILLI_NS, is_local: true },
            "io.debezium.time.MicroTimestamp" => Self::Timestamp { unit_ns: MICRO_NS, is_local: true },
            "io.debezium.time.NanoTimestamp" => Self::Timestamp { unit_ns: 1, is_local: true },
            "io.debezium.time.ZonedTimestamp" => Self::ZonedTimestamp,
            "io.debezium.data.Uuid" => Self::Uuid,
            "io.debezium.data.VariableScaleDecimal" => Self::VariableDecimal,
            _ => return None,
        })
    }

    pub(crate) fn shape(self) -> Shape {
        match self {
            Self::Date => Shape::Date,
            Self::Time { .. } => Shape::Time,
            Self::Timestamp { is_local, .. } => Shape::Timestamp { is_local },
            Self::ZonedTimestamp => Shape::Timestamp { is_local: false },
            Self::Uuid => Shape::Uuid,
            Self::VariableDecimal => Shape::ANY_DECIMAL,
        }
    }

    /// Annotates the shape that a schema gives to the type, unless that cannot encode it.
    pub(crate) fn annotate(self, encoded: Shape) -> Shape {
        let unit_ns = match (self, &encoded) {
            (Self::Time { unit_ns } | Self::Timestamp { unit_ns, .. }, Shape::Int | Shape::Long) => {
                Some(unit_ns)
            }
            (Self::Date, Shape::Int | Shape::Long)
            | (Self::ZonedTimestamp | Self::Uuid, Shape::String)
            | (Self::VariableDecimal, Shape::Struct(_)) => None,
            _ => return encoded,
        };
        encoded.meaning(self.shape(), unit_ns)
    }

    /// Returns the date or time that an integer stands for.
    pub(crate) fn of_integer(self, count: i64) -> Option<Scalar<'static>> {
        match self {
            Self::Date => count.try_into().ok().map(Scalar::Date),
            Self::Time { unit_ns } => Some(Scalar::TimeOfDay { count, unit_ns }),
            Self::Timestamp { unit_ns, .. } => Some(Scalar::Timestamp { count: count.into(), unit_ns }),
            Self::ZonedTimestamp | Self::Uuid | Self::VariableDecimal => None,
        }
    }
}
