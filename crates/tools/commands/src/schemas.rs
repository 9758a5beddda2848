//! Decodes keys and values written with a schema registry's schema to JSON. `written.rs` does the encoding.

mod written;

use std::collections::HashMap;

use bytes::Bytes;
use client::{ClientError, Properties, Record, RegisteredSchema, SchemaId, SchemaRegistry};

use crate::avro;
use crate::common::Session;
use crate::ui::{Failure, print_stderr};
pub(crate) use written::NewSchemas;

/// Number of unknown schema IDs after which lookups stop. Other data, such as the numbers written by Java's
/// `LongSerializer`, can look as if it started with a schema ID.
const UNKNOWN_MAX: usize = 10;
const PARTS: [&str; 2] = ["keys", "values"];
/// Amount of decoded text after which records are returned to the caller.
const TEXT_BYTES: usize = 16 << 20;

/// The schema cache of one reader.
pub(crate) struct Schemas {
    registry: Option<SchemaRegistry>,
    /// The reason there is no registry, kept until it has been reported.
    reason: Option<String>,
    known: HashMap<SchemaId, ParsedSchema>,
    /// Number of IDs that the registry did not know, for each of [`PARTS`].
    unknown: [usize; PARTS.len()],
    is_quiet: bool,
}

enum ParsedSchema {
    Avro(avro::Schema),
    Json,
    /// Not decoded.
    Other,
}

impl ParsedSchema {
    fn new(schema: &RegisteredSchema) -> Result<Self, String> {
        match &*schema.kind {
            "AVRO" => avro::Schema::parse(&schema.text).map(Self::Avro),
            "JSON" => Ok(Self::Json),
            other => Err(format!("schema type {other} is not supported, only AVRO and JSON are")),
        }
    }
}

impl Schemas {
    pub(crate) fn new(session: &Session) -> Result<Self, Failure> {
        Ok(Self::of(&session.common.properties()?, session.common.quiet))
    }

    fn of(properties: &Properties, is_quiet: bool) -> Self {
        let (registry, reason) = match SchemaRegistry::from_properties(properties) {
            Ok(Some(registry)) => (Some(registry), None),
            Ok(None) => {
                (None, Some("pass -X schema.registry.url=http://HOST:PORT to decode them".to_owned()))
            }
            // Not fatal: a settings file may be meant for other programs.
            Err(error) => (None, Some(error.to_string())),
        };
        Self { registry, reason, known: HashMap::new(), unknown: [0; PARTS.len()], is_quiet }
    }

    /// Decodes keys and values that have a schema, stopping after `TEXT_BYTES` of text, and returns the
    /// number of records processed. Data that cannot be decoded is left unchanged and the reason is reported.
    pub(crate) async fn decode(&mut self, records: &mut [Record]) -> usize {
        let mut text_bytes = 0;
        for (number, record) in records.iter_mut().enumerate() {
            if text_bytes >= TEXT_BYTES {
                return number;
            }
            for part in 0..PARTS.len() {
                let Some((id, from)) = schema_of(record, part) else { continue };
                if !self.known.contains_key(&id) {
                    self.look_up(id, part).await;
                }
                let place = if part == 0 { &mut record.key } else { &mut record.value };
                let Some(bytes) = place else { continue };
                let text = match self.known.get(&id) {
                    Some(ParsedSchema::Avro(schema)) => schema.decode(&bytes[from..]).map(Bytes::from),
                    Some(ParsedSchema::Json) => Ok(bytes.slice(from..)),
                    _ => continue,
                };
                match text {
                    Ok(text) => {
                        text_bytes += text.len();
                        *place = Some(text);
                        // The schema ID header does not apply to the decoded text.
                        record.headers.retain(|(name, _)| &**name != SchemaId::HEADERS[part].as_bytes());
                    }
                    Err(reason) => {
                        let at = format!("{}-{}@{}", record.topic, record.partition, record.offset);
                        self.warn(&format!("{at} does not match its schema {id}: {reason}"));
                    }
                }
            }
        }
        records.len()
    }

    /// Fetches a schema into the cache, unless there is no registry or too many IDs were unknown.
    async fn look_up(&mut self, id: SchemaId, part: usize) {
        let Some(registry) = &self.registry else {
            // Schema IDs start at 1, so 0 is just the leading zeros of a small number.
            if let Some(reason) = self.reason.take_if(|_| id != SchemaId::Number(0)) {
                self.warn(&format!("records carry schema id {id}: {reason}"));
            }
            return;
        };
        if self.unknown[part] == UNKNOWN_MAX {
            return;
        }
        let found = match registry.schema(id).await {
            Ok(schema) => ParsedSchema::new(&schema),
            Err(ClientError::Invalid(reason)) => {
                self.unknown[part] += 1;
                Err(reason)
            }
            Err(error) => {
                self.registry = None;
                self.warn(&format!("records whose schemas are not yet known are printed undecoded: {error}"));
                return;
            }
        };
        let known = found.unwrap_or_else(|reason| {
            self.warn(&format!("records with schema {id} are printed undecoded: {reason}"));
            ParsedSchema::Other
        });
        self.known.insert(id, known);
        if self.unknown[part] == UNKNOWN_MAX {
            let part = PARTS[part];
            self.warn(&format!(
                "{UNKNOWN_MAX} schema ids of {part} were unknown: no more are looked up for {part}"
            ));
        }
    }

    fn warn(&self, what: &str) {
        if !self.is_quiet {
            print_stderr(&crate::ui::escape(what));
        }
    }
}

/// Returns the schema ID of a key or value, and the length of the prefix that holds the ID.
fn schema_of(record: &Record, part: usize) -> Option<(SchemaId, usize)> {
    let bytes = [&record.key, &record.value][part].as_ref()?;
    let is_id = |(name, _): &&(Bytes, Option<Bytes>)| &**name == SchemaId::HEADERS[part].as_bytes();
    let header = record.headers.iter().rev().find(is_id).and_then(|(_, value)| value.as_ref());
    match header.and_then(|value| SchemaId::of_header(value)) {
        Some(id) => Some((id, 0)),
        None => SchemaId::before(bytes).map(|(id, rest)| (id, bytes.len() - rest.len())),
    }
}

#[cfg(test)]
mod tests {
    use std::io::{Read as _, Write as _};
    use std::net::TcpListener;
    use std::sync::Arc;
    use std::sync::atomic::{AtomicUsize, Ordering};

    use super::*;

    fn schemas(url: &str) -> Schemas {
        let mut properties = Properties::default();
        properties.set("schema.registry.url", url);
        Schemas::of(&properties, true)
    }

    fn written(id: i32, bytes: &[u8]) -> Vec<u8> {
        [&SchemaId::Number(id).to_bytes(), bytes].concat()
    }

    fn record(key: &[u8], value: &[u8]) -> Record {
        Record {
            topic: "orders".into(),
            partition: 0,
            offset: 0,
            timestamp: 0,
            timestamp_type: model::TimestampType::CreateTime,
            leader_epoch: 0,
            key: Some(Bytes::copy_from_slice(key)),
            value: Some(Bytes::copy_from_slice(value)),
            headers: Vec::new(),
        }
    }

    #[tokio::test]
    async fn bytes_are_unchanged_without_a_usable_registry() {
        // The listener is dropped at once, so the port is closed.
        let gone = TcpListener::bind("127.0.0.1:0").unwrap().local_addr().unwrap();
        for url in ["", "mock://tests", &format!("http://{gone}")] {
            let mut schemas = schemas(url);
            let bytes = written(7, b"ab");
            let mut records = [record(&5_i64.to_be_bytes(), &bytes), record(b"", &bytes)];
            assert_eq!(schemas.decode(&mut records).await, 2);
            assert!(records.iter().all(|record| record.value.as_deref() == Some(&*bytes)));
            assert!(schemas.registry.is_none() && schemas.reason.is_none() && schemas.known.is_empty());
        }
    }

    #[tokio::test]
    async fn numeric_keys_do_not_block_value_schema_lookups() {
        let server = TcpListener::bind("127.0.0.1:0").unwrap();
        let mut schemas = schemas(&format!("http://{}", server.local_addr().unwrap()));
        let requested = Arc::new(AtomicUsize::new(0));
        let count = Arc::clone(&requested);
        std::thread::spawn(move || {
            while let Ok((mut client, _)) = server.accept() {
                let mut request = [0; 1024];
                let read = client.read(&mut request).unwrap_or(0);
                let knows = request[..read].starts_with(b"GET /schemas/ids/7 ");
                let outcome = if knows {
                    "200 OK\r\n\r\n{\"schema\": \"\\\"int\\\"\"}"
                } else {
                    "404 Not Found\r\n\r\n{}"
                };
                count.fetch_add(1, Ordering::Relaxed);
                drop(write!(client, "HTTP/1.1 {outcome}"));
            }
        });
        let keys = (100..150).map(|number: i64| (number << 24).to_be_bytes());
        let mut records: Vec<Record> = keys.map(|key| record(&key, b"plain")).collect();
        records.push(record(b"", &written(7, &[2])));
        assert_eq!(schemas.decode(&mut records).await, 51);
        assert_eq!(records[50].value.as_deref(), Some(&b"1"[..]));
        assert_eq!(requested.load(Ordering::Relaxed), UNKNOWN_MAX + 1);
    }
}
