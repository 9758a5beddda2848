//! Runs statements over records in memory.

mod exactness;
mod limits;
mod typed;

use bytes::Bytes;
use client::Record;

use super::*;
use crate::{ExecutionError, Value};

/// 2026-07-01T12:00:30.250Z, a Wednesday.
const NOW: i64 = 1_782_907_230_250;

fn record(partition: i32, offset: i64, timestamp: i64, key: Option<&str>, value: Option<&str>) -> Record {
    let bytes = |text: &str| Bytes::copy_from_slice(text.as_bytes());
    Record {
        topic: "t".into(),
        partition,
        offset,
        timestamp,
        timestamp_type: model::TimestampType::CreateTime,
        leader_epoch: 0,
        key: key.map(bytes),
        value: value.map(bytes),
        headers: Vec::new(),
    }
}

fn records<T: AsRef<str>>(values: impl IntoIterator<Item = T>) -> Vec<Record> {
    values
        .into_iter()
        .zip(0..)
        .map(|(value, at)| record(0, at, at, Some(&at.to_string()), Some(value.as_ref())))
        .collect()
}

fn parse(text: &str) -> Query {
    Query::parse(text, NOW).unwrap_or_else(|error| panic!("{text}: {error}"))
}

fn execute(query: &Query, records: &[Record], memory_bytes_max: usize) -> Result<Vec<Row>, ExecutionError> {
    let (mut execution, mut rows) = (query.execute(memory_bytes_max), Vec::new());
    for record in records {
        rows.extend(execution.push(record)?);
    }
    rows.extend(execution.finish()?);
    Ok(rows)
}

fn lines(rows: &[Vec<Value<'_>>]) -> String {
    let line = |row: &Vec<Value<'_>>| {
        row.iter().map(|it| it.to_text().unwrap_or("null".into())).collect::<Vec<_>>().join(" ")
    };
    rows.iter().map(line).collect::<Vec<_>>().join(", ")
}

fn run(text: &str, records: &[Record]) -> String {
    let query = parse(text);
    lines(&query.table(execute(&query, records, usize::MAX).unwrap()).rows)
}

fn check_expressions(record: &Record, cases: &[(&str, &str)]) {
    for (expr, expected) in cases {
        assert_eq!(run(&format!("select {expr} from t"), std::slice::from_ref(record)), *expected, "{expr}");
    }
}

/// Checks that each statement fails, before or while it runs, with an error that contains the text.
fn check_errors(records: &[Record], cases: &[(&str, &str)]) {
    for (text, expected) in cases {
        let run = |query| execute(&query, records, usize::MAX).map_err(|error| error.to_string());
        let error = Query::parse(text, NOW).and_then(run).expect_err(text);
        assert!(error.contains(expected), "{text}: {error}");
    }
}

#[test]
fn unnest_makes_a_row_of_each_element() {
    let all = records([
        r#"{"id": 1, "a": [{"n": 2}, {"n": 3}, null]}"#,
        r#"{"id": 2, "a": []}"#,
        r#"{"id": 3, "a": [{"n": 2}]}"#,
    ]);
    assert_eq!(run("select id, unnest(a).n from t limit 2 offset 2", &all), "1 null, 3 2");
    for from in ["t, unnest(a) as u(e)", "t o cross join unnest(o.a) e"] {
        assert_eq!(
            run(&format!("select e.n, sum(id) from {from} where e.n > 0 group by 1"), &all),
            "2 4, 3 1"
        );
    }
}

#[test]
fn a_local_time_is_shown_without_an_offset_and_converts_back() {
    let day = "date_trunc('day', at at time zone 'Europe/Berlin')";
    check_expressions(
        &records([r#"{"at": "2026-06-30T22:30:00Z"}"#])[0],
        &[
            ("at at time zone 'Europe/Berlin'", "2026-07-01T00:30:00.000"),
            (day, "2026-07-01T00:00:00.000"),
            (&format!("{day} at time zone 'Europe/Berlin'"), "2026-06-30T22:00:00.000Z"),
            ("timezone('America/New_York', timestamp '2026-01-01 12:00')", "2026-01-01T17:00:00.000Z"),
        ],
    );
}

#[test]
fn the_envelope_of_connect_gives_its_payload_types() {
    let envelope = r#"{"schema": {"type": "struct", "fields": [{"field": "born", "type": "int32", "name": "io.debezium.time.Date"},
        {"field": "paid", "type": "bytes", "name": "org.apache.kafka.connect.data.Decimal", "parameters": {"scale": "2"}}]},
        "payload": {"born": 19000, "paid": "B88="}}"#;
    let cases = [
        ("payload.born", "2022-01-08"),
        ("payload.born = 19000", "true"),
        ("payload.paid", "19.99"),
        ("schema.type", "struct"),
    ];
    check_expressions(&records([envelope])[0], &cases);
}

#[test]
fn columns_come_from_the_value_and_from_the_record() {
    let value = r#" {"user": {"order": [7, {"id": "a\"b"}]}, "value": 1, "value": 2, "a-b": true, "@t": "\ud83d!",
        "id": 18446744073709551615, "price": "12.50", "text": "{\"n\": 3}", "_key": "own", "interval": 5, "x": null} "#;
    let headers = [("trace-id", Some("old")), ("trace-id", Some("1e5")), ("none", None)];
    let headers = headers.map(|(name, value)| (name.into(), value.map(Bytes::from))).into();
    let record = Record { headers, ..record(2, 41, NOW, Some("1.10"), Some(value)) };
    check_expressions(
        &record,
        &[
            ("user.order[0], user['order'][1].id, user.order[2]", "7 a\"b null"),
            ("value, \"a-b\", `a-b`, interval + 1", "2 true true 6"),
            ("substr(@t, -1)", "!"),
            ("id, id = 18446744073709551615, id = 18446744073709551614", "18446744073709551615 true false"),
            ("price > 9, price * 2, price = '12.5'", "true 25.0 false"),
            ("json(text).n, array_length(user.order), contains(user.order, 7)", "3 2 true"),
            ("_key, _key = 1.1, _value._key, _topic, _partition, _OFFSET", "1.10 true own t 2 41"),
            ("_headers['trace-id'], _headers.none, contains(_headers, 'none')", "1e5 null true"),
            ("_headers", r#"{"trace-id":"old","trace-id":"1e5","none":null}"#),
            (
                "typeof(user), typeof(id), typeof(_time), typeof(x)",
                "STRUCT HUGEINT TIMESTAMP WITH TIME ZONE NULL",
            ),
            (
                "'ÄB' ilike 'ä_', 'a%' like 'A!%' escape '!', price ~ '^\\d+\\.', price not regexp 'x'",
                "true true true true",
            ),
            ("split_part('a-b', '-', 2), concat('a', x, 1), 'a' || x, upper('ä')", "b a1 null Ä"),
            (
                "'true'::boolean, try_cast('x' as integer), floor(-1.5), ceil(2), sqrt(-1), pow(2, 3)",
                "true null -2 2 NaN 8.0",
            ),
            (
                "-9223372036854775808, 9223372036854775807 + 1, 7 / 2, 1 / 0",
                "-9223372036854775808 9223372036854775808 3.5 inf",
            ),
        ],
    );
    assert_eq!(run("select o.value, o.user.order[0] from t as o", &[record]), "2 7");
}

#[test]
fn values_that_are_not_objects_have_no_fields() {
    let mut all = records(["plain", "[1]", r#"{"a": 1} x"#, r#"{"a": 1, "b": 2}"#, r#"{"c": 3, "a": 4}"#]);
    all.push(Record {
        value: Some(Bytes::from_static(b"\xff\x00")),
        ..record(0, 5, -1, Some(r#""k""#), None)
    });
    all.push(record(0, 6, 6, Some(r#"{"id": 9}"#), None));
    assert_eq!(run("select count(*), count(_value), count(_time) from t", &all), "7 6 6");
    assert_eq!(run("select count(*), count(a) from t", &all), "4 2");
    assert_eq!(
        run("select _key, _key.id, _value from t where _offset > 4", &all),
        r#"k null FF00, {"id": 9} 9 null"#
    );
    let query = parse("select _offset, *, _partition as a from t where _offset in (0, 3, 4)");
    let table = query.table(execute(&query, &all, usize::MAX).unwrap());
    assert_eq!(table.columns, ["_offset", "_value", "a_2", "b", "c", "a"]);
    assert_eq!(lines(&table.rows), "0 plain null null null 0, 3 null 1 2 null 0, 4 null 4 null 3 0");
}

#[test]
fn a_duration_of_some_weeks_is_not_taken_for_unix_seconds() {
    let value = r#"{"days": 30, "s": 1782907230, "at": "2026-06-01T12:00:30.250Z"}"#;
    let month_ago = "2026-06-01T12:00:30.250Z";
    check_expressions(
        &record(0, 0, NOW, None, Some(value)),
        &[
            ("now() - 30 * interval '1 day'", month_ago),
            ("_time - days * interval '1 day'", month_ago),
            ("_time - (interval '30 days')", month_ago),
            ("_time - 30 * 86400000 * interval '1 millisecond'", month_ago),
            ("s - days * interval '1 day'", "2026-06-01T12:00:30.000Z"),
            ("interval '30 days' + interval '1 day'", "31 days"),
            ("(_time - at) - interval '1 day' - interval '1 day'", "28 days"),
            ("s - 30 + interval '1 day'", "2026-07-02T12:00:00.000Z"),
            ("_time - s::timestamptz, s - 1782907200", "00:00:00.25 30"),
        ],
    );
}

#[test]
fn times_are_computed_in_utc() {
    check_expressions(
        &record(0, 0, NOW, None, Some(r#"{"at": "2026-01-31T23:00:00-02:00", "s": 86400}"#)),
        &[
            ("now() - interval '1 hour 30 minutes'", "2026-07-01T10:30:30.250Z"),
            (
                "_time + interval 2 days, _time - interval '250ms'",
                "2026-07-03T12:00:30.250Z 2026-07-01T12:00:30.000Z",
            ),
            ("timestamp '2024-03-31' - interval '1' month", "2024-02-29T00:00:00.000"),
            ("at + interval '1 hour'", "2026-02-01T02:00:00.000Z"),
            ("now() - at > interval '100 days', at < now(), _time - date(_time)", "true true 12:00:30.25"),
            (
                "_time > '5m ago', _time = 1782907230250, _time between '2026-07-01' and '2026-07-02'",
                "true true true",
            ),
            (
                "date_trunc('week', _time), date_trunc('quarter', at)",
                "2026-06-29T00:00:00.000Z 2026-01-01T00:00:00.000Z",
            ),
            (
                "time_bucket('20s', _time), time_bucket(interval '1 year', _time)",
                "2026-07-01T12:00:20.000Z 2026-01-01T00:00:00.000Z",
            ),
            (
                "extract(dow from _time), date_part('hour', at), extract(epoch from _time)",
                "3 1 1782907230.25",
            ),
            (
                "to_timestamp(s), epoch_ms(s), epoch_ms(current_date)",
                "1970-01-02T00:00:00.000Z 1970-01-01T00:01:26.400 1782864000000",
            ),
            (
                "date_trunc('month', 9223372036854775807), time_bucket('7 hours', _time)",
                "2262-04-01T00:00:00.000Z 2026-07-01T08:00:00.000Z",
            ),
            (
                "year(1782907230), year(1782907230.5), year(1782907230250000), year(1782907230250000000)",
                "2026 2026 2026 2026",
            ),
            ("_time > 1782907230, _time < 1782907231, epoch_ms(_time) - 1782907230000", "true true 250"),
        ],
    );
}

#[test]
fn topic_names_need_no_quotes() {
    for name in
        ["orders", "Orders-EU.v1", "2024.logs-1e5", "__consumer_offsets", "order", "latest", "a.select"]
    {
        for source in [
            name.to_owned(),
            format!("\"{name}\""),
            format!("latest({name})"),
            format!("LATEST ( '{name}' )"),
        ] {
            let text = format!(
                "-- ü\nselect extract(day from _time), 'é' is distinct from a\r\n from {source} limit 1;"
            );
            assert_eq!(parse(&text).topic(), name, "{text}");
        }
    }
    assert_eq!(parse("select * from \"a--b\"").topic(), "a--b");
}

#[test]
fn aliases_and_names_follow_the_select_list() {
    let all = records([r#"{"s": "A", "n": 1}"#, r#"{"s": "a", "n": 2}"#, r#"{"s": "b", "n": 9}"#]);
    for (text, expected) in [
        ("select lower(s) as s, sum(n) as n from t group by 1 having n < 5", "a 3"),
        ("select lower(s) as s, sum(n) as n from t group by lower(s) order by -sum(n)", "b 9, a 3"),
        ("select n * 10 as n from t where n < 5 order by n desc", "20, 10"),
        ("select count(*) filter (where n > 1), count(distinct lower(s)) from t", "2 2"),
        ("select count(*), sum(n), max(s) from t where false", "0 null null"),
    ] {
        assert_eq!(run(text, &all), expected, "{text}");
    }
    assert_eq!(
        parse("select a, a, b.c, count(*), 1 as one from t group by 1, 3").columns(),
        ["a", "a_2", "b.c", "count(*)", "one"]
    );
}

#[test]
fn latest_applies_conditions_to_the_last_record_of_each_key() {
    let (open, paid) = (Some(r#"{"s": "open"}"#), Some(r#"{"s": "paid"}"#));
    let mut all = vec![
        record(0, 0, 50, Some("a"), open),
        record(0, 1, 10, Some("a"), paid),
        record(0, 2, 10, Some("deleted"), open),
        record(0, 3, 10, Some("deleted"), None),
        record(0, 4, 10, Some("moved"), open),
        record(0, 5, 10, None, open),
        record(0, 6, 10, Some("moved, deleted"), open),
        record(1, 0, 20, Some("moved"), paid),
        record(1, 1, 20, Some("moved, deleted"), None),
        record(1, 2, 20, Some("z"), open),
    ];
    for _ in 0..2 {
        assert_eq!(run("select _key, s from latest(t)", &all), "a paid, moved paid, z open");
        assert_eq!(run("select _key from latest(t) where s = 'open'", &all), "z");
        assert_eq!(run("select s, count(*) from latest(t) group by 1", &all), "open 1, paid 2");
        all.sort_by_key(|record| -record.partition);
    }
    assert_eq!(
        parse("select * from latest(t) where _partition = 0 and _offset < 1").bounds(),
        Bounds::default()
    );
}

#[test]
fn conditions_become_bounds() {
    let bounds = |condition: &str| parse(&format!("select * from t where {condition}")).bounds();
    let partitions =
        |condition: &str| (0..5).filter(|it| bounds(condition).has_partition(*it)).collect::<Vec<_>>();
    assert_eq!(bounds("_time > now() - interval '1 hour' and a = 1").times, NOW - 3_599_999..i64::MAX);
    assert_eq!(bounds("_offset between 5 and 9").offsets, 5..10);
    assert_eq!(bounds("7 > _offset and (_offset = 2 or _offset = 4)").offsets, 2..5);
    assert_eq!(partitions("_partition in (1, 3)"), [1, 3]);
    assert_eq!(partitions("_partition >= 2 and _partition < 4"), [2, 3]);
    for condition in
        ["_offset > 5 or a = 1", "not _offset > 5", "_offset <> 5", "_offset > a", "_partition not in (1)"]
    {
        assert_eq!(bounds(condition), Bounds::default(), "{condition}");
    }
}

#[test]
fn an_execution_reports_its_state() {
    let all = records([r#"{"a": 1}"#; 3]);
    let mut first = parse("select * from t where a = 1 limit 1 offset 1").execute(0);
    assert!(first.push(&all[0]).unwrap().is_empty() && !first.is_done());
    assert_eq!(first.push(&all[1]).unwrap()[0].record.as_deref(), Some(&all[1]));
    assert!(first.is_done() && first.push(&all[2]).unwrap().is_empty());

    let mut sum = parse("select sum(a) from t").execute(usize::MAX);
    for (record, expected) in all.iter().zip(1..) {
        sum.push(record).unwrap();
        assert_eq!(sum.snapshot().unwrap()[0].cells, [Value::Int(expected)]);
    }
    assert!(sum.omitted().is_none());
}

#[test]
fn sums_neither_wrap_nor_drift() {
    assert_eq!(run("select sum(_value) from t", &records(["0.1"; 1_000])), "100.0");
    let large = records(["9223372036854775807", "1", "-2"]);
    assert_eq!(run("select sum(_value) from t", &large), "9223372036854775806");
    assert_eq!(run("select sum(_value) from t", &large[..2]), "9223372036854775808");
}

#[test]
fn errors_name_the_mistake_or_the_unsupported_feature() {
    for (text, expected) in [
        ("", "expected a select statement"),
        ("delete from t", "expected a select statement"),
        ("select 1", "add from TOPIC"),
        ("select * from", "expected a topic name"),
        ("select * from a--b where x", "double quotes"),
        ("select * from t; select * from t", "only one statement"),
        ("select * from t where", "found the end of the statement"),
        ("select * from t where a = 'x", "syntax error"),
        ("select * from a join b on x = y", "a join"),
        ("select * from a x left outer join b", "a join"),
        ("select * from a, b", "a join"),
        ("select * from (select * from t)", "a subquery"),
        ("select * from t where a in (select 1)", "a subquery"),
        ("with x as (select 1) select * from x", "a with clause"),
        ("select a from t union all select a from u", "(union)"),
        ("select sum(a) over (order by b) from t", "a window function"),
        ("select a from t qualify a > 1", "(qualify)"),
        ("select top 5 a from t", "(top)"),
        ("select a from t fetch first 5 rows only", "(fetch)"),
        ("select a into u from t", "(into)"),
        ("select a from t for update", "(for)"),
        ("select a from t order by a collate nocase", "(collate)"),
        ("select _time at time zone 'Mars/Olympus' from t", "not a time zone"),
        ("select unnest(a), unnest(b) from t", "a second array"),
        ("select unnest(a) from latest(t)", "unnest with latest()"),
        ("select unnest(a), count(*) from t", "must be in group by"),
        ("select list_filter(a, x -> sum(x) > 1) from t", "not allowed in a lambda"),
        ("select distinct on (a) b from t", "distinct on"),
        ("select a from t group by rollup(a)", "rollup()"),
        ("select a from t(1)", "a table function"),
        ("select a isnull from t", "is null"),
        ("select max(a order by b) from t", "order by"),
        ("select lower(distinct a) from t", "outside an aggregate"),
        ("select a->'b' from t", "write a.b"),
        ("select a & 1 from t", "the operator &"),
        ("select cast(a as decimal(39, 2)) from t", "up to 38 digits"),
        ("select cuont(*) from t", "did you mean count()"),
        ("select substr(a) from t", "does not take 1 argument"),
        ("select a, count(*) from t", "a must be in group by"),
        ("select * from t group by a", "* with group by"),
        ("select a from t where count(*) > 1", "use having"),
        ("select sum(count(*)) from t", "another aggregate"),
        ("select count(*) from t group by 1", "not allowed in group by"),
        ("select a from t order by 2", "no column 2"),
        ("select * from t order by 1", "after *"),
        ("select distinct a from t order by b", "selected columns"),
        ("select a from t limit -1", "limit needs"),
        ("select a from t where _time > 'soon'", "is not a time"),
        ("select now() - interval '5' from t", "is not an interval"),
        ("select date_trunc('eon', _time) from t", "is not a unit"),
        ("select time_bucket('0s', _time) from t", "must be positive"),
        ("select a ~ '(' from t", "unclosed group"),
    ] {
        let error = Query::parse(text, NOW).map(drop).expect_err(text);
        assert!(error.contains(expected), "{text}: {error}");
    }
}

#[test]
fn text_is_compared_exactly_with_an_integer_beyond_i64() {
    let value = r#"{"id": 18446744073709551615}"#;
    check_expressions(
        &record(0, 0, 0, Some("18446744073709551614"), Some(value)),
        &[
            ("id = '18446744073709551614'", "false"),
            ("id = '18446744073709551615'", "true"),
            ("_key < id", "true"),
            ("id > '7'", "true"),
        ],
    );
}

#[test]
fn times_in_text_are_sorted_as_they_are_compared() {
    let (early, late) = ("2026-07-01T12:00+02:00", "2026-07-01T11:00Z");
    let all = records([late, early].map(|at| format!(r#"{{"at": "{at}"}}"#)));
    assert_eq!(run("select min(at), max(at) from t", &all), format!("{early} {late}"));
    assert_eq!(run("select at from t order by at", &all), format!("{early}, {late}"));
    assert_eq!(run(&format!("select least(at, '{late}') from t"), &all), format!("{late}, {early}"));
}
