//! Decodes the path and the query of a request.

use std::borrow::Cow;
use std::str::FromStr;

use percent_encoding::percent_decode_str;

use crate::failure::Failure;

/// More than any route has.
const SEGMENTS_MAX: usize = 8;

/// Splits a path into decoded segments. A segment may contain a slash, encoded as `%2F`.
pub(crate) fn segments(path: &str) -> Result<Vec<Cow<'_, str>>, Failure> {
    let segments = path.split('/').filter(|segment| !segment.is_empty()).take(SEGMENTS_MAX);
    let decoded: Result<_, _> = segments.map(|segment| percent_decode_str(segment).decode_utf8()).collect();
    decoded.map_err(|_| Failure::of_status(400, "the path is not valid UTF-8"))
}

/// The parameters of a query. Their values can be any bytes, and an empty one is not an absent one.
pub(crate) struct Query<'a>(Vec<(&'a str, Vec<u8>)>);

impl<'a> Query<'a> {
    /// Fails for a parameter that is not `known`, because a misspelled one would change what is stored.
    pub(crate) fn parse(text: &'a str, known: &[&str]) -> Result<Self, Failure> {
        // `form_urlencoded` would replace the bytes that are not UTF-8.
        let pairs = text.split('&').filter(|pair| !pair.is_empty()).map(|pair| {
            let (name, value) = pair.split_once('=').unwrap_or((pair, ""));
            if !known.contains(&name) {
                return Err(Failure::of_status(
                    400,
                    format!("unknown parameter {name:?}: use {}", known.join(", ")),
                ));
            }
            Ok((name, percent_decode_str(&value.replace('+', " ")).collect()))
        });
        pairs.collect::<Result<_, _>>().map(Self)
    }

    pub(crate) fn all(&self, name: &'static str) -> impl Iterator<Item = &[u8]> {
        self.0.iter().filter(move |(known, _)| *known == name).map(|(_, value)| &value[..])
    }

    pub(crate) fn get(&self, name: &'static str) -> Result<Option<&[u8]>, Failure> {
        let mut values = self.all(name);
        match (values.next(), values.next()) {
            (value, None) => Ok(value),
            _ => Err(Failure::of_status(400, format!("parameter {name} is given more than once"))),
        }
    }

    pub(crate) fn number<T: FromStr>(&self, name: &'static str) -> Result<Option<T>, Failure> {
        self.get(name)?.map(|value| number(name, &String::from_utf8_lossy(value))).transpose()
    }
}

/// Parses a number that is not negative.
pub(crate) fn number<T: FromStr>(name: &str, text: &str) -> Result<T, Failure> {
    let number = text.parse().ok().filter(|_| text.bytes().all(|byte| byte.is_ascii_digit()));
    number.ok_or_else(|| {
        Failure::of_status(400, format!("{name}: {text:?} is not a number in the valid range"))
    })
}
