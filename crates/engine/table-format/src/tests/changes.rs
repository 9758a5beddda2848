//! Debezium's change events, and invalid records, in upsert tables.

use model::Headers;

use super::*;

const GONE: &str = "__debezium_unavailable_value";
/// The body `updated`, beside a further column that has the placeholder.
const NEW_COLUMN: &str = "<new column>";

/// A key, the operation or any other text, the row's `body`, and the name of a header.
type Event = (u8, &'static str, &'static str, &'static str);

const KEY_CHANGE: [Event; 3] = [
    (1, "d", "", "__debezium.newkey"),
    (1, "", "", "__debezium.newkey"),
    (2, "c", GONE, "__debezium.oldkey"),
];

impl Lake {
    fn of_changes() -> Self {
        Self { value: Decoding::Json, ..Self::new(true) }
    }

    /// Commits events as a broker does, and returns the number of invalid ones.
    fn apply(&mut self, events: &[Event], partitions: usize, on_invalid: OnInvalid) -> Result<u64, String> {
        let settings = TableSettings { unwraps_debezium: true, on_invalid, ..self.settings() };
        let mut converter = Converter::new(&self.table, "t", settings, Box::new(NoSchemas))?;
        converter.is_totally_ordered = partitions == 1;
        let mut buffer = Vec::new();
        for (key, operation, body, header) in events {
            let value = format!(r#"{{"op":"{operation}","after":{{"body":"{body}"}}}}"#);
            let value = value.replace(NEW_COLUMN, &format!(r#"updated","added":"{GONE}"#));
            let record = Record {
                offset_delta: 0,
                timestamp_delta: 0,
                key: Some(&[*key]),
                value: (!operation.is_empty()).then_some(value.as_bytes()),
                headers: Headers::encode(&[(*header, Some("{}"))], &mut buffer),
            };
            converter.push(Origin { partition: 0, offset: self.next(), timestamp_ms: 0 }, &record)?;
        }
        let mut sink = self.sink();
        let mut index = self.index().unwrap();
        for batch in converter.take_batches() {
            let mut batch = IncompleteBatch::new(batch, sink, index, usize::MAX)?;
            for (file, span) in batch.files_to_read(self.live_files().iter())?.iter().map(|it| self.open(it))
            {
                batch.complete(&file, 0, span)?;
            }
            let unresolved;
            (sink, index, unresolved) = batch.finish()?;
            converter.reject(&unresolved)?;
        }
        sink.write_deletes(&mut index, usize::MAX)?;
        self.upload(&mut sink);
        let invalid_records = converter.invalid_records;
        self.commit(Change::of_records(sink, converter, self.checkpoint()));
        Ok(invalid_records)
    }

    /// Returns the key and body of each live row.
    fn bodies(&self) -> Vec<(u8, String)> {
        let mut index = self.index();
        let mut sink = Sink::new(Attempt::new("", 0, 0));
        let mut copier = Copier::new(&self.table).unwrap();
        for (file, span) in
            self.live_files().iter().filter(|it| it.content == Content::Data).map(|it| self.open(it))
        {
            file.copy((0, span), &mut copier, &mut sink, usize::MAX, index.as_mut()).unwrap();
        }
        let Some((_, rows)) = sink.collected else { return Vec::new() };
        let cells = |name: &str| {
            let position = rows.schema.columns().iter().position(|column| column.name() == name).unwrap();
            rows.columns[position].entries().map(|(.., cell)| match cell {
                Some(rows::Cell::Bytes(bytes)) => bytes.to_vec(),
                _ => b"null".to_vec(),
            })
        };
        let pairs = cells("_kafka_key").zip(cells("body"));
        let mut bodies: Vec<_> =
            pairs.map(|(key, body)| (key[0], String::from_utf8(body).unwrap())).collect();
        bodies.sort();
        bodies
    }
}

#[test]
fn an_invalid_record_leaves_the_row_of_its_key() {
    let good = (1, "c", "good", "");
    let invalid = (1, "\"", "", "");
    for commits in [&[&[good, invalid][..]][..], &[&[good], &[invalid]]] {
        let mut lake = Lake::of_changes();
        let counted: u64 = commits.iter().map(|events| lake.apply(events, 1, OnInvalid::Keep).unwrap()).sum();
        assert_eq!((counted, lake.bodies()), (1, vec![(1, "good".to_owned())]));
    }
}

#[test]
fn a_row_keeps_its_large_value_when_its_key_changes() {
    let events = [
        &[(1, "c", "large", ""), (1, "u", GONE, "")],
        &KEY_CHANGE[..],
        &[(2, "u", GONE, ""), (1, "c", "new", "")],
    ]
    .concat();
    for committed in [0, 1, 2, 5] {
        let mut lake = Lake::of_changes();
        lake.apply(&[(3, "c", "other", "")], 1, OnInvalid::Keep).unwrap();
        for events in [&events[..committed], &events[committed..]] {
            assert_eq!(lake.apply(events, 1, OnInvalid::Keep), Ok(0));
        }
        assert_eq!(
            lake.bodies(),
            [(1, "new"), (2, "large"), (3, "other")].map(|(key, body)| (key, body.to_owned()))
        );
    }
}

#[test]
fn an_event_that_would_leave_wrong_rows_stops_the_table_unless_it_is_skipped() {
    for (events, partitions, reason, rows_left) in [
        (&KEY_CHANGE[..], 3, "unchanged value of body", 0),
        (&[(2, "u", GONE, "")], 1, "unchanged value of body", 1),
        (&[(1, "d", "", ""), (1, "u", GONE, "")], 1, "unchanged value of body", 0),
        (&[(0, "t", "", "")], 3, "truncation", 1),
    ] {
        let mut lake = Lake::of_changes();
        lake.apply(&[(1, "c", "large", "")], partitions, OnInvalid::Keep).unwrap();
        let error = lake.apply(events, partitions, OnInvalid::Keep).unwrap_err();
        assert!(error.contains(reason), "{error}");
        assert_eq!(lake.apply(events, partitions, OnInvalid::Skip), Ok(1));
        assert_eq!(lake.bodies(), vec![(1, "large".to_owned()); rows_left]);
    }
}

#[test]
fn skipping_a_placeholder_in_a_column_that_the_stored_row_lacks_keeps_the_key() {
    let mut lake = Lake::of_changes();
    lake.apply(&[(1, "c", "first", "")], 1, OnInvalid::Keep).unwrap();
    let update = [(1, "u", NEW_COLUMN, "")];
    assert!(lake.apply(&update, 1, OnInvalid::Keep).unwrap_err().contains("unchanged value of added"));
    assert_eq!(lake.apply(&update, 1, OnInvalid::Skip), Ok(1));
    assert_eq!(lake.bodies(), [(1, "updated".to_owned())]);
}
