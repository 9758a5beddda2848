//! Recognizes objects whose keys are data, such as product ids, and not the names of fields.

use schema_formats::shape::Shape;

use super::{Kind, Node, member_shapes};
use crate::shapes;

/// An object with this many different keys is a map, as in DuckDB.
const KEYS_MAX: usize = 200;
/// An object with this many different keys is a map if no single record has more than half of them.
const SPARSE_KEYS_MAX: usize = 64;
/// The same, if each key has a digit.
const NUMBERED_KEYS_MAX: usize = 12;
/// The length from which hexadecimal digits are an id.
const HEX_ID_MIN: usize = 16;

/// Returns whether a key cannot be a field's name: it is a number, a date, an address, a UUID or a hash.
fn is_id(key: &str) -> bool {
    let consists_of =
        |is_digit: fn(&u8) -> bool| key.bytes().all(|byte| is_digit(&byte) || b"-+.:/ TZ".contains(&byte));
    has_digit(key)
        && (consists_of(u8::is_ascii_digit) || key.len() >= HEX_ID_MIN && consists_of(u8::is_ascii_hexdigit))
}

fn has_digit(key: &str) -> bool {
    key.bytes().any(|byte| byte.is_ascii_digit())
}

/// Proposes the values of a map, if a struct with these members is one. Its latest value had `entries` members.
pub(super) fn value_of(members: &[(String, Node)], entries: usize) -> Option<Node> {
    let all = |test: fn(&str) -> bool| members.iter().all(|(name, _)| test(name));
    let sparse_max = if all(has_digit) { NUMBERED_KEYS_MAX } else { SPARSE_KEYS_MAX };
    let is_sparse = members.len() >= sparse_max.max(2 * entries);
    (members.len() >= KEYS_MAX || is_sparse || all(is_id)).then_some(())?;
    let (shape, count) = shapes::common(&member_shapes(members))?;
    // Values of several types are a sign of fields, but one in ten may be an odd one.
    (10 * count >= 9 * members.len()).then(|| proposal(&shape, count))?
}

fn proposal(shape: &Shape, lead: usize) -> Option<Node> {
    let kind = match shape {
        Shape::Boolean => Kind::Boolean,
        Shape::Long => Kind::Long { is_large: false },
        Shape::Double => Kind::Double,
        Shape::String => Kind::String,
        Shape::List(element) => Kind::List(proposal(element, lead)?.into()),
        Shape::Map(_, value) => Kind::Map(proposal(value, lead)?.into()),
        Shape::Struct(members) => Kind::Struct(
            members
                .iter()
                .map(|it| Some((it.name.clone(), proposal(&it.shape, lead)?)))
                .collect::<Option<_>>()?,
        ),
        _ => return None,
    };
    Some(Node { kind, lead: Some(lead) })
}
