//! Decodes a request's method, path and query.

mod parameters;
mod route;

use bytes::Bytes;
use percent_encoding::percent_decode_str;

pub(crate) use parameters::{Parameters, Prefix};
pub(crate) use route::{Route, Selector, SettingRoute, StaticRoute, SubjectRoute};

use crate::error::{Error, Quoted, code};
use crate::subject::{context_name, is_qualified};

/// Maximum size of a request's body.
pub const BODY_BYTES_MAX: usize = 4 << 20;
/// Maximum size of a request's path and query.
const TARGET_BYTES_MAX: usize = 32 << 10;

/// A request with its route and parameters decoded.
#[derive(Clone, Debug)]
pub struct Call {
    pub(crate) route: Route,
    pub(crate) parameters: Parameters,
    pub(crate) body: Bytes,
}

impl Call {
    /// Decodes the method and the target (path and query, still percent-encoded). The body is parsed only by
    /// [`read`](crate::read) or [`decide`](crate::decide), so this is cheap enough for a serving thread.
    ///
    /// # Errors
    /// The route, the method or a parameter is invalid, or the body exceeds [`BODY_BYTES_MAX`].
    pub fn parse(method: &str, target: &str, body: Bytes) -> Result<Self, Error> {
        if target.len() > TARGET_BYTES_MAX {
            return Err(Error::new(414, format!("the path and query exceed {TARGET_BYTES_MAX} bytes")));
        }
        if body.len() > BODY_BYTES_MAX {
            return Err(Error::schema_too_large(format!(
                "the body exceeds {BODY_BYTES_MAX} bytes: move types into referenced schemas"
            )));
        }
        let (path, query) = target.split_once('?').unwrap_or((target, ""));
        // Splitting comes first, because subjects often contain `%2F`.
        let decoded =
            path.trim_matches('/').split('/').map(|segment| percent_decode_str(segment).decode_utf8());
        let decoded = decoded.collect::<Result<Vec<_>, _>>().map_err(|_| {
            Error::new(code::BAD_REQUEST, format!("the path {} is not percent-encoded UTF-8", Quoted(path)))
        })?;
        let segments: Vec<&str> = decoded.iter().map(AsRef::as_ref).collect();
        let (context, segments) = match segments.as_slice() {
            ["contexts", context, rest @ ..] if !rest.is_empty() => (Some(context_name(context)), rest),
            all => (None, all),
        };
        let context = match segments {
            ["subjects", name, ..] if is_qualified(name) => Some(context_name(name)),
            _ => context,
        };
        let parameters = Parameters::parse(query, context);
        match Route::parse(method, segments, parameters.context())? {
            Some(route) => Ok(Self { route, parameters, body }),
            None => Err(Route::unknown(method, path, segments)),
        }
    }

    /// Returns whether the call may change the state, and so needs [`decide`](crate::decide).
    #[must_use]
    pub fn is_write(&self) -> bool {
        match &self.route {
            Route::Subject(_, route) => {
                matches!(
                    route,
                    SubjectRoute::Register | SubjectRoute::Delete | SubjectRoute::DeleteVersion(_)
                )
            }
            Route::Setting(_, route) => !matches!(route, SettingRoute::GetConfig | SettingRoute::GetMode),
            route => matches!(route, Route::DeleteContext(_)),
        }
    }

    /// Returns whether the response depends on the state. If not, an empty `State` will do.
    #[must_use]
    pub fn needs_state(&self) -> bool {
        !matches!(self.route, Route::Static(_))
    }

    /// Returns whether the call asks for a schema by id or GUID. A successful response to it is never outdated.
    #[must_use]
    pub fn is_lookup_by_id(&self) -> bool {
        matches!(self.route, Route::Schema { .. })
    }

    /// Returns the name of the operation, such as `register` or `get_schema`, for metrics and logs.
    #[must_use]
    pub fn name(&self) -> &'static str {
        self.route.name()
    }
}
