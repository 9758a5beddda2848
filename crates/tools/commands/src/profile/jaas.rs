//! Rewrites the options of a `sasl.jaas.config` value.

use security::LoginModule;

pub(super) const KEY: &str = "sasl.jaas.config";

/// Formats the module with `map(name, value)` as each option's value, and without comments. Returns `None` if `text` is invalid.
pub(super) fn map_options(text: &str, map: &dyn Fn(&str, &str) -> String) -> Option<String> {
    let module = LoginModule::parse(text).ok()?;
    let option = |(name, value): (&str, &str)| {
        let is_word = name.chars().all(|c| c.is_ascii_alphanumeric() || matches!(c, '.' | '_'));
        format!(" {}={}", if is_word { name.to_owned() } else { quote(name) }, quote(&map(name, value)))
    };
    Some(format!("{} required{};", module.class(), module.options().map(option).collect::<String>()))
}

fn quote(text: &str) -> String {
    let escaped = text.replace('\\', "\\\\").replace('"', "\\\"").replace('\n', "\\n").replace('\r', "\\r");
    format!("\"{escaped}\"")
}
