//! `--infer-types`: finds one type for each CSV column, from all its cells in all files.

use std::collections::BTreeMap;
use std::net::Ipv4Addr;

use super::cells::{DecimalMark, write_string};
use super::records::quoted;
use super::rows::Cell;

/// A longer integer is probably an id, and does not survive every JSON parser.
const WHOLE_DIGITS_MAX: usize = 15;
const MARKS: [DecimalMark; 2] = [DecimalMark::Point, DecimalMark::Comma];

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Inferred {
    Text,
    Boolean,
    Number(DecimalMark),
}

/// The types of columns, by name.
pub(super) type InferredTypes = BTreeMap<String, Inferred>;

impl Inferred {
    /// Appends the cell as JSON. As in PostgreSQL, an empty cell is null, and `""` in a column of text is an empty string.
    pub(super) fn write(self, cell: &Cell<'_>, json: &mut Vec<u8>) -> Result<(), String> {
        let text = cell.text.trim_ascii();
        let changed =
            || format!("{} does not fit its column: the file changed while it was read", quoted(text));
        match self {
            Self::Text if cell.is_quoted || !cell.text.is_empty() => write_string(&cell.text, json),
            Self::Boolean if !text.is_empty() => {
                json.extend_from_slice(boolean(text).ok_or_else(changed)?.as_bytes());
            }
            Self::Number(mark) if !text.is_empty() => {
                let number = Number::parse(text, mark).ok_or_else(changed)?;
                json.extend_from_slice(number.sign);
                json.extend(number.whole.iter().filter(|byte| byte.is_ascii_digit()));
                json.extend(number.whole.is_empty().then_some(b'0'));
                json.extend((!number.fraction.is_empty()).then_some(b'.'));
                json.extend_from_slice(number.fraction);
                json.extend_from_slice(number.exponent);
            }
            _ => json.extend_from_slice(b"null"),
        }
        Ok(())
    }
}

/// The types that all cells of a column have fitted so far.
#[derive(Debug)]
pub(super) struct Candidates {
    is_boolean: bool,
    /// Whether the cells are numbers with each of [`MARKS`].
    is_number: [bool; 2],
    /// For each of [`MARKS`], the first cell with such a fraction, and its line.
    first_fraction: [Option<(String, u64)>; 2],
    /// Whether a file has semicolons, which suggests a locale in which points group thousands.
    pub(super) has_semicolons: bool,
}

impl Default for Candidates {
    fn default() -> Self {
        Self { is_boolean: true, is_number: [true; 2], first_fraction: [None, None], has_semicolons: false }
    }
}

impl Candidates {
    pub(super) fn see(&mut self, cell: &str, line: u64) {
        let text = cell.trim_ascii();
        if text.is_empty() {
            return;
        }
        self.is_boolean = self.is_boolean && boolean(text).is_some();
        for ((is_number, first), mark) in self.is_number.iter_mut().zip(&mut self.first_fraction).zip(MARKS) {
            let number = is_number.then(|| Number::parse(text, mark)).flatten();
            *is_number = number.is_some();
            if first.is_none() && number.is_some_and(|number| !number.fraction.is_empty()) {
                *first = Some((text.to_owned(), line));
            }
        }
    }

    /// Returns whether the column proves that its file has the decimal mark `MARKS[index]`.
    fn shows(&self, index: usize) -> bool {
        self.is_number[index] && !self.is_number[1 - index] && self.first_fraction[index].is_some()
    }

    /// Returns a cell such as `1,234`, if the column has numbers with either mark, and the others do not settle it.
    fn doubt(&self, is_shown: [bool; 2]) -> Option<&(String, u64)> {
        match (&self.first_fraction, is_shown) {
            ([Some(_), None], [true, false]) | ([None, Some(_)], [false, true]) => None,
            ([Some(_), None], [true, _] | [_, false]) if !self.has_semicolons => None,
            ([point, comma], _) => comma.as_ref().or(point.as_ref()),
        }
    }
}

/// Chooses the type of each column.
pub(super) fn decide(
    columns: &BTreeMap<String, Candidates>,
    given: Option<DecimalMark>,
) -> Result<InferredTypes, String> {
    let is_shown = [0, 1].map(|index| columns.values().any(|column| column.shows(index)));
    let type_of = |name: &str, column: &Candidates| match (column.is_number, given) {
        // A column without a value fits everything.
        ([true, true], _) if column.is_boolean => Ok(Inferred::Text),
        _ if column.is_boolean => Ok(Inferred::Boolean),
        ([true, _], Some(mark @ DecimalMark::Point)) | ([_, true], Some(mark @ DecimalMark::Comma)) => {
            Ok(Inferred::Number(mark))
        }
        ([false, false], _) | (_, Some(_)) => Ok(Inferred::Text),
        ([true, false], None) => Ok(Inferred::Number(DecimalMark::Point)),
        ([false, true], None) => Ok(Inferred::Number(DecimalMark::Comma)),
        ([true, true], None) => match column.doubt(is_shown) {
            Some((cell, line)) => Err(format!(
                "line {line}: column {}: {} may have a decimal mark or a thousands separator: pass --decimal-mark . or --decimal-mark ,",
                quoted(name),
                quoted(cell)
            )),
            None => Ok(Inferred::Number(MARKS[usize::from(column.first_fraction[1].is_some())])),
        },
    };
    columns.iter().map(|(name, column)| Ok((name.clone(), type_of(name, column)?))).collect()
}

/// Returns the JSON of `true` and `false` in any case, and of PostgreSQL's `t` and `f`.
fn boolean(text: &str) -> Option<&'static str> {
    ["true", "false"].into_iter().find(|word| text == &word[..1] || text.eq_ignore_ascii_case(word))
}

/// The parts of a cell that loses nothing as a number.
struct Number<'a> {
    sign: &'a [u8],
    /// With any thousands separators.
    whole: &'a [u8],
    fraction: &'a [u8],
    exponent: &'a [u8],
}

impl<'a> Number<'a> {
    fn parse(text: &'a str, mark: DecimalMark) -> Option<Self> {
        let [point, separator] = if mark == DecimalMark::Comma { *b",." } else { *b".," };
        let digits = |bytes: &[u8]| bytes.iter().take_while(|byte| byte.is_ascii_digit()).count();
        let (sign, unsigned) = text.as_bytes().split_at(usize::from(text.starts_with('-')));
        let leading = digits(unsigned);
        let mut groups = 0;
        while let [first, group @ ..] = &unsigned[leading + 4 * groups..]
            && *first == separator
            && digits(group) == 3
        {
            groups += 1;
        }
        let (whole, rest) = unsigned.split_at(leading + 4 * groups);
        let (fraction, exponent) = match rest {
            [first, rest @ ..] if *first == point && digits(rest) > 0 => rest.split_at(digits(rest)),
            _ => (&[][..], rest),
        };
        let has_valid_exponent = match exponent {
            [] => true,
            [b'e' | b'E', b'+' | b'-', power @ ..] => {
                (1..=3).contains(&power.len()) && digits(power) == power.len()
            }
            // Without a fraction, it may be an id such as 12e3.
            [b'e' | b'E', power @ ..] => {
                !fraction.is_empty() && (1..=3).contains(&power.len()) && digits(power) == power.len()
            }
            _ => false,
        };
        let is_number = has_valid_exponent
            && (leading > 0 || !fraction.is_empty())
            && (whole.len() <= 1 || whole[0] != b'0')
            && leading + 3 * groups <= WHOLE_DIGITS_MAX
            && (groups == 0 || ((1..=3).contains(&leading) && text.parse::<Ipv4Addr>().is_err()));
        is_number.then_some(Self { sign, whole, fraction, exponent })
    }
}
