//! Exact decimals. They are compared by their text, at any width, and computed with up to 38 digits.

use std::cmp::Ordering;
use std::fmt;

/// The greatest power of ten in an `i128`.
const SCALE_MAX: u32 = 38;

/// The number `unscaled` / 10^`scale`. The operations return `None` if the result has too many digits.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Fixed {
    unscaled: i128,
    scale: u32,
}

impl Fixed {
    pub(crate) fn new(unscaled: i128, scale: u32) -> Self {
        Self { unscaled, scale }
    }

    /// Parses plain digits.
    pub(crate) fn parse(text: &str) -> Option<Self> {
        let (whole, fraction) = text.split_once('.').unwrap_or((text, ""));
        let scale = u32::try_from(fraction.len()).ok().filter(|scale| *scale <= SCALE_MAX)?;
        Some(Self { unscaled: [whole, fraction].concat().parse().ok()?, scale })
    }

    /// Returns the digits with which a float such as 0.1 was written, unless it has too many to be sure.
    pub(crate) fn of_float(number: f64) -> Option<Self> {
        Self::parse(&number.to_string()).filter(|fixed| fixed.unscaled.unsigned_abs() < 10_u128.pow(15))
    }

    /// Applies an operation such as addition to the two numbers at their common scale.
    pub(crate) fn aligned(self, other: Self, apply: fn(i128, i128) -> Option<i128>) -> Option<Self> {
        let scale = self.scale.max(other.scale);
        let widen = |it: Self| it.unscaled.checked_mul(10_i128.pow(scale - it.scale));
        Some(Self { unscaled: apply(widen(self)?, widen(other)?)?, scale })
    }

    pub(crate) fn multiply(self, other: Self) -> Option<Self> {
        let scale = Some(self.scale + other.scale).filter(|scale| *scale <= SCALE_MAX)?;
        Some(Self { unscaled: self.unscaled.checked_mul(other.unscaled)?, scale })
    }

    pub(crate) fn abs(self) -> Self {
        Self { unscaled: self.unscaled.saturating_abs(), ..self }
    }

    /// Drops the digits beyond `scale`. `carry` gets their value and the unit of the last digit that stays, and returns
    /// what to add to that digit.
    pub(crate) fn shorten(self, scale: u32, carry: fn(i128, i128) -> i128) -> Self {
        let scale = scale.min(self.scale);
        let unit = 10_i128.pow(self.scale - scale);
        Self { unscaled: self.unscaled / unit + carry(self.unscaled % unit, unit), scale }
    }

    /// Rounds toward zero, and saturates.
    pub(crate) fn to_i64(self) -> i64 {
        self.shorten(0, |_, _| 0).unscaled.clamp(i64::MIN.into(), i64::MAX.into()) as i64
    }

    pub(crate) fn to_f64(self) -> f64 {
        // A division would round twice.
        format!("{}e-{}", self.unscaled, self.scale).parse().unwrap_or_default()
    }
}

impl fmt::Display for Fixed {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let digits = format!("{:01$}", self.unscaled.unsigned_abs(), self.scale as usize + 1);
        let (whole, fraction) = digits.split_at(digits.len() - self.scale as usize);
        let (sign, point) = (if self.unscaled < 0 { "-" } else { "" }, if self.scale > 0 { "." } else { "" });
        write!(f, "{sign}{whole}{point}{fraction}")
    }
}

/// Returns whether the text is a JSON number without an exponent.
pub(crate) fn is_plain(text: &str) -> bool {
    let unsigned = text.strip_prefix('-').unwrap_or(text);
    let (whole, fraction) = unsigned.split_once('.').unwrap_or((unsigned, "0"));
    let is_digits = |text: &str| !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit());
    is_digits(whole) && is_digits(fraction) && (whole == "0" || !whole.starts_with('0'))
}

/// Removes the zeros at the end of a fraction, and the sign of zero, so that equal numbers have equal texts.
pub(crate) fn trimmed(text: &str) -> &str {
    match if text.contains('.') { text.trim_end_matches('0').trim_end_matches('.') } else { text } {
        "-0" => "0",
        text => text,
    }
}

/// Compares plain numbers.
pub(crate) fn compare(a: &str, b: &str) -> Ordering {
    let magnitudes = |a: &str, b: &str| {
        let whole_digits = |text: &str| text.find('.').unwrap_or(text.len());
        (whole_digits(a), a).cmp(&(whole_digits(b), b))
    };
    let (a, b) = (trimmed(a), trimmed(b));
    match (a.strip_prefix('-'), b.strip_prefix('-')) {
        (None, None) => magnitudes(a, b),
        (Some(a), Some(b)) => magnitudes(b, a),
        (a, b) => b.is_some().cmp(&a.is_some()),
    }
}

/// Compares with the digits of a float: all of them if it is whole, and otherwise the shortest that identify it. So
/// the decimal 0.10 equals the float 0.1.
pub(crate) fn compare_with_float(text: &str, float: f64) -> Ordering {
    match float {
        f64::INFINITY => Ordering::Less,
        f64::NEG_INFINITY => Ordering::Greater,
        _ if float.fract() == 0.0 => compare(text, &format!("{float:.0}")),
        _ => compare(text, &float.to_string()),
    }
}
