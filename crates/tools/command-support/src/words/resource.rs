//! Parsers for partition lists and `KEY=VALUE` arguments.

/// Parses `orders` (all partitions), `orders:0` or `orders:0,2-4`.
pub fn parse_partitions(text: &str) -> Result<(String, Option<Vec<i32>>), String> {
    let Some((topic, numbers)) = text.rsplit_once(':') else { return Ok((text.to_owned(), None)) };
    let wrong = || format!("{text:?}: expected TOPIC, TOPIC:0 or TOPIC:0,2-4");
    let mut partitions = Vec::new();
    for part in numbers.split(',') {
        let (first, last) = part.split_once('-').unwrap_or((part, part));
        let (first, last): (i32, i32) =
            (first.trim().parse().map_err(|_| wrong())?, last.trim().parse().map_err(|_| wrong())?);
        if first < 0 || last < first || last - first > 100_000 {
            return Err(wrong());
        }
        partitions.extend(first..=last);
    }
    partitions.sort_unstable();
    partitions.dedup();
    Ok((topic.to_owned(), Some(partitions)))
}

/// Parses `KEY=VALUE`.
pub fn parse_assignment(text: &str) -> Result<(String, String), String> {
    let (key, value) = text.split_once('=').ok_or_else(|| format!("{text:?}: expected KEY=VALUE"))?;
    if key.trim().is_empty() {
        Err(format!("{text:?} has no key"))
    } else {
        Ok((key.trim().into(), value.into()))
    }
}

#[test]
fn partitions_are_numbers_and_ranges() {
    assert_eq!(parse_partitions("a"), Ok(("a".to_owned(), None)));
    assert_eq!(parse_partitions("a:2-4,0,2"), Ok(("a".to_owned(), Some(vec![0, 2, 3, 4]))));
    for text in ["a:", "a:x", "a:3-1", "a:-1", "a:0-99999999"] {
        assert!(parse_partitions(text).is_err(), "{text}");
    }
}
