//! Refuses to sort or group values whose types leave the result to chance, such as `"100"` and `"9"`, or `7` and `"7"`.

use super::ExecutionError;
use crate::Value;
use crate::expr::comparison::numbers_as_text;
use crate::plan::Check;
use crate::value::number_in;

/// Examples of what each checked column has held.
#[derive(Clone, Debug, Default)]
pub(super) struct Census(Vec<Examples>);

#[derive(Clone, Debug, Default)]
struct Examples {
    first: Option<Value<'static>>,
    /// A value of another kind than the first.
    other: Option<Value<'static>>,
    number: Option<Value<'static>>,
    /// Text that spells a number.
    digits: Option<Value<'static>>,
    /// Such text that may sort differently from `digits` as a number.
    other_digits: Option<Value<'static>>,
    /// Whether there is text that is no number. It shows that the column is text.
    has_words: bool,
}

impl Census {
    pub(super) fn add(&mut self, checks: &[Check], values: &[Value<'_>]) {
        self.0.resize_with(checks.len(), Examples::default);
        for (check, examples) in checks.iter().zip(&mut self.0) {
            match &values[check.index] {
                Value::Null => {}
                Value::Json(_) | Value::Bytes(_) if check.is_part => {}
                value => examples.add(value),
            }
        }
    }

    pub(super) fn check(&self, checks: &[Check]) -> Result<(), ExecutionError> {
        let problem = checks.iter().zip(&self.0).find_map(|(check, examples)| match examples {
            Examples { number: Some(a), digits: Some(b), .. } => Some(format!(
                "{} is a number and {} is text in the same column: write x::double or x::text",
                a.shown(),
                b.shown()
            )),
            _ if !check.is_ordered => None,
            Examples { first: Some(a), other: Some(b), .. } => Some(a.incomparable(b)),
            Examples { first: Some(a @ Value::Json(_)), .. } => a.compare(a).err(),
            Examples { digits: Some(a), other_digits: Some(b), has_words: false, .. } => {
                Some(numbers_as_text(a, b))
            }
            _ => None,
        });
        problem.map_or(Ok(()), |problem| Err(ExecutionError::Value(problem)))
    }
}

impl Examples {
    fn add(&mut self, value: &Value<'_>) {
        let copy = || value.borrowed().into_owned();
        if self.first.get_or_insert_with(copy).rank() != value.rank() {
            self.other.get_or_insert_with(copy);
        }
        match value {
            Value::Text(text) if number_in(text).is_some() => {
                let known = self.digits.get_or_insert_with(copy).bytes();
                if known != text.as_bytes()
                    && width(known).is_none_or(|known| width(text.as_bytes()) != Some(known))
                {
                    self.other_digits.get_or_insert_with(copy);
                }
            }
            Value::Text(text) => self.has_words |= !text.is_empty(),
            _ if value.is_number() => _ = self.number.get_or_insert_with(copy),
            _ => {}
        }
    }
}

/// Returns the digits before the point, unless the number has a sign or an exponent. Numbers of one width sort as their text.
fn width(number: &[u8]) -> Option<usize> {
    let is_plain = number.iter().all(|byte| byte.is_ascii_digit() || *byte == b'.');
    is_plain.then(|| number.iter().take_while(|byte| byte.is_ascii_digit()).count())
}
