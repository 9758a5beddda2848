//! Exact decimal numbers.

use std::cmp::Ordering;
use std::fmt;

use crate::json::Json;

/// The number `digits` × 10^`exponent`.
#[derive(Clone, Debug)]
pub(super) struct Decimal {
    is_negative: bool,
    /// Digits without leading zeros. Empty for zero.
    digits: String,
    exponent: i64,
}

impl Decimal {
    /// Returns `None` if the value is not a number, or its exponent does not fit 32 bits.
    pub(super) fn new(value: &Json) -> Option<Self> {
        let Json::Number(text) = value else { return None };
        let (mantissa, exponent) = text.split_once(['e', 'E']).unwrap_or((text, "0"));
        let (whole, fraction) = mantissa.split_once('.').unwrap_or((mantissa, ""));
        let digits = format!("{whole}{fraction}").trim_start_matches(['-', '0']).to_owned();
        let exponent = i64::from(exponent.parse::<i32>().ok()?) - fraction.len() as i64;
        Some(Self { is_negative: text.starts_with('-') && !digits.is_empty(), digits, exponent })
    }

    pub(super) fn is_positive(&self) -> bool {
        !self.is_negative && !self.digits.is_empty()
    }

    pub(super) fn is_count(&self) -> bool {
        !self.is_negative && self.reduced().1 >= 0
    }

    pub(super) fn digit_count(&self) -> usize {
        self.digits.len()
    }

    /// Returns the digits without trailing zeros, and their exponent.
    fn reduced(&self) -> (&str, i64) {
        let digits = self.digits.trim_end_matches('0');
        (digits, if digits.is_empty() { 0 } else { self.magnitude() - digits.len() as i64 })
    }

    /// Returns the position of the decimal point, counted from the first digit.
    fn magnitude(&self) -> i64 {
        self.exponent + self.digits.len() as i64
    }

    pub(super) fn compare(&self, other: &Self) -> Ordering {
        let sign = |number: &Self| i8::from(number.is_positive()) - i8::from(number.is_negative);
        if sign(self) != sign(other) || sign(self) == 0 {
            return sign(self).cmp(&sign(other));
        }
        let order = (self.magnitude(), self.reduced().0).cmp(&(other.magnitude(), other.reduced().0));
        if self.is_negative { order.reverse() } else { order }
    }

    /// Returns whether `divisor` divides this number. One with over 19 significant digits divides only itself.
    pub(super) fn is_multiple_of(&self, divisor: &Self) -> bool {
        let ((digits, exponent), (divisor_digits, divisor_exponent)) = (self.reduced(), divisor.reduced());
        let Ok(modulus) = divisor_digits.parse::<u64>() else { return self.compare(divisor).is_eq() };
        let Ok(zeros) = usize::try_from(exponent - divisor_exponent) else { return false };
        // The modulus has fewer than 64 factors of 2 or 5, so further zeros change nothing.
        let digits = digits.bytes().map(|digit| digit - b'0').chain(std::iter::repeat_n(0, zeros.min(64)));
        digits.fold(0, |rest, digit| (rest * 10 + u128::from(digit)) % u128::from(modulus)) == 0
    }

    /// Prints like Java's `BigDecimal`, as Confluent does in stored schemas.
    pub(super) fn java_text(&self) -> String {
        let sign = if self.is_negative { "-" } else { "" };
        let digits = if self.digits.is_empty() { "0" } else { &self.digits };
        let point = self.exponent + digits.len() as i64;
        if self.exponent == 0 {
            format!("{sign}{digits}")
        } else if self.exponent > 0 || point < -5 {
            let (first, rest) = digits.split_at(1);
            format!("{sign}{first}{}{rest}E{:+}", if rest.is_empty() { "" } else { "." }, point - 1)
        } else if point > 0 {
            let (whole, fraction) = digits.split_at(point as usize);
            format!("{sign}{whole}.{fraction}")
        } else {
            format!("{sign}0.{}{digits}", "0".repeat(point.unsigned_abs() as usize))
        }
    }

    /// Prints equal numbers alike.
    fn canonical_text(&self) -> String {
        let (digits, exponent) = self.reduced();
        let zeros = if (1..=20).contains(&exponent) { exponent } else { 0 };
        let digits = digits.to_owned() + &"0".repeat(zeros as usize);
        Self { is_negative: self.is_negative, digits, exponent: exponent - zeros }.java_text()
    }
}

impl fmt::Display for Decimal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:.40}", self.java_text())
    }
}

/// Replaces the text of every number in a tree.
pub(super) fn rewrite(value: &mut Json, print: fn(&Decimal) -> String) {
    match value {
        Json::Array(items) => items.iter_mut().for_each(|item| rewrite(item, print)),
        Json::Object(members) => members.iter_mut().for_each(|(_, member)| rewrite(member, print)),
        _ => {
            if let Some(number) = Decimal::new(value) {
                *value = Json::Number(print(&number));
            }
        }
    }
}

/// Returns a text that is equal exactly for values that JSON Schema considers equal.
pub(super) fn canonical_text(value: &Json) -> String {
    let mut sorted = value.sorted();
    rewrite(&mut sorted, Decimal::canonical_text);
    sorted.to_string()
}
