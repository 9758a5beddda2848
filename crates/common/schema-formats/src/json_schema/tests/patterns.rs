//! The syntax of patterns, their cost, and those that cannot be checked.

use super::*;

#[test]
fn java_syntax_is_matched() {
    for (pattern, good, bad) in [
        (r"^[\w-.]+$", "a-b.c", "a,b"),
        (r"^[+-\d]+$", "+1-", ","),
        (r"^\p{Alpha}\p{Alnum}+$", "a1B", "é1"),
        (r"^[0-9a-zA-Z/\-\?:\(\)\.,'\+ \_\@\<]{1,35}$", "a/-?:().,'+ _@<", "a>"),
        (r"^\<a\>\§$", "<a>§", "a§"),
        (r"^[\p{XDigit}-x]\p{Punct}\P{Digit}$", "-[é", "g[é"),
        (r"^[\P{Alnum}a]+$", "a é:", "b"),
        (r"^[\P{ASCII}]$", "é", "e"),
        (r"^(?=\p{Upper})[\p{L}-_]+$", "Aé-_", "aé"),
        (r"^\\<[\\w-z]\d-$", r"\<x1-", r"\<-1-"),
    ] {
        let schema = parse(&json!({"pattern": pattern}));
        assert_eq!(schema.validate(json!(good).to_string().as_bytes()), Ok(()), "{pattern}");
        assert!(refusal(&schema, &json!(bad)).contains("does not match the pattern"), "{pattern}");
    }
}

#[test]
fn plain_group_keeps_an_anchored_repetition_cheap() {
    assert!(accepts(&parse(&json!({"pattern": "^([A-Za-z0-9 ]{1,4000})$"})), &json!("a".repeat(500))));
    let width = |pattern| pattern_syntax::scan(pattern).unwrap().width;
    for pattern in ["^((?:a{1,4000}))$", "^(a{2})(b{1,4000})", "^a{4000}(b)*", "^(?=a{1,4000}$)a"] {
        assert!(width(pattern) < 10, "{pattern}");
    }
    for pattern in
        ["(a{4000})", "^((a{4000}))*", "^(a{4000}(b)|c)", "^(a*)b{4000}", "^(a|bb)c{4000}", "^(a{80}){50}"]
    {
        assert!(width(pattern) >= 4000, "{pattern}");
    }
}

#[test]
fn ecma_syntax_is_matched() {
    for (pattern, good, bad) in [
        (r"^\d\w\s\S$", "1_\u{feff}\u{85}", "١_ a"),
        (r"^[^\W\d]+$", "a_", "a1"),
        ("^.$", "é", "\r"),
        ("(?s)^a.$", "a\n", "a"),
        (r"^\cJ\0[\b]$", "\n\0\u{8}", "\n0b"),
        ("^[[a&&~~]+$", "[a&~", "b"),
        ("^[a-c--/]+$", "b-./", "d"),
        (r"^[\x41-\u0043-]+$", "B-", "D"),
        ("^[^-a][^]$|[]", "b\n", "-\n"),
    ] {
        let schema = parse(&json!({"pattern": pattern}));
        assert!(schema.patterns().survey().0.is_empty(), "{pattern}");
        assert!(accepts(&schema, &json!(good)) && !accepts(&schema, &json!(bad)), "{pattern}");
    }
}

#[test]
fn encoding_accepts_what_validation_cannot_decide() {
    let text = json!("a".repeat(500));
    let payload = text.to_string().into_bytes();
    let schema = parse(&json!({"type": "string", "pattern": "a{1,4000}$"}));
    assert!(refusal(&schema, &text).contains("too much work"));
    assert_eq!(schema.encode(&payload).unwrap(), payload);
    assert!(schema.encode(b"1").unwrap_err().0.contains("expected string"));
    assert!(schema.encode(b"{").is_err());
}

#[test]
fn unsupported_pattern_is_reported_and_skipped() {
    for pattern in [r"(a)\1", "a(?=b)", "(?<!a)b", "^(?=a)b|c", "^(?=a)*b", "(?x)a", "a++", r"\h"] {
        let schema = parse(&json!({"items": {"pattern": pattern, "maxLength": 2}}));
        assert!(schema.patterns().survey().0[0].contains("is not supported: it "), "{pattern}");
        assert!(accepts(&schema, &json!(["z"])), "{pattern}");
        assert!(refusal(&schema, &json!(["z", "long"])).starts_with("/1: the value is longer"), "{pattern}");
    }
}
