//! The columns that JSON gets, and their values after compactions and rewrites.

use serde_json::{Value, json};

use super::*;
use crate::assembly::{Assembler, select};
use crate::rows::Rows;
use crate::tree::Tree;

impl Lake {
    pub(super) fn of_json() -> Self {
        Self { value: Decoding::Json, ..Self::new(false) }
    }

    /// Commits records as a broker does, and returns the remaining flaws.
    pub(super) fn append_json(&mut self, records: &[impl ToString]) -> Vec<Flaw> {
        let texts: Vec<String> = records.iter().map(ToString::to_string).collect();
        let mut change =
            self.convert_all(&texts.iter().map(|text| (0, Some(&**text), (0, 0))).collect::<Vec<_>>());
        let committed = self.live_files();
        let mut copied = committed.clone();
        while let Some(mut copier) = change.rewrite_copier(&self.table, &self.types).unwrap() {
            let all: Vec<FileInfo> = copied.drain(..).chain(change.files().cloned()).collect();
            let sink = self.copy(&all, &mut copier, None);
            change = change.rewritten(sink, copier, &committed);
        }
        let flaws = change.flaws(&self.table, &self.types);
        self.commit(change);
        self.compact();
        flaws
    }

    pub(super) fn columns(&self) -> Vec<String> {
        let fields = self.table.columns().unwrap().schema.fields.into_iter();
        fields
            .filter(|it| !it.name.starts_with("_kafka"))
            .map(|it| format!("{} {}", it.name, it.kind))
            .collect()
    }

    /// Returns the rows in the order of their records, without nulls, and with the extra column as `extra`.
    pub(super) fn rows(&self) -> Vec<Value> {
        let mut columns = self.table.columns().unwrap();
        for field in &columns.schema.fields {
            let alias = [("_kafka_offset", ".offset"), ("_kafka_extra", ".extra")]
                .into_iter()
                .find(|it| it.0 == field.name);
            columns.keys.extend(alias.map(|(_, key)| (field.id, vec![key.to_owned()])));
        }
        let tree = Tree::new(&columns.schema.fields, columns.last_id).unwrap();
        let mut members = select(&columns, &tree, &columns.schema.fields, &|_| true);
        members.retain(|name, _| !name.is_empty() && name != "_kafka_key");
        let mut by_offset = BTreeMap::new();
        for rows in self.live_files().iter().flat_map(|info| self.row_groups(info)) {
            let mut assembler = Assembler::new(&tree, &rows.columns);
            for _ in 0..rows.count {
                let mut row: Value = assembler.object(&members).unwrap().to_string().parse().unwrap();
                by_offset.insert(row.as_object_mut().unwrap().remove("offset").unwrap().as_i64(), row);
            }
        }
        by_offset.into_values().collect()
    }

    fn row_groups(&self, info: &FileInfo) -> Vec<Rows> {
        let (file, span) = self.open(info);
        let read = |group| {
            let mut sink = Sink::new(Attempt::new("", 0, 0));
            file.copy(
                (group, span.clone()),
                &mut Copier::new(&self.table).unwrap(),
                &mut sink,
                usize::MAX,
                None,
            )
            .unwrap();
            sink.collected.unwrap().1
        };
        (0..file.row_groups()).map(read).collect()
    }
}

#[test]
fn a_fraction_widens_its_column_at_any_depth() {
    let records = [
        json!({ "a": 10, "in": { "b": 1, "c": "x" }, "list": [{ "d": 1, "e": [1] }, {}, null] }),
        json!({ "a": 19.99, "list": [] }),
        json!({ "in": { "b": 0.5 }, "list": [{ "d": 2.5, "e": [], "f": true }] }),
        json!({ "a": 10, "in": {}, "list": [{ "e": [0.5, null, 3] }] }),
    ];
    for row_group_bytes in [1, usize::MAX] {
        let mut lake = Lake { row_group_bytes, ..Lake::of_json() };
        records.chunks(1).for_each(|record| assert_eq!(lake.append_json(record), []));
        let list = "list list<struct<d: double, e: list<double>, f: boolean>>";
        assert_eq!(lake.columns(), ["a double", "in struct<b: double, c: string>", list]);
        assert_eq!(lake.rows(), records);
    }
}

#[test]
fn files_with_different_columns_are_merged() {
    let record = |number: usize| json!({ format!("f{number}"): [number], "in": [{ "a": [1, 2], format!("g{}", "x".repeat(number)): 1 }, {}] });
    let records: Vec<Value> = (0..6).map(record).collect();
    let mut lake = Lake::of_json();
    records.chunks(1).for_each(|record| drop(lake.append_json(record)));
    assert_eq!((lake.live_files().len(), lake.rows()), (1, records));
}

#[test]
fn an_object_with_ids_as_keys_becomes_a_map_and_one_with_fields_does_not() {
    let record = |number: usize| {
        let latency = json!({ "p50": 1, "p75": 1, "p90": 1, "p99": 1 });
        json!({ "by_day": { "2026-07-01": number }, "items": { format!("p{number}"): { "count": number } }, "latency": latency })
    };
    let records: Vec<Value> = (0..30).map(record).collect();
    for commit_records in [1, 30] {
        let mut lake = Lake::of_json();
        records.chunks(commit_records).for_each(|records| assert_eq!(lake.append_json(records), []));
        let latency = "latency struct<p50: long, p75: long, p90: long, p99: long>";
        assert_eq!(
            lake.columns(),
            ["by_day map<string, long>", "items map<string, struct<count: long>>", latency]
        );
        assert_eq!(lake.rows(), records);
    }
}

#[test]
fn deep_fields_leave_room_for_shallow_ones() {
    let names = || (b'a'..=b'z').map(|letter| char::from(letter).to_string());
    let inner: serde_json::Map<_, _> = names().map(|name| (name, json!(1))).collect();
    let middle: serde_json::Map<_, _> = names().map(|name| (name, json!(inner))).collect();
    let mut lake = Lake::of_json();
    lake.append_json(&[json!({ "first": middle, "second": middle, "third": middle })]);
    for number in 0..50 {
        lake.append_json(&[json!({ format!("later{number}"): { "id": 1 } })]);
    }
    assert_eq!(lake.columns().len(), 53);
}

#[test]
fn an_odd_value_widens_its_column_as_far_as_necessary() {
    let mut lake = Lake::of_json();
    lake.append_json(&[
        r#"{"id":9007199254740993,"n":1,"code":7,"tags":[1],"in":{"a":1},"deep":[{"b":true}]}"#,
    ]);
    let odd = r#"{"id":0.5,"n":"19.99","code":"007","tags":[2,"x"],"in":"n/a","deep":[{},{"b":2}]}"#;
    assert_eq!(lake.append_json(&[odd]), []);
    assert_eq!(lake.append_json(&[r#"{"id":2,"n":3,"code":8,"tags":[3],"in":{"a":2}}"#]), []);
    let deep = "deep list<struct<b: string>>";
    assert_eq!(
        lake.columns(),
        ["id decimal(20, 1)", "n double", "code string", "tags list<string>", "in string", deep]
    );
    let expected = [
        json!({ "id": 9_007_199_254_740_993.0, "n": 1, "code": "7", "tags": ["1"], "in": r#"{"a":1}"#, "deep": [{ "b": "true" }] }),
        json!({ "id": 0.5, "n": 19.99, "code": "007", "tags": ["2", "x"], "in": "n/a", "deep": [{}, { "b": "2" }] }),
        json!({ "id": 2.0, "n": 3, "code": "8", "tags": ["3"], "in": r#"{"a":2}"# }),
    ];
    assert_eq!(lake.rows(), expected);
}

#[test]
fn an_object_with_numbers_as_keys_is_not_taken_for_elements_of_a_list() {
    let mut lake = Lake::of_json();
    lake.append_json(&[r#"{"ids":[1,2]}"#]);
    assert_eq!(lake.append_json(&[r#"{"ids":{"0":5,"2":7}}"#]), []);
    assert_eq!(lake.rows(), [json!({ "ids": "[1,2]" }), json!({ "ids": r#"{"0":5,"2":7}"# })]);
}

#[test]
fn a_search_finds_the_values_that_an_earlier_release_has_hidden() {
    let mut lake = Lake::of_json();
    let change = lake.convert_all(&[r#"{"n":1}"#, r#"{"n":"A-2"}"#].map(|text| (0, Some(text), (0, 0))));
    lake.commit(change);
    Arc::make_mut(&mut lake.table).properties.remove("ottla.misfits").unwrap();
    let mut change = lake.convert_all(&[]);
    assert_eq!(change.flaws(&lake.table, &lake.types), []);
    let mut search = change.misfit_search().unwrap();
    for (file, span) in lake.live_files().iter().map(|info| lake.open(info)) {
        search.search(&file, (0, span), None).unwrap();
    }
    change.set_misfits(search);
    lake.commit(change);
    assert_eq!(lake.append_json(&[json!({ "n": 3 })]), []);
    assert_eq!(lake.rows(), ["1", "A-2", "3"].map(|n| json!({ "n": n })));
}

#[test]
fn fixed_types_apply_to_stored_and_new_values_alike() {
    let records = [
        r#"{"amount":"n/a","at":1782907230,"lines":[{"price":1.5},{"price":"2.25"}],"tags":{"a":1}}"#,
        r#"{"amount":12345678901234567.89,"at":"2026-07-01T14:00:30+02:00","lines":[{"price":0.125}],"tags":{"b":"x"}}"#,
    ];
    let types =
        FieldTypes::parse("amount:decimal(20,2),at:timestamp(s),lines.price:decimal(9,2),tags:map<string>")
            .unwrap();
    let mut early = Lake { types: types.clone(), ..Lake::of_json() };
    early.append_json(&records);
    let mut late = Lake::of_json();
    records.chunks(1).for_each(|record| drop(late.append_json(record)));
    late.types = types;
    let remedies: Vec<Remedy> = late.append_json(&records[..0]).iter().map(|flaw| flaw.remedy).collect();
    assert_eq!(remedies, [Remedy::ChangeType; 2]);
    let columns = [
        "amount decimal(20, 2)",
        "at timestamptz",
        "lines list<struct<price: decimal(9, 2)>>",
        "tags map<string, string>",
    ];
    let at = "2026-07-01T12:00:30Z";
    let expected = [
        json!({ "at": at, "lines": [{ "price": 1.5 }, { "price": 2.25 }], "tags": { "a": "1" }, "extra": r#"{"amount":"n/a"}"# }),
        json!({ "amount": 12_345_678_901_234_568.0, "at": at, "lines": [{}], "tags": { "b": "x" }, "extra": r#"{"lines":{"0":{"price":0.125}}}"# }),
    ];
    for lake in [early, late] {
        assert_eq!((lake.columns(), lake.rows()), (columns.map(str::to_owned).to_vec(), expected.to_vec()));
    }
}

#[test]
fn an_odd_value_at_the_start_of_a_commit_does_not_replace_a_column_with_a_fixed_type() {
    let types = FieldTypes::parse("amount:decimal(9,1),in.day:date,prices:map<decimal(9,1)>").unwrap();
    let mut lake = Lake { types, ..Lake::of_json() };
    let usual = json!({ "amount": 1.5, "in": { "day": "2026-07-01" }, "prices": { "tea": 2.5 } });
    let odd = r#"{"amount":[7],"in":"n/a","prices":{"tea":[1]}}"#;
    let broken = ["amount", "in", "prices"];
    for (record, broken) in
        [(usual.to_string(), &[][..]), (odd.to_owned(), &broken), (usual.to_string(), &broken)]
    {
        let flaws = lake.append_json(&[record]);
        assert!(flaws.iter().all(|flaw| flaw.remedy == Remedy::ChangeType));
        assert_eq!(
            flaws.iter().filter_map(|flaw| flaw.description.split(' ').nth(1)).collect::<Vec<_>>(),
            broken
        );
        assert_eq!(
            lake.columns(),
            ["amount decimal(9, 1)", "in struct<day: date>", "prices map<string, decimal(9, 1)>"]
        );
    }
    assert_eq!(lake.rows(), [usual.clone(), json!({ "prices": { "tea": null }, "extra": odd }), usual]);
}

#[test]
fn a_return_to_a_snapshot_before_a_rewrite_brings_back_its_columns() {
    let mut lake = Lake::of_json();
    lake.append_json(&[json!({ "a": 1 })]);
    let (snapshot_id, manifests) =
        (lake.table.current_snapshot().unwrap().snapshot_id, lake.manifests.clone());
    lake.append_json(&[json!({ "a": 0.5 })]);
    (lake.table, lake.manifests) = (Arc::new(lake.table.at_snapshot(snapshot_id).unwrap()), manifests);
    lake.append_json(&[json!({ "a": 2 })]);
    assert_eq!(lake.table.current_snapshot().unwrap().schema_id, Some(lake.table.current_schema_id));
    lake.append_json(&[json!({ "a": 2.5 })]);
    assert_eq!(lake.rows(), [1.into(), 2.into(), json!(2.5)].map(|a| json!({ "a": a })));
}
