//! Converts decimals between their text and big-endian two's complement.

use std::fmt::{self, Write as _};

/// Limits on a decimal, whose conversion takes time quadratic in its length.
const BYTES_MAX: usize = 1024;
const DIGITS_MAX: usize = 2500;
/// The digits are computed in groups of nine.
const GROUP: u64 = 1_000_000_000;

/// An exact decimal number. `Display` prints all its digits, without an exponent.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Decimal<'a> {
    unscaled: &'a [u8],
    scale: usize,
}

impl<'a> Decimal<'a> {
    /// Returns `None` if there are no bytes, or if the number exceeds the limits.
    #[must_use]
    pub fn new(unscaled: &'a [u8], scale: usize) -> Option<Self> {
        ((1..=BYTES_MAX).contains(&unscaled.len()) && scale <= DIGITS_MAX).then_some(Self { unscaled, scale })
    }

    /// Returns the number times 10^scale, in big-endian two's complement.
    #[must_use]
    pub fn unscaled(&self) -> &'a [u8] {
        self.unscaled
    }

    /// Returns the number of digits after the point.
    #[must_use]
    pub fn scale(&self) -> usize {
        self.scale
    }
}

impl fmt::Display for Decimal<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (is_negative, mut magnitude) = (self.unscaled[0] >= 0x80, self.unscaled.to_vec());
        if is_negative {
            negate(&mut magnitude);
        }
        // The least significant group comes first.
        let mut groups: Vec<u64> = Vec::new();
        for byte in magnitude {
            let mut carry = u64::from(byte);
            for group in &mut groups {
                let sum = (*group << 8) + carry;
                (*group, carry) = (sum % GROUP, sum / GROUP);
            }
            groups.extend((carry > 0).then_some(carry));
        }
        let mut digits = String::new();
        groups.iter().rev().try_for_each(|group| write!(digits, "{group:09}"))?;
        let digits = format!("{:0>1$}", digits.trim_start_matches('0'), self.scale + 1);
        let (whole, fraction) = digits.split_at(digits.len() - self.scale);
        let (sign, point) = (if is_negative { "-" } else { "" }, if self.scale > 0 { "." } else { "" });
        write!(f, "{sign}{whole}{point}{fraction}")
    }
}

/// A number in a form that is equal for equal numbers: `digits` times 10^`exponent`.
#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) struct Digits {
    is_negative: bool,
    /// Without leading and trailing zeros.
    digits: String,
    exponent: i64,
}

impl Digits {
    /// Parses a number such as `-12.50` or `1e3`.
    pub(crate) fn parse(text: &str) -> Option<Self> {
        let (mantissa, exponent) = text.split_once(['e', 'E']).unwrap_or((text, "0"));
        let unsigned = mantissa.strip_prefix(['-', '+']).unwrap_or(mantissa);
        let (whole, fraction) = unsigned.split_once('.').unwrap_or((unsigned, ""));
        let (all, exponent) = ([whole, fraction].concat(), i64::from(exponent.parse::<i32>().ok()?));
        (!all.is_empty() && all.bytes().all(|digit| digit.is_ascii_digit())).then_some(())?;
        let trailing_zeros = all.len() - all.trim_end_matches('0').len();
        Some(match all.trim_matches('0') {
            "" => Self::default(),
            digits => Self {
                is_negative: text.starts_with('-'),
                digits: digits.to_owned(),
                exponent: exponent + trailing_zeros as i64 - fraction.len() as i64,
            },
        })
    }

    /// Returns the number times 10^`scale` in as few bytes as possible, and its number of digits. Returns `None` if it
    /// is not whole, or exceeds the limits.
    pub(crate) fn unscaled(&self, scale: usize) -> Option<(Vec<u8>, usize)> {
        let shift =
            if self.digits.is_empty() { 0 } else { self.exponent.checked_add(scale.try_into().ok()?)? };
        let zeros = usize::try_from(shift).ok()?;
        let count = zeros.checked_add(self.digits.len()).filter(|count| *count <= DIGITS_MAX)?;
        // A byte holds more than two digits, which leaves room for the sign.
        let mut bytes = vec![0_u8; count / 2 + 1];
        for digit in self.digits.bytes().chain(std::iter::repeat_n(b'0', zeros)) {
            let mut carry = u16::from(digit - b'0');
            for byte in bytes.iter_mut().rev() {
                let sum = u16::from(*byte) * 10 + carry;
                (*byte, carry) = (sum as u8, sum >> 8);
            }
        }
        if self.is_negative {
            negate(&mut bytes);
        }
        let is_spare = |pair: &&[u8]| matches!(pair, [0, 0..0x80] | [0xff, 0x80..=0xff]);
        let spare = bytes.windows(2).take_while(is_spare).count();
        Some((bytes.split_off(spare), count))
    }
}

/// Returns a number such as `-0.5` or `1E+3` times 10^`scale`, unless that has a fraction.
#[must_use]
pub fn unscaled(number: &str, scale: usize) -> Option<i128> {
    let (mantissa, exponent) = number.split_once(['e', 'E']).unwrap_or((number, "0"));
    let (whole, fraction) = mantissa.split_once('.').unwrap_or((mantissa, ""));
    (whole.ends_with(|digit: char| digit.is_ascii_digit())).then_some(())?;
    let fraction = fraction.trim_end_matches('0');
    let shift = i128::from(exponent.parse::<i32>().ok()?) + scale as i128 - fraction.len() as i128;
    [whole, fraction].concat().parse::<i128>().ok()?.checked_mul(10_i128.checked_pow(shift.try_into().ok()?)?)
}

fn negate(bytes: &mut [u8]) {
    let mut carry = true;
    for byte in bytes.iter_mut().rev() {
        (*byte, carry) = (!*byte).overflowing_add(u8::from(carry));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn decimals_agree_with_native_integers() {
        for number in
            (-300..300).chain((0..127).flat_map(|bits| [1_i128 << bits, -1 << bits, (1 << bits) - 1]))
        {
            let text = number.to_string();
            assert_eq!(Decimal::new(&number.to_be_bytes(), 0).unwrap().to_string(), text);
            let (bytes, _) = Digits::parse(&text).unwrap().unscaled(0).unwrap();
            let bits = 129 - if number < 0 { number.leading_ones() } else { number.leading_zeros() };
            assert_eq!(bytes, number.to_be_bytes()[16 - bits.div_ceil(8) as usize..], "{text}");
        }
    }

    #[test]
    fn a_numeric_decimal_is_scaled_exactly_or_refused() {
        let scaled = ["-0.5", "12.300", "1E+3", "1.234", "1e40"].map(|number| unscaled(number, 2));
        assert_eq!(scaled, [Some(-50), Some(1_230), Some(100_000), None, None]);
    }

    #[test]
    fn wide_decimals_keep_their_digits() {
        let text = format!("-{}.{}", "9".repeat(70), "01".repeat(25));
        let (bytes, count) = Digits::parse(&text).unwrap().unscaled(50).unwrap();
        assert_eq!((Decimal::new(&bytes, 50).unwrap().to_string(), count), (text, 120));
        assert_eq!(Digits::parse("1.50e1"), Digits::parse("015"));
        assert_eq!(Digits::parse("1e999999999").unwrap().unscaled(0), None);
    }
}
