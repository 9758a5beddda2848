//! The counts and bounds of a file's columns, by which engines skip files. A bound that is too narrow would hide rows.

use std::cmp::{Ordering, max_by, min_by};

use parquet::basic::LogicalType;
use parquet::schema::types::ColumnDescriptor;

use crate::rows::{Cell, Column, Values, field_id};
use crate::scalars::{signed, unscaled_of};
use crate::tree::DELETED_POSITION;

/// Fields with a higher id have no metrics, so that a wide table's manifests stay small.
const FIELD_ID_MAX: i32 = 200;
/// The length of a bound, in characters or bytes.
const WIDTH: usize = 16;
/// Enough of a string to tell whether it has more than [`WIDTH`] characters.
const PREFIX_BYTES: usize = 4 * (WIDTH + 1);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Kind {
    Plain,
    Text,
    /// The paths in a delete file, whose bounds are not shortened.
    Path,
    Decimal,
    /// Implementations disagree on the order of UUIDs.
    Unordered,
}

/// The metrics of a column that is in no list or map.
#[derive(Debug)]
pub(crate) struct Metrics {
    pub(crate) field_id: i32,
    pub(crate) entries: usize,
    pub(crate) nulls: usize,
    /// `None` unless it has floating-point numbers.
    pub(crate) nans: Option<usize>,
    kind: Kind,
    /// The least and greatest value of each row group.
    extremes: Values,
}

impl Metrics {
    pub(crate) fn of(column: &ColumnDescriptor) -> Option<Self> {
        let field_id = field_id(column)
            .filter(|id| column.max_rep_level() == 0 && !(FIELD_ID_MAX + 1..DELETED_POSITION).contains(id))?;
        let kind = match column.self_type().get_basic_info().logical_type_ref() {
            Some(LogicalType::String) if field_id > FIELD_ID_MAX => Kind::Path,
            Some(LogicalType::String) => Kind::Text,
            Some(LogicalType::Decimal(_)) => Kind::Decimal,
            Some(LogicalType::Uuid) => Kind::Unordered,
            _ => Kind::Plain,
        };
        let extremes = Values::of(column);
        let nans = matches!(extremes, Values::Float(_) | Values::Double(_)).then_some(0);
        Some(Self { field_id, entries: 0, nulls: 0, nans, kind, extremes })
    }

    pub(crate) fn add(&mut self, column: &Column) {
        self.entries += column.definitions.len();
        self.nulls += column.definitions.len() - column.values.len();
        self.nans = self.nans.map(|nans| nans + column.values.iter().filter(is_nan).count());
        for cell in extremes(&column.values, self.kind).into_iter().flatten() {
            self.extremes.push(match cell {
                Cell::Bytes(bytes) if self.kind != Kind::Path => {
                    Cell::Bytes(&bytes[..bytes.len().min(PREFIX_BYTES)])
                }
                other => other,
            });
        }
    }

    /// Returns the lower and upper bound in Iceberg's binary form.
    pub(crate) fn bounds(&self) -> [Option<Vec<u8>>; 2] {
        let Some([least, greatest]) = extremes(&self.extremes, self.kind) else { return [None, None] };
        [self.encode(least, false), self.encode(greatest, true)]
    }

    fn encode(&self, cell: Cell<'_>, is_upper: bool) -> Option<Vec<u8>> {
        Some(match (self.kind, cell) {
            (Kind::Unordered, _) => return None,
            (Kind::Decimal, _) => {
                let bytes = unscaled_of(cell)?.to_be_bytes();
                let spare = bytes
                    .windows(2)
                    .take_while(|pair| matches!(pair, [0, 0..0x80] | [0xff, 0x80..=0xff]))
                    .count();
                bytes[spare..].to_vec()
            }
            (Kind::Path, Cell::Bytes(bytes)) => bytes.to_vec(),
            (Kind::Text, Cell::Bytes(bytes)) => {
                let next = |last: char| (last..=char::MAX).nth(1);
                shorten(String::from_utf8_lossy(bytes).chars().collect(), is_upper, next)?
                    .into_iter()
                    .collect::<String>()
                    .into()
            }
            (_, Cell::Bytes(bytes)) => shorten(bytes.to_vec(), is_upper, |last: u8| last.checked_add(1))?,
            (_, Cell::Bool(value)) => vec![value.into()],
            (_, Cell::Int(number)) => number.to_le_bytes().into(),
            (_, Cell::Long(number)) => number.to_le_bytes().into(),
            (_, Cell::Float(number)) => number.to_le_bytes().into(),
            (_, Cell::Double(number)) => number.to_le_bytes().into(),
        })
    }
}

fn is_nan(cell: &Cell<'_>) -> bool {
    matches!(cell, Cell::Float(number) if number.is_nan())
        || matches!(cell, Cell::Double(number) if number.is_nan())
}

fn extremes(values: &Values, kind: Kind) -> Option<[Cell<'_>; 2]> {
    Some(match values {
        Values::Bool(all) => min_max(all.iter().copied(), Ord::cmp)?.map(Cell::Bool),
        Values::Int(all) => min_max(all.iter().copied(), Ord::cmp)?.map(Cell::Int),
        Values::Long(all) => min_max(all.iter().copied(), Ord::cmp)?.map(Cell::Long),
        Values::Float(all) => {
            min_max(all.iter().copied().filter(|it| !it.is_nan()), f32::total_cmp)?.map(Cell::Float)
        }
        Values::Double(all) => {
            min_max(all.iter().copied().filter(|it| !it.is_nan()), f64::total_cmp)?.map(Cell::Double)
        }
        Values::Bytes { data, ends } => {
            let all = ends.iter().scan(0, |start, end| Some(&data[std::mem::replace(start, *end)..*end]));
            let order = |left: &&[u8], right: &&[u8]| match kind {
                Kind::Decimal => signed(left).cmp(&signed(right)),
                // The first byte decides most comparisons, without a call.
                _ => left.first().cmp(&right.first()).then_with(|| left.cmp(right)),
            };
            min_max(all, order)?.map(Cell::Bytes)
        }
    })
}

fn min_max<T: Copy>(mut all: impl Iterator<Item = T>, order: impl Fn(&T, &T) -> Ordering) -> Option<[T; 2]> {
    let first = all.next()?;
    Some(
        all.fold([first; 2], |[least, greatest], it| {
            [min_by(least, it, &order), max_by(greatest, it, &order)]
        }),
    )
}

/// Cuts a bound to [`WIDTH`]. An upper bound is then raised, and `None` if that is impossible.
fn shorten<T>(mut units: Vec<T>, is_upper: bool, next: impl Fn(T) -> Option<T>) -> Option<Vec<T>> {
    let is_cut = units.len() > WIDTH;
    units.truncate(WIDTH);
    if is_cut && is_upper {
        let raised = std::iter::from_fn(|| units.pop()).find_map(next)?;
        units.push(raised);
    }
    Some(units)
}

#[test]
fn a_shortened_upper_bound_is_still_above_its_value() {
    let upper = |bytes: &[u8]| shorten(bytes.to_vec(), true, |last| last.checked_add(1));
    assert_eq!(upper(&[7; 16]), Some(vec![7; 16]));
    assert_eq!(
        upper(&[[7; 14].as_slice(), &[8, 255, 1]].concat()),
        Some([[7; 14].as_slice(), &[9]].concat())
    );
    assert_eq!(upper(&[255; 17]), None);
}
