//! Messages, warnings and work limits. The verdicts themselves are compared with Java's in `oracle`.

use super::{array, dependency, parse, record};
use crate::avro::Schema;
use crate::comparison::{Comparison, Difference};
use crate::source::Strictness;

fn compare(reader: &str, writer: &str) -> Comparison {
    parse(reader).can_read(&parse(writer))
}

fn summary(differences: &[Difference]) -> Vec<String> {
    differences.iter().map(|difference| format!("{} {}", difference.path, difference.kind)).collect()
}

#[test]
fn every_difference_is_reported_with_its_path_and_remedy() {
    let order = |id: &str, item: &[(&str, &str)], state: &str, hash: &str, tags: &str, note: &str| {
        let fields = [
            ("id", id.to_owned()),
            ("items", format!(r#"{{"type":"array","items":["null",{}]}}"#, record("Item", item))),
            ("state", format!(r#"{{"type":"enum","name":"State","symbols":{state}}}"#)),
            ("hash", format!(r#"{{"type":"fixed",{hash}}}"#)),
            ("tags", format!(r#"{{"type":"map","values":{tags}}}"#)),
            ("note", note.to_owned()),
        ];
        record("shop.Order", &fields)
    };
    let (int, string, optional) = (r#""int""#, r#""string""#, r#"["null","string"]"#);
    let writer = order(r#""long""#, &[], r#"["A","B","C"]"#, r#""name":"Md5","size":16"#, int, optional);
    let reader = order(int, &[("price", int)], r#"["B"]"#, r#""name":"Sha","size":20"#, optional, string);
    let messages: Vec<String> = compare(&reader, &writer).errors.iter().map(ToString::to_string).collect();
    assert_eq!(
        messages,
        [
            "Order.id: the reader's int cannot read the writer's long (TYPE_MISMATCH). \
             Fix: use long, float, double or a union with it in the reader, or add a new field with a default instead.",
            "Order.items[].price: the reader's field price has no default, and the writer lacks it \
             (READER_FIELD_MISSING_DEFAULT_VALUE). Fix: give the field a default in the reader, or an alias if it was renamed.",
            "Order.state: the reader's enum shop.State lacks the writer's symbols A, C (MISSING_ENUM_SYMBOLS). \
             Fix: add the symbols to the reader's enum, or give that enum a default.",
            "Order.hash: the reader's type is named shop.Sha and the writer's shop.Md5 (NAME_MISMATCH). \
             Fix: keep the name, or add \"shop.Md5\" to the aliases of the reader's type.",
            "Order.hash: the reader's fixed type has 20 bytes and the writer's 16 (FIXED_SIZE_MISMATCH). \
             Fix: keep the size, or add a new field with a default instead.",
            "Order.tags{}: the reader's union has no branch for the writer's int (MISSING_UNION_BRANCH). \
             Fix: add int to the reader's union.",
            "Order.note: the reader's string cannot read the branch null of the writer's union (TYPE_MISMATCH). \
             Fix: make the reader's type a union that includes null.",
        ]
    );
}

#[test]
fn path_names_the_branch_of_a_union_with_several_types() {
    let events = |of| array([record("n.Paid", &[("sum", of)]), record("n.Sent", &[("to", r#""int""#)])]);
    let errors = compare(&events(r#""int""#), &events(r#""long""#)).errors;
    assert_eq!(summary(&errors), ["(root)<n.Paid>.sum TYPE_MISMATCH"]);
}

#[test]
fn field_that_matches_by_name_and_by_alias_is_refused() {
    let writer = record("R", &[("a", r#""int""#), ("b", r#""int""#)]);
    let errors = compare(&record("R", &[("a", r#""int","aliases":["b"]"#)]), &writer).errors;
    assert_eq!(summary(&errors), ["R.a AMBIGUOUS_FIELD_ALIAS"]);
    assert!(compare(&record("R", &[("a", r#""int","aliases":["a"]"#)]), &writer).is_compatible());
}

#[test]
fn each_side_uses_its_own_references() {
    let order = |amount: &str| {
        let money = [dependency("Money", &record("Money", &[("amount", amount)]))];
        Schema::parse(&record("Order", &[("total", r#""Money""#)]), &money, Strictness::New).unwrap()
    };
    let (old, new) = (order(r#""int""#), order(r#""long""#));
    assert!(new.can_read(&old).is_compatible());
    assert_eq!(summary(&old.can_read(&new).errors), ["Order.total.amount TYPE_MISMATCH"]);
}

#[test]
fn assumption_about_a_recursive_type_is_withdrawn_when_it_fails() {
    // `Link` is first reached while `a.Node` is assumed to read the writer's node. Only `b.Node` does.
    let (int, long) = (r#""int""#, r#""long""#);
    let node =
        |id| record("a.Node", &[("link", &*record("Link", &[("to", r#"["null","Node"]"#)])), ("id", id)]);
    let writer = record("R", &[("node", &*node(long)), ("link", r#""a.Link""#)]);
    let nodes = array([node(int), record("b.Node", &[("id", long)])]);
    assert!(compare(&record("R", &[("node", &nodes)]), &writer).is_compatible());
    let errors = compare(&record("R", &[("node", &*nodes), ("link", r#""a.Link""#)]), &writer).errors;
    assert_eq!(summary(&errors), ["R.link.to.id TYPE_MISMATCH"]);
}

#[test]
fn changed_logical_types_pass_with_a_warning() {
    let logical = |of: &str, name: &str| format!(r#"{{"type":"{of}","logicalType":"{name}"}}"#);
    let decimal = |of: &str, precision: u8, scale: u8| {
        format!(r#"{{"type":{of},"logicalType":"decimal","precision":{precision},"scale":{scale}}}"#)
    };
    let (bytes, fixed) = (r#""bytes""#, r#""fixed","name":"F","size":8"#);
    let millis = || logical("long", "timestamp-millis");
    for (reader, writer, kind) in [
        (decimal(bytes, 9, 4), decimal(bytes, 9, 2), Some("DECIMAL_SCALE_CHANGED")),
        (decimal(fixed, 9, 0), decimal(fixed, 9, 2), Some("DECIMAL_SCALE_CHANGED")),
        (decimal(bytes, 5, 2), decimal(bytes, 9, 2), Some("DECIMAL_PRECISION_REDUCED")),
        (decimal(bytes, 9, 2), decimal(bytes, 5, 2), None),
        (logical("long", "timestamp-micros"), millis(), Some("TIME_UNIT_CHANGED")),
        (logical("long", "time-micros"), logical("int", "time-millis"), Some("TIME_UNIT_CHANGED")),
        (logical("long", "local-timestamp-millis"), millis(), Some("LOGICAL_TYPE_CHANGED")),
        (r#""string""#.to_owned(), decimal(bytes, 9, 2), Some("LOGICAL_TYPE_CHANGED")),
        (millis(), r#""long""#.to_owned(), Some("LOGICAL_TYPE_CHANGED")),
        (millis(), millis(), None),
    ] {
        let optional = |of: &str| format!(r#"["null",{of}]"#);
        let one_branch = format!("[{writer}]");
        for (reader, writer) in
            [(&reader, &writer), (&optional(&reader), &optional(&writer)), (&reader, &one_branch)]
        {
            let comparison = compare(&record("R", &[("a", reader)]), &record("R", &[("a", writer)]));
            assert!(comparison.is_compatible());
            assert_eq!(summary(&comparison.warnings), Vec::from_iter(kind.map(|kind| format!("R.a {kind}"))));
        }
    }
    let warning = &compare(&decimal(bytes, 9, 4), &decimal(bytes, 9, 2)).warnings[0];
    assert!(
        warning.description.ends_with("scale 4 and the writer's 2, so values are wrong by a factor of 10^2")
    );
}

#[test]
fn wide_records_and_enums_stay_within_the_work_limit() {
    let wide = |of: &str| parse(&record("R", &Vec::from_iter((0..10_000).map(|n| (format!("f{n}"), of)))));
    let (int, long) = (wide(r#"["null","int"]"#), wide(r#"["null","long"]"#));
    assert!(long.can_read(&int).is_compatible());
    let errors = int.can_read(&long).errors;
    assert_eq!((errors.len(), &*errors[99].path), (100, "R.f99"));

    let symbols = array((0..10_000).map(|n| format!(r#""S{n}""#)));
    let many = parse(&format!(r#"{{"type":"enum","name":"E","symbols":{symbols}}}"#));
    assert!(many.can_read(&many).is_compatible());
    let error = parse(r#"{"type":"enum","name":"E","symbols":[]}"#).can_read(&many).errors.remove(0);
    assert!(error.description.len() < 300, "{error}");
}

#[test]
fn wide_unions_stay_within_the_work_limit_and_quadratic_work_is_refused() {
    // Change data capture gives the records of all tables the same name, in different namespaces.
    let tables = |prefix: &str, order: &mut dyn Iterator<Item = usize>| {
        parse(&array(order.map(|n| record(&format!("{prefix}{n}.Row"), &[(format!("f{n}"), r#""int""#)]))))
    };
    let writer = tables("t", &mut (0..3000));
    assert!(tables("t", &mut (0..3000).rev()).can_read(&writer).is_compatible());
    // In other namespaces, every branch is a candidate for every branch.
    assert_eq!(summary(&tables("u", &mut (0..3000)).can_read(&writer).errors), ["(root) SCHEMA_TOO_COMPLEX"]);
    assert!(tables("u", &mut (0..50)).can_read(&tables("t", &mut (0..50))).is_compatible());
}

#[test]
fn type_that_is_used_exponentially_often_is_compared_and_reported_once() {
    let tree = |leaf: &str| {
        (1..60).fold(record("R0", &[("a", leaf)]), |inner, level| {
            record(&format!("R{level}"), &[("a", inner), ("b", format!(r#""R{}""#, level - 1))])
        })
    };
    assert!(compare(&tree(r#""long""#), &tree(r#""int""#)).is_compatible());
    assert_eq!(compare(&tree(r#""int""#), &tree(r#""long""#)).errors.len(), 1);
}
