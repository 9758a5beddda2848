use super::*;

fn reprint(text: &str) -> String {
    Json::parse(text).unwrap().to_string()
}

#[test]
fn order_and_digits_are_kept() {
    let text =
        r#" { "b" : [1.50, 1E+2, -0, 123456789012345678901234567890], "a" : { }, "c": [ ], "d": null } "#;
    assert_eq!(reprint(text), text.replace(' ', ""));
}

#[test]
fn repeated_member_keeps_its_first_position_and_last_value() {
    assert_eq!(reprint(r#"{"a":1,"b":2,"a":3}"#), r#"{"a":3,"b":2}"#);
    let members: Vec<_> = (0..40_000).map(|index| format!(r#""{}":{index}"#, index % 20_000)).collect();
    let large = Json::parse(&format!("{{{}}}", members.join(","))).unwrap();
    assert_eq!(large.as_object().unwrap().len(), 20_000);
    assert_eq!(large.get("7").unwrap().as_i64(), Some(20_007));
}

#[test]
fn strings_are_escaped_like_jackson() {
    let printed = reprint(r#""\u001f\u0008\f\n\r\t\"\\\/\u00e9\ud83d\ude00\u007f""#);
    assert_eq!(printed, concat!(r#""\u001F\b\f\n\r\t\"\\/é😀"#, "\u{7f}\""));
}

#[test]
fn members_are_sorted_by_utf16_code_units() {
    let json = Json::parse(r#"{"ﬁ":1,"😀":2,"a":[{"z":1,"B":2}]}"#).unwrap();
    assert_eq!(json.sorted().to_string(), r#"{"a":[{"B":2,"z":1}],"😀":2,"ﬁ":1}"#);
}

#[test]
fn indented_text_has_one_value_per_line() {
    let json = Json::parse(r#"{"a":[1,{}],"b":[]}"#).unwrap();
    assert_eq!(json.indented(), "{\n  \"a\": [\n    1,\n    {}\n  ],\n  \"b\": []\n}");
}

#[test]
fn invalid_text_is_refused_with_its_position() {
    let error = Json::parse("{\n \"é\": 1,\n \"é\" 2}").unwrap_err();
    assert_eq!(error.to_string(), "expected ':' but found '2' at line 3, column 6");
    let structures = ["", "[1,]", "[,1]", "[1 2]", r#"{"a":1,}"#, "{a:1}", "{} x", "[", "nul", "1 // c"];
    let numbers = ["01", "1.", "-", "1e", "+1", ".5"];
    let strings = ["\"\n\"", "\"a", r#""\é""#, r#""\u+123""#, r#""\u123é""#, r#""\ud800""#, r#""\udc00""#];
    for text in structures.iter().chain(&numbers).chain(&strings) {
        assert!(Json::parse(text).is_err(), "{text}");
    }
}

#[test]
fn comments_are_skipped_on_request() {
    let json = Json::parse_with_comments("// é\n[1, /* ] */ \"/*\"] /**/").unwrap();
    assert_eq!(json.to_string(), r#"[1,"/*"]"#);
}

#[test]
fn nesting_is_limited() {
    let nested = |depth: usize| "[".repeat(depth) + &"]".repeat(depth);
    assert_eq!(reprint(&nested(DEPTH_MAX)), nested(DEPTH_MAX));
    assert!(Json::parse(&nested(DEPTH_MAX + 1)).unwrap_err().reason.contains("nested deeper"));
}
