//! Record formatters.

mod coordinator;
mod deserializer;

use client::Properties;

use crate::throwable::Throwable;
use deserializer::Deserializer;

/// The printable parts of a record.
#[derive(Clone, Debug, Default)]
pub(super) struct DisplayRecord<'a> {
    pub(super) partition: i32,
    pub(super) offset: i64,
    pub(super) timestamp: i64,
    /// Whether the timestamp is the log append time rather than the producer's create time.
    pub(super) is_append_time: bool,
    pub(super) key: Option<&'a [u8]>,
    pub(super) value: Option<&'a [u8]>,
    pub(super) headers: Vec<(&'a [u8], Option<&'a [u8]>)>,
}

#[derive(Debug)]
pub(super) enum Formatter {
    Default(Box<Columns>),
    /// Writes nothing.
    NoOp,
    /// Prints coordinator records as JSON.
    Coordinator(coordinator::Kind),
}

const PACKAGE: &str = "org.apache.kafka.tools.consumer.";

impl Formatter {
    /// Creates the equivalent of the Java formatter named `class`.
    pub(super) fn new(class: &str, properties: &Properties) -> Result<Self, Throwable> {
        match class.strip_prefix(PACKAGE) {
            // LoggingMessageFormatter also logs each record, which would only duplicate the output.
            Some("DefaultMessageFormatter" | "LoggingMessageFormatter") => {
                Ok(Self::Default(Box::new(Columns::new(properties))))
            }
            Some("NoOpMessageFormatter") => Ok(Self::NoOp),
            Some(name) if coordinator::Kind::from_name(name).is_some() => {
                Ok(coordinator::Kind::from_name(name).map_or(Self::NoOp, Self::Coordinator))
            }
            _ => Err(Throwable::new("java.lang.ClassNotFoundException", class)),
        }
    }

    pub(super) fn write(&self, record: &DisplayRecord<'_>, out: &mut Vec<u8>) {
        match self {
            Self::Default(columns) => columns.write(record, out),
            Self::NoOp => {}
            Self::Coordinator(kind) => kind.write(record, out),
        }
    }
}

/// Returns the properties that name a deserializer without an equivalent here.
pub(super) fn unsupported_deserializers(properties: &Properties) -> impl Iterator<Item = (&str, &str)> {
    properties
        .iter()
        .filter(|(key, class)| key.ends_with(".deserializer") && !Deserializer::is_supported(class))
}

/// The printable columns, in output order.
const COLUMNS: [&str; 8] =
    ["timestamp", "partition", "offset", "delivery", "epoch", "headers", "key", "value"];

#[derive(Debug)]
pub(super) struct Columns {
    shown: Vec<&'static str>,
    separator: Vec<u8>,
    line_separator: Vec<u8>,
    headers_separator: Vec<u8>,
    null: Vec<u8>,
    key: Option<Deserializer>,
    value: Option<Deserializer>,
    headers: Option<Deserializer>,
}

impl Columns {
    fn new(properties: &Properties) -> Self {
        let get = |key: &str| properties.get(key);
        let is_shown = |column: &&&str| match get(&format!("print.{column}")) {
            Some(value) => model::is_true(value),
            None => **column == "value",
        };
        let bytes = |key, default: &str| get(key).unwrap_or(default).as_bytes().to_vec();
        let deserializer = |key: &str| get(key).and_then(Deserializer::from_class);
        Self {
            shown: COLUMNS.iter().filter(is_shown).copied().collect(),
            separator: bytes("key.separator", "\t"),
            line_separator: bytes("line.separator", "\n"),
            headers_separator: bytes("headers.separator", ","),
            null: bytes("null.literal", "null"),
            key: deserializer("key.deserializer"),
            value: deserializer("value.deserializer"),
            headers: deserializer("headers.deserializer"),
        }
    }

    fn write(&self, record: &DisplayRecord<'_>, out: &mut Vec<u8>) {
        for (index, column) in self.shown.iter().enumerate() {
            if index > 0 {
                out.extend_from_slice(&self.separator);
            }
            self.write_column(column, record, out);
        }
        if !self.shown.is_empty() {
            out.extend_from_slice(&self.line_separator);
        }
    }

    fn write_column(&self, column: &str, record: &DisplayRecord<'_>, out: &mut Vec<u8>) {
        let text = match column {
            "timestamp" if record.timestamp < 0 => "NO_TIMESTAMP".to_owned(),
            "timestamp" if record.is_append_time => format!("LogAppendTime:{}", record.timestamp),
            "timestamp" => format!("CreateTime:{}", record.timestamp),
            "partition" => format!("Partition:{}", record.partition),
            "offset" => format!("Offset:{}", record.offset),
            // Delivery counts exist only for share groups, and epochs only for consumers that track them.
            "delivery" => "Delivery:NOT_PRESENT".to_owned(),
            "epoch" => "Epoch:NOT_PRESENT".to_owned(),
            "headers" if record.headers.is_empty() => "NO_HEADERS".to_owned(),
            "headers" => return self.write_headers(record, out),
            "key" => return self.write_bytes(record.key, self.key, out),
            _ => return self.write_bytes(record.value, self.value, out),
        };
        out.extend_from_slice(text.as_bytes());
    }

    fn write_headers(&self, record: &DisplayRecord<'_>, out: &mut Vec<u8>) {
        for (index, (key, value)) in record.headers.iter().enumerate() {
            if index > 0 {
                out.extend_from_slice(&self.headers_separator);
            }
            out.extend_from_slice(key);
            out.push(b':');
            self.write_bytes(*value, self.headers, out);
        }
    }

    fn write_bytes(&self, bytes: Option<&[u8]>, deserializer: Option<Deserializer>, out: &mut Vec<u8>) {
        let bytes = bytes.unwrap_or(&self.null);
        match deserializer.and_then(|deserializer| deserializer.text(bytes)) {
            Some(text) => out.extend_from_slice(text.as_bytes()),
            None => out.extend_from_slice(bytes),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn written(properties: &[(&str, &str)], record: &DisplayRecord<'_>) -> String {
        let mut given = Properties::default();
        properties.iter().for_each(|(key, value)| given.set(key, value));
        let formatter = Formatter::new(&format!("{PACKAGE}DefaultMessageFormatter"), &given);
        let mut out = Vec::new();
        formatter.unwrap().write(record, &mut out);
        String::from_utf8(out).unwrap()
    }

    #[test]
    fn record_is_printed_with_requested_columns() {
        let record = DisplayRecord { offset: 3, timestamp: 7, value: Some(b"v"), ..DisplayRecord::default() };
        assert_eq!(written(&[], &record), "v\n");
        let requested = [
            ("print.key", "true"),
            ("print.offset", "true"),
            ("print.headers", "true"),
            ("print.timestamp", "true"),
        ];
        assert_eq!(written(&requested, &record), "CreateTime:7\tOffset:3\tNO_HEADERS\tnull\tv\n");
        let with_headers =
            DisplayRecord { headers: vec![(b"a", Some(b"1")), (b"b", None)], ..record.clone() };
        assert_eq!(
            written(&[("print.headers", "true"), ("print.value", "false")], &with_headers),
            "a:1,b:null\n"
        );
        let number = DisplayRecord { value: Some(&[0, 0, 1, 0]), ..DisplayRecord::default() };
        let integers = "org.apache.kafka.common.serialization.IntegerDeserializer";
        assert_eq!(written(&[("value.deserializer", integers)], &number), "256\n");
    }
}
