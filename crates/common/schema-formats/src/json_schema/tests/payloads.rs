use super::*;

#[test]
fn errors_name_the_path_but_not_the_value() {
    let item = json!({"required": ["id"], "additionalProperties": false, "properties": {
        "id": {"oneOf": [{"type": "null"}, {"type": "string", "maxLength": 3}]},
        "day": {"format": "date"},
    }});
    let schema = parse(&json!({"type": "array", "items": item}));
    for (payload, message) in [
        (json!("secret"), "/: expected array, found a string (schema: #)"),
        (json!([{"id": null}, {}]), r#"/1: the required property "id" is missing"#),
        (json!([{"id": "secret"}]), "/0/id: the value is longer than 3 characters"),
        (json!([{"id": 1}]), "/0/id: the value matches none of the alternatives"),
        (json!([{"id": null, "day": "secret"}]), r#"/0/day: the value is not a "date""#),
        (
            json!([{"id": null, "x": 1}]),
            "/0/x: the schema allows no value here (schema: #/items/additionalProp",
        ),
    ] {
        let error = refusal(&schema, &payload);
        assert!(error.starts_with(message) && !error.contains("secret"), "{error}");
    }
    assert!(refusal(&schema, &json!([{"id": null, "x".repeat(10_000): 1}])).len() < 300);
    assert!(schema.validate(b"plain text").unwrap_err().0.starts_with("not valid JSON"));
}

#[test]
fn decoding_keeps_order_and_digits() {
    assert_eq!(
        decode(b"{\n \"b\": 1.50,\n \"a\": [1e2, \"x\\ny\"]\n}").unwrap(),
        r#"{"b":1.50,"a":[1e2,"x\ny"]}"#
    );
    assert!(decode(b"\"\xff\"").is_err() && decode(b"{").is_err());
}

#[test]
fn format_is_an_annotation_since_draft_2019() {
    assert!(accepts(&parse(&json!({"$schema": DRAFT_2019, "format": "date"})), &json!("x")));
    assert!(accepts(&parse(&json!({"format": "unknown"})), &json!("x")));
}

#[test]
fn common_patterns_are_matched() {
    for (pattern, good, bad) in [
        (r"^(?=.*\d)(?!.*(x|y)).{3,}$", "ab1", "ax1"),
        (r"^(?!\s*$).+", " a", "  "),
        (r"^(?<year>\d{4})-[\w\-\]]+?$", "2026-a]", "٢٠٢٦-a"),
        (r"(?i)^\p{L}{1,20}$", "Émile", "R2"),
        (r"^[A-Z].{0,2000}$", &"A".repeat(2000), "a"),
    ] {
        let schema = parse(&json!({"pattern": pattern}));
        assert_eq!(schema.validate(json!(good).to_string().as_bytes()), Ok(()));
        assert!(refusal(&schema, &json!(bad)).contains("does not match the pattern"), "{pattern}");
    }
}

#[test]
fn numbers_are_compared_by_their_value() {
    for (schema, good, bad) in [
        (r#"{"enum":[1.0,[2,{"a":0.5}]]}"#, r#"[2e0,{"a":0.50}]"#, r#"[2,{"a":0.5},1]"#),
        (r#"{"const":12345678901234567890123}"#, "12345678901234567890123", "1"),
        (r#"{"const":9007199254740993}"#, "9007199254740993", "9007199254740992.0"),
        (r#"{"maximum":18446744073709551614}"#, "18446744073709551614", "18446744073709551615"),
        (r#"{"exclusiveMinimum":0,"maximum":1e999}"#, "1e-300", "-0.0"),
        (r#"{"multipleOf":0.01}"#, "19.99", "19.995"),
        (r#"{"multipleOf":100}"#, "0", "10"),
        (r#"{"multipleOf":10}"#, "1e23", "10000000000000000001"),
        (r#"{"multipleOf":1024}"#, "18446744073709551616", "18446744073709551615"),
        (r#"{"minLength":2.0}"#, r#""éé""#, r#""é""#),
    ] {
        let parsed = Schema::parse(schema, &[], Strictness::New).unwrap();
        assert_eq!(parsed.validate(good.as_bytes()), Ok(()), "{schema}");
        assert!(parsed.validate(bad.as_bytes()).is_err(), "{schema}");
    }
}

#[test]
fn formats_are_checked() {
    let formats: [(&str, &[&str], &[&str]); 16] = [
        ("date", &["2000-02-29"], &["1900-02-29", "2026-04-31", "2026-1-01", "2026-00-01", "+026-01-01"]),
        ("time", &["23:59:60Z", "01:29:60.5+01:30"], &["12:00:60Z", "12:00:00", "12:00:00.Z", "24:00:00z"]),
        ("date-time", &["2026-01-01t00:00:00-08:00"], &["2026-01-01 00:00:00Z", "2026-01-01T00:00:00Z1"]),
        ("duration", &["P1Y2M3DT4H5M", "P2W", "PT0S"], &["P", "P1DT", "P1Y3D", "P1WT1H", "PD", "P1D2"]),
        ("email", &["a.b+c@d.e", "\"a b\"@[IPv6:::1]", "A <a@b>"], &["a", "a..b@c", "é@b", "a@[1.2.3]"]),
        (
            "hostname",
            &["a-1.b", "xn--bcher-kva.ch"],
            &["", "a.", "-a", "a_b", "ab--c", "xn--al-0ea", "xn--X"],
        ),
        ("ipv4", &["10.0.0.1"], &["010.0.0.1", "1.2.3"]),
        ("ipv6", &["::ffff:1.2.3.4"], &["::1%eth0"]),
        ("uri", &["urn:a:b", "x://u:p@[::1]:1/%20?a#b"], &["/a", "x://a:b", "x:%2", "x:é", "x:a#b#c"]),
        ("uri-reference", &["", "../a:b", "//[v1.a]"], &["1:a", "a b"]),
        ("iri", &["x://é/é?\u{e000}"], &["é", "x:\u{e000}"]),
        ("iri-reference", &["é"], &["\\"]),
        ("uri-template", &["/a{+b.c,d:12}{e*}"], &["{a", "{}", "{a:0}", "a}", "%g0"]),
        ("json-pointer", &["", "/a~0~1/"], &["a", "/~2", "/~"]),
        ("relative-json-pointer", &["0", "10#", "1/a"], &["", "01", "1#/", "/a"]),
        ("uuid", &["01234567-89ab-CDEF-0123-456789abcdef"], &["0123456789abcdef0123456789abcdef"]),
    ];
    for (format, good, bad) in formats {
        let schema = parse(&json!({"format": format}));
        good.iter().for_each(|text| assert!(accepts(&schema, &json!(text)), "{format}: {text}"));
        bad.iter().for_each(|text| assert!(!accepts(&schema, &json!(text)), "{format}: {text}"));
        assert!(accepts(&schema, &json!(1)));
    }
}

#[test]
fn dynamic_references_use_the_outermost_anchor() {
    for (draft, anchor, value, keyword, target) in [
        (DRAFT_2020, "$dynamicAnchor", json!("node"), "$dynamicRef", "#node"),
        (DRAFT_2019, "$recursiveAnchor", json!(true), "$recursiveRef", "#"),
    ] {
        let tree = json!({anchor: value, "properties": {"child": {keyword: target}}});
        let closed = json!({"$schema": draft, anchor: value, "$ref": "tree", "unevaluatedProperties": false});
        let schema = parse_with(&closed, &[("tree", tree)]).unwrap();
        assert!(accepts(&schema, &json!({"child": {"child": {}}})));
        assert!(refusal(&schema, &json!({"child": {"other": 1}})).starts_with("/child/other: "));
    }
}
