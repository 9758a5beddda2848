//! Exact decimals. [`Decimal`] computes with up to 38 digits, as DuckDB and Iceberg do. The functions on text compare at any width.

use std::cmp::Ordering;
use std::fmt;
use std::hash::{Hash, Hasher};

/// The most digits of a [`Decimal`], and the most after its point.
pub const DIGITS_MAX: u32 = 38;
const LIMIT: u128 = 10_u128.pow(DIGITS_MAX);
/// Every float keeps this many digits.
const FLOAT_DIGITS: u32 = 15;

/// The number `unscaled` / 10^`scale`. It prints with its scale, and 1.50 equals 1.5.
///
/// An operation returns `None` if its result needs more than 38 digits, or if it divides by zero.
#[derive(Clone, Copy, Debug, Default)]
pub struct Decimal {
    unscaled: i128,
    scale: u32,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Rounding {
    /// To the nearest, and away from zero in a tie, as in SQL.
    Nearest,
    TowardZero,
    Floor,
    Ceiling,
}

impl Decimal {
    #[must_use]
    pub fn new(unscaled: i128, scale: u32) -> Option<Self> {
        (unscaled.unsigned_abs() < LIMIT && scale <= DIGITS_MAX).then_some(Self { unscaled, scale })
    }

    /// Parses a number such as `-0.50`, `+7`, `.5` or `1E+3`. Zeros at the end of the fraction stay if they fit.
    #[must_use]
    pub fn parse(text: &str) -> Option<Self> {
        let unsigned = text.strip_prefix(['-', '+']).unwrap_or(text);
        let (mantissa, exponent) = match unsigned.bytes().position(|byte| byte | 0x20 == b'e') {
            Some(at) => (&unsigned[..at], i64::from(unsigned[at + 1..].parse::<i32>().ok()?)),
            None => (unsigned, 0),
        };
        let (whole, fraction) = mantissa.split_once('.').unwrap_or((mantissa, ""));
        if whole.is_empty() && fraction.is_empty() {
            return None;
        }
        let with_fraction = |fraction: &str| {
            let digits = whole.bytes().chain(fraction.bytes()).try_fold(0_u128, |number, byte| {
                (byte.is_ascii_digit() && number < LIMIT / 10).then(|| number * 10 + u128::from(byte - b'0'))
            })?;
            let unscaled = if text.starts_with('-') { -digits.cast_signed() } else { digits.cast_signed() };
            match fraction.len() as i64 - exponent {
                scale @ 0.. => Self::new(unscaled, scale.try_into().ok()?),
                shift => Self::new(unscaled.checked_mul(power(shift.unsigned_abs().try_into().ok()?)?)?, 0),
            }
        };
        with_fraction(fraction).or_else(|| with_fraction(fraction.trim_end_matches('0')))
    }

    /// Returns the shortest digits that identify a float, such as 0.1.
    #[must_use]
    pub fn from_f64(number: f64) -> Option<Self> {
        Self::parse(&format!("{number:e}"))
    }

    #[must_use]
    pub fn unscaled(self) -> i128 {
        self.unscaled
    }

    /// Returns the number of digits after the point.
    #[must_use]
    pub fn scale(self) -> u32 {
        self.scale
    }

    /// Returns the number of digits before the point, which is 0 for 0.5.
    #[must_use]
    pub fn whole_digits(self) -> u32 {
        self.unscaled.unsigned_abs().checked_ilog10().map_or(0, |log| (log + 1).saturating_sub(self.scale))
    }

    /// Removes the zeros at the end of the fraction.
    #[must_use]
    pub fn trimmed(mut self) -> Self {
        while self.scale > 0 && self.unscaled % 10 == 0 {
            self = Self { unscaled: self.unscaled / 10, scale: self.scale - 1 };
        }
        self
    }

    /// Returns the same number with another scale, or `None` if that would drop a digit other than zero.
    #[must_use]
    pub fn with_scale(self, scale: u32) -> Option<Self> {
        if scale >= self.scale {
            return Self::new(self.unscaled.checked_mul(power(scale - self.scale)?)?, scale);
        }
        let unit = power(self.scale - scale)?;
        (self.unscaled % unit == 0).then(|| Self { unscaled: self.unscaled / unit, scale })
    }

    /// Keeps at most `digits` after the point. A negative count rounds to tens, hundreds and so on.
    #[must_use]
    pub fn round(self, digits: i32, rounding: Rounding) -> Option<Self> {
        let Ok(dropped @ 1..) = u32::try_from(i64::from(self.scale) - i64::from(digits)) else {
            return Some(self);
        };
        let unit = power(dropped);
        let (kept, rest) =
            unit.map_or((0, self.unscaled), |unit| (self.unscaled / unit, self.unscaled % unit));
        let carry = match rounding {
            Rounding::Nearest if unit.is_some_and(|unit| rest.abs() >= unit / 2) => rest.signum(),
            Rounding::Nearest | Rounding::TowardZero => 0,
            Rounding::Floor => rest.signum().min(0),
            Rounding::Ceiling => rest.signum().max(0),
        };
        match (kept + carry, u32::try_from(digits)) {
            (unscaled, Ok(scale)) => Self::new(unscaled, scale),
            (0, Err(_)) => Some(Self::default()),
            (units, Err(_)) => Self::new(units.checked_mul(power(digits.unsigned_abs())?)?, 0),
        }
    }

    #[must_use]
    pub fn checked_add(self, other: Self) -> Option<Self> {
        let (a, b, scale) = self.aligned(other)?;
        Self::new(a.checked_add(b)?, scale)
    }

    #[must_use]
    pub fn checked_sub(self, other: Self) -> Option<Self> {
        self.checked_add(-other)
    }

    #[must_use]
    pub fn checked_mul(self, other: Self) -> Option<Self> {
        let multiply = |a: Self, b: Self| Self::new(a.unscaled.checked_mul(b.unscaled)?, a.scale + b.scale);
        multiply(self, other).or_else(|| multiply(self.trimmed(), other.trimmed()))
    }

    /// Returns the whole part of the quotient.
    #[must_use]
    pub fn checked_div_whole(self, other: Self) -> Option<Self> {
        let (a, b, _) = self.aligned(other)?;
        Self::new(a.checked_div(b)?, 0)
    }

    /// Returns the remainder, which has the sign of `self`.
    #[must_use]
    pub fn checked_rem(self, other: Self) -> Option<Self> {
        let (a, b, scale) = self.aligned(other)?;
        Self::new(a.checked_rem(b)?, scale)
    }

    #[must_use]
    pub fn abs(self) -> Self {
        Self { unscaled: self.unscaled.abs(), ..self }
    }

    /// Returns the number if it is whole.
    #[must_use]
    pub fn to_i128(self) -> Option<i128> {
        self.with_scale(0).map(Self::unscaled)
    }

    /// Returns the nearest float.
    #[must_use]
    pub fn to_f64(self) -> f64 {
        if self.unscaled.unsigned_abs() < 10_u128.pow(FLOAT_DIGITS) && self.scale <= FLOAT_DIGITS {
            // Both operands are exact, so the division rounds once.
            return self.unscaled as i64 as f64 / 10_i64.pow(self.scale) as f64;
        }
        format!("{}e-{}", self.unscaled, self.scale).parse().unwrap_or_default()
    }

    /// Returns the two unscaled numbers at their common scale, and that scale.
    fn aligned(self, other: Self) -> Option<(i128, i128, u32)> {
        if self.scale == other.scale {
            return Some((self.unscaled, other.unscaled, self.scale));
        }
        let scale = self.scale.max(other.scale);
        let widen = |it: Self| it.unscaled.checked_mul(power(scale - it.scale)?);
        Some((widen(self)?, widen(other)?, scale))
    }
}

fn power(exponent: u32) -> Option<i128> {
    10_i128.checked_pow(exponent)
}

impl From<i64> for Decimal {
    fn from(number: i64) -> Self {
        Self { unscaled: number.into(), scale: 0 }
    }
}

impl std::ops::Neg for Decimal {
    type Output = Self;

    fn neg(self) -> Self {
        Self { unscaled: -self.unscaled, ..self }
    }
}

impl Ord for Decimal {
    fn cmp(&self, other: &Self) -> Ordering {
        match self.aligned(*other) {
            Some((a, b, _)) => a.cmp(&b),
            // The number that overflowed has the greater magnitude.
            None if self.scale < other.scale => self.unscaled.cmp(&0),
            None => 0.cmp(&other.unscaled),
        }
    }
}

impl PartialOrd for Decimal {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl PartialEq for Decimal {
    fn eq(&self, other: &Self) -> bool {
        self.cmp(other).is_eq()
    }
}

impl Eq for Decimal {}

impl Hash for Decimal {
    fn hash<H: Hasher>(&self, state: &mut H) {
        let Self { unscaled, scale } = self.trimmed();
        (unscaled, scale).hash(state);
    }
}

impl fmt::Display for Decimal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let sign = if self.unscaled < 0 { "-" } else { "" };
        let digits = self.unscaled.unsigned_abs();
        let unit = 10_u128.pow(self.scale);
        match self.scale as usize {
            0 => write!(f, "{sign}{digits}"),
            width => write!(f, "{sign}{}.{:0width$}", digits / unit, digits % unit),
        }
    }
}

/// Returns whether the text is a JSON number without an exponent.
#[must_use]
pub fn is_plain(text: &str) -> bool {
    let unsigned = text.strip_prefix('-').unwrap_or(text);
    let (whole, fraction) = unsigned.split_once('.').unwrap_or((unsigned, "0"));
    let is_digits = |text: &str| !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit());
    is_digits(whole) && is_digits(fraction) && (whole == "0" || !whole.starts_with('0'))
}

/// Removes the zeros at the end of a fraction, and the sign of zero, so that equal numbers have equal texts.
#[must_use]
pub fn trimmed(text: &str) -> &str {
    match if text.contains('.') { text.trim_end_matches('0').trim_end_matches('.') } else { text } {
        "-0" => "0",
        text => text,
    }
}

/// Compares plain numbers.
#[must_use]
pub fn compare(a: &str, b: &str) -> Ordering {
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
#[must_use]
pub fn compare_with_float(text: &str, float: f64) -> Ordering {
    match float {
        f64::INFINITY => Ordering::Less,
        f64::NEG_INFINITY => Ordering::Greater,
        _ if float.fract() == 0.0 => compare(text, &format!("{float:.0}")),
        _ => compare(text, &float.to_string()),
    }
}
