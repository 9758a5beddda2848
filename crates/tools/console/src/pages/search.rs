//! Searches a whole topic with a filter or SQL, and streams the result.
//!
//! ```text
//! Walk ──Message──▶ Sink ──Update──▶ a queue of one ──▶ server-sent events, or a file
//! ```
//! A search waits while its queue is full. It ends when its browser disconnects or its user's session ends.

mod delivery;
mod job;
mod matches;
mod sink;
mod sql;

use std::sync::Arc;

use axum::response::Response;
use query::{Bounds, Query};
use serde_json::json;

use super::tail::start_positions;
use crate::answer::{Failure, Page};
use crate::compute;
use crate::missing::Missing;
use crate::parameters::Parameters;
use crate::reading::{Direction, Filter, Scope, Walk, ranges};
use crate::topology::Topology;
use crate::user::User;
use job::Job;
use matches::{MatchExport, MatchList};
use sink::{Format, Sink};
use sql::{SqlExport, SqlTable};

/// Maximum number of matches or rows that are listed. An export has no limit.
const LIMIT_MAX: usize = 1000;

/// A filter or SQL search.
enum Search {
    Matches(Scope, Box<Filter>),
    Sql(Query, String),
}

/// Checks a search without running it. The response has either its `problem`, or its terminal command.
pub(crate) async fn plan(user: &User, topic: &str, query: &Parameters) -> Result<Page, Failure> {
    let topology = Topology::of(user, topic).await?;
    let partitions = topology.topics.get(topic).map(|topic| topic.partitions.len());
    let mut body =
        json!({ "topic": topic, "partitions": partitions, "limit": limit(query)?, "problem": null });
    let command = match Search::parse(user, topic, query).await {
        Ok(Search::Matches(scope, filter)) => {
            body["newest_first"] = (scope.direction() == Direction::Backward).into();
            // The search reports the partitions that are unavailable.
            let at =
                start_positions(user, &topology, topic, scope.partition(), &mut Missing::default()).await;
            body["tail"] = json!({ "topic_id": topology.id(topic).to_string(), "at": at });
            scope.command(filter.command(user.ottla_command("consume").with("-o wide")), topic)
        }
        Ok(Search::Sql(_, text)) => user.ottla_command("sql").argument(&text).into(),
        Err(failure) => {
            body["problem"] = failure.to_string().into();
            String::new()
        }
    };
    Ok(Page::new(body, command, Missing::default()))
}

/// Streams progress and results as events. With `format`, each event's `data` is the next part of the export.
pub(crate) async fn events(
    user: &Arc<User>,
    topic: &str,
    query: &Parameters,
    sql_bytes_max: usize,
) -> Result<Response, Failure> {
    let format = query.get("format").map(Format::parse).transpose()?;
    Ok(delivery::events(user, start(user, topic, query, format, sql_bytes_max).await?))
}

/// Streams the export as a file.
pub(crate) async fn file(
    user: &Arc<User>,
    topic: &str,
    query: &Parameters,
    sql_bytes_max: usize,
) -> Result<Response, Failure> {
    let name = query.get("format").unwrap_or("jsonl");
    let format = Format::parse(name)?;
    let job = start(user, topic, query, Some(format), sql_bytes_max).await?;
    Ok(delivery::file(user, job, format, &format!("{topic}.{name}")))
}

async fn start(
    user: &User,
    topic: &str,
    query: &Parameters,
    format: Option<Format>,
    sql_bytes_max: usize,
) -> Result<Job, Failure> {
    let (search, limit) = (Search::parse(user, topic, query).await?, limit(query)?);
    let topology = Topology::of(user, topic).await?;
    let (bounds, direction, sink): (Bounds, Direction, Box<dyn Sink>) = match search {
        Search::Matches(scope, filter) => {
            scope.check(&topology, topic)?;
            let (bounds, direction) = (scope.bounds().and(filter.bounds()), scope.direction());
            match format {
                Some(format) => (bounds, Direction::Forward, Box::new(MatchExport::new(*filter, format))),
                None => (bounds, direction, Box::new(MatchList::new(*filter, direction, limit))),
            }
        }
        Search::Sql(sql, _) => match format {
            Some(format) => {
                (sql.bounds(), Direction::Forward, Box::new(SqlExport::new(sql, format, sql_bytes_max)))
            }
            None => (sql.bounds(), Direction::Forward, Box::new(SqlTable::new(sql, limit, sql_bytes_max))),
        },
    };
    let mut missing = Missing::default();
    let (ranges, _) = ranges(user, &topology, topic, &bounds, &mut missing).await;
    let walk = Walk::new(user, (topic, topology.id(topic)), &ranges, direction, missing);
    Ok(Job { walk: Box::new(walk), sink })
}

fn limit(query: &Parameters) -> Result<usize, Failure> {
    Ok(query.number("limit")?.unwrap_or(LIMIT_MAX).clamp(1, LIMIT_MAX))
}

impl Search {
    async fn parse(user: &User, topic: &str, query: &Parameters) -> Result<Self, Failure> {
        let (topic, query, now_ms) = (topic.to_owned(), query.clone(), user.now());
        compute::run(move || match query.get("sql") {
            Some(text) => Self::parse_sql(text, &topic, &query, now_ms),
            None => Ok(Self::Matches(Scope::of(&query)?, Box::new(Filter::of(&query)?))),
        })
        .await?
    }

    fn parse_sql(text: &str, topic: &str, query: &Parameters, now_ms: i64) -> Result<Self, Failure> {
        let position = ["from", "partition"].into_iter().find(|name| query.get(name).is_some());
        if let Some(name) = Filter::first_parameter(query).or(position) {
            return Err(Failure::bad(format!("{name} cannot be combined with sql; use a where clause")));
        }
        let sql =
            Query::parse(text, now_ms).map_err(|error| Failure::bad(format!("invalid SQL: {error}")))?;
        if sql.topic() != topic {
            let message =
                format!("the query reads {}, but this is the topic {topic}; open the other one", sql.topic());
            return Err(Failure::bad(message));
        }
        Ok(Self::Sql(sql, text.to_owned()))
    }
}
