use crate::{Date, Decimal, Instant, Interval, Rounding, Time, TimeError};

fn decimal(text: &str) -> Decimal {
    Decimal::parse(text).unwrap()
}

#[test]
fn every_spelling_has_its_instant_or_its_error() {
    for line in include_str!("../spellings.tsv").lines().skip(1) {
        let [_, text, expected] = line.split('\t').collect::<Vec<_>>().try_into().unwrap();
        let found =
            Instant::parse(text).map_or_else(|error| error.to_string(), |instant| instant.to_string());
        assert!(found.contains(expected), "{text}: {found}");
    }
}

#[test]
fn times_reach_as_far_as_those_of_postgresql() {
    for (text, expected) in [
        ("+294276-12-31T23:59:59.999999Z", "294276-12-31T23:59:59.999999Z"),
        ("4713-01-01 00:00:00+00 BC", "-4712-01-01T00:00:00.000Z"),
        ("-4712-01-01T00:00:00Z", "-4712-01-01T00:00:00.000Z"),
        ("1883-01-01 00:53:28+00:53:28", "1883-01-01T00:00:00.000Z"),
        ("9999-12-31 23:59:59.9999999999-01", "10000-01-01T00:59:59.999999999Z"),
        ("Jul 1, 2024 12:05 AM", "2024-07-01T00:05:00.000Z"),
    ] {
        assert_eq!(Instant::parse(text).unwrap().to_string(), expected);
        assert_eq!(Instant::parse(expected), Instant::parse(text));
    }
    assert_eq!(Instant::from_ms(i64::MAX).to_string(), "292278994-08-17T07:12:55.807Z");
    assert_eq!(Time::parse("1969-12-31"), Ok(Time::Date(Date::from_days(-1))));
    assert_eq!(Time::parse("1970-01-01 00:00"), Ok(Time::Local(Instant::default())));
    assert_eq!(Time::parse("Tue, 01 Jul 2024"), Err(TimeError::Nonexistent));
    for text in [
        "",
        "2024",
        "2024-07",
        "12:00",
        "1.2.3",
        "May 5",
        "2024-07-01 12",
        "2024-07-01 12:00 GMT+2",
        "2024-07-01 ok",
    ] {
        assert_eq!(Time::parse(text), Err(TimeError::Unknown), "{text}");
    }
}

#[test]
fn damaged_spellings_do_not_panic() {
    for line in include_str!("../spellings.tsv").lines().skip(1) {
        let text = line.split('\t').nth(1).unwrap();
        for (at, _) in text.char_indices() {
            for other in ["", "é", "T", ":", "-", "[", " ", "99999999999999999999"] {
                for rest in [&text[at..], ""] {
                    let parsed = Instant::parse(&[&text[..at], other, rest].concat());
                    assert!(
                        parsed.is_err() || parsed.is_ok_and(|it| Instant::parse(&it.to_string()) == Ok(it))
                    );
                }
            }
        }
    }
}

#[test]
fn decimals_keep_their_digits() {
    let widest = "9".repeat(38);
    for (text, expected) in [
        ("-0.50", "-0.50"),
        ("+7", "7"),
        (".5", "0.5"),
        ("1E+3", "1000"),
        ("15e-4", "0.0015"),
        (&widest, &widest),
    ] {
        assert_eq!(decimal(text).to_string(), expected);
    }
    for text in ["", ".", "-", "1e", "e1", "--1", "1.2.3", "1,5", "NaN", "1e38", "1e-39", &"1".repeat(39)] {
        assert_eq!(Decimal::parse(text), None, "{text}");
    }
    assert_eq!(decimal("0.99").checked_mul(3.into()), Some(decimal("2.970")));
    assert_eq!(decimal("-10.5").checked_rem(2.into()), Some(decimal("-0.5")));
    assert_eq!(decimal(&widest).checked_add(1.into()), None);
    assert!(decimal(&widest) > decimal("0.001") && -decimal(&widest) < decimal("-0.001"));
    assert_eq!([decimal("1.50"), decimal("1.55")].map(|it| it.with_scale(1)), [Some(decimal("1.5")), None]);
    assert_eq!(Decimal::from_f64(0.1).map(Decimal::to_f64), Some(0.1));
}

#[test]
fn decimals_round_as_asked() {
    for (text, digits, rounding, expected) in [
        ("-2.5", 0, Rounding::Nearest, "-3"),
        ("2.449", 1, Rounding::Nearest, "2.4"),
        ("1250", -2, Rounding::Nearest, "1300"),
        ("1250", -50, Rounding::Nearest, "0"),
        ("-2.59", 1, Rounding::TowardZero, "-2.5"),
        ("-2.1", 0, Rounding::Floor, "-3"),
        ("2.1", 0, Rounding::Ceiling, "3"),
        ("2.1", 5, Rounding::Ceiling, "2.1"),
    ] {
        assert_eq!(decimal(text).round(digits, rounding).unwrap().to_string(), expected);
    }
}

#[test]
fn intervals_keep_months_and_days_apart() {
    for (text, expected) in [
        ("1h30m", "01:30:00"),
        ("1.5 days", "1 day 12:00:00"),
        ("14 months -2 days -03:00:00.5", "1 year 2 months -2 days -03:00:00.5"),
        ("0 s", "00:00:00"),
    ] {
        assert_eq!(Interval::parse(text).unwrap().to_string(), expected);
    }
    for text in ["", "5", "day", "5 parsecs", "1:60", "99999999999 years"] {
        assert_eq!(Interval::parse(text), None, "{text}");
    }
    let later = Interval::parse("1 month 1 day").unwrap().after(Instant::parse("2024-01-31 12:00").unwrap());
    assert_eq!(later, Instant::parse("2024-03-01 12:00").ok());
}
