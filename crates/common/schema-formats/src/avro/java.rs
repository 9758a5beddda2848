//! Numbers as Java prints them. They are part of the stored text, and so of the GUID.

use std::fmt::LowerExp;

use crate::json::Json;

/// The values that Java prints as strings, because JSON has no such numbers.
pub(super) const NON_FINITE: [&str; 3] = ["NaN", "Infinity", "-Infinity"];

/// Returns a copy in which every number with a fraction or an exponent has passed through a `double`.
pub(super) fn value(json: &Json) -> Json {
    match json {
        Json::Number(digits) if digits == "-0" => Json::Number("0".to_owned()),
        Json::Number(digits) if digits.contains(['.', 'e', 'E']) => json.as_f64().map_or(Json::Null, float),
        Json::Array(items) => Json::Array(items.iter().map(value).collect()),
        Json::Object(members) => {
            Json::Object(members.iter().map(|(name, member)| (name.clone(), value(member))).collect())
        }
        other => other.clone(),
    }
}

/// Formats an `f32` or `f64` like `Double.toString`: plainly from 10⁻³ up to 10⁷, otherwise with an exponent.
pub(super) fn float(number: impl LowerExp) -> Json {
    let text = format!("{number:e}");
    let Some((mantissa, exponent)) = text.split_once('e') else {
        return Json::String(text.replace("inf", "Infinity"));
    };
    let sign = if mantissa.starts_with('-') { "-" } else { "" };
    let digits = mantissa.replace(['-', '.'], "");
    let with_point_after = |whole: usize| {
        let mut digits = format!("{digits:0<0$}", whole + 1);
        digits.insert(whole, '.');
        digits
    };
    Json::Number(match exponent.parse::<isize>() {
        Ok(power @ 0..7) => format!("{sign}{}", with_point_after(power.unsigned_abs() + 1)),
        Ok(power @ -3..0) => format!("{sign}0.{}{digits}", "0".repeat(power.unsigned_abs() - 1)),
        _ => format!("{sign}{}E{exponent}", with_point_after(1)),
    })
}
