use super::*;

fn problems(pairs: &[(&str, &str)]) -> String {
    Config::from_pairs(pairs).unwrap_err().to_string()
}

#[test]
fn every_default_is_a_valid_value() {
    for key in keys::broker_keys().chain(keys::topic_keys()) {
        if let Some(default) = key.default {
            assert!(Value::parse(key, default).is_ok(), "{}: {default}", key.name);
        }
    }
}

#[test]
fn nan_is_refused_for_every_double() {
    let doubles: Vec<_> =
        keys::broker_keys().chain(keys::topic_keys()).filter(|key| key.kind == key::Kind::Double).collect();
    assert!(doubles.iter().any(|key| key.name == keys::topic::MIN_CLEANABLE_DIRTY_RATIO));
    for key in doubles {
        for text in ["NaN", "-nan"] {
            assert_eq!(
                Value::parse(key, text).unwrap_err().reason,
                "Not a number of type DOUBLE",
                "{}",
                key.name
            );
        }
    }
}

#[test]
fn an_oversized_default_replication_factor_does_not_become_a_small_one() {
    for (text, factor) in [("3", 3), ("65537", i16::MAX), ("-65535", i16::MIN)] {
        let config = Config::from_pairs(&[("default.replication.factor", text)]).unwrap();
        assert_eq!(config.default_replication_factor(), Some(factor));
    }
}

#[test]
fn invalid_settings_of_the_remote_metadata_topic_are_refused() {
    let tiered = [("remote.log.storage.system.enable", "true"), ("ottla.remote.storage", "file:///remote")];
    for (name, text) in [("num.partitions", "5O"), ("replication.factor", "40000"), ("min.isr", "0")] {
        let key = format!("rlmm.config.remote.log.metadata.topic.{name}");
        assert!(problems(&[tiered[0], tiered[1], (key.as_str(), text)]).contains(&format!("{key} = {text}")));
        assert!(Config::from_pairs(&[tiered[0], tiered[1], (key.as_str(), "2")]).is_ok());
        assert!(Config::from_pairs(&[(key.as_str(), text)]).is_ok(), "unused without tiered storage");
    }
}

#[test]
fn no_key_is_declared_twice() {
    let mut names: Vec<_> = keys::broker_keys().map(|key| key.name).collect();
    names.sort_unstable();
    let count = names.len();
    names.dedup();
    assert_eq!(names.len(), count);
}

#[test]
fn a_single_node_needs_no_configuration() {
    let config = Config::load(&Sources::default()).unwrap();
    assert_eq!(config.node_id(), 1);
    assert!(config.has_role("broker") && config.has_role("controller"));
    let listeners: Vec<_> = config.advertised_listeners().iter().map(ToString::to_string).collect();
    assert_eq!(listeners, ["PLAINTEXT://localhost:9092"]);
    assert_eq!(config.log_dirs(), [PathBuf::from("ottla-data")]);
    assert_eq!(config.get_long(&keys::LOG_FLUSH_INTERVAL_MESSAGES.to_static()), 1);
    assert_eq!(config.origin(keys::LISTENERS), &Origin::Default);
}

#[test]
fn all_errors_are_reported_together() {
    let report =
        problems(&[("log.segment.bytes", "5"), ("num.partitions", "many"), ("log.retentoin.ms", "1")]);
    assert_eq!(
        report,
        "error: --override: log.segment.bytes = 5: Value must be at least 1048576\n    \
         log.segment.bytes takes a 32-bit number of at least 1048576\n\
         error: --override: num.partitions = many: Not a number of type INT\n    \
         num.partitions takes a 32-bit number of at least 1\n\
         error: --override: unknown key log.retentoin.ms; did you mean log.retention.ms?"
    );
}

#[test]
fn combinations_that_cannot_work_are_refused() {
    for (pairs, reason) in [
        (&[("advertised.listeners", "OTHER://h:1")][..], "No security protocol defined for listener OTHER"),
        (&[("advertised.listeners", "SSL://h:1")][..], "SSL is not among listeners"),
        (&[("controller.quorum.voters", "2@h:1")][..], "does not contain this node, node.id = 1"),
        (&[("controller.listener.names", "CONTROLLER")][..], "CONTROLLER is not among listeners"),
        (&[("process.roles", "broker")][..], "needs a controller"),
        (&[("broker.id", "2"), ("node.id", "3")][..], "differs from node.id = 3"),
        (&[("listeners", "PLAINTEXT://0.0.0.0:1")][..], "add advertised.listeners = PLAINTEXT://HOST:1"),
        (&[("listeners", "PLAINTEXT://[::]:1")][..], "or write PLAINTEXT://:1"),
        (&[("listeners", "SSL://:1")][..], "uses TLS but has no certificate"),
        (
            &[("authorizer.class.name", "a.b.C")][..],
            "use org.apache.kafka.metadata.authorizer.StandardAuthorizer, or remove it",
        ),
        (&[("replica.selector.class", "a.b.C")][..], "custom Java classes cannot be loaded"),
        (&[("process.roles", "controller")][..], "a controller without a controller listener"),
        (
            &[("controller.quorum.bootstrap.servers", "a:1,b:1")][..],
            "the other controllers cannot reach this one",
        ),
        (&[("listeners", "PLAINTEXT://:1,PLAINTEXT://:2")][..], "has the name of another listener"),
        (
            &[("log.retention.hours", "0")][..],
            "log.retention.hours = 0 (--override): log.retention.ms must be unlimited (-1) or, greater",
        ),
        (&[("create.topic.policy.class.name", "a.B")][..], "topics are then created without a policy check"),
        (&[("alter.config.policy.class.name", "a.B")][..], "custom Java classes cannot be loaded"),
        (&[("log.dirs", "${env:DIR}")][..], "is resolved in a configuration file only"),
        (&[("log.dirs", "\"/data\"")][..], "remove the quotes"),
    ] {
        let report = problems(pairs);
        assert!(report.contains(reason), "{pairs:?}: {report}");
    }
}
