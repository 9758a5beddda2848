//! SCRAM credentials.

use protocol::messages::alter_user_scram_credentials::{
    AlterUserScramCredentialsRequest, ScramCredentialDeletion, ScramCredentialUpsertion,
};
use protocol::messages::describe_user_scram_credentials::{DescribeUserScramCredentialsRequest, UserName};
use security::scram::ScramMechanism;

use super::Admin;
use crate::throwable::{Throwable, check};

/// A new password and its iteration count.
#[derive(Clone, Debug)]
pub(crate) struct NewPassword {
    pub(crate) mechanism: ScramMechanism,
    pub(crate) iterations: i32,
    pub(crate) password: String,
}

const SALT_BYTES: usize = 24;

/// The mechanism and iteration count of each of a user's credentials.
pub(crate) type Passwords = Vec<(String, i32)>;

impl Admin {
    /// Describes the credentials of `users`, or of all users if it is empty. Users without any are omitted.
    pub(crate) async fn passwords(
        &self,
        users: &[String],
    ) -> Result<Vec<(String, Result<Passwords, Throwable>)>, Throwable> {
        let name = |user: &String| UserName { name: user.as_str().into(), ..Default::default() };
        let users = (!users.is_empty()).then(|| users.iter().map(name).collect());
        let request = DescribeUserScramCredentialsRequest { users, ..Default::default() };
        let response = self.ask(&request).await?;
        check(response.error_code, response.error_message.as_deref())?;
        let mut passwords = Vec::new();
        for result in response.results {
            let infos = result.credential_infos.iter().map(|info| {
                let mechanism =
                    ScramMechanism::from_id(info.mechanism).map_or("UNKNOWN", ScramMechanism::name);
                (mechanism.to_owned(), info.iterations)
            });
            match check(result.error_code, result.error_message.as_deref()) {
                Err(error) if error.is("ResourceNotFoundException") => {}
                checked => passwords.push((result.user.to_string(), checked.map(|()| infos.collect()))),
            }
        }
        Ok(passwords)
    }

    /// Sets a user's passwords and removes those of the `removed` mechanisms. The broker never sees a
    /// plaintext password.
    pub(crate) async fn alter_passwords(
        &self,
        user: &str,
        new: &[NewPassword],
        removed: &[ScramMechanism],
    ) -> Result<(), Throwable> {
        let upsertion = |new: &NewPassword| {
            let salt: [u8; SALT_BYTES] = rand::random();
            ScramCredentialUpsertion {
                name: user.into(),
                mechanism: new.mechanism.id(),
                iterations: new.iterations,
                salt: salt.to_vec().into(),
                salted_password: new.mechanism.salt_password(&new.password, &salt, new.iterations).into(),
                ..Default::default()
            }
        };
        let deletion = |mechanism: &ScramMechanism| ScramCredentialDeletion {
            name: user.into(),
            mechanism: mechanism.id(),
            ..Default::default()
        };
        let request = AlterUserScramCredentialsRequest {
            deletions: removed.iter().map(deletion).collect(),
            upsertions: new.iter().map(upsertion).collect(),
            ..Default::default()
        };
        let response = self.ask(&request).await?;
        response
            .results
            .iter()
            .try_for_each(|result| check(result.error_code, result.error_message.as_deref()))
    }
}
