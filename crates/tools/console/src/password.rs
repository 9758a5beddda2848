//! A password submitted in a form. It never appears in a log, response or error.

use config::Secret;
use serde::{Deserialize, Deserializer};
use serde_json::value::RawValue;

#[derive(Debug)]
pub(crate) struct Password(pub(crate) Secret);

/// Implemented by hand, because serde's error for a wrong type would include the value.
impl<'de> Deserialize<'de> for Password {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let text = serde_json::from_str(Box::<RawValue>::deserialize(deserializer)?.get());
        text.map(|text| Self(Secret(text)))
            .map_err(|_| serde::de::Error::custom("the password is not a string"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn password_never_appears_in_output() {
        let password: Password = serde_json::from_str("\"hunter2\"").unwrap();
        assert_eq!((&*password.0.0, format!("{password:?}").contains("hunter2")), ("hunter2", false));
        for wrong in ["424242", "[\"hunter2\"]", "{\"a\": \"hunter2\"}"] {
            let message = serde_json::from_str::<Password>(wrong).unwrap_err().to_string();
            assert!(message.starts_with("the password is not a string"), "{message}");
        }
    }
}
