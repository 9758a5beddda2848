//! The commands say whether a setting is in effect.

use tests::broker_process::{BrokerProcess, binary};
use tests::tool::{Finished, Tool};
use tests::wait;

fn ottla(broker: &BrokerProcess, line: &str) -> Finished {
    broker.ottla(&line.split(' ').collect::<Vec<_>>()).run()
}

#[test]
fn own_keys_have_a_value_before_they_are_set() {
    let broker = BrokerProcess::start(&[]);
    broker.connect().create_topic("orders", 1);
    let value = |line: &str| {
        let found = ottla(&broker, &format!("config get {line} -o json"));
        let items: serde_json::Value =
            serde_json::from_str(&found.stdout).unwrap_or_else(|_| panic!("{found}"));
        format!("{} {}", items["items"][0]["value"], items["items"][0]["source"])
    };
    assert_eq!(value("group:g ottla.share.retry.delay.ms"), r#""0" "default""#);
    assert_eq!(value("topic:orders ottla.erase.last.tombstone"), r#""false" "default""#);
    ottla(&broker, "config set topic:orders ottla.erase.last.tombstone=true");
    wait::until("the topic has its own value", || {
        value("topic:orders ottla.erase.last.tombstone") == r#""true" "topic""#
    });
}

#[test]
fn the_doctor_lists_settings_that_are_not_in_effect() {
    let broker = BrokerProcess::start(&[]);
    ottla(&broker, "config set brokers num.recovery.threads.per.data.dir=3");
    for (key, warning) in
        [("bogus.key", "not a key"), ("listener.name.PLAINTEXT.max.connections", "lower case")]
    {
        let set = ottla(&broker, &format!("config set brokers {key}=100"));
        assert!(set.stderr.contains(warning), "{set}");
        wait::until(key, || ottla(&broker, "doctor").stdout.contains(key));
    }
    let pending = "still uses the old value of num.recovery.threads.per.data.dir";
    assert!(ottla(&broker, "doctor").stdout.contains(pending));

    let broker = broker.stop_and_restart();
    wait::until("the doctor has the broker's findings", || {
        ottla(&broker, "doctor").stdout.contains("bogus.key")
    });
    assert!(!ottla(&broker, "doctor").stdout.contains(pending));
}

#[test]
fn config_check_names_the_keys_without_effect() {
    let checked =
        Tool::new(binary()).args(["config", "check", "--override", "compression.lz4.level=3"]).run();
    assert!(checked.stderr.contains("no effect in Ottla: compression.lz4.level"), "{checked}");
}
