//! Sends the updates of a search as events or as a file, for as long as the user's session lasts.

use std::convert::Infallible;
use std::io;
use std::sync::{Arc, Weak};
use std::time::Duration;

use axum::body::Body;
use axum::response::Response;
use futures_util::stream::{self, Stream, StreamExt as _};
use serde_json::{Value, json};
use tokio::sync::mpsc;
use tokio::time::{sleep, timeout};

use super::job::{Chunk, Job, Outcome};
use super::sink::Format;
use crate::answer::attachment;
use crate::events::{self, event};
use crate::user::User;

/// Interval at which the session is checked while a search has nothing to report.
const SESSION_CHECK_INTERVAL: Duration = Duration::from_millis(500);
/// Time for the last line of an incomplete file to be written, before the connection is aborted.
const ABORT_DELAY: Duration = Duration::from_millis(200);

pub(super) fn events(user: &Arc<User>, job: Job) -> Response {
    let encode = |update: Value| Chunk { text: event(&update), outcome: outcome(&update) };
    let events = chunks(user, job, encode).map(|chunk| Ok::<_, Infallible>(chunk.text));
    events::respond(Body::from_stream(events))
}

/// An incomplete file ends with a line that says why. The response is then aborted, so that HTTP clients fail.
pub(super) fn file(user: &Arc<User>, job: Job, format: Format, name: &str) -> Response {
    let encode = move |mut update: Value| {
        let mut text = if let Value::String(data) = update["data"].take() { data } else { String::new() };
        let outcome = outcome(&update);
        if outcome == Outcome::Incomplete {
            write_trailer(&update, format, &mut text);
        }
        Chunk { text, outcome }
    };
    let content = chunks(user, job, encode).flat_map(|chunk| {
        let abort = stream::iter((chunk.outcome == Outcome::Incomplete).then_some(())).then(|()| async {
            sleep(ABORT_DELAY).await;
            Err(io::Error::other("the export is incomplete"))
        });
        stream::iter([Ok(chunk.text)]).chain(abort)
    });
    attachment(name, Body::from_stream(content))
}

fn outcome(update: &Value) -> Outcome {
    match update["state"].as_str() {
        Some("running") => Outcome::Running,
        Some("finished") if update["missing"] == json!([]) => Outcome::Complete,
        _ => Outcome::Incomplete,
    }
}

fn write_trailer(update: &Value, format: Format, out: &mut String) {
    let text = |value: &Value| value.as_str().unwrap_or_default().to_owned();
    let gaps = update["missing"].as_array().into_iter().flatten();
    let gaps = gaps.map(|gap| format!("{}: {}", text(&gap["what"]), text(&gap["why"])));
    let reasons: Vec<String> = update.get("error").map(text).into_iter().chain(gaps).collect();
    let message = format!("the export is incomplete: {}", reasons.join("; "));
    match format {
        Format::JsonLines => out.push_str(&format!("{}\n", json!({ "error": message }))),
        Format::Csv => query::csv::write_line([format!("error: {message}")], out),
    }
}

/// Runs the job. The last chunk is never [`Outcome::Running`], however the job ends.
fn chunks<E: Fn(Value) -> Chunk + Copy + Send + Sync + 'static>(
    user: &Arc<User>,
    job: Job,
    encode: E,
) -> impl Stream<Item = Chunk> + Send + use<E> {
    let running = Some((job.spawn(Box::new(encode)), Arc::downgrade(user)));
    stream::unfold(running, move |running| async move {
        let (mut receiver, user) = running?;
        let chunk = receive(&mut receiver, &user).await;
        let chunk = chunk.unwrap_or_else(|error| encode(json!({ "state": "failed", "error": error })));
        let running = (chunk.outcome == Outcome::Running).then_some((receiver, user));
        Some((chunk, running))
    })
}

async fn receive(receiver: &mut mpsc::Receiver<Chunk>, user: &Weak<User>) -> Result<Chunk, &'static str> {
    loop {
        let received = timeout(SESSION_CHECK_INTERVAL, receiver.recv()).await;
        if user.upgrade().is_none_or(|user| user.check().is_err()) {
            return Err("the session has ended; log in again");
        }
        if let Ok(chunk) = received {
            return chunk.ok_or("internal error: the search ended unexpectedly");
        }
    }
}
