//! The list of routes, and their OpenAPI description.

use std::borrow::Cow;
use std::sync::LazyLock;

use bytes::Bytes;
use serde_json::{Value, json};

use crate::call::Route;
use crate::failure::Failure;
use crate::message::Response;
use crate::{jobs, metadata, produce, read};

/// Each module's routes, with its part of the OpenAPI description. The most frequent requests come first.
const MODULES: &[(&[Route], &str)] = &[
    (produce::ROUTES, produce::OPENAPI),
    (jobs::ROUTES, jobs::OPENAPI),
    (read::ROUTES, read::OPENAPI),
    (metadata::ROUTES, metadata::OPENAPI),
    (ROUTES, include_str!("openapi.json")),
];

const ROUTES: &[Route] = &[
    // Load balancers in front of Confluent's proxy check this path.
    Route::get("/", "root", |_| Box::pin(async { Ok(Response::json(200, "{}")) })),
    Route::get("/openapi.json", "openapi", |_| {
        Box::pin(async { Ok(Response::json(200, DESCRIPTION.clone())) })
    }),
];

static DESCRIPTION: LazyLock<Bytes> = LazyLock::new(|| format!("{:#}\n", describe()).into());

fn all() -> impl Iterator<Item = &'static Route> {
    MODULES.iter().flat_map(|(routes, _)| *routes)
}

/// Finds the route of a request, or returns the response that explains why there is none.
pub(crate) fn find(method: &str, segments: &[Cow<'_, str>]) -> Result<&'static Route, Response> {
    if let Some(route) = all().find(|route| route.method == method && route.matches(segments)) {
        return Ok(route);
    }
    let allowed: Vec<&str> =
        all().filter(|route| route.matches(segments)).map(|route| route.method).collect();
    let (status, message) = match segments.first().map(|first| &**first) {
        _ if !allowed.is_empty() => {
            let allowed = allowed.join(", ");
            let mut response = Failure::of_status(405, format!("this path takes only {allowed}")).response();
            response.headers.push(("allow", allowed));
            return Err(response);
        }
        Some("consumers") => (
            501,
            "consumer instances are not supported: take jobs with POST /queues/GROUP/receive, or read a partition with \
             GET /topics/TOPIC/partitions/PARTITION/records",
        ),
        Some("v3") => {
            (501, "administration is not supported here: use the ottla commands or the console's API")
        }
        _ => (404, "there is no such path; GET /openapi.json lists them"),
    };
    Err(Failure::of_status(status, message).response())
}

fn describe() -> Value {
    let mut description = json!({ "info": { "version": env!("CARGO_PKG_VERSION") } });
    for (_, part) in MODULES {
        merge(&mut description, serde_json::from_str(part).unwrap_or_default());
    }
    for route in all() {
        let responses = &mut description["paths"][route.path][route.method.to_lowercase()]["responses"];
        responses["default"] = json!({ "$ref": "#/components/responses/Failure" });
    }
    description
}

fn merge(whole: &mut Value, part: Value) {
    match part {
        Value::Object(members) if whole.is_object() => {
            members.into_iter().for_each(|(name, member)| merge(&mut whole[name], member));
        }
        other => *whole = other,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_description_has_exactly_the_routes_and_everything_that_it_refers_to() {
        let description = describe();
        for route in all() {
            let operation = &description["paths"][route.path][route.method.to_lowercase()];
            assert!(operation["summary"].is_string(), "{} {}", route.method, route.path);
        }
        let paths = description["paths"].as_object().unwrap().values();
        let methods =
            paths.flat_map(|path| path.as_object().unwrap().keys()).filter(|key| *key != "parameters");
        assert_eq!(methods.count(), all().count());
        for reference in description.to_string().split(r##""$ref":"#"##).skip(1) {
            let pointer = reference.split('"').next().unwrap();
            assert!(description.pointer(pointer).is_some(), "{pointer}");
        }
    }
}
