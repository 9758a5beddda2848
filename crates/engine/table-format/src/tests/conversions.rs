//! Values of another type than their column.

use serde_json::json;

use super::*;

#[test]
fn a_value_is_converted_if_nothing_is_lost() {
    let mut lake = Lake::of_json();
    lake.append_json(&[json!({ "flag": true, "long": 1, "ratio": 0.5, "text": "a" })]);
    lake.append_json(&[
        r#"{"flag":"false","long":"-30","ratio":"19.99","text":1.10}"#,
        r#"{"long":"2.0","text":{"a": [true]}}"#,
        r#"{"text":false}"#,
    ]);
    assert_eq!(lake.columns(), ["flag boolean", "long long", "ratio double", "text string"]);
    let expected = [
        json!({ "flag": false, "long": -30, "ratio": 19.99, "text": "1.10" }),
        json!({ "long": 2, "text": r#"{"a":[true]}"# }),
        json!({ "text": "false" }),
    ];
    assert_eq!(lake.rows()[1..], expected);
}

#[test]
fn numbers_in_quotes_are_text_unless_one_comes_without_them() {
    let mut converter = Lake::of_json().converter();
    let records =
        [r#"{"amount":"10","code":"007","zip":"10115"}"#, r#"{"amount":20,"code":7,"zip":"80331"}"#].map(
            |text| Record {
                offset_delta: 0,
                timestamp_delta: 0,
                key: None,
                value: Some(text.as_bytes()),
                headers: Default::default(),
            },
        );
    records.iter().for_each(|record| converter.sample(record));
    converter.push(Origin { partition: 0, offset: 0, timestamp_ms: 0 }, &records[0]).unwrap();
    let kinds: Vec<String> = converter.describe_columns().into_iter().map(|(_, kind)| kind).collect();
    assert_eq!(kinds[..3], ["long", "string", "string"]);
}

#[test]
fn a_record_gives_the_same_row_whether_or_not_it_is_parsed() {
    let first = r#"{"in":{"a":1,"list":[[1]]},"map":{"1":{"b":"x"}},"n":1}"#;
    for record in [
        r#" { "n" : 2, "map" : { "2" : { }, "3" : null, "4" : { "b" : "\u00e9\n" } }, "in" : { "list" : [ [ ], null, [ 1, null ] ] } } "#,
        r#"{"in":{"list":[],"unknown":null},"map":{}}"#,
        r#"{"n":1,"map":{"2":{"b":"x"},"2":{"b":"y"}},"in":[]}"#,
        r#"{"n":1,"n":9007199254740993,"in":null}"#,
    ] {
        // The first record of a commit is always parsed.
        let mut lake = Lake::of_json();
        lake.append_json(&[first]);
        lake.append_json(&[record, record, record]);
        let rows = lake.rows();
        assert!(rows[1] == rows[2] && rows[1] == rows[3] && rows[1].get("extra").is_none(), "{rows:?}");
    }
}

#[test]
fn a_large_integer_that_is_not_parsed_still_keeps_its_column_from_rounding() {
    let mut lake = Lake::of_json();
    lake.append_json(&[r#"{"id":1}"#, r#"{"id":9007199254740993}"#, r#"{"id":0.5}"#]);
    assert_eq!(lake.columns(), ["id decimal(20, 1)"]);
}

#[test]
fn a_numeric_of_any_scale_is_a_decimal() {
    let numeric =
        json!({ "field": "amount", "type": "struct", "name": "io.debezium.data.VariableScaleDecimal" });
    let record = |scale: u32, value: &str| {
        let schema = json!({ "type": "struct", "fields": [numeric] });
        format!(r#"{{"schema":{schema},"payload":{{"amount":{{"scale":{scale},"value":"{value}"}}}}}}"#)
    };
    let mut lake = Lake::of_json();
    lake.append_json(&[record(1, "Xw=="), record(3, "ZA==")]);
    assert_eq!(lake.columns(), ["amount decimal(18, 2)"]);
    lake.append_json(&[record(5, "/w==")]);
    lake.append_json(&[record(0, "ZA==")]);
    assert_eq!(lake.columns(), ["amount decimal(21, 5)"]);
    let amounts: Vec<f64> = lake.rows().iter().map(|row| row["amount"].as_f64().unwrap()).collect();
    assert_eq!(amounts, [9.5, 0.1, -0.000_01, 100.0]);
}
