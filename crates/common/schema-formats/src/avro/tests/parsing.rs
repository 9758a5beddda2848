//! Parsing, references and the printed forms.

use super::{array, dependency, on_small_stack, parse, record, refusal};
use crate::avro::Schema;
use crate::json;
use crate::source::Strictness;

const MONEY: &str =
    r#"{"type":"record","name":"Money","namespace":"bank","fields":[{"name":"currency","type":"Currency"}]}"#;
const CURRENCY: &str = r#"{"type":"enum","name":"Currency","namespace":"bank","symbols":["EUR"]}"#;

#[test]
fn referenced_types_stay_names_until_resolved() {
    let dependencies = [dependency("bank.Currency", CURRENCY), dependency("bank.Money", MONEY)];
    let text = record("Order", &[("net", r#""bank.Money""#), ("tax", r#""bank.Money""#)]);
    let schema = Schema::parse(&text, &dependencies, Strictness::New).unwrap();
    assert_eq!([schema.stored_text(), schema.normalized_text()], [&*text; 2]);
    let money = MONEY.replace(r#""Currency""#, r#"{"type":"enum","name":"Currency","symbols":["EUR"]}"#);
    let resolved = record("Order", &[("net", &*money), ("tax", r#""bank.Money""#)]);
    assert_eq!([schema.resolved_text(), schema.identity()], [&*resolved; 2]);
    assert_eq!(schema.decode(&[0, 0]).unwrap(), r#"{"net":{"currency":"EUR"},"tax":{"currency":"EUR"}}"#);

    // Serializers often send the resolved text together with the references.
    assert_eq!(Schema::parse(&resolved, &dependencies, Strictness::New).unwrap().stored_text(), text);
    let error = Schema::parse(&resolved.replace("EUR", "USD"), &dependencies, Strictness::New).unwrap_err();
    assert!(error.0.starts_with("type bank.Currency has two different definitions"), "{error}");
}

#[test]
fn type_nested_in_a_reference_is_inlined_as_in_java() {
    let dependencies = [dependency("Outer", &record("Outer", &[("currency", CURRENCY)]))];
    let schema = Schema::parse(r#"["bank.Currency","Outer"]"#, &dependencies, Strictness::New).unwrap();
    let stored = format!(r#"[{CURRENCY},"Outer"]"#);
    assert_eq!(schema.stored_text(), stored);
    assert_eq!(Schema::parse(&stored, &dependencies, Strictness::New).unwrap().stored_text(), stored);
}

#[test]
fn missing_and_broken_references_are_named() {
    assert!(refusal(MONEY).starts_with("type bank.Currency is not defined"));
    let error = Schema::parse(r#""int""#, &[dependency("bank.Money", MONEY)], Strictness::New).unwrap_err();
    assert!(error.0.starts_with("reference bank.Money: type bank.Currency is not defined"), "{error}");
}

#[test]
fn reference_with_an_invalid_name_or_default_is_usable() {
    let old = record("Old", &[("a-b", r#""int","default":"x""#)]);
    assert!(Schema::parse(r#"["Old"]"#, &[dependency("Old", &old)], Strictness::New).is_ok());
}

#[test]
fn type_may_be_used_before_its_definition() {
    let schema = parse(&record("R", &[("a", r#""bank.Currency""#), ("b", CURRENCY)]));
    assert_eq!(schema.stored_text(), record("R", &[("a", CURRENCY), ("b", r#""bank.Currency""#)]));
}

#[test]
fn only_named_types_have_a_record_name() {
    assert_eq!(parse(CURRENCY).record_name().as_deref(), Some("bank.Currency"));
    assert_eq!(parse(&format!("[{CURRENCY}]")).record_name(), None);
}

#[test]
fn identity_ignores_spelling_and_the_java_string_attribute() {
    let generated = r#"/* Generated. */ {"type":"map","avro.java.string":"String","b":1,"a":2,
        "values":{"type":"string","avro.java.string":"String"}}"#;
    let plain = r#"{"type":"map","values":"string","a":2,"b":1}"#;
    assert_eq!(parse(generated).identity(), plain);
    assert_eq!(parse(generated).normalized_text().matches("avro.java.string").count(), 2);
    assert_ne!(parse(&plain.replace('2', "3")).identity(), plain);
}

#[test]
fn normalized_text_sorts_aliases_and_converts_nested_defaults() {
    let inner = record("I", &[("y", r#""float""#), ("x", r#"{"type":"array","items":"double"}"#)]);
    let text = |default: &str, aliases: &str| {
        let fields = [("a", format!(r#"[{inner},"null"],"default":{default},"aliases":{aliases}"#))];
        format!(r#"{},"aliases":{aliases}}}"#, record("R", &fields).strip_suffix('}').unwrap())
    };
    let schema = parse(&text(r#"{"y":0.1234567891,"x":[1]}"#, r#"["z","n.B","A","z"]"#));
    assert_eq!(schema.normalized_text(), text(r#"{"x":[1.0],"y":0.12345679}"#, r#"["A","n.B","z"]"#));
}

#[test]
fn floating_point_default_may_be_a_string() {
    for (sent, stored, decoded) in [
        (r#""1e1""#, "10.0", "10"),
        (r#""NaN""#, r#""NaN""#, r#""NaN""#),
        (r#""-Infinity""#, r#""-Infinity""#, r#""-inf""#),
    ] {
        let text = |default: &str| record("R", &[("a", format!(r#""double","default":{default}"#))]);
        let schema = parse(&text(sent));
        assert_eq!(schema.stored_text(), text(stored));
        let payload = schema.encode(&serde_json::json!({})).unwrap();
        assert_eq!(schema.decode(&payload).unwrap(), format!(r#"{{"a":{decoded}}}"#));
    }
}

#[test]
fn new_schemas_are_checked_more_than_stored_ones() {
    let field = |of: &str| record("R", &[("a", of)]);
    for (text, expected) in [
        (record("1R", &[("a", r#""int""#)]), r#"record 1R: invalid name "1R": use only letters"#),
        (record("a-b.R", &[("a", r#""int""#)]), r#"invalid namespace part "a-b""#),
        (record("int", &[("a", r#""int""#)]), "that of a primitive type"),
        (record("R", &[("a b", r#""int""#)]), r#"record R: invalid field name "a b""#),
        (record("R", &[("a", r#""int""#), ("a", r#""long""#)]), "the field name a is used twice"),
        (CURRENCY.replace("EUR", ""), r#"enum bank.Currency: invalid symbol """#),
        (CURRENCY.replace(']', r#","EUR"]"#), "the symbol EUR is used twice"),
        (CURRENCY.replace(']', r#"],"default":"USD""#), r#"the default "USD" is not one of the symbols"#),
        (CURRENCY.replace(']', r#"],"aliases":["a b"]"#), r#"invalid alias "a b""#),
        (CURRENCY.replace(']', r#"],"aliases":[1]"#), "not an array of names"),
        (field(r#"["int",{"type":"int","logicalType":"date"}]"#), "a union contains int twice"),
        (field(r#""int","order":"up""#), r#"field R.a: invalid order "up""#),
        (field(r#""int","aliases":"b""#), r#"field R.a: "aliases" is "b""#),
        (field(r#"{"type":["int"]}"#), "remove the enclosing object"),
        (field(&field(r#""int""#)), "type R has two different definitions"),
        (field(r#""int","default":2147483648"#), "field R.a: the default 2147483648 is not a valid int"),
        (field(r#""long","default":1.0"#), "is not a valid long"),
        (field(r#""double","default":"inf""#), "is not a valid double"),
        (field(r#""string","default":null"#), "is not a valid string"),
        (field(r#"["null","int"],"default":"""#), "any branch of the union"),
        (field(r#"{"type":"array","items":"int"},"default":[1,""]"#), "is not a valid array"),
        (field(r#"{"type":"map","values":"int"},"default":{"k":""}"#), "is not a valid map"),
        (field(&format!(r#"{},"default":{{}}"#, record("I", &[("x", r#""int""#)]))), "is not a valid I"),
    ] {
        assert!(refusal(&text).contains(expected), "{text}: {}", refusal(&text));
        assert!(Schema::parse(&text, &[], Strictness::Stored).is_ok(), "{text}");
    }
}

#[test]
fn error_names_the_innermost_field() {
    let text = record("R", &[("a", record("n.I", &[("b", r#"{"type":"array"}"#)]))]);
    assert_eq!(refusal(&text), r#"field n.I.b: array without "items""#);
    assert!(refusal(&record(&"n".repeat(1001), &[("a", r#""int""#)])).contains("1001 bytes"));
}

#[test]
fn endless_and_exponential_defaults_are_refused() {
    on_small_stack(|| {
        assert!(refusal(&record("R", &[("a", r#""R","default":{}"#)])).contains("contains itself"));
    });
    let levels = (1..60).map(|level| {
        let inner = format!(r#""R{}","default":{{}}"#, level - 1);
        record(&format!("R{level}"), &[("a", &inner), ("b", &inner)])
    });
    let text = array([record("R0", &[("a", r#""int","default":0"#)])].into_iter().chain(levels));
    assert!(refusal(&text).contains("too complex"));
}

#[test]
fn nesting_is_limited_before_the_stack_is() {
    on_small_stack(|| {
        let arrays = |depth| r#"{"type":"array","items":"#.repeat(depth) + r#""int""# + &"}".repeat(depth);
        let records = |depth| {
            (0..depth).fold(r#""int""#.to_owned(), |inner, n| record(&format!("R{n}"), &[("a", inner)]))
        };
        for text in [arrays(json::DEPTH_MAX), records(json::DEPTH_MAX / 3)] {
            let schema = parse(&text);
            assert_eq!(schema.normalized_text(), text);
            assert!(schema.can_read(&schema).is_compatible());
        }
        assert!(refusal(&arrays(10_000)).contains("nested deeper"));
    });
}

#[test]
fn chains_of_named_types_do_not_use_the_stack() {
    on_small_stack(|| {
        let chain = |leaf: &str| -> Vec<String> {
            let inner = |n: usize| if n == 0 { leaf.to_owned() } else { format!(r#""R{}""#, n - 1) };
            (0..5000).map(|n| record(&format!("R{n}"), &[("a", inner(n))])).collect()
        };
        let by_reference = |leaf| {
            let dependencies: Vec<_> = chain(leaf).iter().map(|text| dependency("R", text)).collect();
            Schema::parse(r#""R4999""#, &dependencies, Strictness::New).unwrap()
        };
        let (int, long) = (by_reference(r#""int""#), by_reference(r#""long""#));
        assert_eq!(int.resolved_text().matches("record").count(), 5000);
        assert!(long.can_read(&int).is_compatible());
        assert_eq!(int.can_read(&long).errors[0].path, format!("R4999…{}", ".a".repeat(16)));
        assert!(int.validate(&[0; 1000]).unwrap_err().0.ends_with("nested too deeply"));
        assert!(int.decode(&[0]).unwrap_err().0.ends_with("nested too deeply"));

        // With every use before its definition, the stored text would be too deep to parse again.
        let forward = array(chain(r#""int""#).into_iter().rev());
        assert!(refusal(&forward).contains("define types before you use them"));
    });
}
