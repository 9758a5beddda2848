//! `--add-scram`: the initial users of a cluster, in Kafka's notation.
//!
//! ```text
//! SCRAM-SHA-512=[name=admin,password=secret]
//! SCRAM-SHA-256=[name=admin,salt="…",saltedpassword="…",iterations=8192]     both in base64
//! ```

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use protocol::records::metadata::user_scram_credential_record::UserScramCredentialRecord;
use security::scram::{ITERATIONS_MAX, ITERATIONS_MIN, ScramMechanism};

/// Returns the credential records of the requested users.
///
/// # Errors
/// Fails if a field is missing or unknown. The message never contains a password.
pub(super) fn users(requested: &[String]) -> Result<Vec<UserScramCredentialRecord>, String> {
    requested.iter().map(|user| parse(user).map_err(|reason| format!("--add-scram: {reason}"))).collect()
}

fn parse(requested: &str) -> Result<UserScramCredentialRecord, String> {
    const SYNTAX_HINT: &str = "expected 'SCRAM-SHA-512=[name=NAME,password=PASSWORD]'";
    let (mechanism, rest) = requested.trim().split_once('=').ok_or(SYNTAX_HINT)?;
    let mechanism = ScramMechanism::from_name(mechanism)
        .ok_or_else(|| format!("the mechanism {mechanism} is not supported"))?;
    let settings = rest.strip_prefix('[').and_then(|rest| rest.strip_suffix(']')).ok_or(SYNTAX_HINT)?;
    let (mut name, mut password, mut salted_password) = (None, None, None);
    let (mut salt, mut iterations) = (None, ITERATIONS_MIN);
    for setting in settings.split(',') {
        let (key, value) = setting.split_once('=').ok_or(SYNTAX_HINT)?;
        let value = value.strip_prefix('"').and_then(|value| value.strip_suffix('"')).unwrap_or(value);
        let bytes = || STANDARD.decode(value).map_err(|_| format!("{key} is not valid base64"));
        match key {
            "name" => name = Some(value),
            "password" => password = Some(value).filter(|value| !value.is_empty()),
            "salt" => salt = Some(bytes()?),
            "saltedpassword" => salted_password = Some(bytes()?),
            "iterations" => {
                iterations = value.parse().map_err(|_| "iterations is not a number".to_owned())?;
            }
            _ => {
                return Err(format!(
                    "unknown key {key}: expected name, password, salt, saltedpassword or iterations"
                ));
            }
        }
    }
    let name = name.ok_or("name is missing")?;
    if !(ITERATIONS_MIN..=ITERATIONS_MAX).contains(&iterations) {
        return Err(format!("iterations must be between {ITERATIONS_MIN} and {ITERATIONS_MAX}"));
    }
    let (salt, salted) = match (password, salted_password, salt) {
        (Some(password), _, salt) => {
            let salt = salt.unwrap_or_else(|| rand::random::<[u8; 16]>().to_vec());
            let salted = mechanism.salt_password(password, &salt, iterations);
            (salt, salted)
        }
        (None, Some(salted), Some(salt)) => (salt, salted),
        (None, Some(_), None) => return Err("saltedpassword requires salt".to_owned()),
        (None, None, _) => return Err("password is missing".to_owned()),
    };
    let keys = mechanism.keys(&salted).ok_or("the password is empty")?;
    Ok(UserScramCredentialRecord {
        name: name.into(),
        mechanism: mechanism.id(),
        salt: salt.into(),
        stored_key: keys.stored_key,
        server_key: keys.server_key,
        iterations,
        ..UserScramCredentialRecord::default()
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_password_and_its_salted_form_are_the_same_user() {
        let salt = STANDARD.encode(b"salt");
        let plain = format!("SCRAM-SHA-256=[name=alice,password=\"a=b\",salt={salt},iterations=5000]");
        let salted = STANDARD.encode(ScramMechanism::Sha256.salt_password("a=b", b"salt", 5000));
        let other =
            format!("SCRAM-SHA-256=[iterations=5000,name=alice,salt=\"{salt}\",saltedpassword={salted}]");
        let user = parse(&plain).unwrap();
        assert_eq!((&*user.name, user.mechanism, user.iterations), ("alice", 1, 5000));
        assert_eq!(parse(&other), Ok(user));
        for wrong in [
            "alice",
            "SCRAM-SHA-1=[name=a,password=secret]",
            "SCRAM-SHA-256=name=a,password=secret",
            "SCRAM-SHA-256=[password=secret]",
            "SCRAM-SHA-256=[name=a]",
            "SCRAM-SHA-256=[name=a,password=]",
            "SCRAM-SHA-256=[name=a,password=secret,iterations=1]",
            "SCRAM-SHA-256=[name=a,password=secret,more=1]",
        ] {
            assert!(!parse(wrong).unwrap_err().contains("secret"), "{wrong}");
        }
    }
}
