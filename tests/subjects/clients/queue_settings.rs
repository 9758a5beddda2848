//! Real share consumers under all of Ottla's own settings for queues.

use tests::broker_process::BrokerProcess;
use tests::subject::KEEPS_OLD_RECORDS;
use tests::tool::Tool;
use tests::wait::until;

const DELAY_MS: i64 = 8_000;
const DELIVERY_RECORDS: i64 = 5;
const SETTINGS: &str = "share.auto.offset.reset=earliest share.delivery.count.limit=3 share.partition.max.record.locks=100 \
    ottla.share.order=key ottla.share.retry.delay.ms=500 ottla.share.record.max.age.ms=3600000 \
    errors.deadletterqueue.topic.name=dlq.jobs errors.deadletterqueue.copy.record.enable=true";

#[test]
#[ignore = "tier 2: needs java"]
fn java_follows_the_settings() {
    // If a delivery arrives just after `poll` has found none, the client fetches a second one, and may return both.
    check(Tool::java_member("QueueWorker.java"), 2 * DELIVERY_RECORDS);
}

#[test]
#[ignore = "tier 2: needs python"]
fn python_follows_the_settings() {
    check(Tool::python_member("queue_worker.py"), DELIVERY_RECORDS);
}

fn check(worker: Tool, polled_max: i64) {
    let broker = BrokerProcess::start(&[KEEPS_OLD_RECORDS]);
    let ottla = |line: &str| broker.ottla(&line.split_whitespace().collect::<Vec<_>>());
    ottla("topic create jobs -n 1").succeeds();
    ottla("topic create dlq.jobs -n 1 --set errors.deadletterqueue.group.enable=true").succeeds();
    ottla(&format!("config set group:g {SETTINGS} ottla.share.delivery.delay.ms={DELAY_MS}")).succeeds();
    ottla(&format!("config set group:g ottla.share.delivery.max.records={DELIVERY_RECORDS}")).succeeds();
    ottla("produce jobs").args(["--timestamp", "2h ago"]).stdin("old\n").succeeds();
    ottla("produce jobs --key k").stdin("bad\nnext\n").succeeds();
    ottla("produce jobs").stdin("good\n".repeat(200)).succeeds();

    let output = worker.args([&broker.address().to_string(), "g", "jobs", "204"]).stdout();
    let numbers = |line: &str| {
        <[i64; 4]>::try_from(line.split(' ').map(|it| it.parse().unwrap()).collect::<Vec<_>>()).unwrap()
    };
    let deliveries: Vec<_> = output.lines().map(numbers).collect();
    assert!(
        deliveries.iter().all(|[_, _, age_ms, polled]| *age_ms >= DELAY_MS && *polled <= polled_max),
        "{output}"
    );
    let (of_key, mut others): (Vec<_>, Vec<_>) = deliveries.into_iter().partition(|[offset, ..]| *offset < 3);
    // Jobs without a key have no order. One that is read later can become due a few milliseconds earlier.
    others.sort_unstable();
    assert!(others.iter().map(|it| (it[0], it[1])).eq((3..203).map(|offset| (offset, 1))), "{output}");
    assert_eq!(of_key.iter().map(|it| (it[0], it[1])).collect::<Vec<_>>(), [(1, 1), (1, 2), (1, 3), (2, 1)]);
    assert!(of_key[1][2] - of_key[0][2] >= 500 && of_key[2][2] - of_key[1][2] >= 1_000, "{of_key:?}");
    until("both letters are written", || ottla("consume dlq.jobs").stdout() == "old\nbad\n");
}
