//! Configuration from the user's side: files, environment, command line, messages and exit codes.

use std::collections::BTreeSet;
use std::process::{Command, Output};

use tests::broker_process::binary;

/// Runs `ottla` without any inherited environment variable that could be a setting.
fn ottla(args: &[&str], environment: &[(&str, &str)]) -> Output {
    let mut command = Command::new(binary());
    for (name, _) in
        std::env::vars().filter(|(name, _)| name.starts_with("KAFKA_") || name.starts_with("OTTLA_"))
    {
        command.env_remove(name);
    }
    command.args(args).envs(environment.iter().copied()).output().unwrap()
}

fn stdout(output: &Output) -> String {
    String::from_utf8(output.stdout.clone()).unwrap()
}

fn stderr(output: &Output) -> String {
    String::from_utf8(output.stderr.clone()).unwrap()
}

fn file(name: &str, text: &str) -> (tempfile::TempDir, String) {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join(name);
    std::fs::write(&path, text).unwrap();
    let path = path.to_string_lossy().into_owned();
    (dir, path)
}

/// The value and origin that `ottla config explain` shows.
fn explained(key: &str, args: &[&str], environment: &[(&str, &str)]) -> String {
    let output = ottla(&[&["config", "explain", key], args].concat(), environment);
    assert!(output.status.success(), "{}", stderr(&output));
    let text = stdout(&output);
    let line = text.lines().find(|line| line.trim_start().starts_with("value ")).unwrap();
    line.trim_start().trim_start_matches("value").trim().to_owned()
}

/// `UPDATE=1` rewrites the file.
#[test]
fn reference_file_is_up_to_date() {
    let path = tests::dir().join("../config/ottla.toml");
    let made = stdout(&ottla(&["config", "defaults"], &[]));
    if std::env::var_os("UPDATE").is_some() {
        std::fs::write(&path, &made).unwrap();
    }
    assert_eq!(std::fs::read_to_string(&path).unwrap(), made, "UPDATE=1 rewrites it");
}

#[test]
fn uncommented_reference_file_yields_the_same_values() {
    let made = stdout(&ottla(&["config", "defaults"], &[]));
    let lines = made
        .lines()
        .filter(|line| line.starts_with('#') && !line.starts_with("# ") && !line.starts_with("##"));
    let set: Vec<&str> = lines.map(|line| &line[1..]).filter(|line| !line.ends_with(" =")).collect();
    assert!(set.len() > 200, "{}", set.len());
    let (_dir, path) = file("ottla.toml", &set.join("\n"));
    let output = ottla(&["config", "check", "--config", &path], &[]);
    // Voters and listener names take effect merely by being set. All other keys behave as without the file.
    assert!(
        output.status.success() || stderr(&output).contains("controller.listener.names"),
        "{}",
        stderr(&output)
    );
    assert_eq!(stderr(&output).matches("error:").count(), usize::from(!output.status.success()));
}

/// A key that the broker's code reads must not be documented as having no effect.
#[test]
fn effective_keys_are_not_described_as_ignored() {
    let mut sources = vec![tests::dir().join("../crates")];
    let (mut declarations, mut code) = (String::new(), String::new());
    while let Some(path) = sources.pop() {
        if path.is_dir() {
            sources.extend(std::fs::read_dir(&path).unwrap().map(|entry| entry.unwrap().path()));
        } else if path.extension().is_some_and(|extension| extension == "rs") {
            let is_declaration = path.parent().unwrap().ends_with("keys");
            let is_rule = path.components().any(|part| part.as_os_str() == "config");
            let text = std::fs::read_to_string(&path).unwrap();
            match (is_declaration, is_rule) {
                (true, _) => declarations += &text,
                (false, true) => {}
                (false, false) => code += &text,
            }
        }
    }
    let asked_for = regex::Regex::new("keys::([A-Z0-9_]+)").unwrap();
    let asked_for: BTreeSet<&str> =
        asked_for.captures_iter(&code).map(|found| found.get(1).unwrap().as_str()).collect();
    let declaration = regex::Regex::new(r#"(?s)\n    ([A-Z0-9_]+) = "([^"]+)",([^;]*);"#).unwrap();
    let (mut count, mut wrong) = (0, Vec::new());
    for found in declaration.captures_iter(&declarations) {
        count += 1;
        let is_without = found[3].contains("no_effect()") || found[3].contains("not_yet()");
        if is_without && asked_for.contains(&found[1]) {
            wrong.push(found[2].to_owned());
        }
    }
    assert!(count > 300 && wrong.is_empty(), "{count}: {wrong:?}");
}

#[test]
fn each_config_source_overrides_the_previous_one() {
    let (_dir, path) = file(
        "ottla.toml",
        "[log]\nretention.ms = 1000\nsegment.bytes = 2_000_000\n\n[num]\npartitions = 2\n",
    );
    let config = ["--config", &path];
    assert_eq!(explained("log.roll.hours", &config, &[]), "168 (default)");
    assert_eq!(explained("log.retention.ms", &config, &[]), format!("1000 ({path}:2)"));
    assert_eq!(explained("num.partitions", &config, &[]), format!("2 ({path}:6)"));
    let environment = [("KAFKA_NUM_PARTITIONS", "3")];
    assert_eq!(
        explained("num.partitions", &config, &environment),
        "3 (environment variable KAFKA_NUM_PARTITIONS)"
    );
    let with_override = ["--config", &path, "--override", "num.partitions=4"];
    assert_eq!(explained("num.partitions", &with_override, &environment), "4 (--override)");
    assert_eq!(explained("log.dirs", &["--data-dir", "/x"], &[]), "/x (--data-dir)");
}

#[test]
fn a_server_properties_of_apache_kafka_is_read_as_it_is() {
    let text = "# Kafka\nprocess.roles=broker,controller\nnode.id : 7\ncontroller.quorum.voters=7@localhost:9093\n\
                listeners=PLAINTEXT://:9092,\\\n   CONTROLLER://:9093\ncontroller.listener.names=CONTROLLER\n\
                log.dirs=/tmp/kraft-combined-logs\noffsets.topic.replication.factor=1\n";
    let (_dir, path) = file("server.properties", text);
    let check = ottla(&["config", "check", "--config", &path], &[]);
    assert!(check.status.success(), "{}", stderr(&check));
    assert_eq!(explained("node.id", &["--config", &path], &[]), format!("7 ({path}:3)"));
    assert_eq!(
        explained("listeners", &["--config", &path], &[]),
        format!("PLAINTEXT://:9092,CONTROLLER://:9093 ({path}:5)")
    );
}

/// Editors and Windows save files in many encodings. That must never change a node's identity.
#[test]
fn config_file_is_read_in_any_encoding() {
    let text = "node.id=7\r\nbroker.rack=S\u{fc}d\r\nlog.dirs=/data/a\r\n";
    let utf_16: Vec<u8> =
        "\u{feff}".encode_utf16().chain(text.encode_utf16()).flat_map(u16::to_le_bytes).collect();
    let latin_1: Vec<u8> = text.chars().map(|c| u8::try_from(c).unwrap()).collect();
    for (how, bytes) in [
        ("with a mark", format!("\u{feff}{text}").into_bytes()),
        ("UTF-16", utf_16),
        ("ISO-8859-1", latin_1),
        ("CR alone", text.replace("\r\n", "\r").into_bytes()),
        ("a blank that nobody sees", text.replace('=', "\u{a0}=").into_bytes()),
    ] {
        let (_dir, path) = file("server.properties", "");
        std::fs::write(&path, bytes).unwrap();
        let value = |key| explained(key, &["--config", &path], &[]);
        assert_eq!(value("node.id"), format!("7 ({path}:1)"), "{how}");
        assert_eq!(value("broker.rack"), format!("S\u{fc}d ({path}:2)"), "{how}");
    }
    for (bytes, error_text) in [
        (&b"n\0o\0d\0e\0.\0i\0d\0=\x007\0"[..], "UTF-16"),
        (b"log.dirs=/data/\x93a\x94\n", "in another encoding"),
        (b"Node.Id=7\n", "write node.id"),
        (b"log.dirs=\"/data\"\n", "remove the quotes"),
    ] {
        let (_dir, path) = file("server.properties", "");
        std::fs::write(&path, bytes).unwrap();
        let output = ottla(&["config", "check", "--config", &path], &[]);
        assert_eq!(output.status.code(), Some(2));
        assert!(stderr(&output).contains(error_text), "{}", stderr(&output));
    }
}

#[test]
fn placeholders_of_the_file_are_resolved_and_no_others() {
    let text = "config.providers=env\n\
                config.providers.env.class=org.apache.kafka.common.config.provider.EnvVarConfigProvider\n\
                log.dirs=${env:WHERE}/logs\n";
    let (_dir, path) = file("server.properties", text);
    let config = ["--config", path.as_str()];
    assert_eq!(explained("log.dirs", &config, &[("WHERE", "/data")]), format!("/data/logs ({path}:3)"));
    let unset = ottla(&["config", "check", "--config", &path], &[]);
    assert!(stderr(&unset).contains("${env:WHERE} names a variable that is not set"), "{}", stderr(&unset));
    let variable = [("WHERE", "/data"), ("KAFKA_LOG_DIRS", "${env:WHERE}")];
    let refused = ottla(&["config", "check", "--config", &path], &variable);
    assert!(stderr(&refused).contains("is resolved in a configuration file only"), "{}", stderr(&refused));
}

#[test]
fn all_config_errors_are_reported_with_location_and_fix_and_exit_2() {
    let text = "log.segment.bytes = 5\nlog.retentoin.ms = 7\nnum.partitions = \"many\"\n";
    let (_dir, path) = file("ottla.toml", text);
    for args in [
        vec!["serve", "--config", &path],
        vec!["config", "check", "--config", &path],
        vec!["--config", &path],
    ] {
        let output = ottla(&args, &[]);
        assert_eq!(output.status.code(), Some(2), "{args:?}");
        assert_eq!(
            stderr(&output),
            format!(
                "error: {path}:1: log.segment.bytes = 5: Value must be at least 1048576\n    \
                 log.segment.bytes takes a 32-bit number of at least 1048576\n\
                 error: {path}:2: unknown key log.retentoin.ms; did you mean log.retention.ms?\n\
                 error: {path}:3: num.partitions = many: Not a number of type INT\n    \
                 num.partitions takes a 32-bit number of at least 1\n"
            )
        );
    }
}

#[test]
fn unknown_key_in_a_kafka_config_fails_only_the_check() {
    let (_dir, path) = file("server.properties", "num.partitoins=5\n");
    let output = ottla(&["config", "check", "--config", &path], &[]);
    assert_eq!(output.status.code(), Some(2));
    let error_text = format!(
        "error: {path}:1: num.partitoins is not a Kafka configuration key; did you mean num.partitions?\n"
    );
    assert_eq!(stderr(&output), error_text);
    assert_eq!(explained("num.partitions", &["--config", &path], &[]), "1 (default)");
}

#[test]
fn usage_errors_exit_2_and_help_has_examples() {
    assert_eq!(ottla(&["serve", "--nonsense"], &[]).status.code(), Some(2));
    assert_eq!(ottla(&["config", "explain", "log.retention.mss"], &[]).status.code(), Some(2));
    let help = ottla(&["--help"], &[]);
    assert!(help.status.success() && stdout(&help).contains("Examples:"));
    assert!(stdout(&ottla(&["version"], &[])).starts_with("ottla "));
    assert!(stdout(&ottla(&["completion", "bash"], &[])).contains("_ottla"));
}

#[test]
fn version_prints_the_commit() {
    let version = format!("ottla {}", env!("CARGO_PKG_VERSION"));
    // The build script of the binary's package sets the variable for this test too.
    let commit = option_env!("OTTLA_COMMIT").unwrap_or("unknown");
    assert_eq!(stdout(&ottla(&["version"], &[])), format!("{version} (commit {commit})\n"));
    // Packaging scripts parse this line.
    assert_eq!(stdout(&ottla(&["--version"], &[])), format!("{version}\n"));
}

#[test]
#[cfg_attr(feature = "portable", ignore = "needs Linux: the owner of a port")]
fn port_in_use_exits_1_and_names_its_owner() {
    // Not this process: a child of another test has its descriptors too, between fork and exec.
    let owner = tests::broker_process::BrokerProcess::start(&[]);
    let port = owner.address().port();
    let dir = tempfile::tempdir().unwrap();
    let listeners = format!("listeners=PLAINTEXT://127.0.0.1:{port}");
    let output = ottla(&["--data-dir", dir.path().to_str().unwrap(), "--override", &listeners], &[]);
    assert_eq!(output.status.code(), Some(1));
    let error_text = stderr(&output);
    assert!(error_text.contains(&format!("(pid {})", owner.pid())), "{error_text}");
    assert!(error_text.contains("--override listeners="), "{error_text}");
}

#[test]
fn a_directory_of_a_running_broker_is_refused() {
    let broker = tests::broker_process::BrokerProcess::start(&[]);
    let dir = broker.data_dir().to_str().unwrap();
    let output = ottla(&["--data-dir", dir, "--override", "listeners=PLAINTEXT://127.0.0.1:0"], &[]);
    assert_eq!(output.status.code(), Some(1));
    let error_text = stderr(&output);
    assert!(
        error_text.contains("is locked by another process") && error_text.contains("--data-dir DIR"),
        "{error_text}"
    );
}
