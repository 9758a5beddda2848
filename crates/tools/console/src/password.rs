//! A password submitted in a form. It never appears in a log, response or error.

use config::Secret;
use serde::{Deserialize, Deserializer};
use serde_json::Value;

#[derive(Debug)]
pub(crate) struct Password(pub(crate) Secret);

/// Implemented by hand, because serde's error for a wrong type would include the value.
impl<'de> Deserialize<'de> for Password {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        match Value::deserialize(deserializer)? {
            Value::String(text) => Ok(Self(Secret(text))),
            _ => Err(serde::de::Error::custom("the password is not a string")),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn nothing_that_is_said_of_a_password_has_it() {
        let password: Password = serde_json::from_str("\"hunter2\"").unwrap();
        assert_eq!((&*password.0.0, format!("{password:?}").contains("hunter2")), ("hunter2", false));
        for wrong in ["424242", "[\"hunter2\"]", "{\"a\": \"hunter2\"}"] {
            let said = serde_json::from_str::<Password>(wrong).unwrap_err().to_string();
            assert!(said.starts_with("the password is not a string"), "{said}");
        }
    }
}
