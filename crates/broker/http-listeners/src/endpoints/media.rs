//! The media types of requests and responses.

use hyper::header::{self, HeaderMap};
use node::http::ANY_BUT_FORMS;

/// The media types that a web page can send to another site without asking it first.
const FORM_TYPES: [&str; 3] = ["application/x-www-form-urlencoded", "multipart/form-data", "text/plain"];

/// Returns the `Content-Type` without its parameters.
pub(super) fn content_type(headers: &HeaderMap) -> Option<&str> {
    headers.get(header::CONTENT_TYPE).map(|value| essence(value.to_str().unwrap_or_default()))
}

/// Returns whether a body's `Content-Type` is one of `accepted`, whatever its parameters. It may be absent.
pub(super) fn is_accepted(accepted: &[&str], headers: &HeaderMap) -> bool {
    content_type(headers).is_none_or(|given| {
        let is_among = |types: &[&str]| types.iter().any(|known| known.eq_ignore_ascii_case(given));
        is_among(accepted) || accepted.contains(&ANY_BUT_FORMS) && !given.is_empty() && !is_among(&FORM_TYPES)
    })
}

/// Returns the offered type that `Accept` names with the highest quality.
pub(super) fn negotiate(offered: &[&'static str], headers: &HeaderMap) -> Option<&'static str> {
    let mut best = (None, 0.0);
    let values = headers.get_all(header::ACCEPT).into_iter().filter_map(|value| value.to_str().ok());
    for range in values.flat_map(|value| value.split(',')) {
        let Some(known) = offered.iter().find(|known| known.eq_ignore_ascii_case(essence(range))) else {
            continue;
        };
        let quality = range.split(';').find_map(|parameter| parameter.trim().strip_prefix("q="));
        let quality = quality.map_or(1.0, |text| text.parse::<f32>().unwrap_or(0.0));
        if quality > best.1 {
            best = (Some(*known), quality);
        }
    }
    best.0
}

/// Strips the parameters from a media type.
fn essence(media_type: &str) -> &str {
    media_type.split(';').next().unwrap_or_default().trim()
}

#[cfg(test)]
mod tests {
    use super::*;

    const TYPES: [&str; 2] = ["application/vnd.a+json", "application/json"];

    fn headers(name: header::HeaderName, value: &str) -> HeaderMap {
        HeaderMap::from_iter([(name, value.parse().unwrap())])
    }

    #[test]
    fn parameters_and_case_of_a_content_type_are_ignored() {
        let accepts = |value| is_accepted(&TYPES, &headers(header::CONTENT_TYPE, value));
        assert!(accepts("Application/JSON ; charset=utf-8") && is_accepted(&TYPES, &HeaderMap::new()));
        assert!(!accepts("text/plain; application/json") && !accepts("application/jsonp") && !accepts(""));
    }

    #[test]
    fn the_types_of_forms_are_never_accepted() {
        let accepts = |value| is_accepted(&[ANY_BUT_FORMS], &headers(header::CONTENT_TYPE, value));
        assert!(accepts("application/xml") && accepts("text/csv"));
        assert!(!accepts("Text/Plain ;application/json") && !accepts("multipart/form-data; boundary=a"));
    }

    #[test]
    fn the_response_has_the_preferred_type_and_is_never_html() {
        for (accept, expected) in [
            ("application/json", 1),
            ("application/json; q=0.5, application/vnd.a+json", 0),
            ("application/vnd.a+json;q=0.1,application/json;q=0.2", 1),
            ("application/json;q=0", 0),
            ("*/*", 0),
            ("text/html", 0),
        ] {
            let negotiated = negotiate(&TYPES, &headers(header::ACCEPT, accept));
            assert_eq!(negotiated.unwrap_or(TYPES[0]), TYPES[expected], "{accept}");
        }
    }
}
