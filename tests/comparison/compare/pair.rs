//! A running broker paired with Apache Kafka's recording: sends the cases' requests, and either records the
//! responses or compares them.

use std::collections::BTreeMap;
use std::fmt::Debug;
use std::thread::JoinHandle;
use std::time::Duration;

use model::Uuid;
use protocol::{Message, Str};
use testkit::{Outcome, Request};
use tests::recorded::digest;

use super::broker::Broker;
use super::ledger::{Ledger, fields};
use super::side::Side;
use super::transcript::Step;

/// Limit on the polls for a state that the broker reaches asynchronously, and the pause between them.
const POLLS: (usize, Duration) = (3_000, Duration::from_millis(20));

pub(super) struct Pair {
    broker: Broker,
    actual: Side,
    placeholders: Side,
    pub(super) ledger: Ledger,
}

/// A request in flight on a dedicated connection.
pub(super) struct InFlight<R> {
    outcome: JoinHandle<Outcome<R>>,
    version: i16,
    identity: Vec<u8>,
}

impl Pair {
    pub(super) fn new(broker: Broker, ledger: Ledger) -> Self {
        let actual = Side::of_broker(broker.log_dir());
        Self { broker, actual, placeholders: Side::of_placeholders(), ledger }
    }

    /// Sends the request in every version that can encode it.
    pub(super) fn ask_all<Q: Request>(&mut self, what: &str, request: impl Fn(&Side, i16) -> Q) {
        let (mut identities, mut responses) = (Vec::new(), BTreeMap::new());
        for version in Q::VERSION_MIN..=Q::VERSION_MAX {
            identities.extend(identity(&request(&self.placeholders, version), version));
            let outcome = self.broker.ask(&request(&self.actual, version), version);
            responses.extend(fields(&outcome).map(|fields| (version, fields)));
        }
        self.ledger.enter(Step { request: title::<Q>(what, &identities), responses });
    }

    /// Sends the request in every version that Kafka 4 has removed.
    pub(super) fn ask_legacy<Q: Request>(&mut self, what: &str, request: &Q) {
        for version in Q::LEGACY_VERSION_MIN..Q::VERSION_MIN {
            self.ask(what, version, |_| request.clone()).expect("a response");
        }
    }

    /// Sends the request in one version, and compares what `view` makes of the response.
    pub(super) fn ask_for<Q: Request, V: Debug>(
        &mut self,
        what: &str,
        version: i16,
        request: &Q,
        view: impl Fn(Q::Response) -> V,
    ) {
        let viewed = Outcome::Answer(view(response(self.broker.ask(request, version)).expect("a response")));
        self.ledger.enter(step::<Q>(what, version, &identity(request, version), &viewed));
    }

    /// Sends the request in one version. Returns the response, if there is one.
    pub(super) fn ask<Q: Request>(
        &mut self,
        what: &str,
        version: i16,
        request: impl Fn(&Side) -> Q,
    ) -> Option<Q::Response> {
        let outcome = self.broker.ask(&request(&self.actual), version);
        let identity = identity(&request(&self.placeholders), version);
        self.ledger.enter(step::<Q>(what, version, &identity, &outcome));
        response(outcome)
    }

    /// Repeats the request until the response matches the recording, because brokers apply controller changes
    /// with a delay.
    pub(super) fn ask_until_alike<Q: Request>(
        &mut self,
        what: &str,
        version: i16,
        request: impl Fn(&Side) -> Q,
    ) {
        let identity = identity(&request(&self.placeholders), version);
        let request = request(&self.actual);
        for polls in 1.. {
            let step = step::<Q>(what, version, &identity, &self.broker.ask(&request, version));
            if polls == POLLS.0 || !self.ledger.is_worth_retrying(&step) {
                return self.ledger.enter(step);
            }
            std::thread::sleep(POLLS.1);
        }
    }

    /// Repeats the request until the response is `good`, and compares that response.
    pub(super) fn ask_until<Q: Request>(
        &mut self,
        what: &str,
        version: i16,
        request: impl Fn(&Side) -> Q,
        good: impl Fn(&Q::Response) -> bool,
    ) {
        let outcome = self.poll(what, version, &request(&self.actual), good);
        let identity = identity(&request(&self.placeholders), version);
        self.ledger.enter(step::<Q>(what, version, &identity, &outcome));
    }

    /// Repeats the request until the response is `good`, without comparing it.
    pub(super) fn settle<Q: Request>(
        &mut self,
        what: &str,
        version: i16,
        request: &Q,
        good: impl Fn(&Q::Response) -> bool,
    ) {
        self.poll(what, version, request, good);
        let request = title::<Q>(&format!("wait for {what}"), &identity(request, version));
        self.ledger.enter(Step { request, responses: BTreeMap::new() });
    }

    fn poll<Q: Request>(
        &mut self,
        what: &str,
        version: i16,
        request: &Q,
        good: impl Fn(&Q::Response) -> bool,
    ) -> Outcome<Q::Response> {
        let mut outcome = Outcome::NotSent;
        for _ in 0..POLLS.0 {
            outcome = self.broker.ask(request, version);
            if matches!(&outcome, Outcome::Answer(response) if good(response)) {
                return outcome;
            }
            std::thread::sleep(POLLS.1);
        }
        self.ledger.abort(&format!("timed out waiting for {what}; the last outcome was {outcome:?}"))
    }

    /// Sends a request whose response depends on a later event.
    pub(super) fn begin<Q>(&self, version: i16, request: impl Fn(&Side) -> Q) -> InFlight<Q::Response>
    where
        Q: Request + Send + 'static,
        Q::Response: Send + 'static,
    {
        let identity = identity(&request(&self.placeholders), version);
        let (mut client, request) = (self.broker.connect(), request(&self.actual));
        InFlight { outcome: std::thread::spawn(move || client.ask(&request, version)), version, identity }
    }

    /// Waits for and compares the response to a request started with `begin`.
    pub(super) fn end<Q: Request>(&mut self, what: &str, request: InFlight<Q::Response>) {
        let outcome = request.outcome.join().expect("no panic");
        self.ledger.enter(step::<Q>(what, request.version, &request.identity, &outcome));
    }

    /// Stores the ID that the broker gave a topic.
    pub(super) fn learn_topic(&mut self, name: &str, id: Uuid) {
        self.actual.learn_topic(name, id);
        self.placeholders.learn_topic(name, id);
    }

    /// Stores the ID that the broker gave a member.
    pub(super) fn learn_member(&mut self, name: &str, id: &Str) {
        self.actual.learn_member(name, id);
        self.placeholders.learn_member(name, id);
    }
}

/// Returns the bytes that identify a request: its version and, if that version can encode it, its body.
fn identity(request: &impl Message, version: i16) -> Vec<u8> {
    [&version.to_be_bytes()[..], &request.to_bytes(version).unwrap_or_default()[..]].concat()
}

fn title<Q: Request>(what: &str, identity: &[u8]) -> String {
    format!("{}: {what} #{}", Q::NAME.trim_end_matches("Request"), digest(identity))
}

fn step<Q: Request>(what: &str, version: i16, identity: &[u8], outcome: &Outcome<impl Debug>) -> Step {
    let responses = fields(outcome).map(|fields| (version, fields)).into_iter().collect();
    Step { request: title::<Q>(what, identity), responses }
}

fn response<R>(outcome: Outcome<R>) -> Option<R> {
    match outcome {
        Outcome::Answer(response) => Some(response),
        _ => None,
    }
}
