//! No statement and no record can exhaust the stack, the memory or the CPU.

use super::*;
use crate::Filter;
use crate::regex_limits::NESTING_MAX;

#[test]
fn deep_and_long_statements_are_refused() {
    let nested = |open: &str, close: &str, depth| format!("{}a{}", open.repeat(depth), close.repeat(depth));
    let wrappers =
        [("(", ")"), ("abs(", ")"), ("not ", ""), ("- ", ""), ("[", "]"), ("a[", "]"), ("a in (", ")")];
    let mut exprs: Vec<_> = wrappers.map(|(open, close)| nested(open, close, 2_000)).into();
    exprs.extend(["+a", " is null", "::int", ".a", " or a", "::int[]"].map(|link| nested("", link, 3_000)));
    exprs.push(format!("a::int{}", "[]".repeat(8_000)));
    // Unclosed or ambiguous forms make the parser backtrack.
    exprs.extend(
        ["cast(", "case when ", "extract(day from ", "interval 1 + (", "a.f(", "f(a => "]
            .map(|open| nested(open, "", 45)),
    );
    exprs.extend([
        nested("cast(", ")", 45),
        nested("case(", ")", 45),
        "a".repeat(70_000),
        nested("", ",1", 9_000),
    ]);
    exprs.push(nested("replace(", ", 'a', 'aaaaaaaaaa')", 20).replacen("(a,", "('a',", 1));
    exprs.push([r"a ~ '\pL{400}'"; 5].join(" or "));
    exprs.push(format!(
        "string_agg(a order by a{}) filter (where a = lpad('', 200000, 'x'))",
        ",a".repeat(50)
    ));
    for expr in exprs {
        let error = Query::parse(&format!("select {expr} from t"), NOW).map(drop).expect_err(&expr);
        assert!(error.len() < 400, "{error}");
    }
}

#[test]
fn the_largest_expressions_run_on_a_small_stack() {
    let test = || {
        let all = records([r#"{"a": 1}"#]);
        let sum = format!("a{}", "+a".repeat(95));
        assert_eq!(run(&format!("select {sum} from t group by 1 order by {sum}"), &all), "96");
        assert_eq!(run(&format!("select {}a{} from t", "abs(".repeat(45), ")".repeat(45)), &all), "1");
        let list: Vec<String> = (0..5_000).rev().map(|number| number.to_string()).collect();
        assert_eq!(run(&format!("select a in ({}) from t", list.join(",")), &all), "true");
        assert!(Filter::parse(&format!("{}value.a", "value.b or ".repeat(10_000))).unwrap().is_true(&all[0]));
        let deep = records([format!("{{\"a\": {}{}}}", "[".repeat(100_000), "]".repeat(100_000))]);
        assert_eq!(run("select typeof(a[0]), contains(a, a) from t", &deep), "LIST false");
    };
    std::thread::Builder::new().stack_size(1 << 20).spawn(test).unwrap().join().unwrap();
}

#[test]
fn text_cannot_grow_without_bounds() {
    let all = records([format!("\"{}\"", "a".repeat(100_000))]);
    for columns in ["replace(_value, 'a', _value)".to_owned(), vec!["_value"; 200].join(",")] {
        let error = execute(&parse(&format!("select {columns} from t")), &all, usize::MAX).unwrap_err();
        assert!(error.to_string().contains("too much text"), "{error}");
    }
}

#[test]
fn memory_is_limited_and_the_error_says_what_to_change() {
    let all = records((0..2_000).map(|number| format!("{{\"n\": {number}, \"m\": {}}}", number % 3)));
    let execute = |text: &str| execute(&parse(text), &all, 20_000);
    for (text, advice) in [
        ("select n, count(*) from t group by n", "group by fewer"),
        ("select count(distinct n) from t", "distinct values"),
        ("select distinct n from t", "distinct values"),
        ("select count(*) from latest(t)", "each key"),
        ("select n from t order by n", "limit"),
    ] {
        assert!(
            matches!(execute(text), Err(ExecutionError::Memory(error)) if error.contains(advice)),
            "{text}"
        );
    }
    for (text, rows) in [
        ("select * from t", 2_000),
        ("select * from t order by n desc limit 5 offset 2", 5),
        ("select m, max(_value) from t group by m", 3),
    ] {
        assert_eq!(execute(text).unwrap().len(), rows, "{text}");
    }
    let joined = format!("select string_agg(n, '{}') from t", "x".repeat(10_000));
    assert!(matches!(super::execute(&parse(&joined), &all[..3], 20_000), Err(ExecutionError::Memory(_))));
    let same_key: Vec<_> =
        all.iter().map(|record| Record { key: all[0].key.clone(), ..record.clone() }).collect();
    assert_eq!(super::execute(&parse("select * from latest(t)"), &same_key, 20_000).unwrap().len(), 1);
}

#[test]
fn a_star_has_a_limited_number_of_columns() {
    let (query, all) =
        (parse("select * from t"), records((0..300).map(|number| format!("{{\"f{number}\": 1}}"))));
    let table = query.table(execute(&query, &all, 0).unwrap());
    assert_eq!((table.columns.len(), &*table.columns[256]), (257, "_value"));
    assert_eq!(table.rows[299][256], Value::Json("{\"f299\": 1}".into()));
}

#[test]
fn the_deepest_filter_compiles_on_the_stack_of_a_runtime_thread() {
    let parse = |depth: u32| {
        // This repetition has the largest frames.
        let pattern = format!("a{}", "{2,}".repeat(depth as usize));
        Filter::parse(&format!("{}value matches '{pattern}'{}", "(".repeat(64), ")".repeat(64)))
    };
    let test = move || {
        assert!(parse(NESTING_MAX).unwrap_err().contains("too large"));
        assert!(parse(NESTING_MAX + 1).unwrap_err().contains("nested"));
    };
    std::thread::Builder::new().stack_size(2 << 20).spawn(test).unwrap().join().unwrap();
}

#[test]
fn work_that_cannot_be_interrupted_is_refused_in_advance() {
    let text = records([format!("\"{}\"", "a".repeat(500_000))]);
    let objects = records([format!("[{}0]", r#"{"":0},"#.repeat(100_000))]);
    for (all, filter, sql) in [
        (&text, "value matches 'a[ab]{2000}c'", "_value ~ 'a[ab]{2000}c'"),
        (&objects, "value contains value", "contains(_value, _value)"),
    ] {
        assert_eq!(Filter::parse(filter).unwrap().is_true_within_limits(&all[0]), None, "{filter}");
        assert!(execute(&parse(&format!("select {sql} from t")), all, usize::MAX).is_err(), "{sql}");
    }
    for filter in ["value == value", "value matches 'a'"] {
        assert_eq!(Filter::parse(filter).unwrap().is_true_within_limits(&objects[0]), None, "{filter}");
    }
    assert_eq!(run("select _value ~ '^a{3}[0-9]?' from t", &text), "true");
    let error = Query::parse(&format!("select a ~ '{}' from t", "(?:)".repeat(3_000)), NOW).unwrap_err();
    assert!(error.contains("longer than 8 KiB"), "{error}");
}

#[test]
fn the_groups_of_a_result_share_one_budget() {
    // Creates 3 MB of text.
    let large = |text: &str| format!("typeof(replace('{}', 'a', {text}))", "a".repeat(100));
    let filler = "b".repeat(30_000);
    let query = parse(&format!("select {} from t group by _key", large(&format!("'{filler}' || _key"))));
    assert!(execute(&query, &records(["1"]), usize::MAX).is_ok());
    assert!(execute(&query, &records(["1"; 10]), usize::MAX).is_err());
}

#[test]
fn the_constants_of_a_statement_share_one_budget() {
    // Costs more than half of the budget, although it matches at once.
    let text = format!("replace('{}', 'a', '{}')", "a".repeat(500), "a".repeat(500));
    let constant = format!("{text} ~ '^a|b{{1200}}'");
    assert!(Query::parse(&format!("select {constant} from t"), NOW).is_ok());
    let error = Query::parse(&format!("select {constant}, {constant} from t"), NOW).unwrap_err();
    assert!(error.contains("too much text"), "{error}");
}

#[test]
fn what_does_not_depend_on_an_element_is_computed_once() {
    // For each element anew, any of these would exhaust the record's budget.
    let all = records([format!(r#"{{"items": [{}1]}}"#, "1, ".repeat(19_999))]);
    for (text, expected) in [
        (
            "select sum(len(items) * item) from t, unnest(items) as u(item) where items is not null",
            "400000000",
        ),
        ("select len(list_filter(items, x -> x = list_max(items))) from t", "20000"),
    ] {
        assert_eq!(run(text, &all), expected);
    }
}

#[test]
fn a_huge_interval_is_an_error() {
    for expr in [
        "sum(interval '40000000000000000000000000 hours')",
        "date_part('epoch', interval '47261439850130342 hours' * 1000000000 + interval '100000000 years')",
        "sum(interval '2000000000 hours')",
    ] {
        let query = Query::parse(&format!("select {expr} from t"), NOW).ok();
        assert!(
            query.is_none_or(|query| execute(&query, &records(["1", "2"]), usize::MAX).is_err()),
            "{expr}"
        );
    }
}
