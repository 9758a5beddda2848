//! Routes URLs to pages. `/topics` serves the page and `/api/topics` its JSON. `/topics` also serves JSON to
//! a client that accepts JSON but not HTML.

use std::sync::Arc;

use axum::Router;
use axum::body::Body;
use axum::extract::Request;
use axum::http::request::Parts;
use axum::http::{HeaderMap, HeaderValue, Method, StatusCode, header};
use axum::response::Response;
use client::Topics;
use serde::Deserialize;
use serde_json::json;
use tokio::time::timeout;
use transport::browser_guard::BrowserGuard;

use crate::answer::{Failure, Page, not_found, parse, respond};
use crate::arrival::Arrival;
use crate::ask::BROKER_TIMEOUT;
use crate::assets::{SHELL, asset};
use crate::browser::{Browser, PeerAddress};
use crate::guard::{self, protect};
use crate::host::{Host, SessionAction};
use crate::memory::{Memory, Purpose, READING_BYTES, TAIL_BYTES};
use crate::options::Options;
use crate::pages::{
    acls, brokers, charts, clients, create, groups, hot_keys, log_dirs, message, messages, mirrors, overview,
    produce, quorum, quotas, resend, reset, schemas, search, share_groups, skew, tables, tail, teams, topics,
    transactions, users,
};
use crate::parameters::{Parameters, segments};
use crate::password::Password;
use crate::reading::FetchPosition;
use crate::sessions::Sessions;
use crate::sign_on::SignOn;
use crate::user::User;
use crate::{body, changes};

const API: &str = "api";

/// The console of one broker.
#[derive(Debug)]
pub struct Console {
    options: Arc<Options>,
    guard: BrowserGuard,
    sessions: Arc<Sessions>,
    sign_on: Option<SignOn>,
    memory: Arc<Memory>,
}

impl Console {
    #[must_use]
    pub fn new(options: Options, host: Arc<dyn Host>) -> Arc<Self> {
        let (options, memory) = (Arc::new(options), Memory::new(Arc::clone(&host)));
        Arc::new(Self {
            guard: BrowserGuard::new(options.names.clone()),
            sessions: Sessions::start(Arc::clone(&options), host, Arc::clone(&memory)),
            sign_on: options.sign_on.as_ref().map(|(config, tls)| SignOn::new(config, tls.clone())),
            memory,
            options,
        })
    }

    /// Returns the router for all console URLs. Each request needs the extension [`PeerAddress`].
    pub fn router(self: Arc<Self>) -> Router {
        Router::new().fallback(move |request: Request| {
            let console = Arc::clone(&self);
            async move { console.answer(request).await }
        })
    }

    /// Returns the credentials of a session that began here, for another broker. Only the session's cookie decrypts them.
    #[must_use]
    pub fn lend_session(&self, id: &str, action: SessionAction) -> Option<Vec<u8>> {
        self.sessions.lend(id, action)
    }

    async fn answer(&self, request: Request) -> Response {
        let (parts, body) = request.into_parts();
        let (method, headers) = (&parts.method, &parts.headers);
        let https_redirect = guard::check(&self.guard, method, headers)
            .and_then(|()| arrival(&parts).https_redirect(method, &parts.uri, headers));
        let answered = match https_redirect {
            Ok(None) => Box::pin(self.route(&parts, body)).await,
            Ok(Some(address)) => Ok(redirect(&address)),
            Err(failure) => Err(failure),
        };
        let mut response = answered.unwrap_or_else(Failure::into_response);
        protect(response.headers_mut());
        response
    }

    async fn route(&self, parts: &Parts, body: Body) -> Result<Response, Failure> {
        let path = segments(parts.uri.path())?;
        let path: Vec<&str> = path.iter().map(String::as_str).collect();
        match &*path {
            ["assets", file @ ..] => {
                asset(&file.join("/"), self.options.version, &parts.headers).ok_or_else(not_found)
            }
            ["sso", step] if parts.method == Method::GET => Box::pin(self.sign_on(step, parts)).await,
            [API, path @ ..] => self.api(path, parts, body).await,
            path if wants_json(&parts.headers) || parts.method != Method::GET => {
                self.api(path, parts, body).await
            }
            _ => asset(SHELL, self.options.version, &parts.headers).ok_or_else(not_found),
        }
    }

    fn browser(&self, parts: &Parts) -> Result<Browser, Failure> {
        let no_peer = || {
            Failure::new(StatusCode::INTERNAL_SERVER_ERROR, "internal error: the client's address is missing")
        };
        let PeerAddress(peer) = *parts.extensions.get().ok_or_else(no_peer)?;
        Ok(Browser::of(peer, &parts.headers, &self.options.trusted_proxies))
    }

    async fn sign_on(&self, step: &str, parts: &Parts) -> Result<Response, Failure> {
        let query = Parameters::parse(parts.uri.query().unwrap_or_default())?;
        match (&self.sign_on, step) {
            (Some(sign_on), "start") => Ok(sign_on.start(&self.sessions, &query).await),
            (Some(sign_on), "callback") => Ok(sign_on
                .finish(&self.sessions, &parts.headers, &query, self.browser(parts)?, arrival(parts))
                .await),
            _ => Err(not_found()),
        }
    }

    async fn api(&self, path: &[&str], parts: &Parts, body: Body) -> Result<Response, Failure> {
        let (headers, browser) = (&parts.headers, self.browser(parts)?);
        match (&parts.method, path) {
            (&Method::GET, ["login"]) => {
                let methods = json!({ "password": !self.options.mechanisms.is_empty(), "signOn": self.sign_on.as_ref().map(SignOn::start_url) });
                return Ok(respond(StatusCode::OK, &methods));
            }
            (&Method::POST, ["login"]) => {
                let Login { user, password } = parse(&body::receive_login(body).await?)?;
                let cookie = self.sessions.log_in(&user, &password.0, browser, arrival(parts)).await?;
                return Ok(with_cookie(cookie));
            }
            (&Method::POST, ["logout"]) => return Ok(with_cookie(self.sessions.log_out(headers).await)),
            _ => {}
        }
        let user = self.sessions.user(headers, browser).await?;
        if self.options.is_read_only && parts.method == Method::POST {
            let message =
                "this console is read-only (ottla.console.read.only=true); use the ottla command instead";
            return Err(Failure::new(StatusCode::FORBIDDEN, message));
        }
        let query = Parameters::parse(parts.uri.query().unwrap_or_default())?;
        match parts.method {
            Method::GET => Box::pin(self.get(&user, path, &query)).await,
            Method::POST => {
                let (json, reservation) = body::receive(body, &self.memory, &user.holder()).await?;
                // The session may have ended while the body arrived.
                self.sessions.user(headers, browser).await?;
                user.request_ids.admit(headers)?;
                let changed = change(&user, path, &json).await;
                // The response can repeat the request.
                Ok(body::hold(changed.map_or_else(Failure::into_response, Page::into_response), reservation))
            }
            _ => Err(Failure::new(
                StatusCode::METHOD_NOT_ALLOWED,
                "method not allowed: use GET to read and POST to change",
            )),
        }
    }

    /// Serves a GET request within the user's share of memory.
    async fn get(&self, user: &Arc<User>, path: &[&str], query: &Parameters) -> Result<Response, Failure> {
        let holder = user.holder();
        let reservation = match self.cost(path, query) {
            Some((purpose, bytes)) => Some((purpose, self.memory.reserve(&holder, purpose, bytes).await?)),
            None => None,
        };
        let response = match Box::pin(self.stream(user, path, query)).await {
            Some(response) => response?,
            None => {
                let mut page = self.show(user, path, query).await?;
                page.body["is_subject_to_acls"] = user.is_subject_to_acls().into();
                page.into_response()
            }
        };
        // Only a stream continues to work while it is sent.
        if let Some((_, reservation)) = reservation.filter(|(purpose, _)| *purpose != Purpose::Request) {
            return Ok(body::hold(response, reservation));
        }
        Ok(match body::large_response_bytes(&response) {
            Some(bytes) => body::hold(response, self.memory.try_reserve(&holder, Purpose::Request, bytes)?),
            None => response,
        })
    }

    /// Returns the memory that a GET request needs, if it reads records.
    fn cost(&self, path: &[&str], query: &Parameters) -> Option<(Purpose, usize)> {
        let search_bytes = READING_BYTES + query.get("sql").map_or(0, |_| self.memory.sql_bytes_max());
        Some(match path {
            ["topics", _, "tail"] => (Purpose::Tail, TAIL_BYTES),
            ["topics", _, "search"] if query.get("format").is_none() => (Purpose::Search, search_bytes),
            ["topics", _, "search" | "export"] => (Purpose::Export, search_bytes),
            ["topics", _, "messages" | "keys", ..] => (Purpose::Request, READING_BYTES),
            _ => return None,
        })
    }

    /// Serves the URLs whose responses are not one JSON object. Returns `None` for any other.
    async fn stream(
        &self,
        user: &Arc<User>,
        path: &[&str],
        query: &Parameters,
    ) -> Option<Result<Response, Failure>> {
        let sql_bytes_max = self.memory.sql_bytes_max();
        Some(match path {
            ["topics", topic, "tail"] => tail::follow(user, topic, query).await,
            ["topics", topic, "search"] => search::events(user, topic, query, sql_bytes_max).await,
            ["topics", topic, "export"] => search::file(user, topic, query, sql_bytes_max).await,
            ["topics", topic, "messages", partition, offset, part] => {
                match position(topic, partition, offset) {
                    Ok(position) => message::download(user, position, part).await,
                    Err(failure) => Err(failure),
                }
            }
            _ => return None,
        })
    }

    async fn show(&self, user: &Arc<User>, path: &[&str], query: &Parameters) -> Result<Page, Failure> {
        match path {
            [] => overview::page(user).await,
            ["session"] => Ok(self.session(user).await),
            ["brokers"] => brokers::page(user).await,
            ["brokers", id] => brokers::broker(user, number(id)?).await,
            ["history"] => charts::brokers(user, None, query).await,
            ["brokers", id, "history"] => charts::brokers(user, Some(number(id)?), query).await,
            ["topics", topic, "history"] => charts::topic(user, topic, query).await,
            ["topics", topic, "charts"] => skew::page(user, topic).await,
            ["topics", topic, "keys"] => hot_keys::page(user, topic).await,
            ["topics"] => topics::page(user).await,
            ["topics", topic] => topics::topic(user, topic).await,
            ["topics", topic, "produce"] => topics::produce(user, topic).await,
            ["topics", topic, "messages"] => messages::page(user, topic, query).await,
            ["topics", topic, "messages", partition, offset] => {
                message::page(user, position(topic, partition, offset)?).await
            }
            ["topics", topic, "search", "plan"] => search::plan(user, topic, query).await,
            ["topics", topic, "groups"] => topics::topic_groups(user, topic).await,
            ["topics", topic, "configs"] => topics::topic_configs(user, topic).await,
            ["topics", topic, "manage"] => changes::manage_page(user, topic).await,
            ["deleted-topics"] => changes::deleted_topics_page(user).await,
            ["moves"] => changes::moves_page(user).await,
            ["topics", topic, "schemas"] => schemas::of_topic(user, topic).await,
            ["schemas"] => schemas::page(user, query).await,
            ["schemas", subject] => schemas::subject(user, subject, query).await,
            ["schema-ids", id] => schemas::by_id(user, id, query).await,
            ["groups"] => groups::page(user).await,
            ["groups", group] => groups::group(user, group).await,
            ["share-groups"] => share_groups::page(user).await,
            ["share-groups", group] => share_groups::failed_jobs(user, group).await,
            ["tables"] => tables::page(user).await,
            ["mirrors"] => mirrors::page(user).await,
            ["clients"] => clients::page(user, None).await,
            ["topics", topic, "clients"] => clients::page(user, Some(topic)).await,
            ["transactions"] => transactions::page(user).await,
            ["acls"] => acls::page(user).await,
            ["teams"] => teams::page(user).await,
            ["users"] => users::page(user).await,
            ["log-dirs"] => log_dirs::page(user).await,
            ["quorum"] => quorum::page(user).await,
            _ => Err(not_found()),
        }
    }

    /// Returns the current user, the cluster's id, and the broker's version and address.
    async fn session(&self, user: &User) -> Page {
        let metadata = timeout(BROKER_TIMEOUT, user.cluster.metadata(Topics::None)).await;
        let cluster_id = metadata.ok().and_then(|metadata| metadata.ok()?.cluster_id);
        let body = json!({
            "cluster_id": cluster_id.as_deref(),
            "user": user.name,
            "readOnly": self.options.is_read_only,
            "version": self.options.version,
            "broker": self.options.advertised,
        });
        Page::new(body, "", crate::missing::Missing::default())
    }
}

async fn change(user: &User, path: &[&str], body: &[u8]) -> Result<Page, Failure> {
    match path {
        ["topics"] => create::create(user, &parse(body)?).await,
        ["topics", topic, "messages"] => produce::produce(user, topic, &parse(body)?).await,
        ["topics", topic, "messages", partition, offset, "resend", "preview"] => {
            resend::preview(user, position(topic, partition, offset)?, &parse(body)?).await
        }
        ["topics", topic, "messages", partition, offset, "resend"] => {
            resend::apply(user, position(topic, partition, offset)?, &parse(body)?).await
        }
        ["groups", group, "reset", "preview"] => reset::preview(user, group, &parse(body)?).await,
        ["groups", group, "reset"] => reset::apply(user, group, parse(body)?).await,
        ["schema-compatibility"] => schemas::set_level(user, &parse(body)?).await,
        ["schema-compatibility", "preview"] => Ok(schemas::preview_level(user, &parse(body)?)),
        ["acls"] => acls::create(user, parse(body)?).await,
        ["acls", "preview"] => acls::preview_creation(user, parse(body)?).await,
        ["acls", "delete"] => acls::delete(user, parse(body)?).await,
        ["acls", "delete", "preview"] => acls::preview_deletion(user, parse(body)?).await,
        ["users"] => users::set_password(user, users::PasswordVerb::Create, parse(body)?).await,
        ["users", "preview"] => {
            users::preview_password(user, users::PasswordVerb::Create, parse(body)?).await
        }
        ["passwords"] => users::set_password(user, users::PasswordVerb::Change, parse(body)?).await,
        ["passwords", "preview"] => {
            users::preview_password(user, users::PasswordVerb::Change, parse(body)?).await
        }
        ["users", name, "delete"] => users::delete(user, name).await,
        ["users", name, "delete", "preview"] => users::preview_deletion(user, name).await,
        ["quotas"] => quotas::alter(user, &parse(body)?).await,
        ["quotas", "preview"] => quotas::preview(user, &parse(body)?).await,
        _ => changes::route(user, path, body).await,
    }
}

#[derive(Deserialize)]
struct Login {
    user: String,
    password: Password,
}

fn arrival(parts: &Parts) -> Arrival {
    let arrival: Arrival = parts.extensions.get().copied().unwrap_or_default();
    arrival.behind_proxy(&parts.headers)
}

fn redirect(address: &str) -> Response {
    let mut response = respond(StatusCode::PERMANENT_REDIRECT, &json!({ "moved": address }));
    if let Ok(address) = HeaderValue::from_str(address) {
        response.headers_mut().insert(header::LOCATION, address);
    }
    response
}

fn with_cookie(cookie: HeaderValue) -> Response {
    let mut response = respond(StatusCode::OK, &json!({}));
    response.headers_mut().insert(header::SET_COOKIE, cookie);
    response
}

fn number<T: std::str::FromStr>(text: &str) -> Result<T, Failure> {
    text.parse().map_err(|_| Failure::bad(format!("{text:?} is not a number in the valid range")))
}

fn position(topic: &str, partition: &str, offset: &str) -> Result<FetchPosition, Failure> {
    Ok(FetchPosition { topic: topic.to_owned(), partition: number(partition)?, offset: number(offset)? })
}

fn wants_json(headers: &HeaderMap) -> bool {
    let accepted =
        headers.get(header::ACCEPT).and_then(|accepted| accepted.to_str().ok()).unwrap_or_default();
    accepted.contains("application/json") && !accepted.contains("text/html")
}
