//! `at time zone`. As in DuckDB, it turns an instant into a local time, and a local time into an instant.

use jiff::Timestamp;
use jiff::tz::TimeZone;
use values::time::SECOND_NS;
use values::{Instant, Time};

use crate::Value;

#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Zone(TimeZone);

impl Zone {
    /// Finds a zone of the IANA database, such as `Europe/Berlin`.
    pub(crate) fn named(name: &str) -> Option<Self> {
        TimeZone::get(name).ok().map(Self)
    }

    pub(super) fn convert(&self, value: &Value<'_>) -> Result<Value<'static>, String> {
        if value.is_null() {
            return Ok(Value::Null);
        }
        let time = value.time()?;
        let wrong = |error| format!("failed to convert {}: {error}", value.shown());
        let instant = Timestamp::from_nanosecond(time.instant().ns()).map_err(wrong)?;
        match (time, value) {
            (Time::Zoned { .. }, _) => {
                let offset_ns = i128::from(self.0.to_offset(instant).seconds()) * i128::from(SECOND_NS);
                Ok(Value::Local(Instant::from_ns(instant.as_nanosecond() + offset_ns).unwrap_or_default()))
            }
            (_, Value::Text(_)) => Err(format!(
                "{} has no UTC offset: before `at time zone`, write x::timestamptz if it is UTC, or x::timestamp if it is the \
                 zone's local time",
                value.shown()
            )),
            _ => {
                // As in DuckDB, a local time that daylight saving time skips or repeats resolves to the later instant.
                let later = self.0.to_ambiguous_timestamp(TimeZone::UTC.to_datetime(instant)).later();
                Ok(Value::at(instant_of(later.map_err(wrong)?)))
            }
        }
    }
}

/// Every time of `jiff` is within the range of an instant.
pub(super) fn instant_of(time: Timestamp) -> Instant {
    Instant::from_ns(time.as_nanosecond()).unwrap_or_default()
}
