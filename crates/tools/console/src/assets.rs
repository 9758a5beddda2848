//! Static assets, embedded in the binary and served unchanged.

use axum::body::Body;
use axum::http::{HeaderMap, HeaderValue, StatusCode, header};
use axum::response::Response;

const HTML: &str = "text/html; charset=utf-8";
const CSS: &str = "text/css; charset=utf-8";
const SCRIPT: &str = "text/javascript; charset=utf-8";
const SVG: &str = "image/svg+xml";

macro_rules! assets {
    ($($path:literal: $kind:ident,)*) => {
        /// Path below `/assets/`, content type, and content.
        const ASSETS: &[(&str, &str, &str)] = &[$(($path, $kind, include_str!(concat!("web/", $path))),)*];
    };
}

assets! {
    "index.html": HTML,
    "style.css": CSS,
    "styles/changes.css": CSS,
    "styles/charts.css": CSS,
    "icon.svg": SVG,
    "app.js": SCRIPT,
    "api.js": SCRIPT,
    "change.js": SCRIPT,
    "chart.js": SCRIPT,
    "dom.js": SCRIPT,
    "findings.js": SCRIPT,
    "format.js": SCRIPT,
    "retention.js": SCRIPT,
    "history.js": SCRIPT,
    "login.js": SCRIPT,
    "parts.js": SCRIPT,
    "plot.js": SCRIPT,
    "submission.js": SCRIPT,
    "changes/dialog.js": SCRIPT,
    "changes/groups.js": SCRIPT,
    "changes/moves.js": SCRIPT,
    "changes/nodes.js": SCRIPT,
    "changes/settings.js": SCRIPT,
    "changes/topic.js": SCRIPT,
    "changes/undelete.js": SCRIPT,
    "clipboard.js": SCRIPT,
    "events.js": SCRIPT,
    "styles/messages.css": CSS,
    "messages/columns.js": SCRIPT,
    "messages/details.js": SCRIPT,
    "messages/encodings.js": SCRIPT,
    "messages/export.js": SCRIPT,
    "messages/fields.js": SCRIPT,
    "messages/form.js": SCRIPT,
    "messages/json.js": SCRIPT,
    "messages/list.js": SCRIPT,
    "messages/live.js": SCRIPT,
    "messages/paged.js": SCRIPT,
    "messages/progress.js": SCRIPT,
    "messages/resend.js": SCRIPT,
    "messages/results.js": SCRIPT,
    "pages/access.js": SCRIPT,
    "pages/allow.js": SCRIPT,
    "pages/brokers.js": SCRIPT,
    "pages/charts.js": SCRIPT,
    "pages/clients.js": SCRIPT,
    "pages/groups.js": SCRIPT,
    "pages/limits.js": SCRIPT,
    "pages/messages.js": SCRIPT,
    "pages/overview.js": SCRIPT,
    "pages/produce.js": SCRIPT,
    "pages/reset.js": SCRIPT,
    "pages/schemas.js": SCRIPT,
    "pages/share.js": SCRIPT,
    "pages/tables.js": SCRIPT,
    "pages/teams.js": SCRIPT,
    "pages/topics.js": SCRIPT,
    "pages/transactions.js": SCRIPT,
    "pages/mirrors.js": SCRIPT,
}

/// The only HTML file. Its scripts render the page that the URL names.
pub(crate) const SHELL: &str = "index.html";

/// Serves an asset, or returns `None` if it does not exist. Responds with 304 if the browser's ETag matches.
pub(crate) fn asset(path: &str, version: &str, headers: &HeaderMap) -> Option<Response> {
    let (_, kind, content) = ASSETS.iter().find(|(known, ..)| *known == path)?;
    let tag = format!("\"{version}-{:x}\"", checksum(content));
    let is_known = headers.get(header::IF_NONE_MATCH).is_some_and(|known| known.as_bytes() == tag.as_bytes());
    let mut response = Response::new(if is_known { Body::empty() } else { Body::from(*content) });
    if is_known {
        *response.status_mut() = StatusCode::NOT_MODIFIED;
    }
    let headers = response.headers_mut();
    headers.insert(header::CONTENT_TYPE, HeaderValue::from_static(kind));
    // Revalidate on every use, so that an upgraded broker's pages take effect.
    headers.insert(header::CACHE_CONTROL, HeaderValue::from_static("no-cache"));
    if let Ok(tag) = HeaderValue::from_str(&tag) {
        headers.insert(header::ETAG, tag);
    }
    Some(response)
}

/// Computes FNV-1a, which distinguishes versions of a file but is not cryptographic.
fn checksum(content: &str) -> u64 {
    content
        .bytes()
        .fold(0xcbf2_9ce4_8422_2325, |sum, byte| (sum ^ u64::from(byte)).wrapping_mul(0x0100_0000_01b3))
}

#[cfg(test)]
mod tests {
    use super::*;

    const BYTES_MAX: usize = 300 * 1024;

    #[test]
    fn the_pages_are_small_and_load_nothing_from_elsewhere() {
        let bytes: usize = ASSETS.iter().map(|(_, _, content)| content.len()).sum();
        assert!(bytes < BYTES_MAX, "{bytes} bytes");
        for (path, _, content) in ASSETS {
            let content = content.replace("http://www.w3.org/", "");
            for foreign in [
                "http://",
                "https://",
                "innerHTML",
                "outerHTML",
                "insertAdjacentHTML",
                "document.write",
                "eval(",
            ] {
                assert!(!content.contains(foreign), "{path} has {foreign}");
            }
        }
    }

    #[test]
    fn every_file_that_a_script_imports_is_served() {
        for (path, kind, content) in ASSETS.iter().filter(|(_, kind, _)| *kind == SCRIPT) {
            for line in content.lines().filter(|line| line.starts_with("import ")) {
                let file = line.rsplit('\'').nth(1).unwrap_or_else(|| panic!("{path}: {line}"));
                let file = file.strip_prefix("/assets/").unwrap_or_else(|| panic!("{path}: {line}"));
                assert!(ASSETS.iter().any(|(known, ..)| *known == file), "{path}: {line} ({kind})");
            }
        }
    }

    #[test]
    fn a_browser_that_has_a_file_is_not_sent_it_again() {
        let first = asset(SHELL, "1", &HeaderMap::new()).unwrap();
        let tag = first.headers()[header::ETAG].clone();
        let again = asset(SHELL, "1", &HeaderMap::from_iter([(header::IF_NONE_MATCH, tag)])).unwrap();
        assert_eq!((first.status(), again.status()), (StatusCode::OK, StatusCode::NOT_MODIFIED));
        assert!(asset("../Cargo.toml", "1", &HeaderMap::new()).is_none());
    }
}
