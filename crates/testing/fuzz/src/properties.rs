//! Configuration text: file encodings, Java properties, JAAS entries and files, and ISO 8601 durations.
//!
//! Input: a properties file. The whole text and each value are also parsed as JAAS.

use config::{decode_text, parse_duration_ms, read_properties};
use security::LoginModule;
use security::jaas::JaasFile;

pub fn run(input: &[u8]) {
    let Ok(text) = decode_text(input) else { return };
    assert!(!text.contains(['\0', '\r']));
    check_jaas(&text);
    check_jaas_quoting(&text);
    check_jaas_file(&text);
    let Ok(entries) = read_properties(&text) else { return };
    assert!(entries.len() <= text.lines().count());
    let written: String =
        entries.iter().map(|(name, value)| format!("{}={}\n", escape(name), escape(value))).collect();
    assert_eq!(read_properties(&written).unwrap(), entries);
    for (_, value) in &entries {
        check_jaas(value);
        assert!(parse_duration_ms(value).is_none_or(|ms| ms >= 0));
    }
}

/// Escapes everything but ASCII letters and digits.
fn escape(text: &str) -> String {
    let escape_unit = |unit: u16| match u8::try_from(unit) {
        Ok(byte) if byte.is_ascii_alphanumeric() => char::from(byte).to_string(),
        _ => format!("\\u{unit:04x}"),
    };
    text.encode_utf16().map(escape_unit).collect()
}

/// Checks that a leading comment changes nothing, and that a second module is rejected.
fn check_jaas(text: &str) {
    let Ok(module) = LoginModule::parse(text) else { return };
    assert_eq!(LoginModule::parse(&format!("/* a=\"b\"; */ // c;\n{text}")).unwrap(), module);
    assert!(LoginModule::parse(&format!("first required;\n{text}")).is_err());
    assert_eq!(LoginModule::parse(&module.to_config_value()).unwrap(), module);
    for (user, password) in module.users() {
        assert_eq!(module.option(&format!("user_{user}")), Some(password));
    }
}

/// Checks that a leading comment only moves an error down, and that a file's modules can be written as entries.
fn check_jaas_file(text: &str) {
    let parse = |text: &str| JaasFile::parse(text, &|name| (name == "a").then(|| "${a}\"".to_owned()));
    let commented = parse(&format!("/* A {{\n*/ // }};\n{text}"));
    match parse(text) {
        Ok(file) => {
            assert!(commented.is_ok());
            let Some(section) = file.section("KafkaServer") else { return };
            for module in ["PLAIN", "SCRAM-SHA-512", "GSSAPI"].iter().filter_map(|name| section.module(name))
            {
                assert_eq!(LoginModule::parse(&module.to_config_value()).unwrap(), module);
            }
        }
        Err(error) => {
            assert!((1..=text.lines().count()).contains(&error.line));
            let moved = commented.unwrap_err();
            assert_eq!((moved.line, moved.error), (error.line + 2, error.error));
        }
    }
}

/// Checks that any password can be quoted, and cannot add options of its own.
fn check_jaas_quoting(password: &str) {
    let quoted = password.replace('\\', "\\\\").replace('"', "\\\"").replace('\n', "\\n");
    let module = LoginModule::parse(&format!("module required user_a=\"{quoted}\";")).unwrap();
    assert_eq!(module.users().collect::<Vec<_>>(), [("a", password)]);
}
