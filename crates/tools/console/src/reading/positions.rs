//! The offsets at which a page or a live tail continues, as the parameter `at` has them: `0:12,3:4`.

use std::collections::BTreeMap;

use crate::answer::Failure;
use crate::parameters::Parameters;

/// An offset for each of some partitions.
pub(crate) type Positions = BTreeMap<i32, i64>;

/// Parses the parameter `at`, if there is one.
pub(crate) fn parse(query: &Parameters) -> Result<Option<Positions>, Failure> {
    let Some(text) = query.get("at") else { return Ok(None) };
    let pair = |pair: &str| {
        let (partition, offset) = pair.split_once(':')?;
        Some((partition.parse().ok()?, offset.parse().ok()?))
    };
    let invalid = || Failure::bad(format!("at={text}: expected a comma-separated list of partition:offset"));
    text.split(',').map(pair).collect::<Option<_>>().map(Some).ok_or_else(invalid)
}

/// Formats the value of `at`. Returns `None` if there is no position.
pub(crate) fn format(positions: &Positions) -> Option<String> {
    let pairs: Vec<String> =
        positions.iter().map(|(partition, offset)| format!("{partition}:{offset}")).collect();
    (!pairs.is_empty()).then(|| pairs.join(","))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn positions_are_read_as_they_were_written() {
        let read = |query| parse(&Parameters::parse(query).unwrap());
        let at = Positions::from([(0, 12), (3, 4)]);
        assert_eq!(format(&at).unwrap(), "0:12,3:4");
        assert_eq!(read("at=0:12,3:4").unwrap(), Some(at));
        assert_eq!(format(&Positions::new()), None);
        assert!(read("at=0").is_err() && read("at=0:1,").is_err());
    }
}
