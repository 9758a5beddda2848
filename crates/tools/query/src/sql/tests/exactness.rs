//! A result is DuckDB's, or an error that shows what to write.

use super::*;

fn orders() -> Vec<Record> {
    records([
        r#"{"userId": 1, "price": 0.99, "qty": 3, "code": "100", "n": 10, "at": "2026-07-01T10:00:00Z", "day": "2026-07-01",
            "local": "2026-07-01 10:00", "small": 86400, "items": [{"price": 2}], "zip": "01234", "mixed": 7}"#,
        r#"{"userId": 2, "price": 10.5, "qty": 4, "code": "9", "n": "ten", "zip": "99999", "mixed": "7"}"#,
    ])
}

#[test]
fn arithmetic_is_that_of_duckdb() {
    check_expressions(
        &orders()[0],
        &[
            ("1 / 2, 7 // 2, -7 // 2, 10.5 % 2, 0.1 + 0.2, 'a' || 1 + 2", "0.5 3 -3 0.5 0.3 a3"),
            ("price::decimal(18, 2) * qty, price::decimal(18, 2) * qty >= 2.97", "2.97 true"),
            ("2.5::int, 2.5e0::int, '2.5'::int, 1.23456::decimal", "3 2 3 1.235"),
            (
                "round('nan'::double, -2), list_contains(json('[]'), null), typeof(floor(1.5))",
                "NaN false DECIMAL",
            ),
            ("day - 90, day - date '2026-06-01', date(at)", "2026-04-02 30 2026-07-01"),
            ("at - timestamp '2026-06-29 09:30', epoch_ms(at - day)", "2 days 00:30:00 36000000"),
            (
                "least(1, null), hex(255), upper('ß'), 1e20::text, at::timestamptz::text",
                "1 FF ẞ 1e+20 2026-07-01 10:00:00+00",
            ),
        ],
    );
}

#[test]
fn the_most_wanted_functions_work() {
    for (text, expected) in [
        (
            "select count_if(qty > 3), round(stddev(qty), 3), string_agg(code, '+' order by qty desc) from t",
            "1 0.707 9+100",
        ),
        ("select qty > 3, count(*) from t group by all", "false 1, true 1"),
        (r"select regexp_replace(zip, '(\d)\d', '\1$', 'g') from t", "0$2$4, 9$9$9"),
        ("select strptime(code || '/2/26', '%d/%m/%y') from t where qty = 4", "2026-02-09T00:00:00.000"),
        (
            "select _value->>'$.items[0].price', json_extract(_value, 'code'), _value->>'none' from t",
            r#"2 "100" null, null "9" null"#,
        ),
        ("select qty * 2 as twice from t where twice > 6", "8"),
        (
            "select max(zip), max(code::text), max(code::double), sum(try_cast(n as double)) from t",
            "99999 9 100.0 10.0",
        ),
        ("select qty from t where n > 5 and typeof(n) = 'BIGINT'", "3"),
    ] {
        assert_eq!(run(text, &orders()), expected, "{text}");
    }
}

#[test]
fn a_doubtful_value_is_an_error_that_shows_the_right_spelling() {
    check_errors(
        &orders(),
        &[
            ("select count(*) from t where price * qty >= 2.97", "price::decimal(18, 2)"),
            ("select max(code) from t", "x::double"),
            ("select code from t order by code limit 1", "x::double"),
            ("select code from latest(t) group by code order by 1", "x::double"),
            ("select code from t where code > '8'", "x::double"),
            ("select greatest(code, '8') from t", "x::double"),
            ("select string_agg(zip order by code) from t", "x::double"),
            ("select count(distinct mixed) from t", "in the same column"),
            ("select max(n) from t", "cannot be compared"),
            ("select sum(n) from t", "t-0@1: \"ten\" is not a number: in SQL, try_cast"),
            ("select count(*) from t where n = 10", "cannot be compared"),
            ("select price // 2 from t", "floor(a / b)"),
            ("select qty % 0 from t", "division by zero"),
            ("select _time - small from t", "interval '1 millisecond'"),
            ("select year(small) from t", "to_timestamp(x)"),
            ("select count(*) from t where _time - at > 5000", "interval '90 seconds'"),
            ("select count(*) from t where at > 'yesterday'", "is not a time"),
            ("select count(*) from t where at = 'yesterday'", "is not a time"),
            ("select local at time zone 'CET' from t", "x::timestamptz"),
            ("select timestamp '2026-07-01T12:00+02:00' from t", "write timestamptz"),
            ("select strftime(at, '%Q') from t where false", "unsupported specifier"),
            ("select date_diff('eon', at, at) from t where false", "is not a unit"),
            ("select price::real from t", "write double"),
            ("select items::text from t", "->>"),
            ("select typeof(n) = 'text' from t", "'VARCHAR'"),
        ],
    );
}

#[test]
fn a_wrong_name_is_an_error_that_shows_the_right_one() {
    check_errors(
        &orders(),
        &[
            ("select userid from t", "did you mean \"userId\"?"),
            ("select t.qty from t", "write qty, without the topic"),
            ("select count(*) from t where offset > 0", "did you mean _offset?"),
            ("select count(*) from t where code = \"open\"", "single quotes"),
            ("select item.prise from t, unnest(items) as u(item)", "did you mean \"price\"?"),
            ("select itms[0] from t", "did you mean \"items\"?"),
            ("select qty * 2 as price from t where price > 6", "_value.price"),
            ("select left(zip, 1) as zip, count(*) from t group by zip", "both an alias and a field"),
        ],
    );
}

#[test]
fn a_limit_waits_for_a_rare_field() {
    let all = records([r#"{"a": 1}"#, r#"{"a": 2, "rare": 1}"#]);
    let mut execution = parse("select a, rare from t limit 1").execute(usize::MAX);
    assert!(execution.push(&all[0]).unwrap().len() == 1 && !execution.is_done());
    assert!(execution.push(&all[1]).unwrap().is_empty() && execution.is_done());
    assert!(execution.finish().is_ok());
}

#[test]
fn unreadable_records_are_left_out_and_counted_unless_superseded() {
    let values =
        [("a", "text"), ("b", r#"{"n": "x"}"#), ("a", r#"{"n": 1}"#), ("b", r#"{"n": 2}"#), ("c", "text")];
    let all: Vec<_> =
        values.iter().zip(0..).map(|((key, value), at)| record(0, at, at, Some(key), Some(value))).collect();
    for (text, result, omitted) in [
        ("select count(*), count(n) from t", "3 3", Some("left out 2 records, first t-0@0")),
        ("select sum(n) from latest(t)", "3", Some("left out 1 record, first t-0@4")),
        ("select count(*) from t", "5", None),
        ("select count(n) from t where json_valid(_value)", "3", None),
    ] {
        let mut execution = parse(text).execute(usize::MAX);
        all.iter().for_each(|record| drop(execution.push(record).unwrap()));
        let found = execution.omitted();
        assert_eq!(
            found.as_deref().and_then(|it| it.strip_prefix("the query ")?.split(':').next()),
            omitted,
            "{text}"
        );
        assert_eq!(run(text, &all), result, "{text}");
    }
}
