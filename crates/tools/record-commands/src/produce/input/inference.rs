//! `--infer-types`: finds one type for each CSV column, from all its cells in all files.

use std::borrow::Cow;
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
                let text = as_ascii(text, mark);
                let number = Number::parse(&text, mark).ok_or_else(changed)?;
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
    /// For each of [`MARKS`], whether a cell has thousands separators.
    has_groups: [bool; 2],
    /// Whether a file has semicolons, which suggests a locale in which points group thousands.
    pub(super) has_semicolons: bool,
}

impl Default for Candidates {
    fn default() -> Self {
        Self {
            is_boolean: true,
            is_number: [true; 2],
            first_fraction: [None, None],
            has_groups: [false; 2],
            has_semicolons: false,
        }
    }
}

impl Candidates {
    pub(super) fn see(&mut self, cell: &str, line: u64) {
        let text = cell.trim_ascii();
        if text.is_empty() {
            return;
        }
        self.is_boolean = self.is_boolean && boolean(text).is_some();
        for (index, mark) in MARKS.into_iter().enumerate() {
            if !self.is_number[index] {
                continue;
            }
            let ascii = as_ascii(text, mark);
            let Some(number) = Number::parse(&ascii, mark) else {
                self.is_number[index] = false;
                continue;
            };
            self.has_groups[index] |= number.has_groups;
            if !number.fraction.is_empty() {
                self.first_fraction[index].get_or_insert_with(|| (text.to_owned(), line));
            }
        }
    }

    /// Returns whether the column proves that its file has the decimal mark `MARKS[index]`.
    fn shows(&self, index: usize) -> bool {
        self.is_number[index] && !self.is_number[1 - index] && self.first_fraction[index].is_some()
    }

    /// Returns the mark of a column that has numbers with either, or its first cell such as `1,234` if the other columns do not settle it.
    fn mark(&self, is_shown: [bool; 2], is_grouped: [bool; 2]) -> Result<DecimalMark, &(String, u64)> {
        match (&self.first_fraction, is_shown, is_grouped) {
            ([None, None], ..) | ([Some(_), None], [true, false], _) | (_, [true, false], [true, _]) => {
                Ok(DecimalMark::Point)
            }
            ([None, Some(_)], [false, true], _) | (_, [false, true], [_, true]) => Ok(DecimalMark::Comma),
            ([Some(_), None], [true, _] | [_, false], _) if !self.has_semicolons => Ok(DecimalMark::Point),
            ([_, Some(cell)] | [Some(cell), _], ..) => Err(cell),
        }
    }
}

/// Chooses the type of each column.
pub(super) fn decide(
    columns: &BTreeMap<String, Candidates>,
    given: Option<DecimalMark>,
) -> Result<InferredTypes, String> {
    let is_shown = [0, 1].map(|index| columns.values().any(|column| column.shows(index)));
    let is_grouped =
        [0, 1].map(|index| columns.values().any(|column| column.shows(index) && column.has_groups[index]));
    let type_of = |name: &str, column: &Candidates| {
        match (column.is_number, given) {
        // A column without a value fits everything.
        ([true, true], _) if column.is_boolean => Ok(Inferred::Text),
        _ if column.is_boolean => Ok(Inferred::Boolean),
        ([true, _], Some(mark @ DecimalMark::Point)) | ([_, true], Some(mark @ DecimalMark::Comma)) => {
            Ok(Inferred::Number(mark))
        }
        ([false, false], _) | (_, Some(_)) => Ok(Inferred::Text),
        ([true, false], None) => Ok(Inferred::Number(DecimalMark::Point)),
        ([false, true], None) => Ok(Inferred::Number(DecimalMark::Comma)),
        ([true, true], None) => column.mark(is_shown, is_grouped).map(Inferred::Number).map_err(|(cell, line)| {
            format!(
                "line {line}: column {}: {} may have a decimal mark or a thousands separator: pass --decimal-mark . or --decimal-mark ,",
                quoted(name),
                quoted(cell)
            )
        }),
    }
    };
    columns.iter().map(|(name, column)| Ok((name.clone(), type_of(name, column)?))).collect()
}

/// Returns the JSON of `true` and `false` in any case, and of PostgreSQL's `t` and `f`.
fn boolean(text: &str) -> Option<&'static str> {
    ["true", "false"].into_iter().find(|word| text == &word[..1] || text.eq_ignore_ascii_case(word))
}

/// Replaces the minus sign, and the no-break spaces between thousands, that some locales print. A plain space may be that of a phone number.
fn as_ascii(text: &str, mark: DecimalMark) -> Cow<'_, str> {
    if text.is_ascii() {
        return text.into();
    }
    let separator = if mark == DecimalMark::Comma { "." } else { "," };
    let signed = text.replace('\u{2212}', "-");
    if text.contains(separator) { signed } else { signed.replace(['\u{a0}', '\u{202f}'], separator) }.into()
}

/// The parts of a cell that loses nothing as a number.
struct Number<'a> {
    sign: &'a [u8],
    /// With any thousands separators.
    whole: &'a [u8],
    has_groups: bool,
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
        is_number.then_some(Self { sign, whole, has_groups: groups > 0, fraction, exponent })
    }
}
