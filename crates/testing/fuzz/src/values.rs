//! Decimals, times, intervals and the JSON scanner, which `produce`, SQL and tables share.
//!
//! Input: a text, which is read as each of them. A second line is the other operand of a decimal.

use serde_json::Value;
use serde_json::value::RawValue;
use values::{Decimal, Instant, Interval, Rounding, Time, decimal, json};

pub fn run(input: &[u8]) {
    let Ok(text) = str::from_utf8(input) else { return };
    let (first, second) = text.split_once('\n').unwrap_or((text, "7"));
    if let Some((a, b)) = Decimal::parse(first).zip(Decimal::parse(second)) {
        check_decimals(a, b);
    }
    if let Ok(time) = Time::parse(first) {
        check_instant(time.instant());
    }
    if let Some(interval) = Interval::parse(first) {
        let printed = Interval::parse(&interval.to_string());
        assert!(printed.is_none_or(|it| it.length_ns() == interval.length_ns()), "{interval}");
        interval.after(Instant::from_ms(0)).into_iter().for_each(check_instant);
    }
    check_json(text);
}

fn check_decimals(a: Decimal, b: Decimal) {
    let a_text = a.to_string();
    assert_eq!(Decimal::parse(&a_text), Some(a));
    assert_eq!(decimal::compare(&a_text, &b.to_string()), a.cmp(&b), "{a} and {b}");
    assert_eq!(a.to_f64(), a_text.parse::<f64>().unwrap());
    if let Some(back) = a.checked_add(b).and_then(|sum| sum.checked_sub(b)) {
        assert_eq!(back, a, "{b}");
    }
    let multiple = a.checked_div_whole(b).and_then(|quotient| quotient.checked_mul(b));
    if let Some(back) = multiple.zip(a.checked_rem(b)).and_then(|(multiple, rest)| multiple.checked_add(rest))
    {
        assert_eq!(back, a, "{b}");
    }
    assert!(a.round(0, Rounding::Floor).is_none_or(|floor| floor <= a), "{a}");
    assert!(a.round(0, Rounding::Ceiling).is_none_or(|ceiling| ceiling >= a), "{a}");
}

/// A printed instant may be refused, as in a year with more than four digits, but must not be read as another one.
fn check_instant(instant: Instant) {
    if let Ok(time) = Time::parse(&instant.to_string()) {
        assert_eq!(time.instant(), instant);
    }
}

/// `serde_json` is the judge, except for the words that only Python writes.
fn check_json(text: &str) {
    let checked = json::checked(text);
    if !text.contains("NaN") && !text.contains("Infinity") {
        assert_eq!(checked, serde_json::from_str::<&RawValue>(text).ok().map(RawValue::get));
    }
    let Some((checked, expected)) = checked.zip(serde_json::from_str::<Value>(text).ok()) else { return };
    let parse = |text: &str| serde_json::from_str::<Value>(text).unwrap();
    let mut compact = String::new();
    json::write_compact(checked, &mut compact);
    assert_eq!(parse(&compact), expected);
    match expected {
        Value::String(expected) => assert_eq!(json::unescape_exactly(checked).as_deref(), Some(&*expected)),
        Value::Array(expected) => {
            let mut items = Vec::new();
            assert!(json::for_each_item(checked, |item| items.push(parse(item))));
            assert_eq!(items, expected);
        }
        Value::Object(expected) => {
            let mut fields = serde_json::Map::new();
            assert!(json::for_each_field(checked, |name, it| drop(
                fields.insert(name.to_owned(), parse(it))
            )));
            assert_eq!(fields, expected);
        }
        _ => {}
    }
}
