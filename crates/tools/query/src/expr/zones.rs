//! Time zones. A *local* time is what a clock in a zone shows, held as if it were UTC.

use jiff::Timestamp;
use jiff::tz::TimeZone;

use super::{Input, Warning};
use crate::Value;
use crate::time::lacks_offset;

const SECOND_NS: i128 = 1_000_000_000;

#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Zone(TimeZone);

impl Zone {
    /// Finds a zone of the IANA database, such as `Europe/Berlin`.
    pub(crate) fn named(name: &str) -> Option<Self> {
        TimeZone::get(name).ok().map(Self)
    }

    pub(super) fn to_local(&self, time: &Value<'_>, input: &Input<'_>) -> Value<'static> {
        if matches!(time, Value::Text(text) if lacks_offset(text)) || matches!(time, Value::Date(_)) {
            input.warn(Warning::NoOffset);
        }
        convert(time, input, |instant| {
            Some(instant.as_nanosecond() + i128::from(self.0.to_offset(instant).seconds()) * SECOND_NS)
        })
    }

    /// As in DuckDB, a local time that daylight saving time skips or repeats resolves to the later instant.
    pub(super) fn to_instant(&self, local: &Value<'_>, input: &Input<'_>) -> Value<'static> {
        convert(local, input, |local| {
            Some(
                self.0.to_ambiguous_timestamp(TimeZone::UTC.to_datetime(local)).later().ok()?.as_nanosecond(),
            )
        })
    }
}

fn convert(time: &Value<'_>, input: &Input<'_>, to_ns: impl Fn(Timestamp) -> Option<i128>) -> Value<'static> {
    if time.has_doubtful_unit() {
        input.warn(Warning::AmbiguousUnit);
    }
    let converted = time.to_time_ns().and_then(|ns| to_ns(Timestamp::from_nanosecond(ns).ok()?));
    super::or_null(converted.map(Value::time_ns), std::slice::from_ref(time), input)
}
