//! Remembers, for each column, what the values need that are in the [extra column](crate::extra) instead.
//!
//! [`retyping`](crate::retyping) widens the column accordingly, and the rewrite moves the values back.

use std::collections::BTreeMap;

use schema_formats::json::Json;
use schema_formats::parse_json;
use serde::{Deserialize, Serialize};

use crate::casts::quoted_number;
use crate::scalars::is_double;
use crate::schema::{DECIMAL_DIGITS_MAX, Primitive};

/// By field id.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Misfits(pub(crate) BTreeMap<i32, Needs>);

/// The types that hold all of a column's misfits.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Needs {
    /// The column has refused one of them. Otherwise they were only found in stored rows, and may fit after all.
    pub(crate) is_refused: bool,
    fits_boolean: bool,
    fits_long: bool,
    fits_double: bool,
    /// The digits before and after the point, if all are decimals.
    digits: Option<(usize, usize)>,
}

impl Needs {
    pub(crate) fn of(json: &Json, is_refused: bool) -> Self {
        let text = match json {
            Json::Number(text) | Json::String(text) => &**text,
            Json::Bool(_) => "true",
            _ => "",
        };
        // `007` and `+1` are no numbers in JSON, and a column of numbers would change them.
        let is_number = matches!(parse_json(text.as_bytes()), Ok(Json::Number(digits)) if digits == text);
        let unsigned = text.trim_start_matches('-');
        let (whole, fraction) = unsigned.split_once('.').unwrap_or((unsigned, ""));
        Self {
            is_refused,
            fits_boolean: text.parse::<bool>().is_ok(),
            fits_long: is_number && text.parse::<i64>().is_ok(),
            fits_double: if let Json::Number(digits) = json {
                is_double(digits)
            } else {
                quoted_number(text)
            },
            digits: (is_number && !text.contains(['e', 'E'])).then_some((whole.len(), fraction.len())),
        }
    }

    pub(crate) fn and(self, other: Self) -> Self {
        Self {
            is_refused: self.is_refused || other.is_refused,
            fits_boolean: self.fits_boolean && other.fits_boolean,
            fits_long: self.fits_long && other.fits_long,
            fits_double: self.fits_double && other.fits_double,
            digits: self
                .digits
                .zip(other.digits)
                .map(|(own, other)| (own.0.max(other.0), own.1.max(other.1))),
        }
    }

    /// Returns the narrowest type for these values and those of a column. `has_large_integers` is set if a double would round one of the latter.
    ///
    /// A column that has refused a value never keeps its type, unless it is a string. So repeated rewrites come to an end.
    pub(crate) fn widen(self, column: Primitive, has_large_integers: bool) -> Primitive {
        let decimal = || {
            let (whole, scale) = self.digits.filter(|(whole, scale)| whole + scale <= DECIMAL_DIGITS_MAX)?;
            column.joined(Primitive::Decimal { precision: whole + scale, scale })
        };
        let wider = match column {
            Primitive::Boolean => self.fits_boolean.then_some(column),
            Primitive::Int | Primitive::Long if self.fits_long => Some(Primitive::Long),
            Primitive::Int | Primitive::Long | Primitive::Float | Primitive::Double
                if self.fits_double && !has_large_integers =>
            {
                Some(Primitive::Double)
            }
            Primitive::Int | Primitive::Long | Primitive::Decimal { .. } => decimal(),
            Primitive::Float | Primitive::Double => None,
            _ => Some(column),
        };
        wider.filter(|wider| *wider != column || !self.is_refused).unwrap_or(Primitive::String)
    }
}

#[test]
fn a_column_widens_only_as_far_as_its_values_need() {
    for (column, is_large, values, expected) in [
        ("long", false, r#"["30"]"#, "long"),
        ("long", false, r#"["19.99", 3]"#, "double"),
        ("long", true, "[0.25]", "decimal(21, 2)"),
        ("long", false, "[18446744073709551616]", "decimal(20, 0)"),
        ("long", false, r#"["007"]"#, "string"),
        ("long", false, r#"["12e3"]"#, "string"),
        ("long", false, r#"["NaN"]"#, "double"),
        ("long", false, "[0.5, true]", "string"),
        ("double", false, "[9007199254740993]", "string"),
        ("decimal(4, 2)", false, "[0.125]", "decimal(5, 3)"),
        ("boolean", false, r#"["true"]"#, "boolean"),
        ("boolean", false, "[1]", "string"),
    ] {
        let Ok(Json::Array(items)) = parse_json(values.as_bytes()) else { panic!("{values}") };
        let needs = items.iter().map(|item| Needs::of(item, false)).reduce(Needs::and).unwrap();
        let column = Primitive::try_from(column.to_owned()).unwrap();
        assert_eq!(needs.widen(column, is_large).to_string(), expected, "{column} with {values}");
        assert_ne!(Needs { is_refused: true, ..needs }.widen(column, is_large), column);
    }
}
